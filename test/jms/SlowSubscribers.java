import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageListener;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * Listens to numbered messages, slowly at first. Arguments: URI, the pause for each message and the time for which it
 * is made, both in milliseconds, and for each connection "MODE TOPIC=COUNT...". Prints a line when all have subscribed,
 * and then one for each topic of each connection: "ok", or what went wrong.
 */
public class SlowSubscribers {
    private static final Map<String, Integer> MODES = Map.of(
            "auto", Session.AUTO_ACKNOWLEDGE,
            "optimized", Session.AUTO_ACKNOWLEDGE,
            "dupsOk", Session.DUPS_OK_ACKNOWLEDGE,
            "client", Session.CLIENT_ACKNOWLEDGE,
            "transacted", Session.SESSION_TRANSACTED);
    private static final int BATCH = 100;

    public static void main(String[] args) throws Exception {
        List<CompletableFuture<String>> outcomes = new ArrayList<>();
        for (String way : List.of(args).subList(3, args.length)) {
            String[] words = way.split(" ");
            ActiveMQConnectionFactory factory = new ActiveMQConnectionFactory(args[0]);
            factory.setOptimizeAcknowledge(words[0].equals("optimized"));
            Connection connection = factory.createConnection();
            CompletableFuture<String> failure = new CompletableFuture<>();
            connection.setExceptionListener(error -> failure.complete(error.getMessage()));
            Session session = connection.createSession(MODES.get(words[0]));
            for (String word : List.of(words).subList(1, words.length)) {
                String[] topic = word.split("=");
                Listener listener = new Listener(session, Integer.parseInt(topic[1]), args);
                session.createConsumer(session.createTopic(topic[0])).setMessageListener(listener);
                outcomes.add(listener.outcome.applyToEither(failure, text -> text));
            }
            connection.start();
        }
        System.out.println("subscribed");
        for (CompletableFuture<String> outcome : outcomes) {
            System.out.println(outcome.get());
        }
        System.exit(0);
    }

    private static class Listener implements MessageListener {
        final CompletableFuture<String> outcome = new CompletableFuture<>();
        private final Session session;
        private final int count;
        private final long pauseMs;
        private final long slowMs;
        private long slowUntilMs;
        private int received;

        Listener(Session session, int count, String[] args) {
            this.session = session;
            this.count = count;
            pauseMs = Long.parseLong(args[1]);
            slowMs = Long.parseLong(args[2]);
        }

        @Override
        public void onMessage(Message message) {
            if (received == 0) {
                slowUntilMs = System.currentTimeMillis() + slowMs;
            }
            if (System.currentTimeMillis() < slowUntilMs) {
                LockSupport.parkNanos(pauseMs * 1_000_000);
            }
            try {
                if (message.getIntProperty("n") != received++) {
                    outcome.complete("message " + (received - 1) + " is missing");
                }
                if (received % BATCH == 0 && session.getTransacted()) {
                    session.commit();
                } else if (received % BATCH == 0) {
                    message.acknowledge();
                }
            } catch (JMSException error) {
                outcome.complete(error.getMessage());
            }
            if (received == count) {
                outcome.complete("ok");
            }
        }
    }
}
