package lockstep.frameworks;

import java.util.Locale;
import org.apache.camel.CamelContext;
import org.apache.camel.ConsumerTemplate;
import org.apache.camel.Exchange;
import org.apache.camel.ProducerTemplate;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.messaginghub.pooled.jms.JmsPoolConnectionFactory;

/** Camel's routes, on pools. */
public final class Routes extends RouteBuilder implements Application {
  private final String name;
  private final CamelContext camel = new DefaultCamelContext();
  private final JmsPoolConnectionFactory ofClient;
  private final JmsPoolConnectionFactory ofServer;
  private final ProducerTemplate producer;
  private final ConsumerTemplate consumer;

  private Routes(String name, String clientUri, String serverUri) throws Exception {
    this.name = name;
    ofClient = Factories.pooled(clientUri);
    ofServer = Factories.pooled(serverUri);
    JmsComponent client = JmsComponent.jmsComponentAutoAcknowledge(ofClient);
    client.getConfiguration().setRequestTimeout(WAIT_MS_MAX);
    camel.addComponent("client", client);
    camel.addComponent("server", JmsComponent.jmsComponentTransacted(ofServer));
    camel.addRoutes(this);
    camel.start();
    producer = camel.createProducerTemplate();
    consumer = camel.createConsumerTemplate();
  }

  /** The routes have a JmsTransactionManager. */
  public static Application withCamel(String name, String clientUri, String serverUri)
      throws Exception {
    return new Routes(name, clientUri, serverUri);
  }

  @Override
  public void configure() {
    from("server:" + name + ".jobs?concurrentConsumers=2")
        .to("server:" + name + ".results")
        .process(Routes::failOnce);
    from("server:" + name + ".requests?concurrentConsumers=2")
        .setBody(exchange -> exchange.getIn().getBody(String.class).toUpperCase(Locale.ROOT));
  }

  private static void failOnce(Exchange exchange) {
    String job = exchange.getIn().getBody(String.class);
    if (Application.fails(job, exchange.getIn().getHeader("JMSRedelivered", boolean.class))) {
      throw new IllegalStateException("the first attempt fails");
    }
  }

  @Override
  public void submit(String job) {
    producer.sendBody("client:" + name + ".jobs", job);
  }

  @Override
  public String takeResult() {
    return consumer.receiveBody("client:" + name + ".results", WAIT_MS_MAX, String.class);
  }

  /** All requests share one temporary queue. */
  @Override
  public String request(String text) {
    return producer.requestBody("client:" + name + ".requests", text, String.class);
  }

  @Override
  public void stop() {
    camel.stop();
    ofClient.stop();
    ofServer.stop();
  }
}
