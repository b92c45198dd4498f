import type { Cancel, Timers } from '../../time/timers.ts';

/**
 * A timer that fires this much too late shows that the process was suspended. What clients sent meanwhile is read
 * before the timeout applies.
 */
const suspensionMs = 500;

export interface AckTimeoutPorts {
  readonly timers: Timers;
  readonly monotonicMs: () => number;
  /** Runs when the oldest delivery may be overdue. The caller then calls `watch`. */
  readonly onTimeout: () => void;
}

/**
 * Limits how long a delivery may be the oldest open one of its consumer (`ack-timeout`). The later ones may still wait in
 * the client's buffer, so their time has not started.
 */
export class AckTimeout {
  readonly #ms: number;
  readonly #ports: AckTimeoutPorts;
  #cancelTimer: Cancel | null = null;
  /** The number of the oldest open delivery, or 0, and when its time has started by the monotonic clock. */
  #oldest = 0;
  #startMs = 0;
  /** The consumer has settled later deliveries since then. */
  hasSettledOthers = false;

  constructor(ms: number, ports: AckTimeoutPorts) {
    this.#ms = ms;
    this.#ports = ports;
  }

  /** Whether the time of that delivery has started, and has passed. */
  isOverdue(delivery: number): boolean {
    return delivery !== 0 && delivery === this.#oldest && this.#remainingMs <= 0;
  }

  /** Names the consumer's oldest open delivery; 0: it has none. The time of another one than before starts now. */
  watch(oldest: number): void {
    if (oldest !== this.#oldest) this.#restart();
    this.#oldest = oldest;
    if (oldest !== 0 && this.#cancelTimer === null) this.#startTimer(Math.max(1, this.#remainingMs));
  }

  /**
   * The consumer has settled something, and `oldest` is left. `isLate`: it had lost that delivery, so the open ones have
   * waited behind it.
   */
  noteSettlement(oldest: number, isLate: boolean): void {
    if (isLate) this.#restart();
    else this.hasSettledOthers = true;
    this.watch(oldest);
  }

  /** Ends the timer when the consumer is gone. */
  close(): void {
    this.#cancelTimer?.();
  }

  get #remainingMs(): number {
    return this.#startMs + this.#ms - this.#ports.monotonicMs();
  }

  #restart(): void {
    this.#startMs = this.#ports.monotonicMs();
    this.hasSettledOthers = false;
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
