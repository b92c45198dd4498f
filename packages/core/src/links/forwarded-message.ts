/*
 * The forms of a message on its way to other brokers.
 *
 * A queue's message goes to one neighbour. A topic's message is *addressed*: it names each broker that must get it,
 * with a number by which that broker recognizes a repetition. The broker that has published it, its *origin*, assigns
 * these numbers. Until a link takes the message, it waits in the *forward queue* of each addressed broker.
 *
 * For example, Nice publishes a message for Paris and Lyon, and reaches Lyon through Paris. The link carries one
 * `ForwardedMessage` with `to` [paris 7, lyon 3] and `path` [nice]. Paris passes it on with [lyon 3] and [nice, paris].
 */
import { isDefaultDeadLetterQueue } from '@lockstep/kernel';
import type { MessageAttributes } from '../model/attributes.ts';
import { datedExpiryBit } from '../model/dated-expiry.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { RemoteQueue } from '../model/destinations/remote-queue.ts';
import type { DeadLetter } from '../model/effects.ts';
import type { LogPosition } from '@lockstep/kernel';

/** A broker that must receive a topic message, and the number that the origin has assigned for it. */
export type ForwardingTarget = readonly [broker: string, number: number];

/** What the messages of one topic have in common if they have come the same way. Immutable. */
export interface ForwardWay {
  /** A topic, or a temporary destination. */
  readonly topic: string;
  /** See `ForwardedMessage.origin`. */
  readonly origin: string;
  /** The brokers that have forwarded the messages; empty: they were published here. */
  readonly path: readonly string[];
}

/** What a link needs to route a message of a forward queue without reading it from the log. Immutable. */
export interface Forward {
  /** Messages that have come the same way share one object (`ForwardWays.share`). */
  readonly way: ForwardWay;
  /** When the message arrived by a link; 0: it was published here. */
  readonly arrivedMs: number;
  /** The number that the origin has assigned to the message for the broker to which this forward queue leads. */
  readonly number: number;
}

/** One copy of a forward queue's message, addressed to one or more brokers. Immutable. */
export interface TopicCopy extends ForwardWay, Pick<Forward, 'arrivedMs'> {
  /** The position of the message's *record*: the entry of this broker's log that has its headers and body. */
  readonly position: LogPosition;
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** 0: never. */
  readonly expiresAtMs: number;
  readonly to: readonly ForwardingTarget[];
}

/**
 * The repair of a damaged log can lose the numbers of topic messages. They then get new numbers above this one.
 * Ordinary numbers never get so high, so a receiver does not mistake a renumbered message for one that it has already
 * seen.
 */
export const renumberedFrom: number = 2 ** 48;

/** True if a repair has renumbered a topic message. A receiver may already have the message under its lost number. */
export function isRenumbered(to: readonly ForwardingTarget[]): boolean {
  return to.some(([, number]) => number > renumberedFrom);
}

/**
 * What has happened to a queue's message at the previous brokers. A *dead letter* is a message that a broker has given
 * up delivering, and has moved to a dead letter queue.
 */
export interface DeliveryHistory {
  /** How many deliveries those brokers have counted. Absent: 0. */
  readonly deliveries?: number;
  /** True if a consumer may have received the message, even though no delivery was counted. */
  readonly redelivered?: boolean;
  /** Absent or null: the message is not a dead letter. A dead letter does not expire, whatever its attributes say. */
  readonly deadLetter?: DeadLetter | null;
}

export function hasHistory({ deliveries = 0, redelivered = false, deadLetter = null }: DeliveryHistory): boolean {
  return deliveries > 0 || redelivered || deadLetter !== null;
}

/** The queue from which a dead letter comes, if that queue exists at only one broker, like a durable subscription's. */
export interface DeadLetterHome extends RemoteQueue {
  /** The topic to which the message was sent; null: it was sent to the queue. */
  readonly topic: string | null;
}

/** A message in flight from one logical broker to another. */
export interface ForwardedMessage extends DeliveryHistory {
  /** A canonical name: `/queue/N`, `/topic/N`, or a temporary one. */
  readonly destination: string;
  /** When the first broker accepted the message, by its wall clock, in milliseconds since the epoch. */
  readonly timestampMs: number;
  /** A byte for the wire protocol's use, such as the STOMP version of `headerBlock`. `core` reads one bit of it. */
  readonly envelope: number;
  /** The client's header lines, as the first broker received them. */
  readonly headerBlock: Uint8Array;
  readonly body: Uint8Array;
  /**
   * The values that the first broker has parsed from `headerBlock`, such as priority and expiry time. A lifetime has
   * already been converted to an expiry time. Other brokers use these values, and do not parse the lines again.
   */
  readonly attributes: MessageAttributes | null;
  /**
   * The brokers that have forwarded the message, in the order in which it has passed them. The last one is the current
   * sender.
   */
  readonly path: readonly string[];
  /**
   * Topic messages: the broker that has numbered the message, as `broker/incarnation`. Queue messages: empty. The
   * *incarnation* is a number that rises when that broker loses data.
   */
  readonly origin: string;
  /** Topic messages: the brokers that must receive this copy. Else empty. */
  readonly to: readonly ForwardingTarget[];
  /** Absent or null: the message is not a dead letter, or `deadLetter` alone tells where it comes from. */
  readonly home?: DeadLetterHome | null;
  /**
   * Only for a message that was fetched from another product, which delivers it again if the ACK was lost. The id
   * reveals such a repetition on the same link and destination. No consumer and no further broker gets the id.
   */
  readonly fetchedId?: string | undefined;
  /** Only on the wire: the time left until the expiry (`withTimeLeft`). Brokers up to 0.11.0 do not know it. */
  readonly leftMs?: number | undefined;
}

export function withExpiry(attributes: MessageAttributes | null, expiresAtMs: number): MessageAttributes | null {
  return attributes === null || attributes.expiresAtMs === expiresAtMs ? attributes : { ...attributes, expiresAtMs };
}

/**
 * Prepares a message with a *dated* expiry for the wire. An expiry is dated if the client has stated a lifetime, and a
 * broker has added its own time to it. `datedExpiryBit` in the envelope marks such a message. `nowMs`: the sender's
 * time.
 *
 * The brokers' clocks can differ, so the receiver gets the time that is left. For example, a message expires at
 * 12:00:30 and is sent at 12:00:10. A receiver whose clock shows 12:05:00 lets it expire at 12:05:20.
 */
export function withTimeLeft(message: ForwardedMessage, nowMs: number): ForwardedMessage {
  const expiresAtMs = message.attributes?.expiresAtMs ?? 0;
  return expiresAtMs === 0 ? message : { ...message, leftMs: Math.max(0, Math.ceil(expiresAtMs - nowMs)) };
}

/**
 * Reverses `withTimeLeft` at the receiver, whose time is `nowMs`. Without `leftMs`, the expiry can't be converted to
 * the receiver's clock. The message then loses `datedExpiryBit`, and its expiry counts as a fixed time.
 */
export function withLocalExpiry({ leftMs, ...message }: ForwardedMessage, nowMs: number): ForwardedMessage {
  if (leftMs === undefined) return { ...message, envelope: message.envelope & ~datedExpiryBit };
  const expiresAtMs = Math.min(Math.floor(nowMs) + leftMs, Number.MAX_SAFE_INTEGER);
  return { ...message, attributes: withExpiry(message.attributes, expiresAtMs) };
}

/**
 * Removes the expiry time of a received dead letter, which must not expire again. A message for a dead letter queue
 * counts as one even if the sending broker has not marked it. Such a queue has a default name for dead letters, or its
 * *policy* (its configured rules) names the queue itself as its dead letter queue.
 */
export function withoutOldExpiry(
  message: ForwardedMessage,
  policyOf: (destination: string) => DestinationPolicy,
): ForwardedMessage {
  const { destination, attributes, deadLetter = null } = message;
  if (attributes === null || attributes.expiresAtMs === 0) return message;
  const isDead =
    deadLetter !== null ||
    isDefaultDeadLetterQueue(destination) ||
    policyOf(destination).deadLetterQueue === destination;
  return isDead ? { ...message, attributes: withExpiry(attributes, 0) } : message;
}
