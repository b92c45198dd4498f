package lockstep.frameworks;

import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.messaginghub.pooled.jms.JmsPoolConnectionFactory;
import org.springframework.jms.connection.DelegatingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.jms.listener.SessionAwareMessageListener;
import org.springframework.jms.support.JmsUtils;

/** Spring's JmsTemplate and listener containers. */
public final class Templates implements Application {
  private final String name;
  private final JmsTemplate client;
  private final JmsTemplate server;
  private final ConnectionFactory ofListeners;
  private final List<DefaultMessageListenerContainer> containers = new ArrayList<>();

  private Templates(String name, ConnectionFactory ofClient, ConnectionFactory ofServer) {
    this.name = name;
    ofListeners = ofServer;
    client = new JmsTemplate(ofClient);
    client.setReceiveTimeout(WAIT_MS_MAX);
    // With the listeners' own factory, the template would use the listener's session.
    var ofReplies = new DelegatingConnectionFactory();
    ofReplies.setTargetConnectionFactory(ofServer);
    server = new JmsTemplate(ofReplies);
    listen(name + ".jobs", this::work);
    listen(name + ".requests", this::reply);
  }

  /** Each call borrows a connection. The listeners make a consumer for each message. */
  public static Application withPool(String name, String clientUri, String serverUri) {
    return new Templates(name, Factories.pooled(clientUri), Factories.pooled(serverUri));
  }

  /** Each call opens a connection, and so does each reply. */
  public static Application withoutPool(String name, String clientUri, String serverUri) {
    return new Templates(name, Factories.plain(clientUri), Factories.plain(serverUri));
  }

  private void listen(String queue, SessionAwareMessageListener<TextMessage> listener) {
    var container = new DefaultMessageListenerContainer();
    container.setConnectionFactory(ofListeners);
    if (ofListeners instanceof JmsPoolConnectionFactory) {
      container.setCacheLevel(DefaultMessageListenerContainer.CACHE_NONE);
    }
    container.setDestinationName(queue);
    container.setSessionTransacted(true);
    container.setConcurrency("2");
    container.setMessageListener(listener);
    container.afterPropertiesSet();
    container.start();
    containers.add(container);
  }

  private void work(TextMessage job, Session session) throws JMSException {
    var producer = session.createProducer(session.createQueue(name + ".results"));
    producer.send(session.createTextMessage(job.getText()));
    producer.close();
    if (Application.fails(job.getText(), job.getJMSRedelivered())) {
      throw new IllegalStateException("the first attempt fails");
    }
  }

  /** The reply takes another connection than the request, and is no part of its transaction. */
  private void reply(TextMessage request, Session session) throws JMSException {
    server.convertAndSend(request.getJMSReplyTo(), request.getText().toUpperCase(Locale.ROOT));
  }

  @Override
  public void submit(String job) {
    client.convertAndSend(name + ".jobs", job);
  }

  @Override
  public String takeResult() {
    return (String) client.receiveAndConvert(name + ".results");
  }

  /** Each request has its own temporary queue. */
  @Override
  public String request(String text) {
    Message reply =
        client.sendAndReceive(name + ".requests", session -> session.createTextMessage(text));
    try {
      return reply == null ? null : ((TextMessage) reply).getText();
    } catch (JMSException exception) {
      throw JmsUtils.convertJmsAccessException(exception);
    }
  }

  @Override
  public void stop() {
    containers.forEach(DefaultMessageListenerContainer::shutdown);
    for (ConnectionFactory factory : List.of(client.getConnectionFactory(), ofListeners)) {
      if (factory instanceof JmsPoolConnectionFactory pool) {
        pool.stop();
      }
    }
  }
}
