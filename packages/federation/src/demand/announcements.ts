import type { DemandAnnouncement, BrokerAnnouncement, DemandRoute } from './demand-route.ts';
import { compareStamps } from '@lockstep/core';
import type { FoundRoute } from './best-routes.ts';
import { comparePaths } from './demand-route.ts';

type RouteOf = (broker: string, destination: string) => DemandRoute | undefined;

/** The routes that one neighbour knows, and those that may have changed since. */
export class Announcements {
  /** By broker, then destination. */
  readonly #announced = new Map<string, Map<string, DemandRoute>>();
  readonly #changes = new Map<string, Set<string>>();
  #hasAnnounced = false;

  get hasChanges(): boolean {
    return !this.#hasAnnounced || this.#changes.size > 0;
  }

  /** Marks a route that may have changed. */
  markChanged(broker: string, destination: string): void {
    const destinations = this.#changes.get(broker);
    if (destinations === undefined) this.#changes.set(broker, new Set([destination]));
    else destinations.add(destination);
  }

  /**
   * Returns the changes for the neighbour; null: there are none. `encodeTopicRoute`: the current route as the neighbour
   * should know it.
   */
  next(routeOf: RouteOf): DemandAnnouncement | null {
    const isComplete = !this.#hasAnnounced;
    this.#hasAnnounced = true;
    const brokers: BrokerAnnouncement[] = [];
    for (const [broker, destinations] of this.#changes) {
      const announcement = this.#announceBroker(broker, destinations, routeOf);
      if (announcement.set.length > 0 || announcement.unset.length > 0) brokers.push(announcement);
    }
    this.#changes.clear();
    return isComplete || brokers.length > 0 ? { isComplete, brokers } : null;
  }

  #announceBroker(broker: string, destinations: ReadonlySet<string>, routeOf: RouteOf): BrokerAnnouncement {
    const announced = this.#announced.get(broker) ?? new Map<string, DemandRoute>();
    this.#announced.set(broker, announced);
    const set: DemandRoute[] = [];
    const unset: string[] = [];
    for (const destination of destinations) {
      const route = routeOf(broker, destination);
      if (route === announced.get(destination)) continue;
      if (route === undefined) {
        announced.delete(destination);
        unset.push(destination);
      } else {
        announced.set(destination, route);
        set.push(route);
      }
    }
    if (announced.size === 0) this.#announced.delete(broker);
    return { broker, set, unset };
  }
}

/** The routes to other brokers that each neighbour has announced. */
export class AnnouncedRoutes {
  /** By link, broker and destination. */
  readonly #byLink = new Map<string, Map<string, Map<string, DemandRoute>>>();

  /** Drops all routes that were announced over that link. Returns their destinations by broker. */
  removeLink(link: string): ReadonlyMap<string, readonly string[]> {
    const before = this.#byLink.get(link) ?? new Map<string, Map<string, DemandRoute>>();
    this.#byLink.delete(link);
    return new Map([...before].map(([broker, routes]) => [broker, [...routes.keys()]]));
  }

  /** Applies an announcement. Routes that `mayUse` rejects are dropped. */
  applyAnnouncement(
    link: string,
    { broker, set, unset }: BrokerAnnouncement,
    mayUse: (route: DemandRoute) => boolean,
  ): void {
    const brokers = this.#byLink.get(link) ?? new Map<string, Map<string, DemandRoute>>();
    this.#byLink.set(link, brokers);
    const routes = brokers.get(broker) ?? new Map<string, DemandRoute>();
    brokers.set(broker, routes);
    for (const destination of unset) routes.delete(destination);
    for (const route of set) {
      if (mayUse(route)) routes.set(route.destination, route);
      else routes.delete(route.destination);
    }
    if (routes.size === 0) brokers.delete(broker);
  }

  /** The latest route to that broker that has arrived; among equally recent ones, the shortest. */
  findBest(broker: string, destination: string): FoundRoute | undefined {
    let best: FoundRoute | undefined;
    for (const [link, brokers] of this.#byLink) {
      const route = brokers.get(broker)?.get(destination);
      if (route === undefined) continue;
      const found = { broker, link, route };
      if (best === undefined || compareFound(found, best) < 0) best = found;
    }
    return best;
  }
}

function compareFound(left: FoundRoute, right: FoundRoute): number {
  const order = compareStamps(right.route.since, left.route.since) || comparePaths(left.route.path, right.route.path);
  return order || (left.link < right.link ? -1 : 1);
}
