import { hasWildcard } from '@lockstep/core';
import type { LocalCapacityTracker } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import type { ReceiverCapacity } from '../protocol/link-credit.ts';
import type { MessageRouter } from '../routing/message-router.ts';
import type { RemoteQueueDemand } from '../routing/remote-queue-demand.ts';
import { isQueueDemand, isRouteAround } from './demand-route.ts';
import type { NetworkDemand } from './network-demand.ts';

/** The most credit keys that one turn of the event loop takes from each source of a link's `WatchedKeys`. */
const examinedPerTurnMax = 500;

/** The credit keys for which one link may have to grant credit. */
interface WatchedKeys {
  /** The virtual host of the link, and of all its keys. */
  readonly host: string;
  /** Credit keys that the next turn examines once. */
  readonly changed: Set<string>;
  /** Credit keys that are examined in every turn, because no event announces their capacity. */
  readonly polled: Set<string>;
  /** Credit keys whose credit may grow when messages leave the queue. They wait for `markCapacity`. */
  readonly busy: Set<string>;
  /** After the link has connected, each key is examined once. This yields the remaining ones; null: none remain. */
  firstScan: Iterator<string> | null;
  /** The last turn could not examine all credit keys that were due. */
  isBehind: boolean;
}

/**
 * Finds out for which destinations a link may have to grant new credit, and how many messages this broker can take for
 * each. *Credit* is the number of queue messages that a neighbour may send. It is counted for each *credit key*: a
 * queue or pattern with consumers here, or at brokers behind other links.
 *
 * For example, a worker here has a prefetch of 10 for /queue/jobs:
 *
 * 1. It subscribes, so the key is `changed`. `receiverCapacities` yields 10, and the link grants that.
 * 2. Ten messages arrive. The key is `polled` until their entries are applied, and is then `busy`.
 * 3. The worker acknowledges them. `markCapacity` makes the key `changed`, and the link grants more.
 *
 * Invariant: a key whose credit could grow is in one of the three sets, or an event will put it there. An idle key is
 * in none, and costs a turn nothing.
 */
export class CreditWatch {
  readonly #capacity: LocalCapacityTracker;
  readonly #demand: NetworkDemand;
  readonly #router: MessageRouter;
  readonly #queueDemand: Pick<RemoteQueueDemand, 'waitsForLink'>;
  /** By link, for the links that are up. */
  readonly #watched = new Map<string, WatchedKeys>();

  constructor(
    capacity: LocalCapacityTracker,
    demand: NetworkDemand,
    router: MessageRouter,
    queueDemand: Pick<RemoteQueueDemand, 'waitsForLink'>,
  ) {
    this.#capacity = capacity;
    this.#demand = demand;
    this.#router = router;
    this.#queueDemand = queueDemand;
  }

  /** Starts to watch the credit keys of a link that has connected. */
  open(link: string, host: string): void {
    this.#watched.set(link, {
      host,
      changed: new Set(),
      polled: new Set(),
      busy: new Set(),
      firstScan: this.#demand.destinationsFor(link),
      isBehind: false,
    });
  }

  close(link: string): void {
    this.#watched.delete(link);
  }

  /** True if a link needs another turn to examine its credit keys. */
  get isBehind(): boolean {
    for (const { isBehind } of this.#watched.values()) if (isBehind) return true;
    return false;
  }

  /** A message has arrived for `creditKey` over that link. */
  markReceived(link: string, creditKey: string): void {
    this.#watched.get(link)?.changed.add(creditKey);
  }

  /** This broker's own demand for `creditKey` has changed, which concerns all links of its host. */
  markLocalChange(creditKey: string): void {
    this.#mark(creditKey, () => true);
  }

  /** Another broker's demand or credit for `creditKey` has changed. `except`: the link that has brought the credit. */
  markRemoteChange(creditKey: string, except: string | null): void {
    this.#mark(creditKey, (link) => link !== except && this.#mayAnnounce(link, creditKey));
  }

  #mark(creditKey: string, concerns: (link: string) => boolean): void {
    if (!isQueueDemand(creditKey)) return;
    const ofKey = hostOf(creditKey);
    for (const [link, { host, changed }] of this.#watched) if (host === ofKey && concerns(link)) changed.add(creditKey);
  }

  /** False: the broker behind the link learns of no demand for `creditKey`, and so cannot use credit for it. */
  #mayAnnounce(link: string, creditKey: string): boolean {
    return this.#demand.neighbours.relaysTo(link) || this.#demand.own.demandFor(creditKey) !== null;
  }

  /** The queue or its consumers may take more messages than before. */
  markCapacity(queue: string): void {
    for (const { changed, busy } of this.#watched.values()) if (busy.has(queue)) changed.add(queue);
  }

  /**
   * Yields what this broker can accept over an open link, for the credit keys that are due in this turn. `peer`: the
   * link's other end. Each of these keys then goes to `polled`, to `busy`, or to no set if it is idle or has ended.
   */
  *receiverCapacities(link: string, peer: string): Iterable<ReceiverCapacity> {
    const watched = this.#watched.get(link)!;
    const { polled, busy } = watched;
    for (const creditKey of takeDue(watched)) {
      const { waiting, transitRoom, ...capacity } = this.#capacity.capacityFor(creditKey);
      const { freeCapacity, totalCapacity, arriving, queueRoom } = capacity;
      let hasBacklog = false;
      // What the other links could pass on. If the queue already waits for such a link, that link deducts the `waiting`
      // messages. Null tells the router that the queue does not wait for the link.
      const forwardable = this.#router.forwardableFor(creditKey, peer, (nextLink) => {
        if (!this.#queueDemand.waitsForLink(creditKey, nextLink)) return null;
        hasBacklog = true;
        return waiting;
      });
      // `freeCapacity` is what local consumers can take now, and `totalCapacity` what they could take when idle.
      const acceptable = freeCapacity + forwardable;
      const areConsumersOverHalfFull = freeCapacity * 2 < totalCapacity;
      // The queue's limits admit `queueRoom` more messages, and `transitRoom` more that only pass through.
      const isLimited = queueRoom < acceptable || transitRoom < forwardable;
      // In each of these cases, the credit may grow when messages leave the queue.
      const mayGrow = acceptable === 0 || areConsumersOverHalfFull || isLimited || hasBacklog;
      // The link closes the credit of a key that has ended: the neighbour is not told of it, or nobody wants it.
      const isEnded = !this.#mayAnnounce(link, creditKey) || (acceptable === 0 && !this.#isWanted(creditKey, peer));
      const isBusy = mayGrow && !isEnded;
      busy.delete(creditKey);
      // No event tells when the `arriving` messages, which are proposed to the log, have been applied. Nor is there an
      // event for a busy pattern, because `markCapacity` names only queues.
      if (arriving > 0 || (isBusy && hasWildcard(creditKey))) polled.add(creditKey);
      else if (isBusy) busy.add(creditKey);
      yield { creditKey, ...capacity, forwardable: Math.min(forwardable, transitRoom), isEnded };
    }
  }

  /** Whether a client here wants the credit key, or a broker whose path does not lead through `peer`. */
  #isWanted(creditKey: string, peer: string): boolean {
    if (this.#demand.own.demandFor(creditKey) !== null) return true;
    return this.#demand.routesNamed(creditKey).some(({ route }) => isRouteAround(route.path, peer));
  }
}

/** Removes the credit keys for this turn from the sets, and returns them. */
function takeDue(watched: WatchedKeys): ReadonlySet<string> {
  const { host, changed, polled, busy } = watched;
  for (let i = 0; i < examinedPerTurnMax && watched.firstScan !== null; i++) {
    const next = watched.firstScan.next();
    if (next.done === true) watched.firstScan = null;
    else if (isQueueDemand(next.value) && hostOf(next.value) === host) changed.add(next.value);
  }
  const due = new Set<string>();
  const take = (from: Set<string>, count: number): void => {
    for (const creditKey of from) {
      if (count-- === 0) return;
      from.delete(creditKey);
      due.add(creditKey);
    }
  };
  take(changed, examinedPerTurnMax);
  take(polled, examinedPerTurnMax);
  // No event tells that an operator has raised a queue's limit, so each turn also examines one busy credit key.
  take(busy, 1);
  watched.isBehind = watched.firstScan !== null || changed.size > 0;
  return due;
}
