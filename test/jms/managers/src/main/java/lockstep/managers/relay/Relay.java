package lockstep.managers.relay;

import com.arjuna.ats.arjuna.recovery.RecoveryManager;
import com.arjuna.ats.internal.jta.recovery.arjunacore.XARecoveryModule;
import com.arjuna.ats.jta.recovery.XAResourceRecoveryHelper;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.TextMessage;
import jakarta.jms.XASession;
import jakarta.transaction.RollbackException;
import jakarta.transaction.TransactionManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.XAConnection;
import javax.transaction.xa.XAResource;
import lockstep.managers.Orders;
import org.apache.activemq.ActiveMQXAConnection;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.postgresql.xa.PGXADataSource;

/** Turns each order into a row and an invoice, in a transaction of Narayana. */
public final class Relay {
  private static final long RETRY_MS = 200;

  private final TransactionManager manager =
      com.arjuna.ats.jta.TransactionManager.transactionManager();
  private final PGXADataSource database = new PGXADataSource();
  private final List<String> uris;
  private final AtomicInteger connections = new AtomicInteger();

  private Relay(String databaseUrl, List<String> uris) {
    database.setUrl(databaseUrl);
    this.uris = uris;
  }

  /** The arguments are the database's URL, and the broker's URIs, which it tries in turn. */
  public static void main(String[] arguments) throws Exception {
    Relay relay = new Relay(arguments[0], List.of(arguments).subList(1, arguments.length));
    RecoveryManager.manager();
    XARecoveryModule.getRegisteredXARecoveryModule()
        .addXAResourceRecoveryHelper(relay.new Recovery());
    while (true) {
      relay.workUntilFailure();
      Thread.sleep(RETRY_MS);
    }
  }

  private ActiveMQXAConnection connect() throws JMSException {
    String uri = uris.get(connections.getAndIncrement() % uris.size());
    return (ActiveMQXAConnection) new ActiveMQXAConnectionFactory(uri).createXAConnection();
  }

  private void workUntilFailure() throws SQLException {
    XAConnection rows = database.getXAConnection();
    try (ActiveMQXAConnection broker = connect()) {
      broker.start();
      work(broker.createXASession(), rows);
    } catch (Exception failure) {
      System.out.println("the relay connects again after " + failure);
    } finally {
      rows.close();
    }
  }

  private void work(XASession session, XAConnection rows) throws Exception {
    MessageConsumer orders = session.createConsumer(session.createQueue("orders"));
    MessageProducer invoices = session.createProducer(session.createQueue("invoices"));
    Connection table = rows.getConnection();
    XAResource[] resources = {session.getXAResource(), rows.getXAResource()};
    while (true) {
      manager.begin();
      try {
        enlist(resources);
        if (!(orders.receive() instanceof TextMessage message)) {
          throw new JMSException("the consumer has been closed");
        }
        String order = message.getText();
        Orders.book(table, order);
        invoices.send(session.createTextMessage(order));
        Orders.check(order);
        // Without delistResource, Narayana does not roll back a branch whose end has failed.
        manager.commit();
      } catch (RollbackException | IllegalArgumentException failure) {
        System.out.println("the relay goes on after " + failure);
      } finally {
        if (manager.getTransaction() != null) {
          manager.rollback();
        }
      }
    }
  }

  /** Narayana prepares and commits in the order of enlistment, so both orders occur. */
  private void enlist(XAResource[] resources) throws Exception {
    Collections.reverse(Arrays.asList(resources));
    for (XAResource resource : resources) {
      if (!manager.getTransaction().enlistResource(resource)) {
        throw new IllegalStateException("cannot enlist " + resource);
      }
    }
  }

  /** Gives the recovery manager connections of its own. */
  private final class Recovery implements XAResourceRecoveryHelper {
    private final XAResource rows = database.getXAConnection().getXAResource();
    private ActiveMQXAConnection broker;
    private XAResource messages;

    Recovery() throws SQLException {}

    @Override
    public boolean initialise(String unused) {
      return true;
    }

    @Override
    public synchronized XAResource[] getXAResources() throws JMSException {
      if (messages == null || broker.isTransportFailed()) {
        messages = null;
        broker = connect();
        messages = broker.createXASession().getXAResource();
      }
      return new XAResource[] {messages, rows};
    }
  }
}
