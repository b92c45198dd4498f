package com.example.orders;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Serves two pages, and relays their STOMP frames to Lockstep. */
@SpringBootApplication
public class OrdersApplication {

  /** The arguments are Spring's properties. */
  public static void main(String[] arguments) {
    SpringApplication.run(OrdersApplication.class, arguments);
  }
}
