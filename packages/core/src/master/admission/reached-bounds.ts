import type { Refusal } from '../../model/requests.ts';
import type { Owner, Resource } from './bounds.ts';
import type { NetCost } from './net-cost.ts';

/** A bound for which the admission refuses a request. */
export interface ReachedBound {
  readonly owner: Owner['kind'];
  /** `disk`: the master's disk is full. */
  readonly resource: Resource | 'disk';
  /** The virtual host that is the owner; null: the owner is none. */
  readonly host: string | null;
  /** The limit from which the bound is derived, for people. */
  readonly limit: string;
  readonly refusal: Refusal;
}

/** Refused clients usually try again within this time. */
const keptMs = 60_000;

/** Remembers the latest refused request for each bound, because only its size tells whether the bound is in the way. */
export class RefusedCosts {
  readonly #monotonicMs: () => number;
  readonly #latest = new Map<string, { readonly cost: NetCost; readonly atMs: number }>();

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  note({ owner, resource, host }: ReachedBound, cost: NetCost): void {
    this.#latest.set(`${owner} ${resource} ${host}`, { cost, atMs: this.#monotonicMs() });
  }

  /** Returns those of the last minute, and forgets the others. */
  listRecent(): readonly NetCost[] {
    for (const [key, { atMs }] of this.#latest) if (this.#monotonicMs() - atMs >= keptMs) this.#latest.delete(key);
    return Array.from(this.#latest.values(), ({ cost }) => cost);
  }
}
