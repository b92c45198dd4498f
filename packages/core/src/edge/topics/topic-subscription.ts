import type { SessionId } from '@lockstep/kernel';
import type { BrokerEffect, Message } from '../../model/effects.ts';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { Fifo } from '../../model/fifo.ts';
import { PrefetchWindow } from '../../model/prefetch-window.ts';
import type { WindowFreeze } from '../../model/prefetch-window.ts';
import type { Settlement } from '../../model/requests.ts';
import type { TopicDropListener } from '../../model/topic-drops.ts';
import { memoryBytesOf, memoryOverheadBytes } from '../../state/limits/costs.ts';
import type { SessionKey } from '../../protocol/messages.ts';
import type { LocalCopySubscription } from '../queues/local-copy-subscription.ts';
import type { PullState } from '../queues/pull-state.ts';
import type { RetainedReplay } from '../streams/retained-replay.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';
import { DeliveredMessages } from './delivered-messages.ts';
import type { Delivery } from './delivered-messages.ts';
import { EvictedMessage } from './evicted-message.ts';
import type { MessageOrEvicted } from './evicted-message.ts';
import type { SpoolCursor } from './spool-cursor.ts';
import { TopicGaps } from './topic-gaps.ts';
import type { TopicFilter } from './topic-filters.ts';

/** The most that a subscription delivers in the first turn after its session's output was held up. */
const resumedBytes = 64 * 1024;

/** First tag of live messages in a subscription with a replay. Lower tags belong to the replay. */
export const firstLiveTag: number = 2 ** 40;

/**
 * A topic subscription. Messages wait in its backlog while its window is full. The caller bounds the backlog, or puts
 * further messages into the `TopicSpool`.
 */
export class TopicSubscription {
  readonly kind = 'topic';
  readonly session: SessionId;
  readonly subscription: number;
  readonly destination: string;
  /** The number of this node's last topic message before the subscription began. It receives only later ones. */
  readonly after: number;
  readonly filter: TopicFilter | null;
  /** See `SubscriptionOptions.pendingMessagesMax`; Infinity: no limit. */
  readonly pendingMessagesMax: number;
  /** False: its user is restricted, or it has asked for the newest messages. */
  readonly maySpool: boolean;
  /** Null: all its messages are in memory. `TopicSpool` sets it. */
  cursor: SpoolCursor | null = null;
  /** The part of `heldBytes` that has left the memory: unsettled messages that were evicted. */
  evictedBytes = 0;
  /** Null: the subscription has a prefetch window. */
  readonly pulls: PullState | null;
  /** Session whose messages the subscription excludes; 0: none. */
  readonly #notFrom: SessionKey;
  readonly #window: PrefetchWindow;
  readonly #backlog = new Fifo<Message>();
  #backlogBytes = 0;
  /**
   * The waiting messages that are each larger than the whole backlog limit; null: none. The first of them does not
   * count towards the limit.
   */
  #oversized: Message[] | null = null;
  #dropped = 0;
  /** Null: it has never missed a message. */
  #gaps: TopicGaps | null = null;
  readonly #onDrop: TopicDropListener;
  #delivered = new DeliveredMessages(1);
  /** Messages that the client has returned. They are delivered before the backlog. */
  readonly #returned = new Fifo<Delivery>();
  /** A returned message is dropped after this number of deliveries. */
  readonly #deliveriesMax: number | null;
  /** Null unless the client is a `lockstep-worker`, which learns which delivery is the last one. */
  readonly #workerPolicyOf: ((destination: string) => DestinationPolicy) | null;
  /**
   * The replay of retained messages and the subscription that delivers it; null: there is none. New messages wait until
   * `goLive`.
   */
  #replay: { readonly source: RetainedReplay; readonly subscription: LocalCopySubscription } | null = null;
  #isLive = true;
  /** See `holdUp`. */
  #isHeldUp = false;
  /** The most that one call of `dispatch` delivers. It doubles whenever it is reached. */
  #turnBytesMax: number = Infinity;
  #seen: { readonly progress: number; readonly atMs: number } | null = null;
  /** Set by the fan-out while the consumer is in its list of consumers with work. */
  isAwake = false;
  isGone = false;

  constructor(
    { id, key }: EdgeSession,
    request: SessionSubscribeRequest,
    after: number,
    filter: TopicFilter | null,
    onDrop: TopicDropListener,
    freeze: WindowFreeze,
    policyOf: (destination: string) => DestinationPolicy,
  ) {
    this.session = id;
    this.#onDrop = onDrop;
    this.#notFrom = request.options?.noLocal === true ? key : 0;
    this.filter = filter;
    this.subscription = request.subscription;
    this.destination = request.destination;
    this.after = after;
    this.pulls = request.pulls ?? null;
    this.pendingMessagesMax = request.options?.pendingMessagesMax ?? Infinity;
    this.maySpool = request.isRestricted !== true && this.pendingMessagesMax === Infinity;
    this.#deliveriesMax = request.attributes?.maxDeliveries ?? null;
    this.#workerPolicyOf = request.isWorker === true ? policyOf : null;
    this.#window =
      this.pulls === null
        ? new PrefetchWindow(request.prefetchMessages, request.prefetchBytes, freeze)
        : new PrefetchWindow(Infinity, Infinity, freeze);
  }

  /** The backlog and the subscription's messages in the spool. */
  get waitingMessages(): number {
    return this.#backlog.size + (this.cursor?.messages ?? 0);
  }

  get waitingBytes(): number {
    return this.#backlogBytes + (this.cursor?.bytes ?? 0);
  }

  /** Memory that the backlog takes. */
  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  /** The part of `backlogBytes` that counts towards the limit. */
  get countedBytes(): number {
    return this.#backlogBytes - (this.#oversized === null ? 0 : memoryBytesOf(this.#oversized[0]!));
  }

  /** The number of messages in the backlog, and of those that its client has not settled. */
  get heldMessages(): number {
    return this.#window.messages + this.#backlog.size + this.#returned.size;
  }

  /** Returns the `heldMessages` that are in memory. */
  listHeld(): readonly Message[] {
    const held = this.#delivered.list();
    for (let i = 0; i < this.#returned.size; i++) held.push(this.#returned.at(i)!.message);
    for (let i = 0; i < this.#backlog.size; i++) held.push(this.#backlog.at(i)!);
    return held.filter((message): message is Message => !(message instanceof EvictedMessage));
  }

  /** Memory that `heldMessages` take. Other subscriptions can hold the same ones. */
  get heldBytes(): number {
    const { messages, bytes } = this.#window;
    return this.#backlogBytes + bytes + (messages + this.#returned.size) * memoryOverheadBytes;
  }

  /**
   * Returns for how many milliseconds the client has neither got nor settled a message, judging by the earlier calls of
   * this method. Time in which the subscription waits for the node's turn or disk does not count.
   */
  measureStall(nowMs: number): number {
    const progress = 2 * this.progress - this.unsettled;
    const waitsForNode = this.hasWork || (this.isLoading && this.needsSpool);
    if (this.#seen?.progress !== progress || waitsForNode) this.#seen = { progress, atMs: nowMs };
    return nowMs - this.#seen.atMs;
  }

  /** Whether its next messages are being read from the disk. */
  get isLoading(): boolean {
    return this.cursor?.waitsFor === 'disk';
  }

  /** Whether its next message, if it has one, must come from the spool. */
  get needsSpool(): boolean {
    const returned = this.#returned.peek();
    return returned === undefined ? this.#backlog.size === 0 : returned.message instanceof EvictedMessage;
  }

  /** Whether the spool may have messages that the client has got before. */
  get mayHaveEvicted(): boolean {
    return this.evictedBytes > 0 || this.#returned.size > 0;
  }

  get backlogMessages(): number {
    return this.#backlog.size;
  }

  /** Messages dropped because the backlog was too large. */
  get droppedMessages(): number {
    return this.#dropped;
  }

  /** Delivered, unsettled messages. */
  get unsettled(): number {
    return this.#window.messages;
  }

  /** Rises with each delivery, also with those of a replay. */
  get progress(): number {
    return this.#delivered.nextTag + (this.replay?.deliveries ?? 0);
  }

  /** Whether messages wait for their delivery. */
  get hasWaiting(): boolean {
    return this.#backlog.size + this.#returned.size > 0 || (this.cursor !== null && this.cursor.messages > 0);
  }

  get hasWork(): boolean {
    const { cursor } = this;
    const hasMessage = cursor === null ? this.#backlog.size + this.#returned.size > 0 : this.#hasMessageBefore(cursor);
    return hasMessage && this.isOpen;
  }

  #hasMessageBefore({ waitsFor, isReady }: SpoolCursor): boolean {
    if (!this.needsSpool) return true;
    return this.#returned.size > 0 ? waitsFor === null || waitsFor === 'memory' : isReady;
  }

  /** Whether its client would get a message at once. */
  get isOpen(): boolean {
    return this.#isLive && !this.#isHeldUp && this.#window.hasCapacity && this.pulls?.wantsMessage !== false;
  }

  /**
   * The node has no room for the session's output, or has room again. Meanwhile the messages stay here, from where they
   * can move to the spool.
   */
  holdUp(isHeldUp: boolean): void {
    this.#isHeldUp = isHeldUp;
    if (isHeldUp) this.#turnBytesMax = resumedBytes;
  }

  /** Delivers the retained messages; null: there is no replay. */
  get replay(): LocalCopySubscription | null {
    return this.#replay?.subscription ?? null;
  }

  /** Starts with a replay. Call it before the first message arrives. */
  startReplay(source: RetainedReplay, subscription: LocalCopySubscription): void {
    this.#replay = { source, subscription };
    this.#isLive = false;
    this.#delivered = new DeliveredMessages(firstLiveTag);
  }

  /** The replay has ended. */
  goLive(): void {
    this.#isLive = true;
  }

  /**
   * `from`: the session of this node that has sent the message; 0: another node's. `round` is different for each
   * message.
   */
  accepts(message: Message, from: SessionKey, round: number): boolean {
    if (from !== 0 && from === this.#notFrom) return false;
    return this.filter === null || this.filter.matches(message, round);
  }

  /** Drops the oldest or newest waiting messages until at most `bytesMax` bytes and `pendingMessagesMax` remain. */
  drop(which: 'oldest' | 'newest', bytesMax: number): void {
    while (this.countedBytes > bytesMax || this.#backlog.size > this.pendingMessagesMax) {
      const message = (which === 'oldest' ? this.#backlog.shift() : this.#backlog.pop())!;
      this.#subtract(message);
      this.#dropped++;
      (this.#gaps ??= new TopicGaps()).noteDropped(message, which);
      this.#onDrop(message.destination, 'backlog-limit', this.session);
    }
  }

  /** The subscriber may have missed messages that were sent before that time: see `TopicGaps.expectFrom`. */
  expectGap(fromMs: number): void {
    (this.#gaps ??= new TopicGaps()).expectFrom(fromMs);
  }

  /** Drops all messages in memory. `isSlow`: the client is disconnected as too slow, so the waiting ones count as missed. */
  end(isSlow: boolean): void {
    this.isGone = true;
    while (this.#backlog.size + this.#returned.size > 0) {
      const message = this.#returned.shift()?.message ?? this.#backlog.shift()!;
      if (message instanceof EvictedMessage) message.release();
      if (isSlow) this.#onDrop(message.destination, 'disconnected', this.session);
    }
    // The topics of spooled messages are known only on the disk, so these count under the name of the subscription.
    const spooled = isSlow ? (this.cursor?.messages ?? 0) : 0;
    if (spooled > 0) this.#onDrop(splitComposite(this.destination)[0]!, 'disconnected', this.session, spooled);
    if (this.evictedBytes > 0)
      for (const message of this.#delivered.list()) if (message instanceof EvictedMessage) message.release();
    this.evictedBytes = 0;
    this.#gaps = null;
    this.#delivered = new DeliveredMessages(this.#delivered.nextTag);
    this.#backlogBytes = 0;
    this.#oversized = null;
  }

  /**
   * Replaces the unsettled messages by what `evictOne` returns. `includesBacklog`: the backlog also moves, to the front
   * of the cursor.
   */
  evict(evictOne: (message: Message) => EvictedMessage, includesBacklog: boolean): void {
    const replace = (message: MessageOrEvicted): EvictedMessage => {
      if (message instanceof EvictedMessage) return message;
      const evicted = evictOne(message);
      this.#gaps?.replace(message, evicted);
      return evicted;
    };
    this.#delivered.replaceAll(replace);
    this.evictedBytes = this.#window.bytes + this.#window.messages * memoryOverheadBytes;
    for (let i = 0; i < this.#returned.size; i++)
      this.#returned.at(i)!.message = replace(this.#returned.at(i)!.message);
    if (!includesBacklog) return;
    const backlog = new Fifo<EvictedMessage>();
    while (this.#backlog.size > 0) backlog.push(replace(this.#backlog.shift()!));
    this.#backlogBytes = 0;
    this.#oversized = null;
    this.cursor!.prepend(backlog);
  }

  /** An evicted message of the backlog has been read. */
  restore(evicted: EvictedMessage, message: Message): void {
    this.#backlog.push(message);
    this.#backlogBytes += evicted.bytes;
    this.#gaps?.replace(evicted, message);
    evicted.release();
  }

  /** Takes back the first returned messages that were evicted. Returns the next one if it must be read from the disk. */
  restoreReturned(): EvictedMessage | null {
    for (let i = 0; i < this.#returned.size; i++) {
      const returned = this.#returned.at(i)!;
      const evicted = returned.message;
      if (!(evicted instanceof EvictedMessage)) break;
      const message = evicted.find();
      if (message === null) return i === 0 ? evicted : null;
      returned.message = message;
      this.#gaps?.replace(evicted, message);
      evicted.release();
    }
    return null;
  }

  #subtract(message: Message): void {
    this.#backlogBytes -= memoryBytesOf(message);
    const index = this.#oversized?.indexOf(message) ?? -1;
    if (index === -1) return;
    this.#oversized!.splice(index, 1);
    if (this.#oversized!.length === 0) this.#oversized = null;
  }

  /** `bytesMax`: the limit of the backlog. */
  publish(message: Message, bytesMax: number): void {
    if (this.#replay !== null && !this.#replay.source.admits(message)) return;
    this.#backlog.push(message);
    this.#gaps?.noteArrival(message);
    const bytes = memoryBytesOf(message);
    this.#backlogBytes += bytes;
    if (bytes > bytesMax) (this.#oversized ??= []).push(message);
    // If the backlog passes half its limit during a replay, the replay takes over the retained messages, which then
    // need not wait in memory.
    const isReplayed = this.#backlogBytes > bytesMax / 2 ? (this.#replay?.source.extend() ?? null) : null;
    for (let left = isReplayed === null ? 0 : this.#backlog.size; left > 0; left--) {
      const waiting = this.#backlog.shift()!;
      if (!isReplayed!(waiting)) this.#backlog.push(waiting);
      else {
        this.#subtract(waiting);
        this.#gaps?.passOn(waiting);
      }
    }
  }

  /**
   * Returns the window space of that delivery. Unknown or settled tags have no effect. A returned message is
   * delivered again, unless it has reached its maximum number of deliveries.
   */
  settle(tag: number, outcome: Settlement['outcome'], policyOf: (destination: string) => DestinationPolicy): void {
    const delivered = this.#delivered.take(tag);
    if (delivered === null) return;
    const { message, count } = delivered;
    if (this.#window.kept !== null) this.#window.endKeep(tag);
    const isEvicted = message instanceof EvictedMessage;
    if (isEvicted) this.evictedBytes -= message.bytes;
    this.#window.remove(messageBytes(message));
    if (this.cursor?.waitsFor === 'memory') this.cursor.waitsFor = null;
    if (outcome === 'return') return this.#returned.push({ message, count });
    if (outcome === 'rollback') return this.#returned.push({ message, count: count + 1 });
    const comesBack = outcome === 'requeue' || outcome === 'delay';
    if (comesBack && count < (this.#deliveriesMax ?? policyOf(message.destination).maxDeliveries))
      return this.#returned.push({ message, count: count + 1 });
    this.#gaps?.forget(message);
    if (isEvicted) message.release();
    if (comesBack || outcome === 'discard' || outcome === 'dead-letter')
      this.#onDrop(message.destination, 'rejected', this.session);
  }

  /** See `PrefetchWindow.keep`. Unknown or settled tags have no effect. */
  keep(tag: number): void {
    const message = this.#delivered.find(tag);
    if (message !== null) this.#window.keep(tag, messageBytes(message));
  }

  /** `now` is called only for messages that can expire. True: it has left messages for the next turn. */
  dispatch(effects: BrokerEffect[], now: () => number): boolean {
    if (!this.#isLive || this.#isHeldUp) return false;
    let bytes = 0;
    while (this.#window.hasCapacity && this.pulls?.wantsMessage !== false) {
      if (bytes >= this.#turnBytesMax) {
        this.#turnBytesMax *= 2;
        return true;
      }
      if (this.cursor !== null && this.needsSpool) return false;
      const returned = this.#returned.shift();
      const message = (returned?.message as Message | undefined) ?? this.#backlog.shift();
      if (message === undefined) return false;
      if (returned === undefined) this.#subtract(message);
      const expiresAtMs = message.attributes?.expiresAtMs ?? 0;
      if (expiresAtMs !== 0 && expiresAtMs <= now()) {
        this.#onDrop(message.destination, 'time-to-live', this.session);
        this.#gaps?.passOn(message);
        continue;
      }
      const deliveryCount = returned?.count ?? 1;
      const tag = this.#delivered.add(message, deliveryCount);
      const size = messageBytes(message);
      this.#window.add(size);
      bytes += size;
      this.pulls?.answer();
      const { session, subscription } = this;
      const redelivered = deliveryCount > 1 || message.isRepeated === true;
      const delivery = { type: 'deliver', session, subscription, tag, message, redelivered, deliveryCount } as const;
      const isGap = this.#gaps?.follows(message, returned === undefined) === true;
      const isLast =
        this.#workerPolicyOf !== null &&
        deliveryCount >= (this.#deliveriesMax ?? this.#workerPolicyOf(message.destination).maxDeliveries);
      if (isLast) effects.push({ ...delivery, isGap, isLast });
      else effects.push(isGap ? { ...delivery, isGap } : delivery);
    }
    return false;
  }
}

function messageBytes(message: MessageOrEvicted): number {
  if (message instanceof EvictedMessage) return message.bytes - memoryOverheadBytes;
  return message.headerBlock.length + message.body.length;
}
