import type { Timers } from '../../time/timers.ts';

/** Limits of one time slice of work in steps and milliseconds, and the pause that leaves the event loop to other work. */
const stepsMax = 4096;
const sliceMs = 5;
const pauseMs = 2;

/**
 * Limits the time that searching through queues takes from the event loop: a queue of a million messages that no
 * consumer selects is searched in time slices. A queue that is refused a step is woken after the pause.
 */
export class DispatchBudget<T> {
  readonly #timers: Timers;
  readonly #monotonicMs: () => number;
  readonly #wake: (waiting: T) => void;
  /** The queues that were refused a step. The first has used up the last time slice, so it is woken last. */
  readonly #waiting = new Set<T>();
  #isPausing = false;
  #steps = 0;
  #sliceStartMs = -Infinity;
  #lastStepMs = -Infinity;

  constructor(timers: Timers, monotonicMs: () => number, wake: (waiting: T) => void) {
    this.#timers = timers;
    this.#monotonicMs = monotonicMs;
    this.#wake = wake;
  }

  /** Returns whether one step may run at present. If not, `requester` is woken later. */
  mayStep(requester: T): boolean {
    if (!this.#isPausing) {
      const nowMs = this.#monotonicMs();
      if (nowMs - this.#lastStepMs >= pauseMs) {
        this.#sliceStartMs = nowMs;
        this.#steps = 0;
      }
      if (this.#steps < stepsMax && nowMs - this.#sliceStartMs < sliceMs) {
        this.#steps++;
        this.#lastStepMs = nowMs;
        return true;
      }
      this.#isPausing = true;
      this.#timers.after(pauseMs, () => this.#resume());
    }
    this.#waiting.add(requester);
    return false;
  }

  #resume(): void {
    this.#isPausing = false;
    const [first, ...others] = this.#waiting;
    this.#waiting.clear();
    for (const queue of others) this.#wake(queue);
    if (first !== undefined) this.#wake(first);
  }
}
