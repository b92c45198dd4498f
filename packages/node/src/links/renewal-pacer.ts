import type { Clock } from '@lockstep/kernel';

const firstPauseMs = 1000;

/**
 * Limits how often linked brokers can make this one *renew its incarnation*. That number tells a broker's present data
 * from data that it has lost, and must rise if a neighbour knows a higher one.
 *
 * Any linked broker can claim that, and a renewal restarts the links of all virtual hosts. A true claim follows a
 * restore and is rare, so after each renewal that a link of a host has caused, that host must wait before the next one.
 * The wait doubles each time.
 */
export class RenewalPacer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #pauses = new Map<string, { readonly ms: number; readonly endMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Calls `renew` unless the host has to wait. Returns whether the broker takes a new incarnation. */
  pace(host: string, renew: () => boolean): boolean {
    const last = this.#pauses.get(host);
    const nowMs = this.#clock.monotonicMs();
    if ((last !== undefined && nowMs < last.endMs) || !renew()) return false;
    const ms = last === undefined ? firstPauseMs : last.ms * 2;
    this.#pauses.set(host, { ms, endMs: nowMs + ms });
    return true;
  }
}
