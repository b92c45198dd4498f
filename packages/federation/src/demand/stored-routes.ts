import { compareStamps, LinkFilter } from '@lockstep/core';
import type { DemandStamp, RemoteInterest } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import type { AnnouncedRoutes } from './announced-routes.ts';
import type { FoundRoute } from './best-routes.ts';
import { isStoredStamp, presenceIn, toStoredRoute } from './demand-route.ts';
import type { DemandRoute } from './demand-route.ts';
import type { Neighbours } from './neighbours.ts';

/** Earlier than the `since` of any route. */
const noStamp: DemandStamp = [0, 0, 0];

/**
 * Passes on the durable demand of brokers that are away, and tells when such demand has ended (ADR 0045). An *interest*
 * is another broker's demand for a topic, as the log keeps it. While no link leads to that broker, its durable
 * interests are announced as *stored routes*, which no message can take.
 *
 * For example, Lyon has a durable subscription to /topic/a, and its link to Paris is down. Nice links to Paris for the
 * first time. Paris announces the stored route, so Nice keeps its messages of /topic/a for Lyon too. If an operator at
 * Paris discards Lyon's backlog, the next complete announcement of Paris lacks that route, and so ends it at Nice.
 */
export class StoredRoutes {
  readonly #announced: AnnouncedRoutes;
  readonly #neighbours: Neighbours;
  /** The routes that this broker announces, by broker and then destination. No inner map is empty. */
  readonly #routes = new Map<string, Map<string, DemandRoute>>();
  /** The routes that neighbours have announced since the last `takeReceived`. */
  readonly #received: FoundRoute[] = [];
  /** Caches the results of `#filtersOnWay`. */
  readonly #filters = new WeakMap<DemandRoute, readonly LinkFilter[]>();

  constructor(announced: AnnouncedRoutes, neighbours: Neighbours) {
    this.#announced = announced;
    this.#neighbours = neighbours;
  }

  find(broker: string, destination: string): DemandRoute | undefined {
    return this.#routes.get(broker)?.get(destination);
  }

  brokers(): Iterable<string> {
    return this.#routes.keys();
  }

  destinationsOf(broker: string): Iterable<string> {
    return this.#routes.get(broker)?.keys() ?? [];
  }

  /** Begins to announce a durable interest that has no route. */
  add(interest: RemoteInterest): void {
    const { broker, destination } = interest;
    const route = toStoredRoute(interest);
    // Announcing an unchanged interest again would restore it at a neighbour that has discarded it.
    if (compareStamps(route.since, this.find(broker, destination)?.since ?? noStamp) === 0) return;
    this.#routes.getOrInsertComputed(broker, () => new Map()).set(destination, route);
    this.#neighbours.markChanged(broker, destination);
  }

  delete(broker: string, destination: string): void {
    const routes = this.#routes.get(broker);
    if (routes?.delete(destination) !== true) return;
    if (routes.size === 0) this.#routes.delete(broker);
    this.#neighbours.markChanged(broker, destination);
  }

  /** A neighbour has announced a stored route. */
  receive(found: FoundRoute): void {
    this.#received.push(found);
  }

  takeReceived(): readonly FoundRoute[] {
    return this.#received.length === 0 ? this.#received : this.#received.splice(0);
  }

  /**
   * Whether a durable interest without a route has ended, because a complete announcement has not named it. A broker
   * completes its announcement with its *general route*. `since` orders a broker's routes and interests by age.
   */
  isWithdrawn({ broker, destination, since, via = [] }: RemoteInterest): boolean {
    // The interest's own broker has sent a newer general route, and no route for the topic.
    const isOutdated = this.#findGeneralRoutes(broker, destination).some((one) => compareStamps(since, one.since) < 0);
    if (isOutdated) return true;

    // An interest that has come as a stored route also ends when the neighbour that sent it stops announcing it.
    const [neighbour] = via;
    if (!isStoredStamp(since) || neighbour === undefined) return false;
    const isStillAnnounced = this.#announced.findAll(broker, destination).length > 0;
    if (isStillAnnounced) return false;
    // The neighbour's general route must have come directly. Over a detour, it may arrive before the stored routes.
    return this.#findGeneralRoutes(neighbour, destination).some(({ path }) => path.length === 1);
  }

  /**
   * Returns the broker's general routes that have come by a way on which no filter stops the destination. Only these
   * prove anything, because demand for the destination would have come the same way.
   */
  #findGeneralRoutes(broker: string, destination: string): readonly DemandRoute[] {
    return this.#announced
      .findAll(broker, presenceIn(hostOf(destination)))
      .filter((found) => this.#filtersOnWay(found)?.every((filter) => filter.passes(destination)) === true)
      .map(({ route }) => route);
  }

  /** The filters of all links that a general route has crossed; null: they are unknown. */
  #filtersOnWay({ link, route }: FoundRoute): readonly LinkFilter[] | null {
    const earlier = route.want?.filters;
    if (earlier === undefined) return null;
    const last = this.#neighbours.filterOf(link);
    return this.#filters.getOrInsertComputed(route, () => [
      last,
      ...earlier.map((one) => new LinkFilter(one, last.host)),
    ]);
  }
}
