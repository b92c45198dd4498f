import { compareStamps } from '@lockstep/core';

import type { FoundRoute } from './best-routes.ts';
import { RouteCost } from './demand-memory.ts';
import type { DemandUsage } from './demand-memory.ts';
import { comparePaths, isStoredRoute } from './demand-route.ts';
import type { BrokerAnnouncement, DemandAnnouncement, DemandRoute } from './demand-route.ts';

/**
 * The routes that each neighbour has announced. A *route* says that a broker wants a destination, and by which path it
 * can be reached.
 *
 * For example, Lyon wants /queue/jobs. This broker hears of it over the link `direct` with the path [lyon], and over
 * `hub` with [paris, lyon]. It keeps both, and `findBest` returns the first. When `direct` breaks, the second takes
 * over without a new announcement.
 *
 * Invariants: no inner map is empty, and `#costs` has the memory of exactly the routes that are kept.
 */
export class AnnouncedRoutes {
  /** By broker, link and destination. A hub has many links, but few of them lead to the same broker. */
  readonly #byBroker = new Map<string, Map<string, Map<string, DemandRoute>>>();
  /** By link. */
  readonly #costs = new Map<string, RouteCost>();

  /**
   * Estimates the memory for routes, before an announcement over `link` is applied. The result has the bytes of:
   *
   * - `all`: the present routes of all links.
   * - `own`: the present routes of `link`.
   * - `added`: the change that the announcement would make, which can be negative.
   *
   * `mayUse` says whether this broker would keep a route. A route also costs memory for each link to which it is passed
   * on, and `relayingLinks` is the number of these links.
   */
  measure(
    link: string,
    { isComplete, brokers }: DemandAnnouncement,
    mayUse: (route: DemandRoute) => boolean,
    relayingLinks: number,
  ): DemandUsage {
    const change = new RouteCost();
    for (const { broker, set, unset } of brokers) {
      // A complete announcement replaces all routes of the link, which the result subtracts at once (`own`).
      const known = isComplete ? undefined : this.#byBroker.get(broker)?.get(link);
      for (const destination of unset) change.add(known?.get(destination), -1);
      for (const route of set) {
        change.add(known?.get(route.destination), -1);
        if (mayUse(route)) change.add(route, 1);
      }
    }
    let all = 0;
    for (const cost of this.#costs.values()) all += cost.bytesWith(relayingLinks);
    const own = this.#costs.get(link)?.bytesWith(relayingLinks) ?? 0;
    return { all, own, added: change.bytesWith(relayingLinks) - (isComplete ? own : 0) };
  }

  /** Drops all routes that were announced over that link. Returns their destinations by broker. */
  removeLink(link: string): ReadonlyMap<string, string[]> {
    const removed = new Map<string, string[]>();
    for (const [broker, links] of this.#byBroker) {
      const routes = links.get(link);
      if (routes === undefined) continue;
      removed.set(broker, [...routes.keys()]);
      this.#forget(broker, link);
    }
    this.#costs.delete(link);
    return removed;
  }

  /** Removes the routes in `unset`, and adds or replaces those in `set`. Routes that `mayUse` rejects are dropped. */
  applyAnnouncement(
    link: string,
    { broker, set, unset }: BrokerAnnouncement,
    mayUse: (route: DemandRoute) => boolean,
  ): void {
    const links = this.#byBroker.getOrInsertComputed(broker, () => new Map());
    const routes = links.getOrInsertComputed(link, () => new Map());
    const cost = this.#costs.getOrInsertComputed(link, () => new RouteCost());
    const replace = (destination: string, route: DemandRoute | undefined): void => {
      cost.add(routes.get(destination), -1);
      cost.add(route, 1);
      if (route === undefined) routes.delete(destination);
      else routes.set(destination, route);
    };
    for (const destination of unset) replace(destination, undefined);
    for (const route of set) replace(route.destination, mayUse(route) ? route : undefined);
    if (routes.size === 0) this.#forget(broker, link);
  }

  #forget(broker: string, link: string): void {
    const links = this.#byBroker.get(broker)!;
    links.delete(link);
    if (links.size === 0) this.#byBroker.delete(broker);
  }

  /** Whether that link has announced the broker's route for this destination. */
  leadsTo(link: string, broker: string, destination: string): boolean {
    return this.#byBroker.get(broker)?.get(link)?.has(destination) === true;
  }

  /** The links that have announced any route to that broker. */
  linksTo(broker: string): Iterable<string> {
    return this.#byBroker.get(broker)?.keys() ?? [];
  }

  /** The routes to that broker that have arrived, one for each link. */
  findAll(broker: string, destination: string): readonly FoundRoute[] {
    const found: FoundRoute[] = [];
    for (const [link, routes] of this.#byBroker.get(broker) ?? []) {
      const route = routes.get(destination);
      if (route !== undefined) found.push({ broker, link, route });
    }
    return found;
  }

  /** The brokers to which routes have arrived. */
  brokers(): Iterable<string> {
    return this.#byBroker.keys();
  }

  /** The destinations of the routes to that broker. */
  destinationsOf(broker: string): ReadonlySet<string> {
    const links = [...(this.#byBroker.get(broker)?.values() ?? [])];
    return new Set(links.flatMap((routes) => [...routes.keys()]));
  }

  /**
   * The latest route to that broker that has arrived; among equally recent ones, the shortest. A *stored route* only
   * passes on the durable demand of a broker that is away (`toStoredRoute`). It does not count, because no message can
   * take it.
   */
  findBest(broker: string, destination: string): FoundRoute | undefined {
    let best: FoundRoute | undefined;
    for (const found of this.findAll(broker, destination))
      if (!isStoredRoute(found.route) && (best === undefined || compareFound(found, best) < 0)) best = found;
    return best;
  }
}

/**
 * Negative: `left` is better. `since` orders the changes of a broker's demand, and the later route wins. Then the
 * shorter path wins, and the link's name breaks a tie.
 */
function compareFound(left: FoundRoute, right: FoundRoute): number {
  const order = compareStamps(right.route.since, left.route.since) || comparePaths(left.route.path, right.route.path);
  return order || (left.link < right.link ? -1 : 1);
}
