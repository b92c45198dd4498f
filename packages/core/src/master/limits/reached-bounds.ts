import type { Refusal } from '../../model/requests.ts';
import type { Owner, Resource } from './bounds.ts';

/** A bound for which the admission refuses a request. */
export interface ReachedBound {
  readonly owner: Owner['kind'];
  /** `disk`: the disk of the master, or of a voter that the majority needs, is full. */
  readonly resource: Resource | 'disk';
  /** The virtual host that is the owner, or contains it; null: there is none. */
  readonly host: string | null;
  /** The limit from which the bound is derived, for people. */
  readonly limit: string;
  readonly refusal: Refusal;
  /** Returns the part of the bound that its owner uses at that time. */
  readonly measure: () => number;
}

/** Refused clients usually try again within this time. */
const keptMs = 60_000;
/** A bound counts as relieved when its use has fallen to this part of the use at the time of the refusal. */
const releaseShare = 0.9;
/** A bound is not listed while less than this part of it is in use. The request was then refused for its own size. */
const useMin = 0.5;

/**
 * Remembers the bounds for which requests were refused. The present use of a bound does not tell whether it refuses
 * requests, because a large request is refused well below the bound.
 */
export class ReachedBounds {
  readonly #monotonicMs: () => number;
  readonly #latest = new Map<string, { readonly bound: ReachedBound; readonly use: number; readonly atMs: number }>();

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  note(bound: ReachedBound): void {
    const { owner, resource, host, measure } = bound;
    this.#latest.set(`${owner} ${resource} ${host}`, { bound, use: measure(), atMs: this.#monotonicMs() });
  }

  /** Returns the bounds that have caused a refusal in the last minute, and have not been relieved since. */
  list(): readonly ReachedBound[] {
    for (const [key, { atMs }] of this.#latest) if (this.#monotonicMs() - atMs >= keptMs) this.#latest.delete(key);
    return [...this.#latest.values()].flatMap(({ bound, use }) =>
      bound.measure() >= Math.max(useMin, releaseShare * use) ? [bound] : [],
    );
  }
}
