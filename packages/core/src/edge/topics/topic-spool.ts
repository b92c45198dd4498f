import { splitComposite } from '../../model/destinations/composite.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import type { EdgeContext } from '../edge-context.ts';
import { blockBytes, SpoolBlocks } from './spool-blocks.ts';
import { SpoolCursor } from './spool-cursor.ts';
import type { SpoolRecord } from './spool-records.ts';
import type { TopicSubscription } from './topic-subscription.ts';

/** A subscriber beyond the backlog limit is disconnected if it neither reads nor acknowledges for this long. */
const stallMs = 30_000;
const checkMs = 1000;
/** The most that a subscription takes from the spool ahead of its deliveries. */
const refillBytesMax = 4 * blockBytes;
/**
 * From this share of the node's memory on, subscribers keep little in memory. It is well below the `memorySteps` at
 * which slow subscribers are disconnected.
 */
const tightShare = 0.5;
/** While memory is tight, the readers together hold this multiple of `SpoolPort.memoryBytes`. */
const heldFactor = 4;
/** Examining this many messages costs as much as one delivery. */
const examinedPerDelivery = 16;

export interface TopicSpoolPorts {
  /** Whether the subscription gets the message. The answer is the same as when the message was published. */
  readonly isFor: (consumer: TopicSubscription, record: SpoolRecord) => boolean;
  /** The subscription may have messages to deliver. */
  readonly wake: (consumer: TopicSubscription) => void;
}

/**
 * Keeps the messages of slow subscribers on the node's disk (ADR 0069). The spool has each message once, in the order
 * of its arrival, whatever its topic. It is a delay between the fan-out and a subscription's backlog:
 *
 * 1. The backlog passes its limit, and the subscription gets a `SpoolCursor`.
 * 2. Its further messages enter the spool, and the cursor notes their blocks.
 * 3. When the backlog is nearly empty, `refill` picks the subscription's messages from those blocks.
 * 4. When there are no more, the cursor ends.
 */
export class TopicSpool {
  readonly #context: EdgeContext;
  readonly #ports: TopicSpoolPorts;
  readonly #blocks: SpoolBlocks;
  readonly #readers = new Set<TopicSubscription>();
  #checkAtMs = 0;

  constructor(context: EdgeContext, ports: TopicSpoolPorts) {
    this.#context = context;
    this.#ports = ports;
    this.#blocks = new SpoolBlocks(context.options.spool);
  }

  get hasReaders(): boolean {
    return this.#readers.size > 0;
  }

  /** When `takeSlow` is due. */
  get nextInMs(): number {
    return this.hasReaders ? Math.max(0, this.#checkAtMs - this.#context.options.monotonicMs()) : Infinity;
  }

  /** See `SpoolBlocks.unwrittenBytes`. */
  get unwrittenBytes(): number {
    return this.#blocks.unwrittenBytes;
  }

  /** Gives the subscription a cursor if its backlog is too large for the memory, and the spool is open to it. */
  admit(consumer: TopicSubscription): void {
    const { spool, topicBacklogBytesMax: bytesMax, memoryShare } = this.#context.options;
    const { countedBytes } = consumer;
    const isBeyondLimit = countedBytes > bytesMax;
    if (!isBeyondLimit && (countedBytes <= blockBytes || memoryShare() < tightShare)) return;
    // A subscriber within the limit must not be disconnected because a small spool is full.
    if (!consumer.maySpool || spool.capacityBytes() <= (isBeyondLimit ? 0 : bytesMax)) return;
    if (!splitComposite(consumer.destination).every((part) => spool.isOpenTo(part))) return;
    consumer.cursor = new SpoolCursor();
    this.#readers.add(consumer);
  }

  /** Stores one copy of the message for all these subscriptions, which have cursors. */
  append(record: SpoolRecord, consumers: readonly TopicSubscription[]): void {
    const block = this.#blocks.append(record);
    const bytes = memoryBytesOf(record.message);
    for (const { cursor } of consumers) cursor!.add(block, bytes);
  }

  /** Moves the subscription's next messages into its backlog, as far as they are in memory, and requests the others. */
  refill(consumer: TopicSubscription): void {
    const { cursor } = consumer;
    if (cursor === null || cursor.waitsFor !== null) return;
    const { options, turnBudget } = this.#context;
    const shareBytes = options.spool.memoryBytes / this.#readers.size;
    const wantedBytes = Math.min(refillBytesMax, shareBytes, options.topicBacklogBytesMax / 2);
    // Readers at different places share no messages, so their windows together could fill the memory.
    const heldBytesMax = options.memoryShare() < tightShare ? Infinity : heldFactor * shareBytes;
    while (consumer.backlogBytes < wantedBytes) {
      if (cursor.messages === 0) return this.remove(consumer);
      if (consumer.heldBytes >= heldBytesMax) return void (cursor.waitsFor = 'memory');
      const block = cursor.blocks.peek()!;
      if (cursor.index === block.length) {
        this.#blocks.release(cursor.blocks.shift()!);
        cursor.index = 0;
        continue;
      }
      for (let i = 1; i < Math.min(cursor.blocks.size, wantedBytes / blockBytes); i++)
        this.#blocks.load(cursor.blocks.at(i)!, null);
      const records = this.#blocks.use(block);
      if (records === null) return this.#awaitBlock(consumer, cursor);
      const from = cursor.index;
      while (cursor.index < records.length && consumer.backlogBytes < wantedBytes)
        this.#take(consumer, cursor, records[cursor.index++]!);
      turnBudget.spend(Math.floor((cursor.index - from) / examinedPerDelivery));
    }
  }

  /** Ends the subscription's cursor, if it has one. */
  remove(consumer: TopicSubscription): void {
    const { cursor } = consumer;
    if (cursor === null) return;
    while (cursor.blocks.size > 0) this.#blocks.release(cursor.blocks.shift()!);
    consumer.cursor = null;
    this.#readers.delete(consumer);
  }

  /**
   * Yields the subscribers that must be disconnected, each with the reason. The caller ends each subscription before it
   * asks for the next.
   */
  *takeSlow(): Generator<readonly [TopicSubscription, string], void> {
    const { spool, monotonicMs } = this.#context.options;
    const nowMs = monotonicMs();
    if (nowMs >= this.#checkAtMs) {
      this.#checkAtMs = nowMs + checkMs;
      for (const consumer of this.#readers) {
        const reason = this.#check(consumer, nowMs);
        if (reason !== null) yield [consumer, reason];
      }
    }
    const capacityBytes = spool.capacityBytes();
    if (this.#blocks.bytes <= capacityBytes) return;
    // The subscribers that keep the most blocks alive go first.
    for (const consumer of [...this.#readers].sort((one, other) => countBlocks(other) - countBlocks(one))) {
      if (this.#blocks.bytes <= capacityBytes) return;
      if (!consumer.isGone) yield [consumer, "the node's disk has no more room for them (limits.topicSpoolBytes)"];
    }
  }

  /** See `SpoolBlocks.flush`. */
  flush(): void {
    this.#blocks.flush();
  }

  /** Returns the reason to disconnect the subscriber; null: there is none. */
  #check(consumer: TopicSubscription, nowMs: number): string | null {
    const { spool, topicBacklogBytesMax } = this.#context.options;
    const cursor = consumer.cursor!;
    if (cursor.waitsFor === 'lost' && consumer.backlogMessages === 0) return "the node's disk has lost some of them";
    if (consumer.waitingBytes <= topicBacklogBytesMax || spool.isReading(consumer.session)) consumer.resetStall();
    const isStalled = consumer.measureStall(nowMs) >= stallMs;
    if (cursor.waitsFor === 'memory') {
      // The node may have memory again.
      cursor.waitsFor = null;
      this.refill(consumer);
      if (consumer.hasWork) this.#ports.wake(consumer);
    }
    return isStalled ? `its client has neither read nor acknowledged a message for ${stallMs / 1000} s` : null;
  }

  #take(consumer: TopicSubscription, cursor: SpoolCursor, record: SpoolRecord): void {
    if (!this.#ports.isFor(consumer, record)) return;
    cursor.messages--;
    cursor.bytes -= memoryBytesOf(record.message);
    consumer.publish(record.message, this.#context.options.topicBacklogBytesMax);
  }

  #awaitBlock(consumer: TopicSubscription, cursor: SpoolCursor): void {
    const block = cursor.blocks.peek()!;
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

function countBlocks({ cursor }: TopicSubscription): number {
  return cursor?.blocks.size ?? 0;
}
