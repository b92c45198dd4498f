package lockstep.jms;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.lang.reflect.InvocationHandler;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import javax.transaction.xa.XAException;

/** Converts between JSON and Java. An object without a form in JSON gets a number, and stays. */
final class Values {
  private final Gson gson = new GsonBuilder().serializeNulls().create();
  private final List<Object> objects = Collections.synchronizedList(new ArrayList<>());
  private final Consumer<JsonObject> callbacks;

  Values(Consumer<JsonObject> callbacks) {
    this.callbacks = callbacks;
  }

  Object[] readAll(JsonArray array) throws ClassNotFoundException {
    Object[] all = new Object[array.size()];
    for (int i = 0; i < all.length; i++) {
      all[i] = read(array.get(i));
    }
    return all;
  }

  Object read(JsonElement json) throws ClassNotFoundException {
    if (json.isJsonNull()) {
      return null;
    }
    if (json instanceof JsonPrimitive plain) {
      if (plain.isNumber()) {
        return plain.getAsInt();
      }
      return plain.isBoolean() ? plain.getAsBoolean() : plain.getAsString();
    }
    JsonElement value = json.getAsJsonObject().get("value");
    String type = json.getAsJsonObject().get("type").getAsString();
    return switch (type) {
      case "object" -> objects.get(value.getAsInt());
      case "class" -> Class.forName(value.getAsString());
      case "callback" -> callback(value.getAsInt());
      case "byte" -> Byte.valueOf(value.getAsString());
      case "short" -> Short.valueOf(value.getAsString());
      case "long" -> Long.valueOf(value.getAsString());
      case "float" -> Float.valueOf(value.getAsString());
      case "double" -> Double.valueOf(value.getAsString());
      case "char" -> value.getAsString().charAt(0);
      case "bytes" -> Base64.getDecoder().decode(value.getAsString());
      case "list" -> readList(value.getAsJsonArray());
      case "map" -> readMap(value.getAsJsonObject());
      default -> throw new IllegalArgumentException("there is no type " + type);
    };
  }

  private List<Object> readList(JsonArray array) throws ClassNotFoundException {
    List<Object> list = new ArrayList<>();
    Collections.addAll(list, readAll(array));
    return list;
  }

  private Map<String, Object> readMap(JsonObject entries) throws ClassNotFoundException {
    Map<String, Object> map = new TreeMap<>();
    for (var entry : entries.entrySet()) {
      map.put(entry.getKey(), read(entry.getValue()));
    }
    return map;
  }

  /** The callback returns at once, without waiting for the test. */
  private InvocationHandler callback(int number) {
    return (proxy, method, arguments) -> {
      JsonObject line = new JsonObject();
      line.addProperty("callback", number);
      line.add("result", write(arguments == null ? null : arguments[0]));
      callbacks.accept(line);
      return null;
    };
  }

  JsonElement write(Object value) {
    if (value == null
        || value instanceof String
        || value instanceof Number
        || value instanceof Boolean) {
      return gson.toJsonTree(value);
    }
    if (value instanceof Descriptions.Description description) {
      return typed("data", description);
    }
    if (value instanceof Throwable thrown) {
      String name = thrown.getClass().getName();
      int xaCode = thrown instanceof XAException xa ? xa.errorCode : 0;
      return typed("exception", List.of(name, "" + thrown.getMessage(), xaCode));
    }
    synchronized (objects) {
      objects.add(value);
      return typed("object", objects.size() - 1);
    }
  }

  private JsonElement typed(String type, Object value) {
    return gson.toJsonTree(Map.of("type", type, "value", value));
  }
}
