/** The latest failed deliveries of a queue, and all deliveries that have ended since the first of them. */
export interface RecentFailures {
  readonly failed: number;
  /** The failed ones, and the messages that consumers or links have taken. */
  readonly deliveries: number;
  /** Time since the first of these failures. */
  readonly spanMs: number;
  /** Time since the last one. */
  readonly lastAgoMs: number;
  /** The queue has messages, and too many deliveries have failed to call it healthy. */
  readonly isFailing: boolean;
}

const periodMs = 5 * 60_000;
/** A queue is failing if more than this share of its recent deliveries has failed. */
const healthyShareMax = 0.1;

/** The queue's totals just before the failure that began a period. */
interface PeriodStart {
  readonly atMs: number;
  readonly failed: number;
  readonly consumed: number;
}

/**
 * Counts the failed deliveries of a queue in the master's memory.
 *
 * A rate would not show them: if all jobs fail at once and have a back-off of an hour, nothing fails during that hour.
 * So only a failure begins a new period, and the last two periods stay *recent* until a period after the last retry
 * was due. Times are by the broker's clock.
 */
export class DeliveryFailures {
  total = 0;
  #current: PeriodStart | null = null;
  #previous: PeriodStart | null = null;
  #lastAtMs = 0;
  #lastRetryMs = 0;

  /** `consumed`: the total of the messages that consumers and links have taken from the queue. */
  count(failed: number, consumed: number, nowMs: number): void {
    // An operator can set the broker's time back.
    const isWithinPeriod = (atMs: number): boolean => Math.abs(nowMs - atMs) < periodMs;
    if (this.#current === null || !isWithinPeriod(this.#current.atMs)) {
      this.#previous = isWithinPeriod(this.#lastAtMs) ? this.#current : null;
      this.#current = { atMs: nowMs, failed: this.total, consumed };
    }
    this.total += failed;
    this.#lastAtMs = nowMs;
  }

  /** Notes when a failed message is due again. */
  noteRetry(dueMs: number): void {
    this.#lastRetryMs = Math.max(this.#lastRetryMs, dueMs);
  }

  /** Null: no failure is recent. */
  describe(consumed: number, hasMessages: boolean, nowMs: number): RecentFailures | null {
    const start = this.#previous ?? this.#current;
    const endMs = Math.max(this.#lastAtMs, hasMessages ? this.#lastRetryMs : 0) + periodMs;
    if (start === null || nowMs >= endMs) return null;
    const failed = this.total - start.failed;
    const deliveries = failed + consumed - start.consumed;
    const since = (atMs: number): number => Math.max(0, Math.round(nowMs - atMs));
    const isFailing = hasMessages && failed > healthyShareMax * deliveries;
    return { failed, deliveries, spanMs: since(start.atMs), lastAgoMs: since(this.#lastAtMs), isFailing };
  }
}
