/** The combined demand of this broker's clients for a destination. */
export interface LocalDemand {
  /**
   * How many messages the clients can hold in all; null: any number. The name is that of the field on the wire. It is
   * not the permission to send, which a link gives with a `grant`.
   *
   * The clients can hold nothing (0) while the queue is paused, or while they are all workers that are shutting down.
   * Other brokers then stop sending. The demand stays announced, so that its consumers keep their message groups and
   * their rank as exclusive consumers.
   */
  readonly credit: number | null;
  /** True if the demand continues while no client is connected. */
  readonly durable: boolean;
  /** The clients' selectors. A message is wanted if any of them matches; null: some client accepts all messages. */
  readonly selectors: readonly string[] | null;
  /**
   * Only for a pattern: the matching queues for which other brokers must send nothing, because they are paused,
   * exclusive or bound to a topic here. Absent: there are none.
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
   * have been the queue's exclusive consumer, so this broker keeps its former rank meanwhile.
   */
  readonly waitsForNode?: boolean;
}
