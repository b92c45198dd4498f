import type { Message } from '../../model/effects.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import type { EdgeContext } from '../edge-context.ts';
import { EvictedMessage } from './evicted-message.ts';
import { blockBytes, SpoolBlocks } from './spool-blocks.ts';
import type { SpoolBlock } from './spool-blocks.ts';
import { SpoolCursor } from './spool-cursor.ts';
import type { SpoolRecord } from './spool-records.ts';
import type { TopicSubscription } from './topic-subscription.ts';

/** In a full spool, the subscribers that have taken nothing for this long are the first to be disconnected. */
const idleMs = 10 * 60_000;
const checkMs = 1000;
/** The most that a subscription takes from the spool ahead of its deliveries. */
const refillBytesMax = 4 * blockBytes;
/**
 * From this share of the node's memory on, subscribers keep little in memory. It is well below the `memorySteps` at
 * which producers wait.
 */
const tightShare = 0.5;
/** While memory is tight, the readers together hold this multiple of `SpoolPort.memoryBytes`. */
const heldFactor = 4;
/** If evicted messages take this share of the spool, windows stay as small as while memory is tight. */
const evictedShare = 1 / 4;
/** An eviction goes on in the next turn when it has visited this many messages. */
const evictedPerTurn = 10_000;
/** Examining this many messages costs as much as one delivery. */
const examinedPerDelivery = 16;

export interface TopicSpoolPorts {
  /** Whether the subscription gets the message. The answer is the same as when the message was published. */
  readonly isFor: (consumer: TopicSubscription, record: SpoolRecord) => boolean;
  /** The subscriptions whose destinations match the message. */
  readonly subscribersOf: (message: Message) => Iterable<TopicSubscription>;
  /** The subscription may have messages to deliver. */
  readonly wake: (consumer: TopicSubscription) => void;
  /** The subscriptions that hold messages, each with its part of their memory. */
  readonly holdings: () => readonly { readonly consumer: TopicSubscription; readonly messageBytes: number }[];
}

/**
 * Keeps the messages of slow subscribers on the node's disk (ADR 0069). The spool has each message once, in the order
 * of its arrival, whatever its topic. It is a delay between the fan-out and a subscription's backlog:
 *
 * 1. The backlog passes its limit, and the subscription gets a `SpoolCursor`.
 * 2. Its further messages enter the spool, and the cursor notes their blocks.
 * 3. When the backlog is nearly empty, `refill` picks the subscription's messages from those blocks.
 * 4. When there are no more, the cursor ends.
 *
 * A node that is short of memory also *evicts* the backlogs and the unsettled messages to the spool. So nobody is
 * disconnected for being slow, unless the spool is full.
 */
export class TopicSpool {
  readonly #context: EdgeContext;
  readonly #ports: TopicSpoolPorts;
  readonly #blocks: SpoolBlocks;
  readonly #readers = new Set<TopicSubscription>();
  #checkAtMs = 0;
  /** The subscriptions that an eviction has yet to visit, and the messages that it has moved for earlier ones. */
  #eviction: { readonly left: TopicSubscription[]; readonly moved: Map<Message, EvictedMessage> } | null = null;
  /** The subscription that `#isAwaited` has found last. It usually awaits the next message too. */
  #lastAwaiting: TopicSubscription | null = null;

  constructor(context: EdgeContext, ports: TopicSpoolPorts) {
    this.#context = context;
    this.#ports = ports;
    this.#blocks = new SpoolBlocks(context.options.spool, (...place) => this.#isAwaited(...place));
  }

  get hasReaders(): boolean {
    return this.#readers.size > 0;
  }

  /** Whether `flush` must go on in the next turn. */
  get isEvicting(): boolean {
    return this.#eviction !== null;
  }

  /** When `check` is due. */
  get nextInMs(): number {
    return this.hasReaders ? Math.max(0, this.#checkAtMs - this.#context.options.monotonicMs()) : Infinity;
  }

  /** See `SpoolBlocks.unwrittenBytes`. */
  get unwrittenBytes(): number {
    return this.#blocks.unwrittenBytes;
  }

  /** Gives the subscription a cursor if its backlog is too large for the memory, and the spool is open to it. */
  admit(consumer: TopicSubscription): void {
    const { topicBacklogBytesMax: bytesMax, memoryShare } = this.#context.options;
    const { countedBytes } = consumer;
    const isBeyondLimit = countedBytes > bytesMax;
    if (!isBeyondLimit && (countedBytes <= blockBytes || memoryShare() < tightShare)) return;
    if (this.isOpenTo(consumer, isBeyondLimit ? 0 : bytesMax)) this.#addReader(consumer);
  }

  /**
   * Whether the subscription has a cursor or can get one. `bytesMin`: the capacity must exceed this, because a subscriber
   * within the backlog limit must not be disconnected when a smaller spool is full.
   */
  isOpenTo(consumer: TopicSubscription, bytesMin: number = this.#context.options.topicBacklogBytesMax): boolean {
    const { spool } = this.#context.options;
    if (consumer.cursor !== null) return true;
    if (!consumer.maySpool || spool.capacityBytes() <= bytesMin) return false;
    return splitComposite(consumer.destination).every((part) => spool.isOpenTo(part));
  }

  #addReader(consumer: TopicSubscription): void {
    consumer.cursor ??= new SpoolCursor();
    this.#readers.add(consumer);
  }

  /** Stores one copy of the message for all these subscriptions, which have cursors. */
  append(record: SpoolRecord, consumers: readonly TopicSubscription[]): void {
    const block = this.#blocks.append(record, 'published');
    const bytes = memoryBytesOf(record.message);
    for (const { cursor } of consumers) cursor!.add(block, bytes);
  }

  /** Moves the subscription's next messages into its backlog, as far as they are in memory, and requests the others. */
  refill(consumer: TopicSubscription): void {
    const { cursor } = consumer;
    if (cursor === null || cursor.waitsFor === 'disk' || cursor.waitsFor === 'lost') return;
    cursor.waitsFor = null;
    const returned = consumer.restoreReturned();
    if (returned !== null) return this.#awaitBlock(consumer, cursor, returned.block);
    const { memoryShare, spool } = this.#context.options;
    const wantedBytes = this.#refillBytes;
    const isTight = memoryShare() >= tightShare || this.#blocks.evictedBytes > evictedShare * spool.capacityBytes();
    // Readers at different places share no messages, so their windows together could fill the memory.
    const heldBytesMax = isTight ? (heldFactor * spool.memoryBytes) / this.#readers.size : Infinity;
    while (cursor.messages > 0 && consumer.backlogBytes < wantedBytes) {
      if (consumer.heldBytes >= heldBytesMax) return void (cursor.waitsFor = 'memory');
      // Nothing is read ahead for a client that may have stopped.
      if (consumer.backlogMessages === 0 && !consumer.isOpen) return;
      const missing =
        cursor.evicted.size > 0 ? this.#takeEvicted(consumer, cursor) : this.#takeBlock(consumer, cursor, wantedBytes);
      if (missing !== null) return this.#awaitBlock(consumer, cursor, missing);
    }
    if (cursor.messages > 0) return;
    if (!consumer.mayHaveEvicted && consumer.backlogBytes < wantedBytes) return this.remove(consumer);
    while (cursor.blocks.size > 0) this.#blocks.release(cursor.blocks.shift()!);
  }

  /** The size to which `refill` brings a backlog. */
  get #refillBytes(): number {
    const { spool, topicBacklogBytesMax } = this.#context.options;
    return Math.min(refillBytesMax, spool.memoryBytes / this.#readers.size, topicBacklogBytesMax / 2);
  }

  /** Ends the subscription's cursor, if it has one. */
  remove(consumer: TopicSubscription): void {
    const { cursor } = consumer;
    if (cursor === null) return;
    while (cursor.evicted.size > 0) cursor.evicted.shift()!.release();
    while (cursor.blocks.size > 0) this.#blocks.release(cursor.blocks.shift()!);
    consumer.cursor = null;
    this.#readers.delete(consumer);
    if (consumer === this.#lastAwaiting) this.#lastAwaiting = null;
  }

  /**
   * Begins to move the messages of the largest holders to the disk, if the subscriptions that may use the spool hold a
   * notable part of the memory together.
   */
  evict(): void {
    const { memoryBytes } = this.#context.options.spool;
    if (this.#eviction !== null || this.#blocks.unwrittenBytes > memoryBytes) return;
    const holdings = this.#ports.holdings();
    const left: TopicSubscription[] = [];
    let bytes = 0;
    for (const { consumer, messageBytes } of holdings) {
      const ownBytes =
        consumer.heldBytes - consumer.evictedBytes - (this.#isRead(consumer) ? consumer.backlogBytes : 0);
      if (ownBytes * holdings.length < memoryBytes / 2 || !this.isOpenTo(consumer)) continue;
      left.push(consumer);
      bytes += consumer.cursor === null ? messageBytes : ownBytes;
    }
    if (bytes > memoryBytes) this.#eviction = { left, moved: new Map() };
  }

  /** Whether the backlog is small enough for `refill` to load it at once. */
  #isRead({ cursor, backlogBytes }: TopicSubscription): boolean {
    return cursor !== null && backlogBytes <= 2 * this.#refillBytes;
  }

  /**
   * Does the periodic work, if it is due. Yields the subscribers that must be disconnected, each with the reason. The
   * caller ends each subscription before it asks for the next.
   */
  *check(): Generator<readonly [TopicSubscription, string], void> {
    const { spool, monotonicMs, memoryShare } = this.#context.options;
    const nowMs = monotonicMs();
    const capacityBytes = spool.capacityBytes();
    if (nowMs >= this.#checkAtMs) {
      this.#checkAtMs = nowMs + checkMs;
      if (memoryShare() >= tightShare) this.evict();
      for (const consumer of this.#readers) {
        consumer.measureStall(nowMs);
        // The node may have memory again, or the client may have settled its last evicted message.
        this.refill(consumer);
        if (consumer.hasWork) this.#ports.wake(consumer);
        if (consumer.cursor?.waitsFor === 'lost' && consumer.needsSpool)
          yield [consumer, "the node's disk has lost some of them"];
      }
    }
    if (!this.#isFull(capacityBytes)) return;
    const ranked = Array.from(this.#readers, (consumer) => ({
      consumer,
      isIdle: consumer.measureStall(nowMs) >= idleMs,
      bytes: consumer.waitingBytes + consumer.evictedBytes,
    })).sort((one, other) => Number(other.isIdle) - Number(one.isIdle) || other.bytes - one.bytes);
    for (const { consumer } of ranked) {
      if (!this.#isFull(capacityBytes)) return;
      if (!consumer.isGone) yield [consumer, "the node's disk has no more room for them (limits.topicSpoolBytes)"];
    }
  }

  /** Subscribers often await the same messages. If those of one fill the spool, no sifting can make room. */
  #isFull(capacityBytes: number): boolean {
    if (!this.#blocks.mayExceed(capacityBytes)) return false;
    return (
      this.#blocks.exceeds(capacityBytes) || this.#readers.values().some((one) => one.cursor!.bytes > capacityBytes)
    );
  }

  /** Call it at the end of each turn. */
  flush(): void {
    if (this.#eviction !== null) this.#continueEviction();
    this.#blocks.flush();
  }

  #continueEviction(): void {
    const { left, moved } = this.#eviction!;
    const evictOne = (message: Message): EvictedMessage => {
      let evicted = moved.get(message);
      if (evicted !== undefined && evicted.holders > 0) evicted.holders++;
      else moved.set(message, (evicted = new EvictedMessage(this.#blocks, message)));
      return evicted;
    };
    for (let visited = 0; visited < evictedPerTurn && left.length > 0;) {
      const consumer = left.pop()!;
      visited += 1 + consumer.heldMessages;
      if (consumer.isGone) continue;
      const includesBacklog = !this.#isRead(consumer);
      this.#addReader(consumer);
      consumer.evict(evictOne, includesBacklog);
    }
    if (left.length === 0) this.#eviction = null;
  }

  #isAwaited(block: SpoolBlock, index: number, record: SpoolRecord): boolean {
    const awaits = (consumer: TopicSubscription | null): boolean =>
      consumer?.cursor?.isBefore(block, index) === true && this.#ports.isFor(consumer, record);
    if (awaits(this.#lastAwaiting)) return true;
    for (const consumer of this.#ports.subscribersOf(record.message)) {
      if (!awaits(consumer)) continue;
      this.#lastAwaiting = consumer;
      return true;
    }
    return false;
  }

  /** Takes the cursor's first evicted message, or returns its block if that is not in memory. */
  #takeEvicted(consumer: TopicSubscription, cursor: SpoolCursor): SpoolBlock | null {
    const evicted = cursor.evicted.peek()!;
    const message = evicted.find();
    if (message === null) return evicted.block;
    cursor.evicted.shift();
    cursor.messages--;
    cursor.bytes -= evicted.bytes;
    consumer.restore(evicted, message);
    return null;
  }

  /** Takes messages from the cursor's first block, or returns that block if it is not in memory. */
  #takeBlock(consumer: TopicSubscription, cursor: SpoolCursor, wantedBytes: number): SpoolBlock | null {
    const { options, turnBudget } = this.#context;
    const block = cursor.blocks.peek()!;
    for (let i = 1; i < Math.min(cursor.blocks.size, wantedBytes / blockBytes); i++)
      this.#blocks.load(cursor.blocks.at(i)!, null);
    const records = this.#blocks.use(block);
    if (records === null && cursor.index < block.length) return block;
    const from = cursor.index;
    while (cursor.index < block.length && consumer.backlogBytes < wantedBytes) {
      const record = records![cursor.index++]!;
      if (record === null || !this.#ports.isFor(consumer, record)) continue;
      cursor.messages--;
      cursor.bytes -= memoryBytesOf(record.message);
      consumer.publish(record.message, options.topicBacklogBytesMax);
    }
    turnBudget.spend(Math.floor((cursor.index - from) / examinedPerDelivery));
    if (cursor.index < block.length) return null;
    this.#blocks.release(cursor.blocks.shift()!);
    cursor.index = 0;
    return null;
  }

  #awaitBlock(consumer: TopicSubscription, cursor: SpoolCursor, block: SpoolBlock): void {
    cursor.waitsFor = block.isLost ? 'lost' : 'disk';
    // The subscription takes its messages at once, because the cache may have dropped the block by its next turn.
    this.#blocks.load(block, () => {
      cursor.waitsFor = null;
      if (consumer.isGone) return;
      this.refill(consumer);
      this.#ports.wake(consumer);
    });
  }
}
