package com.example.orders;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Sends orders with the profile "producer", and processes them with the profile "consumer". */
@SpringBootApplication
public class OrdersApplication {

  /** The arguments are Spring's properties. */
  public static void main(String[] arguments) {
    SpringApplication.run(OrdersApplication.class, arguments);
  }
}
