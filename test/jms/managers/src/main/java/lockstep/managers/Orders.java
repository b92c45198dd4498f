package lockstep.managers;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The work that all applications do for an order, besides sending its invoice. */
public final class Orders {
  private static final Set<String> attempted = ConcurrentHashMap.newKeySet();

  private Orders() {}

  /** The table has no key, so an order that is processed twice has two rows. */
  public static void book(Connection database, String order) throws SQLException {
    try (PreparedStatement insert = database.prepareStatement("insert into orders values (?)")) {
      insert.setString(1, order);
      insert.executeUpdate();
    }
  }

  /** Throws for a hopeless order, and at this JVM's first attempt at a difficult one. */
  public static void check(String order) {
    if (order.startsWith("hopeless") || (order.startsWith("difficult") && attempted.add(order))) {
      throw new IllegalArgumentException("the order " + order + " has no customer");
    }
  }
}
