/** Time and timers. Callbacks never run inside the call that set them. */
export interface Clock {
  /** The version of the runtime's time zone data, such as `2025c`; undefined: unknown. */
  readonly timeZoneData?: string | undefined;
  /** Milliseconds since the epoch, by the machine's clock, which may jump forwards or backwards. */
  wallMs(): number;
  /**
   * Milliseconds since an arbitrary start. Never decreases, and advances while the process is suspended. May have a
   * fraction.
   */
  monotonicMs(): number;
  /** Calls back once, at least `delayMs` later. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /**
   * Calls back once at the end of the current turn of the event loop, after the input that has already arrived in it.
   */
  atTurnEnd(callback: () => void): void;
  /**
   * Calls back once at the end of the next turn, after all input that has arrived until the call. For work that is
   * split over several turns.
   */
  atNextTurn(callback: () => void): void;
}

export interface Timer {
  /** Prevents the callback. Does nothing if it has already run. */
  cancel(): void;
}

/** Resolves at least `delayMs` later. It cannot be cancelled. */
export function sleep(clock: Pick<Clock, 'setTimer'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(delayMs, resolve));
}
