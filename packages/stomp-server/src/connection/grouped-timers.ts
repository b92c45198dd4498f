import type { Clock, Timer } from '@lockstep/kernel';

/** Timers are late by at most this share of their delay, and at most so many milliseconds. */
const lateShareMax = 1 / 8;
const lateMsMax = 512;
/** Callbacks in one turn of the event loop. */
const callbacksPerTurn = 256;

interface TimerGroup {
  readonly timer: Timer;
  readonly callbacks: Set<() => void>;
}

/**
 * Timers that may be late, for work that many connections do at intervals. Those that are due at about the same time
 * fire together, so that an idle process seldom wakes up.
 */
export class GroupedTimers implements Pick<Clock, 'monotonicMs' | 'setTimer'> {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer' | 'atNextTurn'>;
  /** By the time at which they are due. */
  readonly #groups = new Map<number, TimerGroup>();

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer' | 'atNextTurn'>) {
    this.#clock = clock;
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  /** Each timer needs its own `callback` function, because a group keeps its callbacks in a set. */
  setTimer(delayMs: number, callback: () => void): Timer {
    // Powers of two, so that groups of different delays are due at the same times.
    const stepMs = Math.min(lateMsMax, 2 ** Math.floor(Math.log2(delayMs * lateShareMax)));
    if (stepMs < 1) return this.#clock.setTimer(delayMs, callback);
    const nowMs = this.#clock.monotonicMs();
    const dueMs = Math.ceil((nowMs + delayMs) / stepMs) * stepMs;
    const group = this.#groups.get(dueMs) ?? this.#addGroup(dueMs, dueMs - nowMs);
    group.callbacks.add(callback);
    return {
      cancel: () => {
        group.callbacks.delete(callback);
        if (group.callbacks.size > 0 || this.#groups.get(dueMs) !== group) return;
        group.timer.cancel();
        this.#groups.delete(dueMs);
      },
    };
  }

  #addGroup(dueMs: number, delayMs: number): TimerGroup {
    const callbacks = new Set<() => void>();
    const timer = this.#clock.setTimer(delayMs, () => {
      this.#groups.delete(dueMs);
      this.#run(callbacks);
    });
    const group = { timer, callbacks };
    this.#groups.set(dueMs, group);
    return group;
  }

  #run(callbacks: Set<() => void>): void {
    let left = callbacksPerTurn;
    for (const callback of callbacks) {
      if (left-- === 0) return this.#clock.atNextTurn(() => this.#run(callbacks));
      callbacks.delete(callback);
      callback();
    }
  }
}
