import type { Cancel, Timers } from '../../time/timers.ts';
import { TimeHeap } from './time-heap.ts';

export interface DelayedMessagesPorts {
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  readonly timers: Timers;
  /** The message is due. It may have been removed or delayed again in the meantime. */
  readonly onDue: (position: number) => void;
  /** Whether the message is still in the queue. */
  readonly isWaiting: (position: number) => boolean;
}

/** From this number of entries on, those of removed messages are dropped before they are due. */
const checkedMin = 1000;
/** Entries that are checked, or reported as due, in one turn. */
const entriesPerTurn = 2500;

/** Messages of one queue that the dispatcher found before their delivery time. */
export class DelayedMessages {
  readonly #ports: DelayedMessagesPorts;
  #heap = new TimeHeap();
  /** Due time by position: several views may find the same message. */
  readonly #times = new Map<number, number>();
  #cancel: Cancel | null = null;
  /** Approximate broker time at which the timer fires. */
  #timerMs = Infinity;
  /** The number of entries at which removed messages are looked for. */
  #checkAt = checkedMin;
  #cancelCheck: Cancel | null = null;

  constructor(ports: DelayedMessagesPorts) {
    this.#ports = ports;
  }

  /** An upper bound: some messages may have been removed. */
  get size(): number {
    return this.#heap.size;
  }

  /** When the next message is due; Infinity: none is waiting. */
  get nextDueMs(): number {
    return this.#heap.size === 0 ? Infinity : this.#heap.earliestMs;
  }

  add(position: number, notBeforeMs: number): void {
    if (this.#times.get(position) === notBeforeMs) return;
    // At the end of the map, where a check in progress finds it.
    this.#times.delete(position);
    this.#times.set(position, notBeforeMs);
    this.#heap.push(notBeforeMs, position);
    this.#setTimer();
    // In another turn, because the caller is searching the queue.
    if (this.#heap.size >= this.#checkAt && this.#cancelCheck === null)
      this.#dropRemovedLater(this.#times.entries(), new TimeHeap());
  }

  #dropRemovedLater(unchecked: Iterator<[number, number]>, kept: TimeHeap): void {
    this.#cancelCheck = this.#ports.timers.after(1, () => this.#dropRemoved(unchecked, kept));
  }

  /**
   * Messages can be removed long before they are due, such as cancelled jobs. The others are collected in a new heap.
   * One that becomes due meanwhile may be reported twice.
   */
  #dropRemoved(unchecked: Iterator<[number, number]>, kept: TimeHeap): void {
    for (let left = entriesPerTurn; left > 0; left--) {
      const entry = unchecked.next();
      if (entry.done === true) {
        this.#cancelCheck = null;
        this.#heap = kept;
        this.#checkAt = Math.max(checkedMin, kept.size * 2);
        return this.#setTimer();
      }
      const [position, timeMs] = entry.value;
      if (this.#ports.isWaiting(position)) kept.push(timeMs, position);
      else this.#times.delete(position);
    }
    this.#dropRemovedLater(unchecked, kept);
  }

  /** Cancels all pending notifications. */
  close(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#cancelCheck?.();
    this.#cancelCheck = null;
    this.#timerMs = Infinity;
    this.#heap.clear();
    this.#times.clear();
  }

  #setTimer(): void {
    const { nextDueMs } = this;
    if (nextDueMs >= this.#timerMs) return;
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
    if (this.#heap.size > 0) this.#setTimer();
  }
}
