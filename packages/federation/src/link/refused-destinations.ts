import type { ReconnectDelay } from './reconnect-timer.ts';

/** A destination whose messages the remote broker refuses. */
export interface RefusedDestination {
  readonly destination: string;
  /** When the link sends one again, or has done so. */
  readonly retryMs: number;
}

/** If nothing was sent this long after a suspension, no messages wait any more. */
const staleMs = 5000;

/** Shortest time between two searches for suspensions that have ended. */
const searchEveryMs = 20;

interface Suspension {
  /** Its length; 0: a message has been accepted since. */
  ms: number;
  untilMs: number;
  /** When a message was last refused. */
  refusedMs: number;
  /** `takeEnded` has returned it. */
  hasEnded: boolean;
}

/**
 * Destinations that the remote broker has refused messages of. Each is suspended for a time that doubles with each
 * refusal, so that its messages do not move back and forth all the time.
 */
export class RefusedDestinations {
  readonly #delay: ReconnectDelay;
  readonly #suspended = new Map<string, Suspension>();
  /** When `takeEnded` is due; Infinity: no destination is known. */
  dueMs: number = Infinity;

  constructor(delay: ReconnectDelay) {
    this.#delay = delay;
  }

  suspend(destination: string, nowMs: number): void {
    const before = this.#suspended.get(destination);
    // Of several messages that were in flight together, only the first refusal counts.
    if (before !== undefined && before.untilMs > nowMs) return void (before.refusedMs = nowMs);
    const ms = Math.max(this.#delay.ms, Math.min((before?.ms ?? 0) * 2, this.#delay.msMax));
    this.#suspended.set(destination, { ms, untilMs: nowMs + ms, refusedMs: nowMs, hasEnded: false });
    this.dueMs = Math.min(this.dueMs, nowMs + ms);
  }

  resume(destination: string): void {
    const known = this.#suspended.get(destination);
    if (known === undefined || known.ms === 0) return;
    known.ms = known.untilMs = 0;
    if (!known.hasEnded) this.dueMs = 0;
  }

  /** Returns the destinations for which `isSuspended` or `hasRefusedLately` has become false since the last call. */
  takeEnded(nowMs: number): readonly string[] {
    if (nowMs < this.dueMs) return [];
    const ended: string[] = [];
    let nextMs = Infinity;
    for (const [destination, known] of this.#suspended) {
      const forgetMs = Math.max(known.untilMs + staleMs, known.refusedMs + this.#delay.msMax);
      if (nowMs >= (known.hasEnded ? forgetMs : known.untilMs)) ended.push(destination);
      known.hasEnded = nowMs >= known.untilMs;
      if (nowMs >= forgetMs) this.#suspended.delete(destination);
      else nextMs = Math.min(nextMs, known.hasEnded ? forgetMs : known.untilMs);
    }
    this.dueMs = Math.max(nextMs, nowMs + searchEveryMs);
    return ended;
  }

  isSuspended(destination: string, nowMs: number): boolean {
    return this.#suspended.size > 0 && (this.#suspended.get(destination)?.untilMs ?? 0) > nowMs;
  }

  /** Whether a message was refused within the longest suspension, even if others have been accepted since. */
  hasRefusedLately(destination: string, nowMs: number): boolean {
    return nowMs - (this.#suspended.get(destination)?.refusedMs ?? -Infinity) < this.#delay.msMax;
  }

  /** Lists the destinations that are still refused. */
  list(nowMs: number): readonly RefusedDestination[] {
    return [...this.#suspended]
      .filter(([, { ms, untilMs }]) => ms > 0 && untilMs + staleMs > nowMs)
      .map(([destination, { untilMs }]) => ({ destination, retryMs: untilMs }));
  }
}
