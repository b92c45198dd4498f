import type { Clock, Timer } from '@lockstep/kernel';

/** More consecutive `endTurn` callbacks than this count as an endless loop. */
const chainMax = 10_000;

/** A manually advanced clock, cheap enough for inputs that take less than a millisecond. */
export class FuzzClock implements Clock {
  #nowMs = 1000;
  readonly #timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  #turnEnd: (() => void)[] = [];

  wallMs(): number {
    return 1_700_000_000_000 + this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  get timers(): number {
    return this.#timers.size;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  atTurnEnd(callback: () => void): void {
    this.#turnEnd.push(callback);
  }

  atNextTurn(callback: () => void): void {
    this.#turnEnd.push(callback);
  }

  endTurn(): void {
    for (let round = 0; this.#turnEnd.length > 0; round++) {
      if (round > chainMax) throw new Error('an endless loop of turns');
      const callbacks = this.#turnEnd;
      this.#turnEnd = [];
      for (const callback of callbacks) callback();
    }
  }

  /** Advances the time, and runs the due timers in order, each in its own turn. */
  pass(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (let round = 0; ; round++) {
      if (round > chainMax) throw new Error('an endless loop of due timers');
      let next = null;
      for (const timer of this.#timers) {
        if (timer.dueMs <= endMs && (next === null || timer.dueMs < next.dueMs)) next = timer;
      }
      if (next === null) break;
      this.#timers.delete(next);
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      next.callback();
      this.endTurn();
    }
    this.#nowMs = endMs;
  }
}
