import { alignedDelay } from '@lockstep/kernel';

/** Each queue and each consumer can have a timer, and all of them can be due together. */
const timersPerRun = 1000;

interface Timer {
  readonly dueMs: number;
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
  /** A binary heap, earliest timer first. */
  readonly #heap: Timer[] = [];
  /** The size of the heap at which cancelled timers are removed. Clients can cancel any number that are due in a year. */
  #sweepAt = timersPerRun;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  after(delayMs: number, run: () => void): Cancel {
    const timer: Timer = { dueMs: this.#monotonicMs() + delayMs, run };
    if (this.#heap.length >= this.#sweepAt) this.#sweep();
    this.#push(timer);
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
    while (this.#heap[0]?.run === null) this.#pop();
    const first = this.#heap[0];
    return first === undefined ? Infinity : Math.max(0, first.dueMs - this.#monotonicMs());
  }

  /** Runs the timers that are due. Those beyond `timersPerRun`, and timers that they start, wait for the next call. */
  run(): void {
    if (this.#heap.length === 0) return;
    const nowMs = this.#monotonicMs();
    const due: Timer[] = [];
    while (due.length < timersPerRun && this.#heap.length > 0 && this.#heap[0]!.dueMs <= nowMs) due.push(this.#pop());
    for (const timer of due) timer.run?.();
  }

  /** Cancels all timers. */
  clear(): void {
    this.#heap.length = 0;
  }

  #sweep(): void {
    for (const timer of this.#heap.splice(0)) if (timer.run !== null) this.#push(timer);
    this.#sweepAt = Math.max(timersPerRun, 2 * this.#heap.length);
  }

  #push(timer: Timer): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(timer);
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (heap[parent]!.dueMs <= timer.dueMs) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = timer;
  }

  #pop(): Timer {
    const heap = this.#heap;
    const first = heap[0]!;
    const last = heap.pop()!;
    const { length } = heap;
    if (length === 0) return first;
    let at = 0;
    for (let child = 1; child < length; child = at * 2 + 1) {
      if (child + 1 < length && heap[child + 1]!.dueMs < heap[child]!.dueMs) child++;
      if (heap[child]!.dueMs >= last.dueMs) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return first;
  }
}
