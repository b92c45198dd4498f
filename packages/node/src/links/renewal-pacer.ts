import type { Clock } from '@lockstep/kernel';

const firstPauseMs = 1000;

/**
 * Any linked broker can claim to know a later incarnation of this one, and a new incarnation restarts the links of all
 * virtual hosts. A true claim follows a restore and is rare, so after each renewal that a link of a host has caused,
 * that host must wait before the next one. The wait doubles each time.
 */
export class RenewalPacer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #pauses = new Map<string, { readonly ms: number; readonly endMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Calls `renew` unless the host has to wait. Returns whether the broker takes a new incarnation. */
  pace(host: string, renew: () => boolean): boolean {
    const [last, nowMs] = [this.#pauses.get(host), this.#clock.monotonicMs()];
    if ((last !== undefined && nowMs < last.endMs) || !renew()) return false;
    const ms = last === undefined ? firstPauseMs : last.ms * 2;
    this.#pauses.set(host, { ms, endMs: nowMs + ms });
    return true;
  }
}
