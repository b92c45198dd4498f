package com.example.orders;

import io.netty.channel.ChannelOption;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.context.annotation.Configuration;
import org.springframework.messaging.simp.config.MessageBrokerRegistry;
import org.springframework.messaging.simp.stomp.StompReactorNettyCodec;
import org.springframework.messaging.tcp.reactor.ReactorNettyTcpClient;
import org.springframework.web.socket.config.annotation.EnableWebSocketMessageBroker;
import org.springframework.web.socket.config.annotation.StompEndpointRegistry;
import org.springframework.web.socket.config.annotation.WebSocketMessageBrokerConfigurer;

@Configuration
@EnableWebSocketMessageBroker
public class WebSocketConfiguration implements WebSocketMessageBrokerConfigurer {

  private static final List<InetSocketAddress> NODES = List.of(
      InetSocketAddress.createUnresolved("127.0.0.1", 61613),
      InetSocketAddress.createUnresolved("127.0.0.1", 61623),
      InetSocketAddress.createUnresolved("127.0.0.1", 61633));

  private final AtomicInteger attempts = new AtomicInteger();

  @Override
  public void configureMessageBroker(MessageBrokerRegistry registry) {
    // Each connection, and each attempt after a failure, goes to the next node.
    var client = new ReactorNettyTcpClient<>(
        builder -> builder
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 5000)
            .remoteAddress(() -> NODES.get(Math.floorMod(attempts.getAndIncrement(), NODES.size()))),
        new StompReactorNettyCodec());
    registry.setApplicationDestinationPrefixes("/app");
    registry.enableStompBrokerRelay("/queue/", "/topic/", "/exchange/")
        .setSystemLogin("shop").setSystemPasscode("secret")
        .setClientLogin("shop").setClientPasscode("secret")
        .setTcpClient(client);
    registry.setUserDestinationPrefix("/user");
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/stomp");
  }
}
