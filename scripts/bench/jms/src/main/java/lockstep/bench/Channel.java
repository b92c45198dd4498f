package lockstep.bench;

/** One connection with one session. Its messages are persistent texts with four properties. */
interface Channel {
  /** Outside a transaction, returns when the broker has stored the message. */
  void send(String queue) throws Exception;

  /** Sends a request, and returns when its reply has arrived. */
  void request(String queue) throws Exception;

  /** Takes messages in another thread, which replies to a request and then runs the step. */
  void listen(String queue, Run.Step afterMessage) throws Exception;

  void commit() throws Exception;

  void close() throws Exception;
}
