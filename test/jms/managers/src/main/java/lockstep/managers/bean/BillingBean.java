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

/** Turns each order into an invoice, and with the system property "books" also into a row. */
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
    try (Connection connection = broker.createConnection()) {
      String order = ((TextMessage) message).getText();
      if (Boolean.getBoolean("books")) {
        try (var table = database.getConnection()) {
          Orders.book(table, order);
        }
      }
      Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
      MessageProducer invoices = session.createProducer(session.createQueue("invoices"));
      invoices.send(session.createTextMessage(order));
      Orders.check(order);
    } catch (JMSException | SQLException failure) {
      throw new EJBException(failure);
    }
  }
}
