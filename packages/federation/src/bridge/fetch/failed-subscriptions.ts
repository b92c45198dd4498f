const firstPauseMs = 1000;
const pauseMsMax = 30_000;
/**
 * The bridge subscribes again when a destination's pause ends. If no new failure follows within this time, the
 * destination is not listed as failing any more.
 */
const staleMs = 5000;

/** A destination's last failure was at `failedMs`. Its pause lasts for `pauseMs`, and ends at `untilMs`. */
interface Failure {
  readonly pauseMs: number;
  readonly untilMs: number;
  readonly failedMs: number;
  /** The last error. */
  reason: string;
}

/** The destinations to which a bridge could not subscribe. Each pauses for a time that doubles with each failure. */
export class FailedSubscriptions {
  readonly #failures = new Map<string, Failure>();

  noteFailure(destination: string, reason: string, nowMs: number): void {
    const before = this.#failures.get(destination);
    // A further failure within the pause does not lengthen it.
    if (before !== undefined && before.untilMs > nowMs) {
      before.reason = reason;
      return;
    }
    const ms = Math.max(firstPauseMs, Math.min((before?.pauseMs ?? 0) * 2, pauseMsMax));
    this.#failures.set(destination, { pauseMs: ms, untilMs: nowMs + ms, failedMs: nowMs, reason });
  }

  noteSuccess(destination: string): void {
    this.#failures.delete(destination);
  }

  isPaused(destination: string, nowMs: number): boolean {
    return (this.#failures.get(destination)?.untilMs ?? 0) > nowMs;
  }

  /**
   * Forgets old failures. A failure is kept for at least `pauseMsMax`, so that a further failure within that time
   * doubles the pause. Returns when to call this again: when a pause ends or a failure can be forgotten; Infinity:
   * never.
   */
  review(nowMs: number): number {
    let nextMs = Infinity;
    for (const [destination, { untilMs, failedMs }] of this.#failures) {
      const forgetMs = Math.max(untilMs + staleMs, failedMs + pauseMsMax);
      if (nowMs >= forgetMs) this.#failures.delete(destination);
      else nextMs = Math.min(nextMs, nowMs < untilMs ? untilMs : forgetMs);
    }
    return nextMs;
  }

  /** Lists the destinations that still fail. */
  list(nowMs: number): readonly { readonly destination: string; readonly reason: string }[] {
    const recent = [...this.#failures].filter(([, { untilMs }]) => untilMs + staleMs > nowMs);
    return recent.map(([destination, { reason }]) => ({ destination, reason }));
  }
}
