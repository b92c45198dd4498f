package lockstep.bench;

import jakarta.jms.Connection;
import jakarta.jms.Destination;
import jakarta.jms.MapMessage;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Topic;
import jakarta.jms.XASession;
import java.util.Enumeration;
import java.util.HashSet;
import java.util.Set;
import java.util.UUID;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;
import org.apache.activemq.command.XATransactionId;

/** The loads that use features of JMS, and therefore do not run over STOMP. */
final class JmsLoads {
  private static final int CLIENTS = 16;
  private static final int PRODUCERS = 4;
  private static final int SUBSCRIBERS = 50;
  private static final int MAP_ENTRIES = 20;
  private static final int BROWSED = 100_000;
  private static final int FILLING_BATCH = 500;
  private static final Set<String> FILLED_URIS = new HashSet<>();

  private JmsLoads() {}

  static void addClients(Run run, String load) throws Exception {
    switch (load) {
      case "selectors" -> addSelectors(run);
      case "topic" -> addSubscribers(run, false);
      case "durable" -> addSubscribers(run, true);
      case "pull" -> addPulls(run);
      case "template" -> addTemplate(run);
      case "maps" -> addMaps(run);
      case "xa" -> addBranches(run);
      case "browse" -> addBrowser(run);
      default -> throw new IllegalArgumentException("there is no load " + load);
    }
  }

  private static void addSelectors(Run run) throws Exception {
    Queue queue = new ActiveMQQueue(run.name);
    for (int i = 0; i < CLIENTS; i++) {
      int shard = i;
      String selector = "region = 'europe' AND amount > 100 AND shard = " + shard;
      JmsChannel consumer = run.openJms(false);
      consumer.listen(
          consumer.session.createConsumer(queue, selector), run.received::incrementAndGet);
      JmsChannel producer = run.openJms(false);
      run.repeat(
          1,
          () -> {
            Message message = producer.createText();
            message.setIntProperty("shard", shard);
            producer.producer.send(queue, message);
          });
    }
  }

  private static void addSubscribers(Run run, boolean isDurable) throws Exception {
    Topic topic = new ActiveMQTopic(run.name);
    for (int i = 0; i < SUBSCRIBERS; i++) {
      Connection connection = new ActiveMQConnectionFactory(run.uri).createConnection();
      connection.setClientID(UUID.randomUUID().toString());
      JmsChannel subscriber = new JmsChannel(connection, run.body, false);
      run.atEnd(subscriber::close);
      MessageConsumer consumer =
          isDurable
              ? subscriber.session.createDurableSubscriber(topic, "all")
              : subscriber.session.createConsumer(topic);
      if (isDurable) {
        run.atEnd(() -> subscriber.session.unsubscribe("all"));
        run.atEnd(consumer::close);
      }
      subscriber.listen(consumer, run.received::incrementAndGet);
    }
    for (int i = 0; i < PRODUCERS; i++) {
      JmsChannel producer = run.openJms(false);
      run.repeat(SUBSCRIBERS, () -> producer.producer.send(topic, producer.createText()));
    }
  }

  private static void addPulls(Run run) throws Exception {
    for (int i = 0; i < CLIENTS; i++) {
      JmsChannel client = run.openJms(false);
      MessageConsumer consumer =
          client.session.createConsumer(new ActiveMQQueue(run.name + "?consumer.prefetchSize=0"));
      run.repeat(
          1,
          () -> {
            client.send(run.name);
            consumer.receive();
            run.received.incrementAndGet();
          });
    }
  }

  /** Without a pool, Spring's JmsTemplate opens a connection for each send and each receive. */
  private static void addTemplate(Run run) {
    run.repeat(
        1,
        () -> {
          JmsChannel sender = new JmsChannel(run.uri, run.body, false);
          sender.send(run.name);
          sender.close();
          JmsChannel receiver = new JmsChannel(run.uri, run.body, false);
          receiver.session.createConsumer(new ActiveMQQueue(run.name)).receive();
          receiver.close();
          run.received.incrementAndGet();
        });
  }

  private static void addMaps(Run run) throws Exception {
    Destination queue = new ActiveMQQueue(run.name);
    String value = run.body.substring(0, run.body.length() / MAP_ENTRIES);
    for (int i = 0; i < CLIENTS; i++) {
      run.openJms(false).listen(run.name, run.received::incrementAndGet);
      JmsChannel producer = run.openJms(false);
      run.repeat(
          1,
          () -> {
            MapMessage message = producer.session.createMapMessage();
            for (int entry = 0; entry < MAP_ENTRIES; entry++) {
              message.setString("entry" + entry, value);
            }
            producer.producer.send(queue, producer.withProperties(message));
          });
    }
  }

  /** One worker takes a message and sends one in each branch, and commits in two phases. */
  private static void addBranches(Run run) throws Exception {
    Queue queue = new ActiveMQQueue(run.name + "." + UUID.randomUUID());
    run.openJms(false).send(queue.getQueueName());
    Connection connection = new ActiveMQXAConnectionFactory(run.uri).createXAConnection();
    JmsChannel worker = new JmsChannel(connection, run.body, true);
    run.atEnd(worker::close);
    XAResource resource = ((XASession) worker.session).getXAResource();
    MessageConsumer consumer = worker.session.createConsumer(queue);
    run.repeat(
        1,
        () -> {
          XATransactionId xid = new XATransactionId();
          xid.setGlobalTransactionId(UUID.randomUUID().toString().getBytes());
          xid.setBranchQualifier(new byte[] {1});
          resource.start(xid, XAResource.TMNOFLAGS);
          consumer.receive();
          worker.send(queue.getQueueName());
          resource.end(xid, XAResource.TMSUCCESS);
          resource.prepare(xid);
          resource.commit(xid, false);
          run.received.incrementAndGet();
        });
  }

  /** The first run at a broker fills the queue, and the messages stay there. */
  private static void addBrowser(Run run) throws Exception {
    if (FILLED_URIS.add(run.uri)) {
      JmsChannel producer = run.openJms(true);
      for (int sent = 1; sent <= BROWSED; sent++) {
        producer.send(run.name);
        if (sent % FILLING_BATCH == 0) {
          producer.commit();
        }
      }
    }
    JmsChannel client = run.openJms(false);
    run.repeat(
        0,
        () -> {
          try (QueueBrowser browser = client.session.createBrowser(new ActiveMQQueue(run.name))) {
            for (Enumeration<?> all = browser.getEnumeration(); all.hasMoreElements(); ) {
              all.nextElement();
              run.received.incrementAndGet();
            }
          }
        });
  }
}
