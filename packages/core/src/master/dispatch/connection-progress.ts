/**
 * Passed to `noteSettlement` instead of a delivery number, if the settled delivery is to count as older than all open
 * ones. That applies to late settlements, and to deliveries from before a fail-over.
 */
export const beforeAllDeliveries = 0;

/** The part of an `AckTimeout` that the other subscriptions of its connection need. */
interface TimedSubscription {
  /** The number of the oldest delivery that its client may be working on; 0: there is none. */
  readonly deliveryInProgress: number;
}

/**
 * Follows a connection through its deliveries. Most clients have one thread and one buffer for all subscriptions, so the
 * time of a delivery must not run while the client works through older ones of another subscription.
 */
export class ConnectionProgress {
  readonly timeouts: Set<TimedSubscription> = new Set();
  #settledDelivery: number = beforeAllDeliveries;
  #settledAtMs = -Infinity;

  /** `nowMs`: by the monotonic clock. */
  noteSettlement(delivery: number, nowMs: number): void {
    this.#settledDelivery = delivery;
    this.#settledAtMs = nowMs;
  }

  /**
   * True if the connection has an open delivery that is older than `delivery`. That older delivery has a timeout of its
   * own, so `delivery` does not wait for ever.
   */
  worksOnOlder(delivery: number): boolean {
    for (const { deliveryInProgress } of this.timeouts)
      if (deliveryInProgress !== 0 && deliveryInProgress < delivery) return true;
    return false;
  }

  /** The earliest time at which the client can have reached the delivery, as far as its last settlement shows. */
  reachedAtMs(delivery: number): number {
    return this.#settledDelivery < delivery ? this.#settledAtMs : -Infinity;
  }
}
