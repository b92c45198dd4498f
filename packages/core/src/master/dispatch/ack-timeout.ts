import type { Cancel, Timers } from '../../time/timers.ts';

/**
 * A timer that fires this much too late shows that the process was suspended. What clients sent meanwhile is read
 * before the timeout applies.
 */
const suspensionMs = 500;

export interface AckTimeoutPorts {
  readonly timers: Timers;
  readonly monotonicMs: () => number;
  /**
   * Runs when the consumer may hold an overdue message: `DispatchConsumer.findOverdue` lists them, and the caller then
   * calls `restartTimer`.
   */
  readonly onTimeout: () => void;
}

/** Limits how long one consumer may hold a message (its `ack-timeout`). */
export class AckTimeout {
  readonly #ms: number;
  readonly #ports: AckTimeoutPorts;
  #cancelTimer: Cancel | null = null;
  /** Times of the consumer's deliveries, monotonic clock, ms. Parallel to the columns of `DispatchConsumer`. */
  readonly deliveredAtMs: number[] = [];

  constructor(ms: number, ports: AckTimeoutPorts) {
    this.#ms = ms;
    this.#ports = ports;
  }

  /** Notes a delivery to the consumer. */
  noteDelivery(): void {
    const nowMs = this.#ports.monotonicMs();
    this.deliveredAtMs.push(nowMs);
    if (this.#cancelTimer === null) this.#startTimer(this.#ms);
  }

  /** Messages delivered at this time or earlier are overdue. Monotonic clock, ms. */
  get overdueBeforeMs(): number {
    return this.#ports.monotonicMs() - this.#ms;
  }

  /** Restarts the timer for the oldest delivery. */
  restartTimer(): void {
    const [first] = this.deliveredAtMs;
    if (first !== undefined && this.#cancelTimer === null) this.#startTimer(Math.max(1, first - this.overdueBeforeMs));
  }

  /** Ends the timer when the consumer is gone. */
  close(): void {
    this.#cancelTimer?.();
  }

  #startTimer(ms: number, wasSuspended = false): void {
    const { timers, monotonicMs } = this.#ports;
    const dueMs = monotonicMs() + ms;
    this.#cancelTimer = timers.after(ms, () => {
      if (!wasSuspended && monotonicMs() - dueMs >= suspensionMs) return this.#startTimer(suspensionMs, true);
      this.#cancelTimer = null;
      this.#ports.onTimeout();
    });
  }
}
