import type { QueueMessages } from '../../state/queues/queue-messages.ts';
import type { Cancel, Timers } from '../../time/timers.ts';
import { TimeHeap } from './time-heap.ts';

export interface DelayedMessagesPorts {
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  readonly timers: Timers;
  /** The message is due. It may have been removed or delayed again in the meantime. */
  readonly onDue: (position: number) => void;
  /**
   * The queue's messages, in which a search can find dropped entries again by their `notBeforeMs`.
   *
   * Null for the times at which a link wants to be offered a message again, for example after a refusal
   * (`QueueDispatch.examineAt`). The queue does not store these times, so no entry may be dropped.
   */
  readonly list: Pick<QueueMessages, 'length' | 'findFrom' | 'position' | 'notBeforeMs'> | null;
}

/** A place in the order of `TimeHeap`. */
interface DueOrder {
  readonly timeMs: number;
  readonly position: number;
}

/**
 * How many entries are kept: `share` of the queue's length, between `min` and `max`. The surplus is dropped when there
 * are twice as many.
 */
const kept = { share: 1 / 32, min: 128, max: 32_768 } as const;
/** Entries that are reported as due in one turn. */
const entriesPerTurn = 2500;
/** Messages that a search passes in one turn. */
const searchedPerTurn = 20_000;

/**
 * Messages of one queue that the dispatcher found before their delivery time. An entry takes three times the memory of
 * its message, so only the earliest are kept. When these have become due, the queue is searched for the next ones.
 *
 * For example, 128 entries are kept, and 1,000 messages are due one after the other. The 257th entry cuts the list back
 * to the first 128, and the 129th message becomes the `#horizon`. When the 128 have become due, the search adds the
 * messages from that one on.
 */
export class DelayedMessages {
  readonly #ports: DelayedMessagesPorts;
  #heap = new TimeHeap();
  /** Due time by position: several views may find the same message. */
  #times = new Map<number, number>();
  /**
   * Delayed messages that are due at or after this place have no entries, and a later search finds them again; null:
   * all have entries.
   */
  #horizon: DueOrder | null = null;
  #cancel: Cancel | null = null;
  /** Approximate broker time at which the timer fires. */
  #timerMs = Infinity;
  /** No message is reported as due during a search, because the search may still find a message that is due earlier. */
  #isSearching = false;

  constructor(ports: DelayedMessagesPorts) {
    this.#ports = ports;
  }

  /** When the next message is due; Infinity: none is waiting. */
  get nextDueMs(): number {
    return this.#heap.size === 0 ? Infinity : this.#heap.earliestMs;
  }

  add(position: number, notBeforeMs: number): void {
    if (this.#horizon !== null && !isBefore(notBeforeMs, position, this.#horizon)) return;
    if (this.#times.get(position) === notBeforeMs) return;
    this.#times.set(position, notBeforeMs);
    this.#heap.push(notBeforeMs, position);
    const { list } = this.#ports;
    const count = list === null ? Infinity : Math.max(kept.min, Math.min(kept.max, kept.share * list.length));
    if (this.#heap.size > 2 * count) this.#keepEarliest(count);
    this.#setTimer();
  }

  /** Cancels all pending notifications. */
  close(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#timerMs = Infinity;
    this.#heap.clear();
    this.#times.clear();
  }

  #keepEarliest(count: number): void {
    const all = this.#heap;
    [this.#heap, this.#times] = [new TimeHeap(), new Map()];
    while (this.#heap.size < count) {
      const [timeMs, position] = [all.earliestMs, all.pop()];
      this.#heap.push(timeMs, position);
      this.#times.set(position, timeMs);
    }
    this.#horizon = { timeMs: all.earliestMs, position: all.pop() };
  }

  #setTimer(): void {
    const { nextDueMs } = this;
    if (nextDueMs >= this.#timerMs || this.#isSearching) return;
    this.#cancel?.();
    this.#timerMs = nextDueMs;
    const { timers, now } = this.#ports;
    this.#cancel = timers.after(Math.max(1, nextDueMs - now()), () => this.#run());
  }

  /** The timer uses a different clock from the broker's time, so it may fire slightly early. */
  #run(): void {
    const { now, onDue } = this.#ports;
    this.#cancel = null;
    this.#timerMs = Infinity;
    const nowMs = now();
    for (let left = entriesPerTurn; left > 0 && this.#heap.size > 0 && this.#heap.earliestMs <= nowMs; left--) {
      const { earliestMs } = this.#heap;
      const position = this.#heap.pop();
      if (this.#times.get(position) === earliestMs) this.#times.delete(position);
      onDue(position);
    }
    const horizon = this.#horizon;
    if (this.#heap.size > 0 || horizon === null) return this.#setTimer();
    this.#horizon = null;
    this.#isSearching = true;
    this.#search(horizon, 0);
  }

  /** Searches the queue from the position `from`, and adds the messages that are due at or after `first`. */
  #search(first: DueOrder, from: number): void {
    const list = this.#ports.list!;
    for (let left = searchedPerTurn; list.findFrom(from); left--) {
      if (left === 0) return void (this.#cancel = this.#ports.timers.after(1, () => this.#search(first, from)));
      const { position, notBeforeMs } = list;
      if (!isBefore(notBeforeMs, position, first)) this.add(position, notBeforeMs);
      from = position + 1;
    }
    this.#isSearching = false;
    this.#setTimer();
  }
}

function isBefore(timeMs: number, position: number, other: DueOrder): boolean {
  return timeMs < other.timeMs || (timeMs === other.timeMs && position < other.position);
}
