package com.example.orders;

import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Configuration;
import org.springframework.messaging.simp.config.MessageBrokerRegistry;
import org.springframework.messaging.simp.stomp.StompReactorNettyCodec;
import org.springframework.messaging.tcp.reactor.ReactorNettyTcpClient;
import org.springframework.web.socket.config.annotation.EnableWebSocketMessageBroker;
import org.springframework.web.socket.config.annotation.StompEndpointRegistry;
import org.springframework.web.socket.config.annotation.WebSocketMessageBrokerConfigurer;

@Configuration
@EnableConfigurationProperties(Broker.class)
@EnableWebSocketMessageBroker
class WebSocketConfiguration implements WebSocketMessageBrokerConfigurer {

  private final Broker broker;

  WebSocketConfiguration(Broker broker) {
    this.broker = broker;
  }

  @Override
  public void configureMessageBroker(MessageBrokerRegistry registry) {
    registry.setApplicationDestinationPrefixes("/app");
    registry.enableStompBrokerRelay("/queue/", "/topic/", "/exchange/")
        .setSystemLogin(broker.login()).setSystemPasscode(broker.passcode())
        .setClientLogin(broker.login()).setClientPasscode(broker.passcode())
        .setSystemHeartbeatReceiveInterval(5000)
        .setTcpClient(new ReactorNettyTcpClient<>(broker::configure, new StompReactorNettyCodec()));
    registry.setPreservePublishOrder(true);
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/stomp");
    // Otherwise a pool of threads passes on a browser's frames in any order.
    registry.setPreserveReceiveOrder(true);
  }
}
