import type { ClientClock } from '../connection/streams.ts';

const intervalMs = 1000;
/** After a quiet time, this many messages need not wait, so that a job with a few quick steps shows each of them. */
const burstMessages = 10;
/** If a message is overdue by this time, a handler keeps the event loop from sending it. */
const overdueMs = 100;

export interface ProgressSource {
  /** Adds the latest value to the open batch, unless it has been sent. */
  sendProgress(): void;
}

/**
 * Decides when the progress of a queue's jobs is sent. All jobs share about one message a second, because each message
 * takes room from the results in the state stream.
 */
export class ProgressPace {
  readonly #clock: ClientClock;
  readonly #flush: (isOverdue: boolean) => void;
  readonly #waiting = new Set<ProgressSource>();
  /** The next message; null: none is planned. */
  #plan: { readonly dueMs: number } | null = null;
  /** The earliest time for the next message. It lies in the past while a part of the burst is left. */
  #allowedMs = -Infinity;

  /** `flush` sends the open batch. */
  constructor(clock: ClientClock, flush: (isOverdue: boolean) => void) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** The source has a new value. */
  add(source: ProgressSource): void {
    this.#waiting.add(source);
    const nowMs = this.#clock.monotonicMs();
    if (this.#plan === null) this.#planMessage(nowMs);
    else if (nowMs > this.#plan.dueMs + overdueMs) this.#send(true);
  }

  delete(source: ProgressSource): void {
    this.#waiting.delete(source);
  }

  #planMessage(nowMs: number): void {
    const plan = { dueMs: Math.max(nowMs, this.#allowedMs) };
    this.#plan = plan;
    const send = (): void => {
      if (this.#plan === plan) this.#send(false);
    };
    if (plan.dueMs === nowMs) this.#clock.atTurnEnd(send);
    else this.#clock.setTimer(plan.dueMs - nowMs, send);
  }

  #send(isOverdue: boolean): void {
    this.#plan = null;
    if (this.#waiting.size === 0) return;
    const burstStartMs = this.#clock.monotonicMs() - (burstMessages - 1) * intervalMs;
    this.#allowedMs = Math.max(this.#allowedMs, burstStartMs) + intervalMs;
    for (const source of this.#waiting) source.sendProgress();
    this.#waiting.clear();
    this.#flush(isOverdue);
  }
}
