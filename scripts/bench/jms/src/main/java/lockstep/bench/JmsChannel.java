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
  final Session session;
  final MessageProducer producer;
  private final String body;
  private final Connection connection;
  private MessageConsumer replies;
  private TemporaryQueue replyQueue;
  private long sent;

  JmsChannel(String uri, String body, boolean isTransacted) throws JMSException {
    this(new ActiveMQConnectionFactory(uri).createConnection(), body, isTransacted);
  }

  JmsChannel(Connection connection, String body, boolean isTransacted) throws JMSException {
    this.body = body;
    this.connection = connection;
    connection.start();
    session = connection.createSession(isTransacted, Session.AUTO_ACKNOWLEDGE);
    producer = session.createProducer(null);
  }

  Message createText() throws JMSException {
    return withProperties(session.createTextMessage(body));
  }

  Message withProperties(Message message) throws JMSException {
    message.setStringProperty("region", "europe");
    message.setIntProperty("amount", 250);
    message.setLongProperty("order", ++sent);
    message.setBooleanProperty("urgent", false);
    return message;
  }

  @Override
  public void send(String queue) throws JMSException {
    producer.send(session.createQueue(queue), createText());
  }

  @Override
  public void request(String queue) throws JMSException {
    if (replyQueue == null) {
      replyQueue = session.createTemporaryQueue();
      replies = session.createConsumer(replyQueue);
    }
    Message request = createText();
    request.setJMSReplyTo(replyQueue);
    producer.send(session.createQueue(queue), request);
    replies.receive();
  }

  @Override
  public void listen(String queue, Run.Step afterMessage) throws JMSException {
    listen(session.createConsumer(session.createQueue(queue)), afterMessage);
  }

  void listen(MessageConsumer consumer, Run.Step afterMessage) throws JMSException {
    consumer.setMessageListener(message -> Run.orExit(() -> handle(message, afterMessage)));
  }

  private void handle(Message message, Run.Step afterMessage) throws Exception {
    if (message.getJMSReplyTo() != null) {
      producer.send(message.getJMSReplyTo(), createText());
    }
    afterMessage.run();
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
