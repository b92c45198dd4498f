import type { Random } from '@lockstep/kernel';

export interface ReconnectDelay {
  readonly ms: number;
  /** Upper limit of the delay, which doubles with each attempt. */
  readonly msMax: number;
}

/**
 * Calculates when a link reconnects. The delay is random, so that many links do not return to a restarted broker at the
 * same moment.
 */
export class ReconnectTimer {
  readonly #delay: ReconnectDelay;
  readonly #random: Random;
  #attempts = 0;

  constructor(delay: ReconnectDelay, random: Random) {
    this.#delay = delay;
    this.#random = random;
  }

  /** Call it when the connection has lasted long enough. */
  reset(): void {
    this.#attempts = 0;
  }

  /**
   * The next delay in milliseconds, between half of the current limit and all of it. `rarely`: the cause is unlikely to
   * go away soon, so the longest limit applies.
   */
  nextDelayMs(rarely: boolean): number {
    const { ms, msMax } = this.#delay;
    const limitMs = rarely ? msMax : Math.min(ms * 2 ** this.#attempts++, msMax);
    return limitMs * (0.5 + this.#random.fraction() / 2);
  }
}
