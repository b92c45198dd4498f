package lockstep.jms;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;

/** Works through text messages within the JVM, as far as the test allows it. */
public final class Worker {
  private final List<String> seen = new CopyOnWriteArrayList<>();
  private final Semaphore allowed = new Semaphore(0);

  /** Sends the texts 0, 1, 2 and so on. */
  public static void fill(Object session, Object producer, Object to, int count)
      throws ReflectiveOperationException {
    for (int i = 0; i < count; i++) {
      Calls.invoke(producer, "send", to, Calls.invoke(session, "createTextMessage", "" + i));
    }
  }

  /** Lets the worker finish so many more jobs. */
  public void allow(int jobs) {
    allowed.release(jobs);
  }

  /** The texts of the jobs that it has begun, with a star behind those that were redelivered. */
  public String seen() {
    return String.join(" ", seen);
  }

  /** Acknowledges by returning, or throws at the first so many attempts of the failing text. */
  public void listen(Object consumer, String failing, int failures)
      throws ReflectiveOperationException {
    InvocationHandler listener =
        (proxy, method, arguments) -> {
          String text = work(arguments[0]);
          int attempts =
              Collections.frequency(seen, text) + Collections.frequency(seen, text + "*");
          if (text.equals(failing) && attempts <= failures) {
            throw new IllegalArgumentException("the job " + text + " has no customer");
          }
          return null;
        };
    Calls.invoke(consumer, "setMessageListener", listener);
  }

  /** Sends each text on in a transaction, until the consumer is closed. */
  public void relay(Object session, Object consumer, Object producer, Object to)
      throws ReflectiveOperationException {
    Object job;
    while ((job = Calls.invoke(consumer, "receive")) != null) {
      Object result = Calls.invoke(session, "createTextMessage", work(job));
      try {
        Calls.invoke(producer, "send", to, result);
        Calls.invoke(session, "commit");
      } catch (InvocationTargetException rolledBack) {
        Calls.invoke(session, "rollback");
      }
    }
  }

  private String work(Object job) throws ReflectiveOperationException {
    String text = (String) Calls.invoke(job, "getText");
    seen.add((Boolean) Calls.invoke(job, "getJMSRedelivered") ? text + "*" : text);
    allowed.acquireUninterruptibly();
    return text;
  }
}
