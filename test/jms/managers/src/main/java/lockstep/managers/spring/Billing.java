package lockstep.managers.spring;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import lockstep.managers.Orders;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.core.JmsTemplate;

/** Turns each order into a row and an invoice. Narayana's starter makes that one transaction. */
@SpringBootApplication
public class Billing {
  private final DataSource database;
  private final JmsTemplate template;

  Billing(DataSource database, JmsTemplate template) {
    this.database = database;
    this.template = template;
  }

  /** The arguments are Spring's properties. */
  public static void main(String[] arguments) {
    SpringApplication.run(Billing.class, arguments);
  }

  @JmsListener(destination = "orders")
  void bill(String order) throws SQLException {
    try (Connection table = database.getConnection()) {
      Orders.book(table, order);
    }
    template.convertAndSend("invoices", order);
    Orders.check(order);
  }
}
