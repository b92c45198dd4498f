/** A queue's message that the dispatcher offers to a link. */
export interface OfferedMessage {
  readonly destination: string;
  /** The brokers that have forwarded the message, in the order in which it has passed them. */
  readonly path: readonly string[];
  /** When the message reached this broker. */
  readonly arrivedMs: number;
  /** The size of the message's header block and body. */
  readonly bytes: number;
  /** Whether the message matches the selector. */
  readonly selects: (selector: string) => boolean;
}

/** A link that takes a message, and the credit that the message uses on that link. */
export interface ChosenLinkCredit {
  readonly link: string;
  /** The destination or pattern whose credit the message uses; null: it needs no credit. */
  readonly creditKey: string | null;
}

/** The link does not take the message yet. The dispatcher must offer it again at this time. */
type NotBeforeMs = number;

/** A link's answer to an offered message. Null: it does not take the message now, and can name no time. */
export type LinkChoice = ChosenLinkCredit | NotBeforeMs | null;

/** All demand for a queue behind one link. The dispatcher treats it as one consumer. */
export interface RemoteConsumer {
  readonly link: string;
  /** The broker at the other end of the link. */
  readonly peer: string;
  /** The brokers that have the demand: the peer, or brokers behind it. */
  readonly brokers: readonly string[];
  /** A message is wanted if any of these selectors matches; null: all messages are wanted. */
  readonly selectors: readonly string[] | null;
  /** The size of the largest message that may take the link. */
  readonly bytesMax: number;
  /**
   * The hops to the nearest demand. The dispatcher serves local clients first, and then the links by distance. 0: the
   * link has the same rank as local clients.
   */
  readonly distance: number;
  /** True if the queue's exclusive consumer is behind the link. */
  readonly exclusive: boolean;
  /**
   * The queue collects the messages of topics, both here and at all `brokers`. A message that was published here
   * reaches those brokers by its topic, so the link must not send it again from this queue. The link takes only the
   * messages that have come into this queue from other brokers.
   */
  readonly hasOwnCopies: boolean;
}

/** A queue and a link. */
export type QueueOnLink = readonly [queue: string, link: string];

/**
 * What the dispatcher and the limits ask the links: which of them want a queue's messages, and whether one can take a
 * message now. The links pass it to `LocalBroker.connect`.
 *
 * To take a message, a link needs *credit* from the receiver, and a free *window*, which is the sender's own limit on
 * unconfirmed messages. If the receiver refuses a message, that destination pauses on the link.
 */
export interface RemoteDemand {
  /**
   * Returns one entry for each link that wants messages of the queue: it has demand behind it, or is *static*, which
   * means that it is configured to take the queue without demand.
   */
  consumersFor(queue: string): readonly RemoteConsumer[];
  /** True if the links of that virtual host lead to the broker. */
  isReachable(broker: string, host: string): boolean;
  /**
   * True if the link's speed causes the backlog for the broker, and not a full receiver: the link has messages in
   * transfer or can't send now, and none of its destinations is paused.
   */
  isLinkBusy(broker: string, host: string): boolean;
  /**
   * True if the receiver refuses other topics for that broker, while a message of this topic could leave at once. The
   * limits then admit such a message although the refused ones fill the broker's backlog.
   */
  canOvertakeRefused(topic: string, broker: string): boolean;
  /**
   * True if the link can take a message of the queue. After false, the links call `QueueBinder.handleNewCapacity` once
   * it can.
   */
  hasCapacity(queue: string, link: string): boolean;
  /** Asks whether the link takes the message now, without using any credit. */
  choose(message: OfferedMessage, link: string): LinkChoice;
  /** True if a consumer behind the link selects the message, so that the link takes it as soon as it has credit. */
  isWantedBehind(message: OfferedMessage, link: string): boolean;
  /** Uses the credit that `choose` has returned, once the message is assigned to the link. */
  reserve(chosen: ChosenLinkCredit, destination: string, bytes: number): void;
  /** Gives credit and window back, for a message that does not leave its queue for the link after all. */
  returnCredit(chosen: ChosenLinkCredit): void;
}
