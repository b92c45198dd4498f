package lockstep.bench;

import org.apache.activemq.broker.BrokerService;

/** ActiveMQ Classic with its default store, which syncs before it confirms. */
public final class Classic {
  private Classic() {}

  /** Takes the data directory and the URI of the connector. */
  public static void main(String[] arguments) throws Exception {
    BrokerService broker = new BrokerService();
    broker.setUseJmx(false);
    broker.setDataDirectory(arguments[0]);
    broker.getSystemUsage().getMemoryUsage().setPercentOfJvmHeap(70);
    broker.addConnector(arguments[1]);
    broker.start();
    broker.waitUntilStopped();
  }
}
