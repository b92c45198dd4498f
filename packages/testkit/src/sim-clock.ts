import type { Clock, Timer } from '@lockstep/kernel';

import type { SimRandom } from './random.ts';
import type { EventOwner, Simulation } from './simulation.ts';

// 2026-01-01T00:00:00Z, an arbitrary date.
const wallStartMs = 1_767_225_600_000;
/** The time between two consecutive turns of a process that has more work. */
const turnMs = 0.05;

/** The clocks of one machine. The wall clock can be wrong, drift and jump; the monotonic clock never goes back. */
export class HostClock {
  readonly #simulation: Simulation;
  #sinceMs = 0;
  #wallMs: number;
  #monotonicMs: number;
  #rate = 1;
  /** The delay of all timers. Null: it varies by timer, with an occasional scheduling delay. */
  timerDelayMs: number | null = null;

  constructor(simulation: Simulation, random: SimRandom) {
    this.#simulation = simulation;
    this.#wallMs = wallStartMs + random.between(-500, 500);
    this.#monotonicMs = random.between(0, 1e6);
  }

  /** Milliseconds on this machine's clocks per millisecond of simulated time. */
  get rate(): number {
    return this.#rate;
  }

  wallMs(): number {
    return this.#wallMs + (this.#simulation.nowMs - this.#sinceMs) * this.#rate;
  }

  monotonicMs(): number {
    return this.#monotonicMs + (this.#simulation.nowMs - this.#sinceMs) * this.#rate;
  }

  /** Moves the wall clock forwards, or backwards if negative. */
  jump(byMs: number): void {
    this.#wallMs += byMs;
  }

  /** Moves both clocks forwards, as if that time had passed. Timers keep the time that they have left. */
  skip(byMs: number): void {
    this.#wallMs += byMs;
    this.#monotonicMs += byMs;
  }

  /** Changes the rate of this machine's clocks (1.0001: 100 ppm fast). */
  drift(rate: number): void {
    this.#wallMs = this.wallMs();
    this.#monotonicMs = this.monotonicMs();
    this.#sinceMs = this.#simulation.nowMs;
    this.#rate = rate;
  }
}

/** The clock of one process. Its timers end with the process, and wait while it is paused. */
export class SimClock implements Clock {
  readonly #simulation: Simulation;
  readonly #owner: EventOwner;
  readonly #host: HostClock;
  readonly #random: SimRandom;

  constructor(simulation: Simulation, owner: EventOwner, host: HostClock, random: SimRandom) {
    this.#simulation = simulation;
    this.#owner = owner;
    this.#host = host;
    this.#random = random;
  }

  wallMs(): number {
    return Math.floor(this.#host.wallMs());
  }

  monotonicMs(): number {
    return this.#host.monotonicMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    // A real timer is never early, mostly slightly late, and occasionally delayed by the scheduler.
    const variableLateMs = this.#random.chance(0.02) ? this.#random.between(0, 8) : this.#random.between(0.001, 1);
    const lateMs = this.#host.timerDelayMs ?? variableLateMs;
    return this.#simulation.schedule(Math.max(0, delayMs) / this.#host.rate + lateMs, 'timer', this.#owner, callback);
  }

  atTurnEnd(callback: () => void): void {
    this.#simulation.atTurnEnd(this.#owner, callback);
  }

  atNextTurn(callback: () => void): void {
    this.#simulation.schedule(turnMs, 'turn', this.#owner, () => this.atTurnEnd(callback));
  }
}
