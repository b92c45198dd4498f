import type { Clock, Timer } from './clock.ts';

/** Maximum for one timer. Node.js timers accept at most 2^31 - 1 ms. */
const timerMsMax = 3_600_000;

/**
 * Calls `wake` by the earliest requested time, possibly earlier. The callee checks whether there is work and requests
 * the next time. A deadline that is postponed in every turn therefore needs no new timer each time.
 */
export class WakeTimer {
  readonly #clock: Clock;
  readonly #wake: () => void;
  #next: { readonly atMs: number; readonly timer: Timer } | null = null;

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** `inMs`: milliseconds from now; Infinity requests no call. */
  schedule(inMs: number): void {
    if (inMs === Infinity) return;
    const atMs = this.#clock.monotonicMs() + inMs;
    if (this.#next !== null && this.#next.atMs <= atMs) return;
    this.cancel();
    const timer = this.#clock.setTimer(Math.min(inMs, timerMsMax), () => {
      this.#next = null;
      this.#wake();
    });
    this.#next = { atMs, timer };
  }

  cancel(): void {
    this.#next?.timer.cancel();
    this.#next = null;
  }
}
