import type { Clock } from '@lockstep/kernel';

const firstPauseMs = 1000;

/**
 * Limits how often linked brokers can make this one *renew its incarnation*. The incarnation is a number that tells a
 * broker's present data from data that it has lost. This broker must raise it if a neighbour knows a higher one.
 *
 * Any linked broker can claim to know a higher one, and a renewal restarts the links of all virtual hosts. A true claim
 * follows a restore and is rare. So after a link has caused a renewal, the links of its virtual host must wait before
 * they can cause the next one. The wait doubles each time: it is 1 s after the first renewal, and about 9 minutes after
 * the tenth. It has no upper limit, and only a new process resets it.
 */
export class RenewalPacer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By virtual host: the length and the end of its last wait. */
  readonly #pauses = new Map<string, { readonly ms: number; readonly endMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Calls `renew` unless the host has to wait. Returns whether the broker takes a new incarnation. A `renew` that
   * returns false starts no wait.
   */
  pace(host: string, renew: () => boolean): boolean {
    const last = this.#pauses.get(host);
    const nowMs = this.#clock.monotonicMs();
    if ((last !== undefined && nowMs < last.endMs) || !renew()) return false;
    const ms = last === undefined ? firstPauseMs : last.ms * 2;
    this.#pauses.set(host, { ms, endMs: nowMs + ms });
    return true;
  }
}
