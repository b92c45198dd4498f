import type { ClientClock } from './connection/streams.ts';

/** When handlers have taken this long in one turn of the event loop, further handlers wait for a later turn. */
const turnMsMax = 100;

/**
 * Shares the event loop between the handlers of a client and its connection. Handlers that compute would otherwise run
 * back to back, while no ACK and no heart-beat leaves the process.
 */
export class HandlerTurns {
  /** Sends the frames that would wait for the end of this turn. */
  readonly flush: () => void;
  /** The time of the last `findPause` that has let a handler start. */
  startedMs = 0;
  readonly #clock: ClientClock;
  /** When the first handler of this turn started; null: none has. */
  #turnStartMs: number | null = null;
  #flushedMs = 0;
  #pause: Promise<void> | null = null;

  constructor(clock: ClientClock, flush: () => void) {
    this.#clock = clock;
    this.flush = flush;
  }

  /** Null: a handler may start now. Otherwise the caller awaits the result, and asks again. Callers keep their order. */
  findPause(): Promise<void> | null {
    if (this.#pause !== null) return this.#pause;
    const nowMs = this.#clock.monotonicMs();
    if (this.#turnStartMs === null) {
      this.#turnStartMs = nowMs;
      this.#clock.atTurnEnd(() => (this.#turnStartMs = null));
    }
    if (nowMs - this.#turnStartMs > turnMsMax) return this.pause();
    this.startedMs = nowMs;
    return null;
  }

  /** Lets no handler start until the event loop has written its output, run its timers and read its input. */
  pause(): Promise<void> {
    this.#pause ??= new Promise((resolve) => {
      const end = (): void => {
        this.#pause = null;
        resolve();
      };
      this.#clock.atTurnEnd(() => this.#clock.atTurnEnd(end));
    });
    return this.#pause;
  }

  /**
   * Returns true if the caller should `flush` the outcome of a handler that started at that time. Handlers that compute
   * after an `await` have all started already, so no pause comes between them, and the turn may last much longer.
   */
  claimFlush(startedMs: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - Math.max(startedMs, this.#flushedMs) <= turnMsMax) return false;
    this.#flushedMs = nowMs;
    return true;
  }
}
