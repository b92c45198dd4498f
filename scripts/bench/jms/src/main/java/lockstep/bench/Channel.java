package lockstep.bench;

/** One connection with one session. Its messages are persistent texts with four properties. */
interface Channel {
  /** Outside a transaction, returns when the broker has stored the message. */
  void send(String queue) throws Exception;

  /** Sends a request, and returns when its reply has arrived. */
  void request(String queue) throws Exception;

  /** Opens the consumer from which {@link #receive} takes its messages. */
  void subscribe(String queue) throws Exception;

  /** Takes a message, and replies if it is a request. Returns false after a short wait in vain. */
  boolean receive() throws Exception;

  void commit() throws Exception;

  void close() throws Exception;
}
