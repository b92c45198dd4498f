import jakarta.jms.Connection;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import org.apache.activemq.ActiveMQConnectionFactory;

/** Sends numbered messages in one transaction, or receives them. Arguments: URI, topic, count, and "send" or a pause. */
public class Burst {
    public static void main(String[] args) throws Exception {
        int count = Integer.parseInt(args[2]);
        try (Connection connection = new ActiveMQConnectionFactory(args[0]).createConnection()) {
            connection.start();
            if (args[3].equals("send")) {
                send(connection, args[1], count);
            } else {
                receive(connection, args[1], count, Integer.parseInt(args[3]));
            }
        }
    }

    private static void send(Connection connection, String topic, int count) throws Exception {
        Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
        MessageProducer producer = session.createProducer(session.createTopic(topic));
        for (int n = 0; n < count; n++) {
            Message message = session.createTextMessage("x");
            message.setIntProperty("n", n);
            producer.send(message);
        }
        session.commit();
        System.out.println(count);
    }

    /** Prints a line when it has subscribed, and then the number of messages that have arrived in order. */
    private static void receive(Connection connection, String topic, int count, int pauseMs) throws Exception {
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        MessageConsumer consumer = session.createConsumer(session.createTopic(topic));
        System.out.println("subscribed");
        int received = 0;
        while (received < count && consumer.receive().getIntProperty("n") == received) {
            received++;
            Thread.sleep(pauseMs);
        }
        System.out.println(received);
    }
}
