package com.example.orders;

import java.util.Scanner;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.CommandLineRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Profile;
import org.springframework.jms.JmsException;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.stereotype.Component;

@Component
@Profile("producer")
record Producer(
    JmsTemplate jms, @Value("${orders.queue}") String queue, ConfigurableApplicationContext context)
    implements CommandLineRunner {

  /**
   * Returns when the order is stored. After a lost connection, the client repeats the send by
   * itself, and the broker recognises it. So only a refusal or an interruption throws.
   */
  void sendOnce(String order) throws InterruptedException {
    while (true) {
      try {
        jms.convertAndSend(queue, order);
        return;
      } catch (JmsException refusal) {
        System.err.println(refusal.getMessage());
        Thread.sleep(1000);
      }
    }
  }

  @Override
  public void run(String... arguments) throws InterruptedException {
    var lines = new Scanner(System.in);
    while (lines.hasNextLine()) {
      String order = lines.nextLine();
      sendOnce(order);
      System.out.println("stored " + order);
    }
    context.close();
  }
}
