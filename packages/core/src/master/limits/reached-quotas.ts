import type { Refusal } from '../../model/requests.ts';
import type { Owner, Resource } from './quotas.ts';

/** A quota for which the admission refuses a request. */
export interface ReachedQuota {
  readonly owner: Owner['kind'];
  /** `disk`: the disk of the master, or of a voter that the majority needs, is full. */
  readonly resource: Resource | 'disk';
  /** The virtual host that is the owner, or contains it; null: there is none. */
  readonly host: string | null;
  /** The limit from which the quota is derived, for people. */
  readonly limit: string;
  readonly refusal: Refusal;
  /** Returns the part of the quota that its owner uses at that time. */
  readonly measure: () => number;
}

/** Refused clients usually try again within this time. */
const keptMs = 60_000;
/** A quota counts as relieved when its use has fallen to this part of the use at the time of the refusal. */
const releaseShare = 0.9;
/** A quota is not listed while less than this part of it is in use. The request was then refused for its own size. */
const useMin = 0.5;

/**
 * Remembers the quotas for which requests were refused. The present use of a quota does not tell whether it refuses
 * requests, because a large request is refused well below the quota.
 */
export class ReachedQuotas {
  readonly #monotonicMs: () => number;
  readonly #latest = new Map<string, { readonly quota: ReachedQuota; readonly use: number; readonly atMs: number }>();

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  note(quota: ReachedQuota): void {
    const { owner, resource, host, measure } = quota;
    this.#latest.set(`${owner} ${resource} ${host}`, { quota, use: measure(), atMs: this.#monotonicMs() });
  }

  /** Returns the quotas that have caused a refusal in the last minute, and have not been relieved since. */
  list(): readonly ReachedQuota[] {
    for (const [key, { atMs }] of this.#latest) if (this.#monotonicMs() - atMs >= keptMs) this.#latest.delete(key);
    return [...this.#latest.values()].flatMap(({ quota, use }) =>
      quota.measure() >= Math.max(useMin, releaseShare * use) ? [quota] : [],
    );
  }
}
