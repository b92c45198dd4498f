/*
 * The inputs and outputs of a `Bridge`, which lets a link reach another product over plain STOMP. The bridge does no
 * I/O. Its caller reports what the *remote broker* sends as `RemoteEvent`s, and performs the `BridgeAction`s that
 * result. `M` is the type of a message.
 *
 * The *link* is the part of this broker that exchanges messages with one other broker. It takes the bridge for a
 * Lockstep broker. The bridge *sends* the link's messages to the remote broker, and *fetches* messages from there by
 * subscribing. It numbers its STOMP connections, and `connection` is always such a number. A *receipt* is the remote
 * broker's confirmation of a frame. A *destination* is a queue or topic.
 */
import type { ForwardedMessage, KeptSubscription, LinkDropCause, Refusal } from '@lockstep/core';

import type { LinkMessage } from '../protocol/messages.ts';

/** The parts of a message that a bridge reads and writes. */
export type BridgedMessage = Pick<ForwardedMessage, 'destination' | 'path' | 'origin' | 'to' | 'fetchedId'>;

/** A message that the remote broker has delivered to one of the bridge's subscriptions. */
export interface RemoteDelivery<M> {
  readonly subscription: string;
  /** The id by which an ACK names this delivery. */
  readonly ack: string;
  /** Identifies the message across redeliveries, if the remote broker has such an id. */
  readonly id: string;
  /**
   * A hash of the message's time and body. It tells apart messages with the same `id`, which a JMS property
   * `message-id` can set to anything. Both digests are empty unless the product keeps ids across redeliveries.
   */
  readonly contentDigest: string;
  /**
   * A hash of the id, the time, the headers and the body, which is equal for each delivery of a message. No sender can
   * make up another message with the same one.
   */
  readonly digest: string;
  /**
   * The remote broker has delivered the message before and counts its deliveries, so it may drop the message at some
   * count.
   */
  readonly isCounted: boolean;
  /**
   * The message's `path` lists the brokers that it has passed. It comes from the header `lockstep-path`, and lacks the
   * remote broker. `origin` and `to`, which number a topic's message for its receivers, are empty.
   */
  readonly message: M;
  /** Size of header block and body. */
  readonly bytes: number;
  /** Only from an ActiveMQ: it has no body, and may be a map or object message that was not converted. */
  readonly lacksBody?: boolean;
  /** It lacks a body, and the original may have had one. The header `x-lockstep-body:unknown` tells consumers so. */
  readonly isBodyUnknown?: boolean;
  /** Only from an ActiveMQ: the message was sent to another destination, or to a list, and may have further copies. */
  readonly isCopy?: boolean;
}

/** A durable subscription of the link at the remote broker. */
export type DurableSubscription = Pick<KeptSubscription, 'name' | 'topic'>;

export interface RemoteSubscription {
  readonly id: string;
  /** A name. It can also be a pattern at an ActiveMQ, or for the topics that stand for an exchange of a RabbitMQ. */
  readonly destination: string;
  /** The condition that messages must meet; null: the subscription gets all messages. */
  readonly selector: string | null;
  /** The greatest number of unacknowledged messages. */
  readonly prefetch: number;
  /** false: the remote broker expects no acknowledgements, and `prefetch` limits nothing. */
  readonly acknowledges: boolean;
  /**
   * Asks an ActiveMQ for the content of map and object messages, as JSON. It ends the connection at an object whose
   * class it does not have or trust. Never for a named topic: ActiveMQ then changes the message that all subscribers
   * share while it writes that message to others, which corrupts the frames of its JMS clients.
   */
  readonly converts: boolean;
  /** The name of a durable subscription, which must be the only one of its connection; absent: it is not durable. */
  readonly durableName?: string | undefined;
  /** The subscription only shows the messages of an ActiveMQ's queue, and ends with the event `browsed`. */
  readonly browses?: boolean;
}

/** What is known about the end of a connection. */
export type ConnectionFault =
  /** The remote broker wants another address for the destination. The next connection uses that address. */
  | 'address'
  /** The connection could not be opened, or the ERROR names the destination. No message is the cause. */
  | 'destination'
  /** The remote broker has sent a frame that can't be parsed. */
  | 'unreadable'
  | 'unknown';

/** Events from the remote broker. */
export type RemoteEvent<M> =
  /** `session`: the connection's id at the remote broker. */
  | { readonly type: 'opened'; readonly session: string }
  | { readonly type: 'message'; readonly delivery: RemoteDelivery<M> }
  | { readonly type: 'receipt'; readonly connection: number; readonly id: string }
  /** The remote broker has refused a subscription, and the connection continues. */
  | { readonly type: 'refused'; readonly subscription: string; readonly reason: string }
  /** A subscription that `browses` has shown all its messages. */
  | { readonly type: 'browsed'; readonly subscription: string }
  /** A reply from an ActiveMQ. Its destination is a temporary one of this broker, or of a broker behind it. */
  | { readonly type: 'reply'; readonly delivery: RemoteDelivery<M> }
  /** An ActiveMQ has not created the temporary destination for the replies to a request. */
  | { readonly type: 'noReplyAddress'; readonly reason: string }
  /** From this broker: the link's durable subscriptions in the replicated log have changed. The oldest is first. */
  | { readonly type: 'recorded'; readonly subscriptions: readonly DurableSubscription[] }
  /** From ActiveMQ: a consumer has come or gone. */
  | { readonly type: 'advisory'; readonly topic: string; readonly body: Uint8Array }
  /** The last event of a connection, also after `close` and `destroy`. Every other ERROR ends the connection. */
  | { readonly type: 'closed'; readonly connection: number; readonly reason: string; readonly fault: ConnectionFault };

/**
 * What the bridge asks of one of its connections. The first `send`, `begin` or `subscribe` with a new number opens a
 * connection. The bridge never gives a number to a second connection.
 */
export type ConnectionAction<M> = { readonly connection: number } & (
  | {
      readonly type: 'send';
      readonly message: M;
      /** false: this broker has stored no copy, so the remote broker need not store the message either. */
      readonly isPersistent: boolean;
      /** The receipt id to request; null: none. */
      readonly receipt: string | null;
      /** The id from an earlier `begin` on this connection; null: the SEND is not part of a transaction. */
      readonly transaction: string | null;
    }
  | { readonly type: 'begin'; readonly transaction: string }
  /** Requests a receipt with the transaction's id. */
  | { readonly type: 'commit'; readonly transaction: string }
  | { readonly type: 'subscribe'; readonly subscription: RemoteSubscription }
  | { readonly type: 'unsubscribe'; readonly subscription: string }
  | { readonly type: 'acknowledge'; readonly delivery: RemoteDelivery<M> }
  /** Stops or continues to read. */
  | { readonly type: 'read'; readonly isReading: boolean }
  /** Disconnects after the earlier actions. The remote broker takes back the unacknowledged messages. */
  | { readonly type: 'close' }
  /** Ends the connection at once, for a remote broker that does not read it. */
  | { readonly type: 'destroy' }
);

/** What the bridge asks its caller to do, in order. */
export type BridgeAction<M> =
  /** Gives the link a message as if another Lockstep broker had sent it, after the current call has returned. */
  | { readonly type: 'toLink'; readonly message: LinkMessage<M> }
  /**
   * Subscribes to ActiveMQ's *advisories*, its reports of consumers. They use the connection with which the link came
   * up, which has no number.
   */
  | { readonly type: 'subscribeToAdvisories' }
  /**
   * The link needs durable subscriptions to exactly these topics and patterns. The caller records new ones in the log,
   * and deletes the others at the remote broker.
   */
  | { readonly type: 'keepTopics'; readonly topics: readonly string[] }
  /** Acknowledges the message of a `reply` event. */
  | { readonly type: 'acknowledgeReply'; readonly delivery: RemoteDelivery<M> }
  | ConnectionAction<M>;

/** The bridge's access to this broker: it reads the link's series and the limits, and reports dropped messages. */
export interface LocalStore {
  /**
   * The stored messages that are *bound* to the link: they have left their queues, have consecutive numbers, and wait
   * for the bridge's answer. Null: the link has not begun to number messages. The numbers up to `settled` are answered.
   * `at` returns a bound message's size and its position in the replicated log, or undefined for any other number.
   */
  bound(): {
    readonly settled: number;
    at(number: number): { readonly position: number; readonly size: number } | undefined;
  } | null;
  /** How many more messages the limits of the queue admit; Infinity: any number. */
  countFree(queue: string): number;
  /**
   * Why a message of that size can't be stored now; null: it can. The `code` `too-large` means that waiting for room
   * does not help.
   */
  refusalOf(destination: string, bytes: number): Refusal | null;
  /** The bridge will not send this *transient* message, of which this broker has stored no copy. */
  countDropped(message: BridgedMessage, cause: LinkDropCause): void;
}

/** Why messages of a destination stay where they are. For operators. */
export interface BridgeObstacle {
  readonly destination: string;
  readonly kind: ObstacleKind;
  /** The limit, or the remote broker's error. */
  readonly cause: string;
}

type ObstacleKind =
  /** This broker has no room for the messages. */
  | 'full'
  /** Some messages are too large for this broker. The others are fetched. */
  | 'too-large'
  /** A topic's message was too large for this broker, and a topic keeps nothing. */
  | 'missed'
  /** ActiveMQ cannot convert some object messages of a queue. The others are fetched. */
  | 'unconvertible'
  /** Some messages of an ActiveMQ have arrived without a body, and may have had one. */
  | 'unknown-body'
  /** The link has no durable subscription to a topic that is wanted durably. An ordinary one serves in its place. */
  | 'not-durable'
  /** A durable subscription that the link does not need any more is still at the remote broker. */
  | 'not-deleted'
  /** Requests have gone to the remote broker without a destination for their replies. */
  | 'no-reply-address'
  /** Some messages name a destination that the subscribed pattern does not cover, so their real one is unknown. */
  | 'unknown-destination'
  /**
   * The queue is not fetched: one message can't be stored, and the remote broker might drop it after more deliveries.
   */
  | 'stopped'
  /** The remote broker refuses or ends the subscription. */
  | 'not-subscribed'
  /** The remote broker accepts no message of the destination. */
  | 'refused'
  /** The remote broker refuses some messages, and accepts the others. */
  | 'message-refused'
  /** The remote broker confirms nothing. */
  | 'unconfirmed';
