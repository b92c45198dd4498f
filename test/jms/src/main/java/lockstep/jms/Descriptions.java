package lockstep.jms;

import java.lang.reflect.InvocationTargetException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Reads everything that an application can see of a JMS message, in one call. */
public final class Descriptions {
  private static final List<String> HEADERS =
      List.of(
          "JMSMessageID",
          "JMSTimestamp",
          "JMSExpiration",
          "JMSDestination",
          "JMSReplyTo",
          "JMSCorrelationID",
          "JMSType",
          "JMSPriority",
          "JMSDeliveryMode",
          "JMSRedelivered",
          "RedeliveryCounter",
          "OriginalDestination");

  /** The client keeps these in fields of the message, and lists them only in some cases. */
  private static final List<String> FIELDS =
      List.of("JMSXGroupID", "JMSXGroupSeq", "JMSXUserID", "JMSXGroupFirstForConsumer");

  record Description(
      String kind, Object body, Map<String, String> headers, Map<String, Object> properties) {}

  private Descriptions() {}

  /** The body of a text message is its text. Other values have their type before them. */
  public static Description describe(Object message) throws ReflectiveOperationException {
    Map<String, String> headers = new TreeMap<>();
    for (String name : HEADERS) {
      headers.put(name, String.valueOf(Calls.invoke(message, "get" + name)));
    }
    for (String name : FIELDS) {
      headers.put(name, String.valueOf(Calls.invoke(message, "getObjectProperty", name)));
    }
    String kind = message.getClass().getSimpleName().replace("ActiveMQ", "");
    Map<String, Object> properties = readNamed(message, "getPropertyNames", "getObjectProperty");
    return new Description(kind, readBody(message, kind), headers, properties);
  }

  private static Object readBody(Object message, String kind) throws ReflectiveOperationException {
    return switch (kind) {
      case "TextMessage" -> Calls.invoke(message, "getText");
      case "BytesMessage" -> readBytes(message);
      case "MapMessage" -> readNamed(message, "getMapNames", "getObject");
      case "StreamMessage" -> readStream(message);
      case "ObjectMessage" -> show(Calls.invoke(message, "getObject"));
      default -> null;
    };
  }

  private static Object readBytes(Object message) throws ReflectiveOperationException {
    byte[] bytes = new byte[((Long) Calls.invoke(message, "getBodyLength")).intValue()];
    Calls.invoke(message, "readBytes", (Object) bytes);
    Calls.invoke(message, "reset");
    return show(bytes);
  }

  private static List<Object> readStream(Object message) throws ReflectiveOperationException {
    List<Object> items = new ArrayList<>();
    try {
      while (true) {
        items.add(show(Calls.invoke(message, "readObject")));
      }
    } catch (InvocationTargetException thrown) {
      if (!thrown.getCause().getClass().getSimpleName().equals("MessageEOFException")) {
        throw thrown;
      }
    }
    Calls.invoke(message, "reset");
    return items;
  }

  private static Map<String, Object> readNamed(Object message, String lister, String getter)
      throws ReflectiveOperationException {
    Map<String, Object> named = new TreeMap<>();
    for (Object name : Collections.list((Enumeration<?>) Calls.invoke(message, lister))) {
      named.put((String) name, show(Calls.invoke(message, getter, name)));
    }
    return named;
  }

  private static Object show(Object value) {
    if (value instanceof byte[] bytes) {
      return "bytes " + HexFormat.of().formatHex(bytes);
    }
    if (value instanceof List<?> list) {
      return list.stream().map(Descriptions::show).toList();
    }
    if (value instanceof Map<?, ?> map) {
      Map<String, Object> shown = new TreeMap<>();
      map.forEach((name, entry) -> shown.put(name.toString(), show(entry)));
      return shown;
    }
    return value == null ? null : value.getClass().getSimpleName() + " " + value;
  }
}
