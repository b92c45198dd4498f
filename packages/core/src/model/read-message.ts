import {
  assert,
  ByteReader,
  decodeText,
  isForwardQueue,
  isScheduleQueue,
  isNamedQueue,
  isNamedTopic,
  isTopicBacklog,
  queueNamed,
  topicNamed,
} from '@lockstep/kernel';
import { isRenumbered } from '../links/forwarded-message.ts';
import type { MessageAttributes } from './attributes.ts';
import { readAttributes } from './commands/attributes.ts';
import { readDeliveryHistory, readReceivedMessageHead } from './commands/link-heads.ts';
import type { ReceivedMessageHead } from './commands/link-heads.ts';
import { commandType, commandVersion, isTakeOver } from './commands/format.ts';
import { innerType, schedulePositionOf } from './commands/sequenced.ts';
import type { DeadLetter, Effect, Message, MessageReference, StoredDelivery } from './effects.ts';
import type { LogPosition } from '@lockstep/kernel';
import { withoutBroker } from './destinations/remote-queue.ts';
import { readNotedTopic, readRouteTopic, withoutRoute } from './destinations/topic-route.ts';
import type { StoredKey } from './message-key.ts';

const input = new ByteReader();
const noHeaders = new Uint8Array(0);
/** The first letters of the kinds, which follow the slash at the start of a name. */
const queueInitial = queueNamed('').charCodeAt(1);
const topicInitial = topicNamed('').charCodeAt(1);
const noteEnd = '!'.charCodeAt(0);

/** A stored message with views of its record. */
class StoredMessage implements Message {
  readonly position: LogPosition;
  readonly destination: string;
  readonly queue: string;
  readonly deadLetter: DeadLetter | null;
  readonly timestampMs: number;
  readonly envelope: number;
  readonly attributes: MessageAttributes | null;
  readonly topic: string | null;
  readonly #record: Uint8Array;
  readonly #routeFrom: number;
  readonly #routeTo: number;
  readonly #headerFrom: number;
  readonly #headerTo: number;
  #headerBlock: Uint8Array | null = null;
  #body: Uint8Array | null = null;

  constructor({ position, destination, deadLetter, key }: MessageReference, record: Uint8Array) {
    this.position = position;
    this.queue = destination;
    this.#record = record;
    input.start(record);
    // Called for each delivery, so the messages are only built on failure.
    if (input.byte() !== commandVersion) assert(false, `the record at ${position} is of an unknown version`);
    const type = innerType(input.byte(), input);
    const isMessage = type === commandType.enqueue || type === commandType.transactionPart;
    if (!isMessage) assert(false, `the record at ${position} holds no message`);
    this.envelope = input.byte();
    this.timestampMs = input.number();
    const attributes = readAttributes(input);
    // The key in the record of a schedule is meant for its runs, so it stays as it was sent.
    const isAsSent = attributes?.key === undefined || isScheduleQueue(destination);
    this.attributes = isAsSent ? attributes : withStoredKey(attributes, key);
    const routeLength = input.number();
    const routeFrom = input.skip(routeLength);
    this.#routeFrom = routeFrom;
    this.#routeTo = input.at;
    // Consumers of a topic's backlog expect the topic as the destination.
    const isBacklog =
      destination.charCodeAt(1) !== queueInitial && (isTopicBacklog(destination) || isForwardQueue(destination));
    const origin = deadLetter === null ? '' : withoutBroker(deadLetter.originalDestination);
    const isOfTopic = isBacklog || (deadLetter !== null && isTopicBacklog(origin));
    // Two bytes of the stored destination avoid decoding it: a last `!` may end a note of the topic
    // (`encodeNotedRoute`), and the second letter tells a topic from a queue.
    const noted = record[this.#routeTo - 1] === noteEnd ? readNotedTopic(this.route) : null;
    const hasTopic = noted !== null || record[routeFrom + 1] === topicInitial;
    const isFromTopic = !isOfTopic && hasTopic && isNamedQueue(destination);
    const topic = isOfTopic || isFromTopic ? (noted ?? readRouteTopic(this.route)) : '';
    this.topic = isFromTopic ? topic : null;
    this.destination = isBacklog ? topic : destination;
    this.deadLetter = deadLetter && { ...deadLetter, originalDestination: isOfTopic ? topic : origin };
    const headerLength = input.number();
    this.#headerFrom = input.skip(headerLength);
    this.#headerTo = input.at;
  }

  get volatileId(): null {
    return null;
  }

  get headerBlock(): Uint8Array {
    if (this.#headerFrom === this.#headerTo) return noHeaders;
    return (this.#headerBlock ??= this.#record.subarray(this.#headerFrom, this.#headerTo));
  }

  get body(): Uint8Array {
    return (this.#body ??= this.#record.subarray(this.#headerTo));
  }

  get schedulePosition(): number {
    return schedulePositionOf(this.#record);
  }

  /** The destination as the record has it, perhaps with a choice of queues (`encodeTopicRoute`). */
  get route(): string {
    return decodeText(this.#record.subarray(this.#routeFrom, this.#routeTo));
  }

  get hasLinkHistory(): boolean {
    return this.#record[1] === commandType.takeOverWithHistory;
  }

  /** Null: it has not come over a link. */
  get linkHead(): ReceivedMessageHead | null {
    if (!isTakeOver(this.#record[1])) return null;
    input.start(this.#record);
    input.skip(2);
    input.number();
    return readReceivedMessageHead(input);
  }
}

/**
 * The record has the key with which the message was sent. Only the state knows whether the message has since lost the
 * key or become superseded.
 */
function withStoredKey(attributes: MessageAttributes, stored: StoredKey | undefined): MessageAttributes {
  if (stored?.isSuperseded === false) return attributes;
  const { key, ...others } = attributes;
  return stored === undefined ? others : { ...others, key: { ...key!, action: 'outdated' } };
}

/** The path over links on which a message has reached this broker. */
export interface MessageOrigin {
  /** Brokers that have forwarded it, the first one first. */
  readonly path: readonly string[];
  /** When the last of them forwarded it; 0: it was sent to this broker. */
  readonly arrivedMs: number;
}

const localOrigin: MessageOrigin = { path: [], arrivedMs: 0 };

export function readMessageOrigin(message: Message): MessageOrigin {
  return (message instanceof StoredMessage ? message.linkHead : null) ?? localOrigin;
}

/** Whether a link has brought the message marked as redelivered. */
export function readArrivedRedelivered(message: Message): boolean {
  if (!(message instanceof StoredMessage) || !message.hasLinkHistory) return false;
  // The history follows the head.
  return message.linkHead !== null && readDeliveryHistory(input).redelivered;
}

/** See `Message.isRepeated`. */
export function readIsRepeated(message: Message): boolean {
  return message instanceof StoredMessage && message.hasLinkHistory && isRenumbered(message.linkHead!.to);
}

/**
 * The path over links on which a message has reached its present queue. A dead letter or a moved message begins a new
 * path, so that it can take a static link to a broker that it has passed before.
 */
export function readOriginInQueue(message: Message): MessageOrigin {
  const origin = readMessageOrigin(message);
  if (origin === localOrigin) return origin;
  return withoutRoute((message as StoredMessage).route) === message.destination ? origin : localOrigin;
}

/** The topic to which a stored message was first sent; null: it was sent to a queue. */
export function readFirstTopic(message: Message): string | null {
  const { route } = message as StoredMessage;
  return readNotedTopic(route) ?? (isNamedTopic(route) ? readRouteTopic(route) : null);
}

/**
 * Reads the message to which a state refers from its record, which is the command applied at `reference.position`.
 * Header block and body are views of the record.
 * @throws AssertionError for a record without a message.
 */
export function readMessage(record: Uint8Array, reference: MessageReference): Message {
  return new StoredMessage(reference, record);
}

/** Builds the delivery for the session. */
export function toDelivery(delivery: StoredDelivery, record: Uint8Array): Extract<Effect, { type: 'deliver' }> {
  const { session, subscription, tag, redelivered, deliveryCount } = delivery;
  const message = new StoredMessage(delivery, record);
  const { isGap, offset = delivery.position, expiresAtMs, isLast, ackTimeoutMs } = delivery;
  if (isGap === undefined)
    return {
      type: 'deliver',
      session,
      subscription,
      tag,
      message,
      redelivered,
      deliveryCount,
      expiresAtMs,
      isLast,
      ackTimeoutMs,
    };
  return { type: 'deliver', session, subscription, tag, message, redelivered, deliveryCount, isGap, offset };
}
