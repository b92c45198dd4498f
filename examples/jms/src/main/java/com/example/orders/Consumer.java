package com.example.orders;

import jakarta.jms.BytesMessage;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.TextMessage;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.springframework.context.annotation.Profile;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.stereotype.Component;

@Component
@Profile("consumer")
class Consumer {

  /** Spring commits when this method returns. After an exception, the order comes again. */
  @JmsListener(destination = "${orders.queue}")
  void receive(Message message) throws JMSException {
    String order = textOf(message);
    System.out.println(order); // process the message
  }

  /** For a String parameter, Spring refuses an empty text, and turns bytes into numbers. */
  private static String textOf(Message message) throws JMSException {
    if (message instanceof BytesMessage bytes) { // from a STOMP client that sends content-length
      var body = new byte[(int) bytes.getBodyLength()];
      bytes.readBytes(body);
      return new String(body, StandardCharsets.UTF_8);
    }
    return Objects.requireNonNullElse(((TextMessage) message).getText(), "");
  }
}
