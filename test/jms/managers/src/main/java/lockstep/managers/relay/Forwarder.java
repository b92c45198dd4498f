package lockstep.managers.relay;

import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import jakarta.transaction.TransactionManager;
import org.apache.activemq.ActiveMQXAConnectionFactory;

/** Moves orders from one broker to another. Narayana joins resources that are the same. */
public final class Forwarder {
  private Forwarder() {}

  /** The arguments are the URIs of the source and of the target. */
  public static void main(String[] arguments) throws Exception {
    TransactionManager manager = com.arjuna.ats.jta.TransactionManager.transactionManager();
    XASession source = open(arguments[0]);
    XASession target = open(arguments[1]);
    MessageConsumer consumer = source.createConsumer(source.createQueue("orders"));
    MessageProducer producer = target.createProducer(target.createQueue("forwarded"));
    System.out.println("the same: " + source.getXAResource().isSameRM(target.getXAResource()));
    while (true) {
      manager.begin();
      manager.getTransaction().enlistResource(source.getXAResource());
      manager.getTransaction().enlistResource(target.getXAResource());
      producer.send(consumer.receive());
      manager.commit();
    }
  }

  private static XASession open(String uri) throws JMSException {
    XAConnection connection = new ActiveMQXAConnectionFactory(uri).createXAConnection();
    connection.start();
    return connection.createXASession();
  }
}
