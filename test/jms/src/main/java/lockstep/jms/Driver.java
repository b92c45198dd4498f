package lockstep.jms;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

/**
 * Lets a test call the Java library that is on the class path. Each line of the standard input is a
 * call in JSON, and each line of the output is a result or a callback.
 *
 * <p>It uses reflection, so that the same tests serve for javax.jms and jakarta.jms.
 */
public final class Driver {
  private final Values values = new Values(Driver::print);

  private Driver() {}

  /** Serves calls until the input ends. A call may block, so each has a thread. */
  public static void main(String[] arguments) throws IOException {
    Driver driver = new Driver();
    Executor threads = Executors.newCachedThreadPool();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      JsonObject call = JsonParser.parseString(line).getAsJsonObject();
      threads.execute(() -> print(driver.answer(call)));
    }
    System.exit(0);
  }

  private JsonObject answer(JsonObject call) {
    JsonObject answer = new JsonObject();
    answer.add("id", call.get("id"));
    try {
      Object target = values.read(call.get("target"));
      String method = call.get("method").getAsString();
      Object[] arguments = values.readAll(call.getAsJsonArray("arguments"));
      answer.add("result", values.write(Calls.invoke(target, method, arguments)));
    } catch (InvocationTargetException thrown) {
      answer.add("result", values.write(thrown.getCause()));
    } catch (ReflectiveOperationException | RuntimeException | LinkageError fault) {
      answer.addProperty("fault", fault.toString());
    }
    return answer;
  }

  /** Escapes all but ASCII, because UTF-8 cannot carry half of a surrogate pair. */
  private static void print(JsonObject line) {
    StringBuilder escaped = new StringBuilder();
    for (char character : line.toString().toCharArray()) {
      if (character < 0x7f) {
        escaped.append(character);
      } else {
        escaped.append("\\u").append(Integer.toHexString(0x10000 | character), 1, 5);
      }
    }
    System.out.println(escaped);
  }
}
