package lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Runs one load for each line "URI LOAD BYTES SECONDS" of its input. It prints "ready" when its
 * clients are connected, and then the number of messages and the nanoseconds that they took.
 */
public final class Loads {
  static final int IDLE_MS = 20;
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();

  private final String uri;
  private final String queue;
  private final String body;
  private final List<Channel> channels = new ArrayList<>();
  private final List<Callable<Object>> clients = new ArrayList<>();
  private final AtomicInteger producers = new AtomicInteger();
  private final AtomicLong sent = new AtomicLong();
  private final AtomicLong received = new AtomicLong();
  private long endNanos;

  private interface Step {
    void run() throws Exception;
  }

  private Loads(String uri, String load, int bytes) throws Exception {
    this.uri = uri;
    queue = "bench." + load;
    body = "x".repeat(bytes);
    switch (load) {
      case "many" -> addPairs(16, 1);
      case "single" -> addPairs(1, 1);
      case "batches" -> addPairs(1, 100);
      case "relay" -> addRelay();
      case "request" -> addRequesters(1);
      case "requests" -> addRequesters(16);
      default -> throw new IllegalArgumentException("there is no load " + load);
    }
  }

  /** Serves the lines of the input. */
  public static void main(String[] arguments) throws Exception {
    try {
      for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
        new Loads(input.next(), input.next(), input.nextInt()).run(input.nextInt());
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    System.exit(0);
  }

  private void run(int seconds) throws Exception {
    System.out.println("ready");
    long startNanos = System.nanoTime();
    endNanos = startNanos + seconds * 1_000_000_000L;
    for (Future<Object> client : THREADS.invokeAll(clients)) {
      client.get();
    }
    System.out.println(received.get() + " " + (System.nanoTime() - startNanos));
    for (Channel channel : channels) {
      channel.close();
    }
  }

  private Channel open(boolean isTransacted) throws Exception {
    Channel channel =
        uri.startsWith("stomp:")
            ? new StompChannel(uri, body, isTransacted)
            : new JmsChannel(uri, body, isTransacted);
    channels.add(channel);
    return channel;
  }

  /** With a batch of more than one message, both sides use transactions of that size. */
  private void addPairs(int count, int batch) throws Exception {
    for (int i = 0; i < count; i++) {
      addConsumer(batch);
      Channel producer = open(batch > 1);
      addProducer(
          batch,
          () -> {
            for (int j = 0; j < batch; j++) {
              producer.send(queue);
            }
            if (batch > 1) {
              producer.commit();
            }
          });
    }
  }

  private void addRequesters(int count) throws Exception {
    for (int i = 0; i < count; i++) {
      addConsumer(1);
      Channel requester = open(false);
      addProducer(1, () -> requester.request(queue));
    }
  }

  /** One worker sends a new message to its queue for each that it takes, and so never runs dry. */
  private void addRelay() throws Exception {
    int circulating = 10;
    Channel worker = open(true);
    worker.subscribe(queue);
    for (int i = 0; i < circulating; i++) {
      worker.send(queue);
    }
    worker.commit();
    clients.add(
        () -> {
          for (int left = circulating; left > 0; ) {
            if (!worker.receive()) {
              continue;
            }
            if (System.nanoTime() < endNanos) {
              worker.send(queue);
            } else {
              left--;
            }
            worker.commit();
            received.incrementAndGet();
          }
          return null;
        });
  }

  private void addProducer(int messagesInStep, Step step) {
    producers.incrementAndGet();
    clients.add(
        () -> {
          try {
            while (System.nanoTime() < endNanos) {
              step.run();
              sent.addAndGet(messagesInStep);
            }
          } finally {
            producers.decrementAndGet();
          }
          return null;
        });
  }

  private void addConsumer(int batch) throws Exception {
    Channel consumer = open(batch > 1);
    consumer.subscribe(queue);
    clients.add(
        () -> {
          while (producers.get() > 0 || received.get() < sent.get()) {
            if (consumer.receive() && received.incrementAndGet() % batch == 0 && batch > 1) {
              consumer.commit();
            }
          }
          return null;
        });
  }
}
