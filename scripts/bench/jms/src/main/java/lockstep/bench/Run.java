package lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** The clients of one load. They work for a time, and the run ends when all messages have come. */
final class Run {
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();
  private static final long POLL_NANOS = 500_000;

  final String uri;
  final String name;
  final String body;
  final AtomicLong expected = new AtomicLong();
  final AtomicLong received = new AtomicLong();
  private final List<Callable<Object>> loops = new ArrayList<>();
  private final List<Step> endings = new ArrayList<>();
  private volatile long endNanos = Long.MAX_VALUE;

  interface Step {
    void run() throws Exception;
  }

  /** The name is that of the run's queue or topic. */
  Run(String uri, String name, String body) {
    this.uri = uri;
    this.name = name;
    this.body = body;
  }

  /** Runs a step of a listener, whose library would hide a failure. */
  static void orExit(Step step) {
    try {
      step.run();
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  Channel open(boolean isTransacted) throws Exception {
    if (!uri.startsWith("stomp:")) {
      return openJms(isTransacted);
    }
    Channel channel = new StompChannel(uri, body, isTransacted);
    atEnd(channel::close);
    return channel;
  }

  JmsChannel openJms(boolean isTransacted) throws Exception {
    JmsChannel channel = new JmsChannel(uri, body, isTransacted);
    atEnd(channel::close);
    return channel;
  }

  /** These steps run after the measurement, the last one first. */
  void atEnd(Step step) {
    endings.add(0, step);
  }

  boolean hasTimeLeft() {
    return System.nanoTime() < endNanos;
  }

  /** Repeats the step in a thread of its own. Each time, consumers will get that many messages. */
  void repeat(int messages, Step step) {
    loops.add(
        () -> {
          while (hasTimeLeft()) {
            step.run();
            expected.addAndGet(messages);
          }
          return null;
        });
  }

  /** Prints "ready", and then the number of messages and the nanoseconds that they took. */
  void measure(int seconds) throws Exception {
    System.out.println("ready");
    long startNanos = System.nanoTime();
    final long earlier = received.get();
    endNanos = startNanos + seconds * 1_000_000_000L;
    for (Future<Object> loop : THREADS.invokeAll(loops)) {
      loop.get();
    }
    LockSupport.parkNanos(endNanos - System.nanoTime());
    while (received.get() < expected.get()) {
      LockSupport.parkNanos(POLL_NANOS);
    }
    System.out.println((received.get() - earlier) + " " + (System.nanoTime() - startNanos));
    for (Step step : endings) {
      step.run();
    }
  }
}
