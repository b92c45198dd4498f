package lockstep.bench;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import org.apache.activemq.ActiveMQConnectionFactory;

/** A channel over ActiveMQ's client, with its default settings. */
final class JmsChannel implements Channel {
  private final String body;
  private final Connection connection;
  private final Session session;
  private final MessageProducer producer;
  private MessageConsumer consumer;
  private TemporaryQueue replyQueue;
  private long sent;

  JmsChannel(String uri, String body, boolean isTransacted) throws JMSException {
    this.body = body;
    connection = new ActiveMQConnectionFactory(uri).createConnection();
    connection.start();
    session = connection.createSession(isTransacted, Session.AUTO_ACKNOWLEDGE);
    producer = session.createProducer(null);
  }

  private Message createMessage() throws JMSException {
    Message message = session.createTextMessage(body);
    message.setStringProperty("region", "europe");
    message.setIntProperty("amount", 250);
    message.setLongProperty("order", ++sent);
    message.setBooleanProperty("urgent", false);
    return message;
  }

  @Override
  public void send(String queue) throws JMSException {
    producer.send(session.createQueue(queue), createMessage());
  }

  @Override
  public void request(String queue) throws JMSException {
    if (replyQueue == null) {
      replyQueue = session.createTemporaryQueue();
      consumer = session.createConsumer(replyQueue);
    }
    Message request = createMessage();
    request.setJMSReplyTo(replyQueue);
    producer.send(session.createQueue(queue), request);
    consumer.receive();
  }

  @Override
  public void subscribe(String queue) throws JMSException {
    consumer = session.createConsumer(session.createQueue(queue));
  }

  @Override
  public boolean receive() throws JMSException {
    Message message = consumer.receive(Loads.IDLE_MS);
    if (message != null && message.getJMSReplyTo() != null) {
      producer.send(message.getJMSReplyTo(), createMessage());
    }
    return message != null;
  }

  @Override
  public void commit() throws JMSException {
    session.commit();
  }

  @Override
  public void close() throws JMSException {
    connection.close();
  }
}
