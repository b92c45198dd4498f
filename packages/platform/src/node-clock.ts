import { performance } from 'node:perf_hooks';

import type { Clock, Timer } from '@lockstep/kernel';

/** Node.js runs a timer with a longer delay immediately. */
export const longestDelayMs = 0x7fffffff;
/** Maximum number of chained turn-end callbacks before input is read again. */
const chainedStepsMax = 3;
const notAtTurnEnd = -1;
/**
 * A timer that Node.js fires too early must be set again, which wakes the process twice. To avoid that, a timer with at
 * least this delay is set a millisecond late.
 */
const roundedDelayMs = 20;

/** `resolved.then` queues a microtask, at a fraction of the cost of `queueMicrotask`. */
const resolved = Promise.resolve();

/** Makes the error an uncaught exception, like that of any other callback. */
function rethrow(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

/**
 * Runs the callback when no microtask is left: Node.js runs a `process.nextTick` that a microtask requests only then.
 */
function afterMicrotasks(callback: () => void): void {
  void resolved.then(() => process.nextTick(callback));
}

class NodeTimer implements Timer {
  readonly #dueMs: number;
  readonly #callback: () => void;
  readonly #fire: () => void;
  #handle: NodeJS.Timeout;

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = performance.now() + delayMs;
    this.#callback = callback;
    this.#fire = () => this.#expire();
    // The event loop's clock has whole milliseconds, so a timer can fire up to one millisecond early.
    this.#handle = this.#arm(delayMs < roundedDelayMs ? delayMs : delayMs + 1);
  }

  cancel(): void {
    clearTimeout(this.#handle);
  }

  #arm(delayMs: number): NodeJS.Timeout {
    // Node.js prints a warning for a time in the past.
    return setTimeout(this.#fire, Math.min(Math.max(0, Math.ceil(delayMs)), longestDelayMs));
  }

  #expire(): void {
    const leftMs = this.#dueMs - performance.now();
    if (leftMs > 0) this.#handle = this.#arm(leftMs);
    else this.#callback();
  }
}

/** Clocks of the machine and timers of Node.js. */
export class NodeClock implements Clock {
  readonly timeZoneData: string | undefined = process.versions['tz'];
  /** Length of the chain of turn-end callbacks so far. A turn's end lasts until its microtasks have run. */
  #step = notAtTurnEnd;
  #isInCallback = false;

  wallMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return new NodeTimer(delayMs, callback);
  }

  /**
   * Runs the callback after the poll phase, when all readable sockets have been read.
   *
   * A callback that is requested at the end of a turn still runs at that end, up to `chainedStepsMax` in a row.
   * Otherwise a receipt would wait for the loop to poll once more (bench `latency`). If the request comes from another
   * turn-end callback, the new callback runs as a microtask, so that work that was started earlier, such as a disk
   * write, is already in progress. If the request comes from a promise's handler, as after a write on the event loop,
   * the new callback runs when no microtask is left.
   */
  atTurnEnd(callback: () => void): void {
    const step = this.#step + 1;
    if (step === 0 || step > chainedStepsMax) setImmediate(() => this.#run(0, callback));
    else if (this.#isInCallback) void resolved.then(() => this.#run(step, callback)).catch(rethrow);
    else afterMicrotasks(() => this.#run(step, callback));
  }

  /** At the end of a turn, `setImmediate` callbacks run only after the loop has polled for input again. */
  atNextTurn(callback: () => void): void {
    if (this.#step === notAtTurnEnd) setImmediate(() => setImmediate(() => this.#run(0, callback)));
    else setImmediate(() => this.#run(0, callback));
  }

  #run(step: number, callback: () => void): void {
    if (this.#step === notAtTurnEnd) afterMicrotasks(this.#endTurn);
    this.#step = Math.max(this.#step, step);
    this.#isInCallback = true;
    try {
      callback();
    } finally {
      this.#isInCallback = false;
    }
  }

  readonly #endTurn = (): void => {
    this.#step = notAtTurnEnd;
  };
}
