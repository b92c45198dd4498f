import type { Clock, Timer } from '@lockstep/kernel';

/** Shorter waits are not reported: a busy broker has many. */
const reportedAfterMs = 100;
/** Interval between checks of a waiting client. */
const checkEveryMs = 1000;

/**
 * Why a wait has ended in an error: the frame was not accepted in time, or the limit for waiting frames was reached.
 */
export type BlockedTimeout = 'held-up' | 'parked-bytes';

/**
 * Measures how long a client's next frame has been waiting. The end of a wait does not cancel the timer: waits are
 * frequent and mostly short, so the next wait reuses the timer.
 */
export class BlockedTimer {
  readonly #clock: Clock;
  readonly #check: () => void;
  #sinceMs: number | null = null;
  /** Since when the limit for waiting frames has been reached; null: it is not. */
  #fullSinceMs: number | null = null;
  #timer: Timer | null = null;
  /** The reason for the wait, once it has lasted long enough to be reported. */
  #reason: string | null = null;

  /** `check` is called at intervals during a wait and must call `extend` or `stop`. */
  constructor(clock: Clock, check: () => void) {
    this.#clock = clock;
    this.#check = check;
  }

  get isActive(): boolean {
    return this.#sinceMs !== null;
  }

  /** Null if the wait has not been reported. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Starts a wait, unless one is in progress. */
  start(): void {
    if (this.#sinceMs !== null) return;
    this.#sinceMs = this.#clock.monotonicMs();
    if (this.#timer === null) this.#startTimer(reportedAfterMs);
  }

  /** The frame has been accepted, or no frame waits. */
  stop(): void {
    this.#sinceMs = null;
    this.#fullSinceMs = null;
    this.#reason = null;
  }

  /**
   * Continues the wait. `isFull`: the limit for waiting frames has been reached. Returns the reason if the wait has
   * timed out, otherwise null.
   */
  extend(reason: string, isFull: boolean, waitMs: number, fullMs: number): BlockedTimeout | null {
    const nowMs = this.#clock.monotonicMs();
    this.#reason = reason;
    this.#fullSinceMs = isFull ? (this.#fullSinceMs ?? nowMs) : null;
    const leftMs = waitMs - (nowMs - (this.#sinceMs ?? nowMs));
    const fullLeftMs = this.#fullSinceMs === null ? Infinity : fullMs - (nowMs - this.#fullSinceMs);
    if (leftMs <= 0) return 'held-up';
    if (fullLeftMs <= 0) return 'parked-bytes';
    this.#startTimer(Math.min(checkEveryMs, leftMs, fullLeftMs));
    return null;
  }

  close(): void {
    this.#timer?.cancel();
    this.stop();
  }

  #startTimer(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = null;
      if (this.#sinceMs === null) return;
      const lastedMs = this.#clock.monotonicMs() - this.#sinceMs;
      if (lastedMs < reportedAfterMs) this.#startTimer(reportedAfterMs - lastedMs);
      else this.#check();
    });
  }
}
