import { alignedDelay } from '@lockstep/kernel';

import { Heap } from '../model/heap.ts';

/**
 * The most timers that one call of `run` runs. Each queue and each consumer can have a timer, and all of them can be
 * due together.
 */
const timersPerRun = 1000;

interface Timer {
  /** Null: the timer was cancelled. It may stay in the heap until it is due, but holds nothing. */
  run: (() => void) | null;
}

/** Cancels a timer. Has no effect after the timer has run. */
export type Cancel = () => void;

/**
 * Timers by a monotonic clock. They do not run by themselves: the owner reads the time of the next one and calls `run`
 * then.
 */
export class Timers {
  readonly #monotonicMs: () => number;
  /** By the time at which each timer is due. */
  readonly #heap = new Heap<Timer>();
  /** The size of the heap at which cancelled timers are removed. Without this, clients could fill it with cancelled timers that are due in a year. */
  #sweepAt = timersPerRun;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  after(delayMs: number, run: () => void): Cancel {
    const timer: Timer = { run };
    if (this.#heap.size >= this.#sweepAt) this.#sweep();
    this.#heap.push(this.#monotonicMs() + delayMs, timer);
    return () => {
      timer.run = null;
    };
  }

  /** For periodic work that may share its wake-ups with other such work: see `alignedDelay`. */
  afterAligned(intervalMs: number, run: () => void): Cancel {
    return this.after(alignedDelay(this.#monotonicMs(), intervalMs), run);
  }

  /** Milliseconds until the next timer is due; Infinity: there is none. */
  get nextInMs(): number {
    const heap = this.#heap;
    while (heap.first?.run === null) heap.pop();
    return heap.size === 0 ? Infinity : Math.max(0, heap.firstKey - this.#monotonicMs());
  }

  /** Runs the timers that are due. Those beyond `timersPerRun`, and timers that they start, wait for the next call. */
  run(): void {
    if (this.#heap.size === 0) return;
    const nowMs = this.#monotonicMs();
    const due: Timer[] = [];
    while (due.length < timersPerRun && this.#heap.firstKey <= nowMs) due.push(this.#heap.pop());
    for (const timer of due) timer.run?.();
  }

  /** Cancels all timers. */
  clear(): void {
    this.#heap.clear();
  }

  #sweep(): void {
    this.#heap.retain((_dueMs, timer) => timer.run !== null);
    this.#sweepAt = Math.max(timersPerRun, 2 * this.#heap.size);
  }
}
