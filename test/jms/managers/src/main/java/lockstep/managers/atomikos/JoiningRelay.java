package lockstep.managers.atomikos;

import com.atomikos.datasource.xa.jms.JmsTransactionalResource;
import com.atomikos.icatch.config.Configuration;
import com.atomikos.icatch.jta.UserTransactionManager;
import com.atomikos.jdbc.AtomikosDataSourceBean;
import com.atomikos.jms.AtomikosConnectionFactoryBean;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import lockstep.managers.Orders;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.messaginghub.pooled.jms.JmsPoolXAConnectionFactory;
import org.postgresql.xa.PGXADataSource;

/**
 * Receives each order over one connection of a pool, and sends its invoice over another. Atomikos
 * joins both in one branch. The system property "rows" adds a row. With "pool", it uses pooled-jms,
 * of which Atomikos enlists only one session in a transaction.
 */
public final class JoiningRelay {
  private static final long RETRY_MS = 200;
  private static final boolean IS_POOLED_JMS = "pooled-jms".equals(System.getProperty("pool"));

  private final UserTransactionManager manager = new UserTransactionManager();
  private final AtomikosDataSourceBean database = new AtomikosDataSourceBean();
  private final ConnectionFactory pool;

  private JoiningRelay(String databaseUrl, String uri) throws Exception {
    PGXADataSource postgres = new PGXADataSource();
    postgres.setUrl(databaseUrl);
    database.setUniqueResourceName("database");
    database.setXaDataSource(postgres);
    database.init();
    ActiveMQXAConnectionFactory broker = new ActiveMQXAConnectionFactory(uri);
    pool = IS_POOLED_JMS ? pooledJms(broker) : ownPool(broker);
    manager.init();
  }

  /** The arguments are the database's URL, and the broker's URI. */
  public static void main(String[] arguments) throws Exception {
    JoiningRelay relay = new JoiningRelay(arguments[0], arguments[1]);
    while (true) {
      try {
        relay.relayOne();
      } catch (Exception failure) {
        System.out.println("the relay goes on after " + failure);
        Thread.sleep(RETRY_MS);
      }
    }
  }

  private static ConnectionFactory ownPool(ActiveMQXAConnectionFactory broker) throws Exception {
    AtomikosConnectionFactoryBean own = new AtomikosConnectionFactoryBean();
    own.setUniqueResourceName("broker");
    own.setXaConnectionFactory(broker);
    own.setPoolSize(2);
    own.init();
    return own;
  }

  private ConnectionFactory pooledJms(ActiveMQXAConnectionFactory broker) {
    Configuration.addResource(new JmsTransactionalResource("broker", broker));
    JmsPoolXAConnectionFactory pooled = new JmsPoolXAConnectionFactory();
    pooled.setConnectionFactory(broker);
    pooled.setTransactionManager(manager);
    pooled.setMaxConnections(2);
    return pooled;
  }

  private void relayOne() throws Exception {
    try (Connection first = pool.createConnection();
        Connection second = pool.createConnection()) {
      first.start();
      manager.begin();
      try {
        work(first, second);
        manager.commit();
      } finally {
        if (manager.getTransaction() != null) {
          manager.rollback();
        }
      }
    }
  }

  private void work(Connection first, Connection second) throws Exception {
    String order;
    try (Session session = first.createSession(true, Session.SESSION_TRANSACTED);
        MessageConsumer orders = session.createConsumer(session.createQueue("orders"))) {
      if (!(orders.receive(1000) instanceof TextMessage message)) {
        return;
      }
      order = message.getText();
      if (IS_POOLED_JMS) {
        bill(session, order);
      }
    }
    if (!IS_POOLED_JMS) {
      try (Session session = second.createSession(true, Session.SESSION_TRANSACTED)) {
        bill(session, order);
      }
    }
    if (Boolean.getBoolean("rows")) {
      try (var table = database.getConnection()) {
        Orders.book(table, order);
      }
    }
    Orders.check(order);
  }

  private static void bill(Session session, String order) throws Exception {
    session.createProducer(session.createQueue("invoices")).send(session.createTextMessage(order));
  }
}
