/*
 * What differs between the products that a bridge can reach. STOMP defines the frames, but leaves addresses, durable
 * subscriptions, redeliveries and the meaning of errors to each broker. There are three dialects: `activeMq`,
 * `rabbitMq` and `plainStomp`. Only `chooseDialect` knows which product has answered. All other code asks the dialect.
 *
 * The *bridge* translates between a link and plain STOMP. In this file, "the broker" is the other product.
 */
import type { ClientConnection, HeaderList } from '@lockstep/client/connection';
import type { Clock, Random } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { ConnectionFault, DurableSubscription, RemoteDelivery } from '../bridge-types.ts';
import type { ActiveMqReplies } from './activemq-replies.ts';
import type { RelayedContent } from './header-rules.ts';
import type { RabbitQueues } from './rabbit-queues.ts';
import type { SendHead } from './send-message.ts';

/** The facts about one product. A dialect has no state; that of a connection is in its `Translator`. */
export interface Dialect {
  /** Several SENDs in a transaction are faster than the same SENDs with a receipt each. */
  readonly prefersTransactions: boolean;
  /** A SUBSCRIBE may have a selector. */
  readonly maySendSelector: boolean;
  /** The bridge can make and delete durable subscriptions. */
  readonly hasDurableSubscriptions: boolean;
  /**
   * UNSUBSCRIBE returns the unacknowledged messages to their queue, so a connection can outlive its subscriptions.
   * Otherwise only the end of the connection returns them.
   */
  readonly returnsOnUnsubscribe: boolean;
  /** The broker may count the deliveries of a message, and drop it after too many. */
  readonly mayLimitDeliveries: boolean;
  /**
   * A message has the same id in each delivery and for each subscription, so the bridge can recognize a repetition.
   * Otherwise a later message may get the id of an earlier one.
   */
  readonly hasStableIds: boolean;
  /**
   * A subscription to a pattern gets a copy of a message for each destination that it was sent to, and the broker
   * accepts only one ACK for all of them.
   */
  readonly acceptsOneAckForCopies: boolean;
  /**
   * A subscription can ask for map and object messages as JSON. The broker ends the connection if it cannot convert
   * one.
   */
  readonly closesAtUnconvertible: boolean;
  /** An ERROR names the receipt of the frame that has caused it. */
  readonly namesReceiptInErrors: boolean;

  /**
   * A request from the broker names a reply destination there, which gets a local name. Returns the pattern of these
   * local names, so that replies to them take the link; null: the dialect carries no replies.
   */
  replyPatternOf(link: string): string | null;
  /** Whether a message with this id can be told from all other messages, even from those with the same content. */
  isUniqueId(id: string): boolean;
  /**
   * Whether a subscription to the pattern can get messages of this destination. If not, the `destination` header of
   * such a MESSAGE is false: a property of the sender has overwritten it.
   */
  mayComeFrom(pattern: string, destination: string): boolean;
  /**
   * The connection of a durable subscription could not be opened, or the broker has refused its topic, for this reason.
   * Returns true if the bridge should give that subscription up as refused, and use a non-durable one for the topic.
   */
  isDurableRefusal(reason: string): boolean;
  /** Whether the ERROR says that the destination of a reply is gone. The connection then continues. */
  isRequesterGone(error: Frame): boolean;
  /** The headers that name a durable subscription in SUBSCRIBE, and delete it in UNSUBSCRIBE. */
  durableHeaders(name: string): HeaderList;
  /**
   * Writes the frames that must precede the UNSUBSCRIBE which deletes the subscription. That UNSUBSCRIBE has the
   * subscription's name as its `id`.
   */
  prepareDeletion(client: ClientConnection, subscription: DurableSubscription): void;
  /** Call it once for each connection. */
  createTranslator(ports: TranslatorPorts): Translator;
}

/** Translates the addresses, headers and errors of one connection. */
export interface Translator {
  /**
   * A random suffix for the ids of the connection's subscriptions and receipts; empty: the dialect needs none. No
   * sender can guess it, so a parser can tell the start of a real frame from text in a message's body.
   */
  readonly mark: string;
  /**
   * After the login, installs the product's own parser, if it has one. The parser calls `requestFrame` when it needs a
   * further frame with `mark` to see where the last frame ends.
   */
  installParser(client: ClientConnection, requestFrame: () => void): void;
  /** The remote address of a local destination. It stays the same while the connection lasts. */
  addressOf(destination: string): string;
  /** Whether the message can be sent now. If not, `onReady` follows, and the caller asks again. */
  prepareSend(message: RelayedContent, onReady: () => void): boolean;
  /** Writes the SEND. */
  send(client: ClientConnection, message: RelayedContent, head: SendHead): void;
  /** Reads a MESSAGE. */
  read(frame: Frame): FetchedContent;
  /** Returns the cause of an ERROR that ends the connection. Later connections may get other addresses as a result. */
  learnFromError(reason: string): ConnectionFault;
}

/** The parts of a `RemoteDelivery` that depend on the product. */
export interface FetchedContent extends Pick<
  RemoteDelivery<unknown>,
  'contentDigest' | 'digest' | 'lacksBody' | 'isBodyUnknown' | 'isCopy'
> {
  readonly content: RelayedContent;
}

/** What all connections of a link share. */
export interface TranslatorPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** The destinations that the link's configuration names. */
  readonly listed: readonly string[];
  /**
   * Whether the link may bring messages to the local destination. The `original-destination` of a dead letter must pass
   * this check, because an operator's retry moves the message there.
   */
  readonly mayReach: (destination: string) => boolean;
  /** The state that outlasts a connection. Only `rabbitMq` uses the first field, and only `activeMq` the second. */
  readonly rabbitQueues: RabbitQueues;
  readonly activeMqReplies: ActiveMqReplies;
}
