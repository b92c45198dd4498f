import type { LogPosition } from '@lockstep/kernel';
import type { Message } from '../../model/effects.ts';
import type { MessageFilter, FilterKey } from '../../model/message-filter.ts';
import { readMessage } from '../../model/read-message.ts';
import { RecordCache } from '../messages/record-cache.ts';
import type { RecordPort } from '../../model/record-port.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { cursorDecision } from './queue-cursors.ts';
import type { CursorDecision } from './queue-cursors.ts';
import type { DispatchBudget } from './dispatch-budget.ts';
import { noHolder } from './message-holder.ts';

/** Entries of the cache; a power of two. */
const entries = 4096;
/** Longer values are not cached: only the header limits bound their length. */
const valueLengthMax = 256;

/**
 * Caches the header value by which stored messages were last matched. Many consumers with selectors like `kind = 'a'`
 * ask for the same header of every message. That header and value are the selector's *key*. Only strings are kept, so
 * that no record stays in memory. The value null means that the message lacks the header.
 */
class SelectorKeyCache {
  readonly #positions = new Float64Array(entries);
  readonly #names: string[] = Array.from({ length: entries }, () => '');
  readonly #values: (string | null)[] = Array.from({ length: entries }, () => null);

  /** Returns true if the cache knows that the message at that position has another value in this header. */
  excludes(position: number, { name, value }: FilterKey): boolean {
    const entry = position % entries;
    return this.#positions[entry] === position && this.#names[entry] === name && this.#values[entry] !== value;
  }

  /** Returns whether the message has the value, and caches the value that the message does have. */
  matches(message: Message, key: FilterKey): boolean {
    const entry = message.position % entries;
    const value = key.valueIn(message);
    if (value !== null && value.length > valueLengthMax) return value === key.value;
    this.#positions[entry] = message.position;
    this.#names[entry] = key.name;
    this.#values[entry] = value;
    return value === key.value;
  }
}

/** Limits of one read request, so that the first messages can be examined without waiting for a long read. */
const batchMessagesMax = 256;
const batchBytesMax = 256 * 1024;
/** Bytes being read at a time: reads compete with the log's own writes for the disk. */
const requestedBytesMax = 2 * 1024 * 1024;
/** Cache of records that were read, for consumers that examine the same messages soon after. */
const cacheBytesMax = 4 * 1024 * 1024;
/** Excluding this many messages through the `SelectorKeyCache` takes as long as examining one message. */
const exclusionsPerStep = 32;

/** A queue whose messages are examined. */
export interface ScannedQueue {
  readonly queue: Queue;
}

/**
 * Matches messages against consumers' selectors, for all queues of a mastership. Records that are not in memory are
 * read in batches, ahead of the queue that needs them; `wake` resumes the queue afterwards.
 */
export class SelectorScan<T extends ScannedQueue> {
  readonly #port: RecordPort;
  /** The time that searches may take before they must let other work run. It wakes the queues that it has stopped. */
  readonly #workShare: DispatchBudget<T>;
  readonly #wake: (waiting: T) => void;
  /** Sizes of the records being read, by position. */
  readonly #requested = new Map<number, number>();
  #requestedBytes = 0;
  readonly #cache = new RecordCache(cacheBytesMax);
  /** The queues that wait for a record. Any finished read wakes all of them. */
  readonly #waiting = new Set<T>();
  readonly #keyValues = new SelectorKeyCache();
  #exclusions = 0;

  constructor(port: RecordPort, share: DispatchBudget<T>, wake: (waiting: T) => void) {
    this.#port = port;
    this.#workShare = share;
    this.#wake = wake;
  }

  /**
   * Returns whether the filter selects the message that the queue's list has found (`take` or `pass`); the list still
   * points to it afterwards. `wait`: not known yet, and `requester` is woken later. Unreadable messages are not
   * selected.
   */
  examine(requester: T, filter: MessageFilter): CursorDecision<'take' | 'pass' | 'wait'> {
    const { queue } = requester;
    const { list, name: destination } = queue;
    const { position, deadLetter, count } = list;
    const { key } = filter;
    if (key !== undefined && this.#keyValues.excludes(position, key)) {
      // An exclusion is cheap, so only every `exclusionsPerStep`th one is charged to the budget.
      return ++this.#exclusions % exclusionsPerStep !== 0 || this.mayStep(requester)
        ? cursorDecision.pass
        : cursorDecision.wait;
    }
    const record = this.#port.payload(position) ?? this.#cache.get(position);
    // The log's memory and the cache both lack the record. Null, in contrast, is a record that could not be read.
    if (record === undefined) {
      this.#waiting.add(requester);
      this.#readAhead(queue);
      return cursorDecision.wait;
    }
    if (!this.mayStep(requester)) return cursorDecision.wait;
    if (record === null) return cursorDecision.pass;
    const message = readMessage(record, { position, destination, deadLetter });
    if (key !== undefined && !this.#keyValues.matches(message, key)) return cursorDecision.pass;
    const isSelected = filter.matches(message, queue.foundWasDelivered, count + 1);
    return isSelected ? cursorDecision.take : cursorDecision.pass;
  }

  /** See `DispatchBudget.mayStep`. */
  mayStep(requester: T): boolean {
    return this.#workShare.mayStep(requester);
  }

  /** Receives the requested records, one for each position; null: unreadable. */
  receiveRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    const received: [number, Uint8Array | null][] = [];
    for (const [i, position] of positions.entries()) {
      const size = this.#requested.get(position);
      if (size === undefined) continue;
      this.#requested.delete(position);
      this.#requestedBytes -= size;
      received.push([position, records[i]!]);
    }
    this.#cache.add(received);
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const queue of waiting) this.#wake(queue);
  }

  /**
   * Requests the record of the message that the list has found, and those of the free messages behind it. The search
   * for these messages moves the list's cursor, which the dispatcher shares, so the cursor is moved back afterwards.
   */
  #readAhead(queue: Queue): void {
    const cursorPosition = queue.list.position;
    this.#requestBatch(queue, cursorPosition);
    queue.list.find(cursorPosition);
  }

  #requestBatch({ list }: Queue, first: LogPosition): void {
    // In both cases a read is running, and its end wakes the waiting queue, which then asks again.
    if (this.#requested.has(first) || this.#requestedBytes >= requestedBytesMax) return;
    const { priority } = list;
    const positions: LogPosition[] = [];
    let bytes = 0;
    let next: number = first;
    for (let seen = 0; seen < batchMessagesMax && bytes < batchBytesMax && list.findFromOf(priority, next); seen++) {
      const { position, size, holder } = list;
      next = position + 1;
      if (holder !== noHolder || this.#requested.has(position) || this.#cache.has(position)) continue;
      // `payload` is not null if the log has the record in memory.
      if (position !== first && this.#port.payload(position) !== null) continue;
      positions.push(position);
      bytes += size;
      this.#requested.set(position, size);
    }
    this.#requestedBytes += bytes;
    this.#port.read(positions);
  }
}
