/** The combined demand of this broker's clients for a destination. */
export interface LocalDemand {
  /**
   * The total capacity of the clients, in messages; null: unlimited. The field has this name on the wire, but grants
   * nothing: a link sends only for the credit of a `grant` message.
   *
   * It is 0 while the queue is paused, or while its only consumers are workers that are shutting down and finishing
   * their jobs. Other brokers must then send nothing, even if they have credit left. The consumers still keep their
   * *groups*, the sets of messages that must all go to one consumer. They also keep their rank as *exclusive*
   * consumers, of which only one gets the queue's messages at a time.
   */
  readonly credit: number | null;
  /** True if the demand continues while no client is connected. */
  readonly durable: boolean;
  /** The clients' selectors. A message is wanted if any of them matches; null: some client accepts all messages. */
  readonly selectors: readonly string[] | null;
  /**
   * Only for a pattern: the matching queues that it leaves out. These are the paused queues and the *declared* ones, of
   * which the log states, for example, that they are exclusive or bound to a topic. Absent: there are none.
   */
  readonly except?: readonly string[];
  /**
   * The queue is bound to topics, and so gets its own copy of each of their messages. It does not want the copies that
   * the queue of the same name has collected at other brokers.
   */
  readonly collects?: boolean;
  /**
   * The highest priority of the queue's exclusive consumers, and whether one of them holds messages. Absent: the queue
   * has no exclusive consumer.
   */
  readonly exclusive?: { readonly priority: number; readonly holdsMessages: boolean };
  /**
   * A node has not attached to this master yet, and this demand stands in for its unknown consumers. One of them may
   * have been the queue's exclusive consumer.
   */
  readonly waitsForNode?: boolean;
}
