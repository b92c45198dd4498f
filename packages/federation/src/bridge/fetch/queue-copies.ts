import { RecentMap } from '@lockstep/kernel';

import { recentIdsMax } from '../bridge-memory.ts';
import type { BridgedMessage, RemoteDelivery } from '../bridge-types.ts';

type Delivery = RemoteDelivery<BridgedMessage>;

/**
 * Watches one subscription to a queue pattern at an ActiveMQ for copies of one message in several queues. ActiveMQ
 * gives all copies the same id. An ACK for any of them deletes the first copy, and ActiveMQ may refuse a second ACK. So
 * the subscription takes only the first copy. It is then renewed, and the next subscription gets the next copy.
 *
 * For example, a message is in /queue/a.1 and /queue/a.2, and the subscription to /queue/a.> gets both. The first is
 * stored and acknowledged. `defers` leaves the second, and all later messages of /queue/a.2. The ACK of the first sets
 * `needsRenewal`, and the next subscription gets the rest in order.
 *
 * Invariant: a subscription acknowledges at most one copy of a message.
 */
export class QueueCopies {
  /** By `copyKeyOf`: the queue of each first copy that has no ACK yet. */
  readonly #unacknowledged = new Map<string, string>();
  /** Like `#unacknowledged`, for first copies whose ACK is sent. The next copy may already be on its way then. */
  readonly #acknowledged = new RecentMap<string, string>(recentIdsMax);
  /** Queues of which a second copy was left unacknowledged. Their later messages are left too, to keep the order. */
  readonly #deferredQueues = new Set<string>();
  /** The keys of the unacknowledged first copies for which a second copy waits. */
  readonly #awaited = new Set<string>();
  /**
   * The keys of the messages whose first copy is *skipped*: it is never acknowledged, because it is too large or
   * ActiveMQ cannot convert it. The keys outlive the subscription.
   */
  readonly #skipped: RecentMap<string>;
  /** A new subscription could take messages that this one has deferred. */
  needsRenewal = false;
  /** Size of the largest message of `#deferredQueues`. */
  deferredBytesMax = 0;

  constructor(skipped: RecentMap<string>) {
    this.#skipped = skipped;
  }

  /** Notes a delivery. Returns true if it must be neither stored nor acknowledged. */
  defers(delivery: Delivery): boolean {
    const key = copyKeyOf(delivery);
    const queue = delivery.message.destination;
    const firstQueue = this.#unacknowledged.get(key) ?? this.#acknowledged.get(key);
    if (firstQueue === undefined) this.#unacknowledged.set(key, queue);
    else if (firstQueue !== queue) {
      // This is a second copy. A new subscription can take it once the first copy has its ACK.
      if (this.#unacknowledged.has(key)) this.#awaited.add(key);
      else this.needsRenewal = true;
      // If the first copy never gets an ACK, no renewal helps. So the queue's later messages do not wait for this copy.
      if (this.#skipped.has(key)) return true;
      this.#deferredQueues.add(queue);
    }
    if (!this.#deferredQueues.has(queue)) return false;
    this.deferredBytesMax = Math.max(this.deferredBytesMax, delivery.bytes);
    return true;
  }

  noteAcknowledged(delivery: Delivery): void {
    const key = copyKeyOf(delivery);
    this.#unacknowledged.delete(key);
    this.#acknowledged.set(key, delivery.message.destination);
    this.needsRenewal ||= this.#awaited.has(key);
  }

  /** If messages already wait behind a second copy of this message, a new subscription lets them pass. */
  noteSkipped(delivery: Delivery): void {
    const key = copyKeyOf(delivery);
    this.needsRenewal ||= this.#awaited.has(key) && !this.#skipped.has(key);
    this.#skipped.add(key);
  }
}

/**
 * Returns a key that all copies of a message share. It leaves out the headers, which differ if, for example, one copy
 * is a dead letter.
 */
function copyKeyOf({ id, contentDigest }: Delivery): string {
  return `${id} ${contentDigest}`;
}
