import { isComposite } from '@lockstep/core';
import { assert, plainName, quoteForError, TransitMap } from '@lockstep/kernel';
import { HeaderSearch } from '../../codec/index.ts';
import { EndedSubscriptionIds, DeliveredIds, VoidDeliveries } from './delivered-ids.ts';
import { toExchangeAddress } from '../names/exchange-destinations.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import { versionOf } from '../../codec/envelope.ts';
import { writeEndOfMessages, writeMessageFrame, writeRevocation } from './message-frame.ts';
import { writeSharedFrame } from './shared-frame.ts';
import type { BrokerPort, Effect } from '@lockstep/core';
import type { Frame, FrameWriter } from '../../codec/index.ts';
import type { UnacknowledgedMessage, Subscription, WrittenMessages } from '../subscribe/subscription.ts';
import type { TemporaryDestinations } from '../names/temporary-destinations.ts';

type Delivery = Extract<Effect, { type: 'deliver' }>;

/** The id of the MESSAGE that ends a browse or an empty pull. No message has this position. */
const noMessageId = 0;
const REPLY_TO = new HeaderSearch('reply-to');
/** What follows the message id in an `ack` value. */
const SUFFIX = /\.\d{1,25}$/;
/** Like `SUFFIX`, for an `ack` value with a `Subscription.stamp`. */
const STAMPED_SUFFIX = /\.\d{10,25}$/;
const NONE: readonly WrittenMessages[] = [];

function takeTags(subscription: Subscription): WrittenMessages {
  const tags = subscription.unsubmittedTags ?? [];
  subscription.unsubmittedTags = null;
  return { subscription, tags };
}

/** Returns the position of the log that a message id contains, or undefined if no message can have that id. */
function positionIn(messageId: string): number | undefined {
  const position = Number(/^v?(\d{1,16})(?:-\d{1,16})?$/.exec(messageId)?.[1]);
  return position > 0 && Number.isSafeInteger(position) ? position : undefined;
}

/** Keeps the messages of some topics from the client: see `isHiddenTopic`. */
interface HiddenTopics {
  isHidden(subscription: Subscription, destination: string, topic: string | null): boolean;
  /** Settles the message in the client's place. */
  leaveOut(subscription: Subscription, tag: number): void;
}

/** The subscriptions of a session, and the lookup of messages named by ACK and NACK. */
export class Deliveries {
  readonly #writer: FrameWriter;
  readonly #temporary: TemporaryDestinations;
  readonly #byId = new Map<string, Subscription>();
  readonly #byNumber = new Map<number, Subscription>();
  /** The unacknowledged messages. The subscriptions maintain it. */
  readonly byAckId: TransitMap<string, UnacknowledgedMessage> = new TransitMap();
  readonly #deliveredIds = new DeliveredIds();
  readonly #voidDeliveries = new VoidDeliveries();
  readonly #broker: Pick<BrokerPort, 'appliedPosition'>;
  readonly #endedIds = new EndedSubscriptionIds();
  /** Subscriptions with `ack:auto` that have messages in the writer. */
  readonly #withWritten: Subscription[] = [];
  /** How many messages the client has got that no queue keeps for it. */
  unrepeatable = 0;
  /** See `SessionEndpoint.hasConsumedQueue`. */
  hasConsumedQueue = false;
  /** See `SessionEndpoint.settlementCount`. */
  settlementCount = 0;
  /**
   * How far the master had applied the log when the session last asked it. The session asks when an ACK or NACK names a
   * position that this node has not applied yet (`ParkedFrame`).
   */
  positionAtMaster = 0;
  #order = 0;
  /** The subscription of the last ACK or NACK. The next one usually names its oldest message. */
  #lastSettled: Subscription | null = null;
  readonly #hidden: HiddenTopics;

  constructor(
    writer: FrameWriter,
    temporary: TemporaryDestinations,
    broker: Pick<BrokerPort, 'appliedPosition'>,
    hidden: HiddenTopics,
  ) {
    this.#hidden = hidden;
    this.#broker = broker;
    this.#writer = writer;
    this.#temporary = temporary;
  }

  get count(): number {
    return this.#byId.size;
  }

  all(): IterableIterator<Subscription> {
    return this.#byId.values();
  }

  findById(id: string): Subscription | undefined {
    return this.#byId.get(id);
  }

  findByNumber(number: number): Subscription | undefined {
    return this.#byNumber.get(number);
  }

  findByDestination(destination: string): Subscription | undefined {
    for (const subscription of this.#byId.values()) if (subscription.destination === destination) return subscription;
    return undefined;
  }

  /** The sum of the prefetch windows of all subscriptions, bytes. */
  get prefetchBytes(): number {
    let bytes = 0;
    for (const subscription of this.#byId.values()) bytes += subscription.prefetchBytes;
    return bytes;
  }

  /** The sum of `KeptDeliveries.bytes` of all subscriptions. */
  get keptBytes(): number {
    let bytes = 0;
    for (const { kept } of this.#byId.values()) bytes += kept?.bytes ?? 0;
    return bytes;
  }

  /** Whether the client has unacknowledged messages. */
  get hasUnacknowledged(): boolean {
    for (const subscription of this.#byId.values()) if (subscription.oldest !== null) return true;
    return false;
  }

  /** Whether the client has unacknowledged messages that a queue keeps for it. */
  get holdsQueueMessages(): boolean {
    for (const { oldest, source } of this.#byId.values()) if (oldest !== null && source !== 'copies') return true;
    return false;
  }

  /** Whether a subscription with `ack:auto` takes messages out of queues. */
  get consumesWithAutoAck(): boolean {
    for (const { mode, source } of this.#byId.values()) if (mode === 'auto' && source !== 'copies') return true;
    return false;
  }

  /** Whether some messages are acknowledged in an open transaction. */
  get hasUnacknowledgedInTransaction(): boolean {
    for (const subscription of this.#byId.values()) if (subscription.hasUnacknowledgedInTransaction) return true;
    return false;
  }

  /** Returns the messages with `ack:auto` that have been written since the last call. */
  takeWritten(): readonly WrittenMessages[] {
    if (this.#withWritten.length === 0) return NONE;
    if (this.#withWritten.length === 1) return [takeTags(this.#withWritten.pop()!)];
    return this.#withWritten.splice(0).map(takeTags);
  }

  add(subscription: Subscription): void {
    const isNew = !this.#byId.has(subscription.id) && !this.#byNumber.has(subscription.number);
    assert(isNew, 'a subscription has an id and a number of its own');
    if (subscription.source !== 'copies') this.hasConsumedQueue = true;
    this.#byId.set(subscription.id, subscription);
    this.#byNumber.set(subscription.number, subscription);
  }

  /** Removes the subscription. The broker takes back its unacknowledged messages. */
  remove(subscription: Subscription): void {
    this.#byId.delete(subscription.id);
    this.#endedIds.add(subscription.id);
    this.#byNumber.delete(subscription.number);
    this.#lastSettled = null;
    if (subscription.source !== 'copies')
      for (const { messageId } of subscription.all()) this.#voidDeliveries.add(messageId, subscription.number);
    subscription.close();
  }

  /**
   * Writes the MESSAGE. Ignores deliveries for a subscription that has ended: the broker has already taken the message
   * back. Also ignores those for a draining subscription, whose messages the broker takes back at the latest when the
   * subscription ends.
   */
  deliver(delivery: Delivery): void {
    const subscription = this.#byNumber.get(delivery.subscription);
    if (subscription === undefined || subscription.isDraining) return;
    if (subscription.hasUnnamedTopics) {
      const isGap = subscription.owesGap || delivery.isGap === true;
      const { destination, topic = null } = delivery.message;
      const isHidden = this.#hidden.isHidden(subscription, plainName(destination), topic);
      subscription.owesGap = isHidden && isGap;
      if (isHidden) return this.#hidden.leaveOut(subscription, delivery.tag);
      if (isGap) delivery = { ...delivery, isGap };
    }
    const { volatileId } = delivery.message;
    const position = delivery.offset ?? delivery.message.position;
    const messageId = volatileId ?? String(position);
    const isIndividual = subscription.mode === 'client-individual' && subscription.source !== 'copies';
    if (volatileId !== null) this.#deliveredIds.addVolatile(volatileId);
    else if (isIndividual) this.#deliveredIds.addIndividual(position);
    else if (subscription.source === 'copies') this.#deliveredIds.addCopy(position);
    else this.#deliveredIds.addPosition(position);
    let ackId: string | null = null;
    if (subscription.mode === 'auto') {
      if (subscription.unsubmittedTags !== null) subscription.unsubmittedTags.push(delivery.tag);
      else {
        // The first `push` would allocate room for 17 tags.
        subscription.unsubmittedTags = [delivery.tag];
        this.#withWritten.push(subscription);
      }
      subscription.unsentMessages++;
    } else {
      const { destination, envelope, headerBlock, body } = delivery.message;
      const queue = subscription.source === 'copies' ? '' : destination;
      const held = subscription.hold(messageId, delivery.tag, ++this.#order, queue, headerBlock.length + body.length);
      if (queue !== '' && headerBlock.length > 0) held.replyTo = REPLY_TO.valueIn(headerBlock, versionOf(envelope));
      // The client may still hold an earlier delivery of this message, from before an acknowledgement timeout or a
      // reconnect. An ACK for that delivery cannot be told from an ACK for this one if both have the same `ack` value.
      const mayHaveCopy = held.repeated || (isIndividual && delivery.redelivered);
      if (mayHaveCopy) this.#voidDeliveries.add(messageId, subscription.number);
      if (subscription.lastPull !== null) subscription.keepUpTo(held);
      ackId = held.ackValue;
    }
    if (ackId === null || subscription.source !== 'queues') this.unrepeatable++;
    // Before 1.2, only a message that the client also has from another queue needs more than its `message-id`.
    const isAmbiguous = ackId !== messageId && subscription.stamp === '' && subscription.source !== 'copies';
    const shownAckId = this.#writer.version === '1.2' || isAmbiguous ? ackId : null;
    const { exchanges } = subscription;
    const address = exchanges && toExchangeAddress(exchanges, delivery.message, !isComposite(subscription.destination));
    const topic = subscription.showsTopics ? delivery.message.topic : null;
    const destination = address ?? this.#temporary.toClientName(plainName(topic ?? delivery.message.destination));
    if (subscription.source === 'copies' && !subscription.isBrowser)
      return writeSharedFrame(this.#writer, delivery, messageId, subscription.id, shownAckId, destination);
    const { id, isBrowser } = subscription;
    writeMessageFrame(this.#writer, delivery, messageId, id, shownAckId, destination, isBrowser);
  }

  /**
   * Tells a worker which messages an acknowledgement timeout has taken from it, so that it does not start the jobs that
   * are still in its buffer.
   */
  reportRevoked({ subscription: number, tags, cause }: Extract<Effect, { type: 'revoked' }>): void {
    const subscription = this.#byNumber.get(number);
    if (subscription?.isWorker !== true || subscription.isDraining) return;
    const lost = new Set(tags);
    const revoked = [...subscription.all()].filter(({ tag }) => lost.has(tag));
    for (const held of revoked) held.isRevoked = true;
    const ids = revoked.map(({ ackValue }) => ackValue);
    writeRevocation(this.#writer, subscription, ids, cause);
  }

  /** Tells a browser that it has received all messages, with ActiveMQ's header. */
  endBrowse(number: number): void {
    this.#writeEnd(number, { browser: 'end' });
  }

  /** Answers a pull for which there is no message. */
  reportEmpty({ subscription, reason }: Extract<Effect, { type: 'pulledNothing' }>): void {
    if (this.#byNumber.get(subscription)?.isDraining === true) return;
    this.#writeEnd(subscription, {
      'lockstep-pull': 'empty',
      ...(reason !== null && { 'lockstep-pull-reason': reason }),
    });
  }

  /** Some libraries acknowledge every MESSAGE, so this one can be acknowledged like the others. */
  #writeEnd(number: number, headers: Readonly<Record<string, string>>): void {
    const subscription = this.#byNumber.get(number);
    if (subscription === undefined) return;
    const hasAck = this.#writer.version === '1.2' && subscription.mode !== 'auto';
    this.#deliveredIds.addPosition(noMessageId);
    writeEndOfMessages(this.#writer, subscription, String(noMessageId), hasAck, headers);
  }

  /** Whether this connection may have got a message with that `message-id`: see `DeliveredIds`. */
  hasDelivered(messageId: string): boolean {
    return this.#deliveredIds.has(messageId);
  }

  /** Removes the deliveries that the application has not seen (`Subscription.takeUnseen`), and returns their tags. */
  withdrawUnseen(subscription: Subscription, lastSeen: string | null): number[] {
    return subscription.takeUnseen(lastSeen).map(({ messageId, tag }) => {
      this.#voidDeliveries.add(messageId, subscription.number);
      return tag;
    });
  }

  /**
   * The message that an ACK or NACK names: by `id` in 1.2, by `message-id` and `subscription` in 1.1, and by
   * `message-id` in 1.0. Other headers are ignored, since stompit sends all three. Some 1.1 clients omit
   * `subscription`. Returns `void` if the frame has no effect because the broker has taken the message back, or because
   * another frame has named it before. Returns `settled` for any other message that is no longer open.
   */
  find(frame: Frame): UnacknowledgedMessage | 'settled' | 'void' | FrameError {
    const { command } = frame;
    const { version } = this.#writer;
    const name = version === '1.2' ? 'id' : 'message-id';
    const oldest = this.#lastSettled?.oldest;
    const id = frame.header(name, oldest?.ackValue);
    if (id === undefined) return missingHeader(command, name, version);
    let held = id === oldest?.ackValue ? oldest : this.byAckId.get(id);
    if (version === '1.1') {
      const named = frame.header('subscription');
      const subscription = named === undefined ? undefined : this.#byId.get(named);
      if (named !== undefined && subscription === undefined && !this.#endedIds.has(named)) {
        return new FrameError({
          code: 'invalid-frame',
          message: `${command}: no subscription ${quoteForError(named)} on this connection`,
        });
      }
      held = named === undefined ? this.#findInAny(id) : subscription?.find(id);
    } else if (version === '1.0') held ??= this.#findInAny(id);
    else held ??= this.#findDelivery(id);
    if (held !== undefined) {
      this.#lastSettled = held.subscription;
      this.settlementCount++;
      return held;
    }
    const messageId = id.replace(SUFFIX, '');
    if (this.#deliveredIds.has(messageId)) {
      if (this.#hasForeignStamp(id)) return 'void';
      const isVoid = this.#voidDeliveries.find(messageId) !== undefined || this.#deliveredIds.isIndividual(messageId);
      return isVoid ? 'void' : 'settled';
    }
    const position = positionIn(messageId);
    // An id with `v` belongs to a topic message, which no queue delivers again.
    if (this.#isFromEarlierConnection(position)) return messageId.startsWith('v') ? 'settled' : 'void';
    return new FrameError({
      code: 'invalid-frame',
      message: `${command}: unknown message: this session was never given ${name} ${quoteForError(id)}`,
      hint: 'No message of this broker has that id.',
      unknownPosition: position,
    });
  }

  /** Whether the client may have got the frame's message more than once. */
  mayBeRepeated(frame: Frame): boolean {
    return this.#voidDeliveries.find(this.#messageIdOf(frame)) !== undefined;
  }

  /**
   * For a frame for which `find` returns `void`: the subscription whose open messages have waited behind the void
   * delivery in the client's buffer. If the delivery came over an earlier connection, the result is the subscription
   * with the oldest open message.
   */
  findWaitingBehind(frame: Frame): Subscription | undefined {
    const messageId = this.#messageIdOf(frame);
    const isOwn = this.#deliveredIds.has(messageId) && !this.#hasForeignStamp(frame.header('id') ?? '');
    if (isOwn) return this.#byNumber.get(this.#voidDeliveries.find(messageId) ?? 0);
    let first: UnacknowledgedMessage | undefined;
    for (const { oldest, source } of this.#byId.values())
      if (oldest !== null && source !== 'copies' && oldest.order < (first?.order ?? Infinity)) first = oldest;
    return first?.subscription;
  }

  /**
   * For a frame for which `find` returns `void`: the last open message that was delivered before the void delivery.
   * With `ack:client`, the frame still settles that message and all earlier ones, although the message that it names is
   * gone.
   */
  findCoveredBy(frame: Frame): UnacknowledgedMessage | undefined {
    const ackValue = this.#writer.version === '1.2' ? (frame.header('id') ?? '') : '';
    const dot = ackValue.indexOf('.');
    const owner = dot === -1 ? undefined : this.#findStamped(ackValue, dot);
    return owner?.findLastFreeUpTo(Number(ackValue.slice(dot + owner.stamp.length)));
  }

  #messageIdOf(frame: Frame): string {
    const id = frame.header(this.#writer.version === '1.2' ? 'id' : 'message-id') ?? '';
    return id.replace(SUFFIX, '');
  }

  /**
   * `held` is the result of `find` for the frame. True if the frame names an earlier delivery of that message, and not
   * the latest.
   */
  namesEarlierDelivery(frame: Frame, held: UnacknowledgedMessage): boolean {
    if (!held.repeated || this.#writer.version !== '1.2') return false;
    const id = frame.header('id');
    return id !== held.ackValue && id !== held.ackId;
  }

  #findDelivery(ackValue: string): UnacknowledgedMessage | undefined {
    const dot = ackValue.indexOf('.');
    if (dot === -1) return undefined;
    const owner = this.#findStamped(ackValue, dot);
    return owner?.findDelivery(ackValue.slice(0, dot), Number(ackValue.slice(dot + owner.stamp.length)));
  }

  /** Whether the `ack` value comes from an earlier connection or subscription with `ack:client`. */
  #hasForeignStamp(ackValue: string): boolean {
    return STAMPED_SUFFIX.test(ackValue) && this.#findStamped(ackValue, ackValue.indexOf('.')) === undefined;
  }

  /** The subscription whose stamp begins at `dot` in the `ack` value. */
  #findStamped(ackValue: string, dot: number): Subscription | undefined {
    const isOwner = ({ stamp }: Subscription): boolean => stamp !== '' && ackValue.startsWith(stamp, dot);
    const usual = this.byAckId.get(ackValue.slice(0, dot))?.subscription;
    return usual !== undefined && isOwner(usual) ? usual : [...this.#byId.values()].find(isOwner);
  }

  /**
   * Whether the position may belong to a message that was delivered over an earlier connection of this client: after a
   * reconnect, clients acknowledge the messages they still have. Such a message returned to its queue when that
   * connection closed, so the acknowledgement has no effect.
   */
  #isFromEarlierConnection(position: number | undefined): boolean {
    return position !== undefined && position <= Math.max(this.#broker.appliedPosition, this.positionAtMaster);
  }

  /**
   * Without a subscription, a message id can match several deliveries. The first ACK settles the first one, the next
   * ACK the next.
   */
  #findInAny(messageId: string): UnacknowledgedMessage | undefined {
    for (const subscription of this.#byId.values()) {
      const held = subscription.find(messageId);
      if (held !== undefined) {
        this.#lastSettled = held.subscription;
        return held;
      }
    }
    return undefined;
  }
}
