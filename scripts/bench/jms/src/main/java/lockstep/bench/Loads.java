package lockstep.bench;

import java.util.Scanner;

/** Runs one load for each line "URI LOAD BYTES SECONDS" of its input. */
public final class Loads {
  private Loads() {}

  /** Serves the lines of the input. */
  public static void main(String[] arguments) {
    for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
      String uri = input.next();
      String load = input.next();
      Run run = new Run(uri, "bench." + load, "x".repeat(input.nextInt()));
      Run.orExit(() -> addClients(run, load));
      Run.orExit(() -> run.measure(input.nextInt()));
    }
    System.exit(0);
  }

  private static void addClients(Run run, String load) throws Exception {
    switch (load) {
      case "many" -> addPairs(run, 16, 1);
      case "single" -> addPairs(run, 1, 1);
      case "batches" -> addPairs(run, 1, 100);
      case "relay" -> addRelay(run);
      case "request" -> addRequesters(run, 1);
      case "requests" -> addRequesters(run, 16);
      default -> JmsLoads.addClients(run, load);
    }
  }

  /** With a batch of more than one message, both sides use transactions of that size. */
  private static void addPairs(Run run, int count, int batch) throws Exception {
    for (int i = 0; i < count; i++) {
      Channel consumer = run.open(batch > 1);
      consumer.listen(
          run.name,
          () -> {
            if (batch > 1 && (run.received.get() + 1) % batch == 0) {
              consumer.commit();
            }
            run.received.incrementAndGet();
          });
      Channel producer = run.open(batch > 1);
      run.repeat(
          batch,
          () -> {
            for (int j = 0; j < batch; j++) {
              producer.send(run.name);
            }
            if (batch > 1) {
              producer.commit();
            }
          });
    }
  }

  private static void addRequesters(Run run, int count) throws Exception {
    for (int i = 0; i < count; i++) {
      run.open(false).listen(run.name, run.received::incrementAndGet);
      Channel requester = run.open(false);
      run.repeat(1, () -> requester.request(run.name));
    }
  }

  /** One worker sends a new message to its queue for each that it takes, and so never runs dry. */
  private static void addRelay(Run run) throws Exception {
    int circulating = 10;
    Channel worker = run.open(true);
    for (int i = 0; i < circulating; i++) {
      worker.send(run.name);
    }
    worker.commit();
    run.expected.set(circulating);
    worker.listen(
        run.name,
        () -> {
          if (run.hasTimeLeft()) {
            run.expected.incrementAndGet();
            worker.send(run.name);
          }
          worker.commit();
          run.received.incrementAndGet();
        });
  }
}
