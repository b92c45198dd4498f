package lockstep.frameworks;

/**
 * An application on one framework, whose queues begin with its name. Its server moves each job to
 * the results in a transaction, and answers requests. Its client has connections of its own.
 */
public interface Application {
  /** This limit only turns a hang into a failure. */
  long WAIT_MS_MAX = 120_000;

  /** The first attempt at a job that ends with 3 fails, after it has sent its result. */
  static boolean fails(String job, boolean isRedelivered) {
    return job.endsWith("3") && !isRedelivered;
  }

  /** Returns when the job is stored. */
  void submit(String job);

  /** Takes the next result, which has the text of its job. */
  String takeResult();

  /** Returns the reply, which is the text in upper case. */
  String request(String text);

  /** Closes all connections. */
  void stop();
}
