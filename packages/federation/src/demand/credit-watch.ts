import { hasWildcard } from '@lockstep/core';
import type { LocalCapacityTracker } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import type { ReceiverCapacity } from '../protocol/link-credit.ts';
import type { MessageRouter } from '../routing/message-router.ts';
import type { RemoteQueueDemand } from '../routing/remote-queue-demand.ts';
import { isQueueDemand, isRouteAround } from './demand-route.ts';
import type { NetworkDemand } from './network-demand.ts';

/** Credit keys that are examined for a link in one turn. */
const examinedPerTurnMax = 500;

/** The credit keys for which one link may have to grant credit. */
interface WatchedKeys {
  /** The virtual host of the link, and of all its keys. */
  readonly host: string;
  /** Credit keys that the next turn examines once. */
  readonly changed: Set<string>;
  /** Credit keys that are examined in every turn, because no event announces their capacity. */
  readonly polled: Set<string>;
  /** Credit keys whose capacity is used up. They wait for `markCapacity`. */
  readonly busy: Set<string>;
  /** After the link has connected: the search through all credit keys; null: it has ended. */
  all: Iterator<string> | null;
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
  /** Tells whether a queue has messages that wait for a link to take them. */
  readonly #blocked: Pick<RemoteQueueDemand, 'waitsForLink'>;
  /** By link, for the links that are up. */
  readonly #watched = new Map<string, WatchedKeys>();

  constructor(
    capacity: LocalCapacityTracker,
    demand: NetworkDemand,
    router: MessageRouter,
    blocked: Pick<RemoteQueueDemand, 'waitsForLink'>,
  ) {
    this.#capacity = capacity;
    this.#demand = demand;
    this.#router = router;
    this.#blocked = blocked;
  }

  /** Starts to watch the credit keys of a link that has connected. */
  open(link: string, host: string): void {
    const all = this.#demand.destinationsFor(link);
    this.#watched.set(link, { host, changed: new Set(), polled: new Set(), busy: new Set(), all, isBehind: false });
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
   * Yields what this broker can accept over the link, for the credit keys that are due. `peer`: the link's other end.
   * The link must be `open`. Each key has left the set that made it due, and then goes to one of these places:
   *
   * 1. To `polled`, if messages for it are not applied yet, or if it is a busy pattern.
   * 2. To `busy`, if it is a busy queue.
   * 3. Nowhere, if it is idle or has ended.
   */
  *receiverCapacities(link: string, peer: string): Iterable<ReceiverCapacity> {
    const watched = this.#watched.get(link)!;
    const { polled, busy } = watched;
    for (const creditKey of takeDue(watched)) {
      // `freeCapacity` of `totalCapacity` is what local consumers can take now. `queueRoom` is what the queue's limits
      // admit, and `transitRoom` the same for messages that only pass through. `arriving` messages are proposed to the
      // log and not applied yet, and `waiting` ones are in the queue without a consumer.
      const { waiting, transitRoom, ...capacity } = this.#capacity.capacityFor(creditKey);
      const { freeCapacity, totalCapacity, arriving, queueRoom } = capacity;
      let hasBacklog = false;
      // Adds up what the other links could pass on. If the queue waits for such a link, its waiting messages count too.
      const forwardable = this.#router.forwardableFor(creditKey, peer, (next) => {
        if (!this.#blocked.waitsForLink(creditKey, next)) return null;
        hasBacklog = true;
        return waiting;
      });
      const acceptable = freeCapacity + forwardable;
      // The link closes the credit of a key that has ended: the neighbour is not told of it, or nobody wants it.
      const isEnded = !this.#mayAnnounce(link, creditKey) || (acceptable === 0 && !this.#isWanted(creditKey, peer));
      // The queue's limits hold credit back until some of its messages are gone.
      const isLimited = queueRoom < acceptable || transitRoom < forwardable;
      // The credit of a busy key may grow when messages leave the queue, so the key must be examined again. A key is
      // busy if it can accept nothing, if its consumers are more than half full, or if limits or a backlog hold it
      // back.
      const isBusy = !isEnded && (acceptable === 0 || freeCapacity * 2 < totalCapacity || isLimited || hasBacklog);
      busy.delete(creditKey);
      // `markCapacity` names only queues, so a busy pattern must be polled.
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
  for (let i = 0; i < examinedPerTurnMax && watched.all !== null; i++) {
    const next = watched.all.next();
    if (next.done === true) watched.all = null;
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
  watched.isBehind = watched.all !== null || changed.size > 0;
  return due;
}
