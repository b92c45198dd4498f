package lockstep.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** A channel over STOMP that has the JMS client's headers, and waits at the same points. */
final class StompChannel implements Channel {
  private final String body;
  private final boolean isTransacted;
  private final Socket socket;
  private final BlockingQueue<String> messages = new LinkedBlockingQueue<>();
  private final BlockingQueue<String> answers = new LinkedBlockingQueue<>();
  private final List<String> received = new ArrayList<>();
  private final String idPrefix = "ID\\c" + UUID.randomUUID() + "\\c1\\c1\\c";
  private Thread listener;
  private long sent;
  private boolean hasBegun;
  private boolean awaitsReplies;

  StompChannel(String uri, String body, boolean isTransacted) throws Exception {
    this.body = body;
    this.isTransacted = isTransacted;
    URI address = URI.create(uri);
    socket = new Socket(address.getHost(), address.getPort());
    socket.setTcpNoDelay(true);
    Scanner frames = new Scanner(new InputStreamReader(socket.getInputStream(), ISO_8859_1));
    Thread reader = new Thread(() -> frames.useDelimiter("\0").forEachRemaining(this::sort));
    reader.setDaemon(true);
    reader.start();
    ask("CONNECT\naccept-version:1.2\nhost:/\n", "");
  }

  private void sort(String frame) {
    (frame.stripLeading().startsWith("MESSAGE") ? messages : answers).add(frame);
  }

  @Override
  public void send(String queue) throws Exception {
    sendTo("/queue/" + queue, "");
  }

  private void sendTo(String destination, String headers) throws Exception {
    String id = idPrefix + ++sent;
    String head =
        "SEND\ndestination:"
            + destination
            + "\npersistent:true\ntimestamp:"
            + System.currentTimeMillis()
            + "\njms-id:"
            + id
            + "\nregion:europe\namount:250\nurgent:false\norder:"
            + sent
            + "\njms-types:amount=int,order=long,urgent=boolean\n"
            + headers;
    if (isTransacted) {
      begin();
      write(head + "transaction:t\n\n" + body + "\0");
    } else {
      ask(head + "duplicate-id:" + id + "\n", body);
    }
  }

  @Override
  public void request(String queue) throws Exception {
    if (!awaitsReplies) {
      subscribeTo("/temp-queue/replies");
      awaitsReplies = true;
    }
    sendTo("/queue/" + queue, "reply-to:/temp-queue/replies\n");
    write(ackOf(messages.take(), ""));
  }

  @Override
  public void listen(String queue, Run.Step afterMessage) throws Exception {
    subscribeTo("/queue/" + queue);
    listener = new Thread(() -> Run.orExit(() -> serve(afterMessage)));
    listener.start();
  }

  private void serve(Run.Step afterMessage) throws Exception {
    for (String message = messages.take(); !message.isEmpty(); message = messages.take()) {
      handle(message);
      afterMessage.run();
    }
  }

  private void subscribeTo(String destination) throws Exception {
    ask("SUBSCRIBE\nid:1\nack:client-individual\ndestination:" + destination + "\n", "");
  }

  private void handle(String message) throws Exception {
    if (isTransacted) {
      received.add(message);
    } else {
      write(ackOf(message, ""));
    }
    String replyTo = headerOf(message, "reply-to");
    if (replyTo != null) {
      sendTo(replyTo, "");
    }
  }

  @Override
  public void commit() throws Exception {
    begin();
    StringBuilder acks = new StringBuilder();
    received.forEach(message -> acks.append(ackOf(message, "transaction:t\n")));
    received.clear();
    hasBegun = false;
    ask(acks + "COMMIT\ntransaction:t\n", "");
  }

  @Override
  public void close() throws Exception {
    if (listener != null) {
      // The empty text ends the listener's thread.
      messages.add("");
      listener.join();
    }
    ask("DISCONNECT\n", "");
    socket.close();
  }

  private void begin() throws IOException {
    if (!hasBegun) {
      write("BEGIN\ntransaction:t\n\n\0");
      hasBegun = true;
    }
  }

  private void ask(String head, String content) throws Exception {
    write(head + "receipt:r\n\n" + content + "\0");
    String answer = answers.take();
    if (answer.stripLeading().startsWith("ERROR")) {
      throw new IOException(answer);
    }
  }

  private void write(String frames) throws IOException {
    socket.getOutputStream().write(frames.getBytes(ISO_8859_1));
  }

  private static String ackOf(String message, String headers) {
    return "ACK\nid:" + headerOf(message, "ack") + "\n" + headers + "\n\0";
  }

  private static String headerOf(String frame, String name) {
    int start = frame.indexOf("\n" + name + ":");
    int valueStart = start + name.length() + 2;
    return start < 0 ? null : frame.substring(valueStart, frame.indexOf('\n', valueStart));
  }
}
