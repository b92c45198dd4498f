import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { ReachedDeliveryLimit } from '../../model/status.ts';
import type { Cancel, Timers } from '../../time/timers.ts';

/**
 * The master remembers the periods of at most this many queues without consumers. The limit is needed because clients
 * can use any number of queue names.
 */
const idleLimitsMax = 10_000;

interface Ports {
  readonly timers: Timers;
  readonly monotonicMs: () => number;
}

/**
 * The policies `rateLimit` and `maxUnacknowledged` of one queue, for all its consumers together. A period begins with
 * the first delivery after the end of the previous one. Nothing is stored, so a new master begins a new period.
 */
export class DeliveryLimit {
  policy: DestinationPolicy;
  readonly #ports: Ports;
  #periodStartMs = -Infinity;
  #deliveredInPeriod = 0;
  #cancelWait: Cancel | null = null;

  constructor(policy: DestinationPolicy, ports: Ports) {
    this.policy = policy;
    this.#ports = ports;
  }

  /** The time until the present period of `rateLimit` ends; 0: no period is running. */
  get periodLeftMs(): number {
    return Math.max(0, this.#periodStartMs + this.policy.rateLimitPeriod - this.#ports.monotonicMs());
  }

  get #leftInPeriod(): number {
    return this.policy.rateLimit - (this.periodLeftMs === 0 ? 0 : this.#deliveredInPeriod);
  }

  /** Returns how many messages may be delivered now, while the consumers hold `unacknowledged` ones. */
  countAllowed(unacknowledged: number): number {
    return Math.max(0, Math.min(this.#leftInPeriod, this.policy.maxUnacknowledged - unacknowledged));
  }

  noteDeliveries(count: number): void {
    if (count === 0 || this.policy.rateLimit === Infinity) return;
    if (this.periodLeftMs === 0) {
      this.#periodStartMs = this.#ports.monotonicMs();
      this.#deliveredInPeriod = 0;
    }
    this.#deliveredInPeriod += count;
  }

  /** Calls `wake` when the rate allows the next delivery, unless the consumers hold too many messages anyway. */
  awaitNextPeriod(unacknowledged: number, wake: () => void): void {
    if (this.#cancelWait !== null || unacknowledged >= this.policy.maxUnacknowledged) return;
    // The period may have ended since the caller asked `countAllowed`. There is then nothing to wait for.
    const waitMs = this.#leftInPeriod > 0 ? 0 : this.periodLeftMs;
    this.#cancelWait = this.#ports.timers.after(waitMs, () => {
      this.#cancelWait = null;
      wake();
    });
  }

  stopWaiting(): void {
    this.#cancelWait?.();
    this.#cancelWait = null;
  }

  /** Returns the limit that allows no delivery now; null: neither is reached. */
  findReached(unacknowledged: number): ReachedDeliveryLimit | null {
    const { maxUnacknowledged, rateLimit, rateLimitPeriod } = this.policy;
    if (unacknowledged >= maxUnacknowledged) return { policy: 'maxUnacknowledged', limit: maxUnacknowledged };
    if (this.#leftInPeriod > 0) return null;
    const forMs = Math.ceil(this.periodLeftMs);
    return { policy: 'rateLimit', limit: rateLimit, periodMs: rateLimitPeriod, forMs };
  }
}

/**
 * Gives each queue its limit. A running period continues when the queue loses its last consumer, because some workers
 * connect anew for each job.
 */
export class DeliveryLimits {
  readonly #ports: Ports;
  /** The limits of queues without consumers, the longest idle first. */
  readonly #idle = new Map<string, DeliveryLimit>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Returns the limit for that policy, which continues the period of the `former` one; null: the policy has none. */
  renew(queue: string, former: DeliveryLimit | null, policy: DestinationPolicy): DeliveryLimit | null {
    former?.stopWaiting();
    if (policy.rateLimit === Infinity && policy.maxUnacknowledged === Infinity) return null;
    const limit = former ?? this.#idle.get(queue) ?? new DeliveryLimit(policy, this.#ports);
    this.#idle.delete(queue);
    limit.policy = policy;
    return limit;
  }

  /** The queue has lost its last consumer. */
  noteIdle(queue: string, limit: DeliveryLimit): void {
    limit.stopWaiting();
    this.#idle.set(queue, limit);
    for (const [name, { periodLeftMs }] of this.#idle) {
      if (periodLeftMs > 0 && this.#idle.size <= idleLimitsMax) break;
      this.#idle.delete(name);
    }
  }
}
