package lockstep.managers.bean;

import jakarta.annotation.Resource;
import jakarta.ejb.ActivationConfigProperty;
import jakarta.ejb.EJBException;
import jakarta.ejb.MessageDriven;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageListener;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.sql.SQLException;
import javax.sql.DataSource;
import lockstep.managers.Orders;

/** Prints each order. The system properties "rows" and "invoices" let it make those too. */
@MessageDriven(
    activationConfig = {
      @ActivationConfigProperty(propertyName = "destination", propertyValue = "orders"),
      @ActivationConfigProperty(
          propertyName = "destinationType",
          propertyValue = "jakarta.jms.Queue")
    })
public class BillingBean implements MessageListener {
  @Resource private ConnectionFactory broker;
  @Resource private DataSource database;

  @Override
  public void onMessage(Message message) {
    try {
      String order = ((TextMessage) message).getText();
      if (Boolean.getBoolean("rows")) {
        book(order);
      }
      if (Boolean.getBoolean("invoices")) {
        sendInvoice(order);
      }
      Orders.check(order);
      System.out.println("processed " + order);
    } catch (JMSException | SQLException failure) {
      throw new EJBException(failure);
    }
  }

  private void book(String order) throws SQLException {
    try (var table = database.getConnection()) {
      Orders.book(table, order);
    }
  }

  private void sendInvoice(String order) throws JMSException {
    try (Connection connection = broker.createConnection()) {
      Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
      MessageProducer invoices = session.createProducer(session.createQueue("invoices"));
      invoices.send(session.createTextMessage(order));
    }
  }
}
