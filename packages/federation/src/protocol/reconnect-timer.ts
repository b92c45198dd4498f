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

  /**
   * Returns to the shortest delay. Call it when a connection ends that has lasted at least `msMax`. After a shorter
   * one, the delay must keep growing, or an unstable link would be retried at once each time.
   */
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
