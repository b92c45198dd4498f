package com.example.orders;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.handler.timeout.ReadTimeoutHandler;
import java.io.File;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.context.properties.ConfigurationProperties;
import reactor.netty.tcp.SslProvider;
import reactor.netty.tcp.TcpClient;
import reactor.netty.tcp.TcpSslContextSpec;

/** The settings of the broker. With the file {@code ca}, the connections use TLS. */
@ConfigurationProperties("lockstep")
record Broker(List<String> nodes, String login, String passcode, File ca) {

  /** Each connection, and each attempt after a failure, goes to the next node. */
  TcpClient configure(TcpClient client) {
    var attempts = new AtomicInteger(new Random().nextInt(nodes.size()));
    TcpClient plain = client
        .remoteAddress(() -> address(attempts.getAndIncrement()))
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 5000)
        .doOnConnected(connection -> connection.addHandlerLast(new AnswerTimeout()));
    if (ca == null) {
      return plain;
    }
    SslProvider.GenericSslContextSpec<?> context = TcpSslContextSpec.forClient()
        .configure(builder -> builder.trustManager(ca).endpointIdentificationAlgorithm("HTTPS"));
    return plain.secure(tls -> tls.sslContext(context));
  }

  private InetSocketAddress address(int attempt) {
    URI node = URI.create("tcp://" + nodes.get(Math.floorMod(attempt, nodes.size())));
    return InetSocketAddress.createUnresolved(node.getHost(), node.getPort());
  }

  /** Limits the time until CONNECTED. The relay would wait a minute at a node that hangs. */
  private static class AnswerTimeout extends ReadTimeoutHandler {
    AnswerTimeout() {
      super(5);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
      context.pipeline().remove(this);
      context.fireChannelRead(bytes);
    }
  }
}
