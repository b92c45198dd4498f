package lockstep.frameworks;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import java.util.UUID;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.messaginghub.pooled.jms.JmsPoolConnectionFactory;

/** The connection factories of the applications. */
final class Factories {
  private Factories() {}

  /** Each connection has a client id that was never used before. */
  static ActiveMQConnectionFactory plain(String uri) {
    var factory =
        new ActiveMQConnectionFactory(uri) {
          @Override
          public Connection createConnection() throws JMSException {
            Connection connection = super.createConnection();
            connection.setClientID("ID:client-" + UUID.randomUUID());
            return connection;
          }
        };
    factory.getRedeliveryPolicy().setInitialRedeliveryDelay(0);
    return factory;
  }

  static JmsPoolConnectionFactory pooled(String uri) {
    var pool = new JmsPoolConnectionFactory();
    pool.setConnectionFactory(new ActiveMQConnectionFactory(uri));
    pool.setMaxConnections(3);
    return pool;
  }
}
