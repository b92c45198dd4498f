import type { Cancel, Timers } from '../../time/timers.ts';

const firstPauseMs = 10_000;
const pauseMaxMs = 3_600_000;

/**
 * Retries the messages of one queue that a node could not read. The cause may be temporary: the disk is full, or the
 * member that has an intact copy is down. The pause doubles with each retry, because each failure is logged.
 */
export class UnreadableMessages {
  readonly #timers: Timers;
  readonly #retry: (position: number) => void;
  readonly #positions: number[] = [];
  #pauseMs = firstPauseMs;
  #cancel: Cancel | null = null;

  /** `retry` may get a message that has been removed since. */
  constructor(timers: Timers, retry: (position: number) => void) {
    this.#timers = timers;
    this.#retry = retry;
  }

  add(position: number): void {
    this.#positions.push(position);
    this.#cancel ??= this.#timers.after(this.#pauseMs, () => {
      this.#cancel = null;
      this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMaxMs);
      for (const one of this.#positions.splice(0)) this.#retry(one);
    });
  }

  close(): void {
    this.#cancel?.();
  }
}
