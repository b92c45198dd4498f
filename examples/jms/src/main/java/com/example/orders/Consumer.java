package com.example.orders;

import org.springframework.context.annotation.Profile;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.stereotype.Component;

@Component
@Profile("consumer")
class Consumer {

  /** Spring commits when this method returns. After an exception, the order comes again. */
  @JmsListener(destination = "${orders.queue}")
  void receive(String order) {
    System.out.println(order); // process the message
  }
}
