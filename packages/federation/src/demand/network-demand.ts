import type { LinkFilter } from '@lockstep/core';
import { assert, inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import { AnnouncedRoutes } from './announced-routes.ts';
import { BestRoutes, LostRoutes } from './best-routes.ts';
import type { FoundRoute } from './best-routes.ts';
import type { DemandUsage } from './demand-memory.ts';
import { crossesLink, isPresence, isQueueDemand, isRouteAround, isStoredRoute, presenceIn } from './demand-route.ts';
import type { DemandAnnouncement, DemandRoute } from './demand-route.ts';
import { ExclusiveClaims } from './exclusive-claims.ts';
import { Neighbours } from './neighbours.ts';
import type { KnownRoutes } from './neighbours.ts';
import { OwnRoutes } from './own-routes.ts';
import type { OwnRoutesOptions } from './own-routes.ts';
import { StoredRoutes } from './stored-routes.ts';

export interface NetworkDemandOptions extends OwnRoutesOptions {
  /** The greatest number of hops between a broker and a consumer that its messages may go to. */
  readonly networkTtl: number;
}

/** The fields of `LinkHello` that decide which routes a neighbour gets. */
interface PeerAbilities {
  readonly isBridge?: boolean;
  readonly networkTtl?: number;
}

/** A destination for which another broker's demand has changed. */
export interface DemandChange {
  readonly broker: string;
  readonly destination: string;
}

/** Routes of a broken link that `takeChanges` reports at a time. */
const brokenPerTakeMax = 2000;

/**
 * Knows which broker wants which destination. It is in the master's memory only. A *route* is a broker's demand for a
 * destination, with the path to that broker. A broker's *general route*, or *presence*, says only that it can be
 * reached.
 *
 * This class keeps the routes that neighbours announce, and chooses the best one to each broker. Its parts do the rest:
 *
 *   `own`         the routes of this broker
 *   `stored`      the durable demand of brokers that are away
 *   `neighbours`  announces this broker's routes, the stored ones and the best ones
 *
 * For example, this is Paris, between Lyon and Nice. Lyon announces /queue/jobs with the path [lyon]:
 *
 * 1. `applyAnnouncement` notes the route in `#announced` and `#best`, and marks it for the neighbours.
 * 2. `takeChanges` reports the change, for the dispatcher.
 * 3. `nextAnnouncement` gives the route to Nice with the path [paris, lyon], and not to Lyon.
 *
 * Invariants:
 *
 * - `#best` has the best route in `#announced` for each broker and destination, and each begins with an open link.
 * - No route leads through this broker, so a message that follows its route does not come back.
 * - The cost of a change does not depend on the amount of demand.
 */
export class NetworkDemand {
  readonly options: NetworkDemandOptions;
  readonly own: OwnRoutes;
  readonly stored: StoredRoutes;
  readonly neighbours: Neighbours;
  /** Ranks the brokers whose exclusive consumers ask for all messages of a queue. */
  readonly claims: ExclusiveClaims = new ExclusiveClaims(this);
  readonly #announced = new AnnouncedRoutes();
  readonly #best = new BestRoutes();
  /** The queues and patterns of queues in `#best`. */
  readonly #remoteQueues = new Set<string>();
  /** The last routes of queues whose demand is gone, for operators. */
  readonly #lost = new LostRoutes();
  /** What `takeChanges` reports next: the brokers whose routes have changed, by destination. */
  readonly #changes = new Map<string, Set<string>>();
  /** The changes that broken links have caused. There can be too many for one turn, and none of them is urgent. */
  readonly #brokenLinkChanges: { readonly broker: string; readonly destinations: string[] }[] = [];

  constructor(options: NetworkDemandOptions) {
    this.options = options;
    this.neighbours = new Neighbours(options.broker, {
      findOwn: (destination) => this.own.findAnnounced(destination),
      findOther: (broker, destination) => this.#findOther(broker, destination),
    });
    this.own = new OwnRoutes(options, this.neighbours);
    this.stored = new StoredRoutes(this.#announced, this.neighbours);
  }

  /**
   * Adds a link that has connected, and marks all routes for its first announcement. With `announces` false, this
   * broker only receives announcements over the link. The last parameter comes from the peer's hello.
   */
  openLink(
    link: string,
    peer: string,
    filter: LinkFilter,
    announces: boolean = true,
    { isBridge = false, networkTtl = Infinity }: PeerAbilities = {},
  ): void {
    this.closeLink(link);
    this.own.addHost(filter.host);
    const hopsMax = Math.min(networkTtl, this.options.networkTtl);
    const announcements = this.neighbours.add(link, { peer, filter, isBridge, hopsMax }, announces);
    if (announcements === null) return;
    const others = this.neighbours.relaysTo(link) ? [...this.#announced.brokers(), ...this.stored.brokers()] : [];
    for (const broker of others)
      announcements.markAll(broker, () => [
        ...this.#announced.destinationsOf(broker),
        ...this.stored.destinationsOf(broker),
      ]);
    for (const destination of this.own.destinations()) announcements.markChanged(this.options.broker, destination);
  }

  /** Removes a link that has disconnected, and the routes over it. */
  closeLink(link: string): void {
    if (this.neighbours.delete(link)) this.#removeRoutes(link);
  }

  /** Applies an announcement from the link's remote end. With its flag `isComplete`, it replaces the link's routes. */
  applyAnnouncement(link: string, { isComplete, brokers }: DemandAnnouncement): void {
    if (!this.neighbours.has(link)) return;
    if (isComplete) this.#removeRoutes(link);
    const mayUse = (route: DemandRoute): boolean => this.mayUse(link, route);
    for (const announcement of brokers) {
      const { broker, set, unset } = announcement;
      if (broker === this.options.broker) continue;
      this.#announced.applyAnnouncement(link, announcement, mayUse);
      for (const route of set) if (isStoredRoute(route) && mayUse(route)) this.stored.receive({ broker, link, route });
      const destinations = [...unset, ...set.map(({ destination }) => destination)];
      this.#updateBest(broker, destinations);
      this.#noteChanges(broker, destinations);
    }
  }

  /** Whether this broker keeps the route if it is announced over that open link. */
  mayUse(link: string, { path, destination }: DemandRoute): boolean {
    return (
      path.length <= this.options.networkTtl &&
      isRouteAround(path, this.options.broker) &&
      crossesLink(destination, this.neighbours.filterOf(link))
    );
  }

  /** The memory for the routes to other brokers, before an announcement over that open link is applied. */
  measure(link: string, announcement: DemandAnnouncement): DemandUsage {
    return this.#announced.measure(
      link,
      announcement,
      (route) => this.mayUse(link, route),
      this.neighbours.relayingCount,
    );
  }

  /**
   * The next announcement for the remote end of the link; null: there is nothing to announce. More may be due after it.
   */
  nextAnnouncement(link: string, routesMax: number = Infinity): DemandAnnouncement | null {
    return this.neighbours.nextAnnouncement(link, routesMax, this.own.isComplete);
  }

  /** Other brokers with demand for messages of this destination, with the best route to each. */
  routesFor(destination: string): readonly FoundRoute[] {
    return this.#best.routesFor(destination);
  }

  /**
   * Other brokers that had demand for that queue and have withdrawn it or can't be reached, with the last route to
   * each.
   */
  lostRoutesFor(queue: string): readonly FoundRoute[] {
    return this.#lost.routesFor(queue);
  }

  /** Other brokers with demand for exactly that name, which may be a pattern. */
  routesNamed(destination: string): readonly FoundRoute[] {
    return this.#best.routesNamed(destination);
  }

  /**
   * The latest demand of that broker for exactly that name, with the best route. `presenceIn` gives the general route
   * to the broker.
   */
  findRoute(destination: string, broker: string): FoundRoute | undefined {
    return this.#best.get(destination, broker);
  }

  /**
   * Returns a route that shows how the broker can be reached in that virtual host. That is its general route, which is
   * announced last. Until then, it is the broker's route for temporary destinations, which is announced first.
   */
  findAnyRoute(host: string, broker: string): FoundRoute | undefined {
    return this.findRoute(presenceIn(host), broker) ?? this.findRoute(inHost(host, temporaryDestinationDemand), broker);
  }

  /** Whether that link has announced the broker's route for this destination. It need not be the best one. */
  leadsTo(link: string, broker: string, destination: string): boolean {
    return this.#announced.leadsTo(link, broker, destination);
  }

  /** The links that have announced any route to that broker. */
  linksTo(broker: string): Iterable<string> {
    return this.#announced.linksTo(broker);
  }

  /**
   * Whether the virtual host's links lead to that broker. A neighbour counts only once its general route has arrived. A
   * broker further away counts with either route of `findAnyRoute`.
   */
  isReached(host: string, broker: string): boolean {
    const route = this.findAnyRoute(host, broker)?.route;
    return route !== undefined && (isPresence(route.destination) || route.path.length > 1);
  }

  /** The destinations of this broker's own demand, and the other brokers' queues that the link may announce. */
  *destinationsFor(link: string): IterableIterator<string> {
    yield* this.own.destinations();
    if (this.neighbours.relaysTo(link)) yield* this.#remoteQueues;
  }

  /** The best route for each destination that the broker has announced. */
  routesTo(broker: string): readonly DemandRoute[] {
    return [...this.#announced.destinationsOf(broker)].flatMap((one) => this.#best.get(one, broker)?.route ?? []);
  }

  /** Whether `takeChanges` has left changes for its next call. */
  get hasMoreChanges(): boolean {
    return this.#brokenLinkChanges.length > 0;
  }

  /** All announced changes since the last call, and some of those that broken links have caused. */
  takeChanges(): readonly DemandChange[] {
    for (let left = brokenPerTakeMax; left > 0 && this.#brokenLinkChanges.length > 0;) {
      const { broker, destinations } = this.#brokenLinkChanges[0]!;
      const taken = destinations.splice(-left);
      left -= taken.length;
      this.#noteChanges(broker, taken);
      if (destinations.length === 0) this.#brokenLinkChanges.shift();
    }
    const changes = [...this.#changes].flatMap(([destination, brokers]) =>
      [...brokers].map((broker) => ({ broker, destination })),
    );
    this.#changes.clear();
    return changes;
  }

  /** Checks the invariants for the best route of a changed broker and destination. */
  checkRoute({ broker, destination }: DemandChange): void {
    const found = this.#best.get(destination, broker);
    assert(found?.route === this.#announced.findBest(broker, destination)?.route, 'the best route is in use');
    if (found === undefined) return;
    const { path } = found.route;
    assert(this.neighbours.has(found.link), 'a route begins with an open link');
    assert(!path.includes(this.options.broker), 'no route leads back through this broker');
    assert(path.length <= this.options.networkTtl, 'no route has more hops than the network allows');
  }

  /** The route to another broker that neighbours may learn: the best one, or else a stored one. */
  #findOther(broker: string, destination: string): ReturnType<KnownRoutes['findOther']> {
    const best = this.#best.get(destination, broker);
    if (best !== undefined) return best;
    const route = this.stored.find(broker, destination);
    return route && { route };
  }

  #removeRoutes(link: string): void {
    for (const [broker, destinations] of this.#announced.removeLink(link)) {
      this.#updateBest(broker, destinations);
      this.#brokenLinkChanges.push({ broker, destinations });
    }
  }

  #updateBest(broker: string, destinations: readonly string[]): void {
    const lost: FoundRoute[] = [];
    for (const destination of destinations) {
      const best = this.#announced.findBest(broker, destination);
      const before = this.#best.get(destination, broker);
      if (best === undefined) this.#best.delete(destination, broker);
      else this.#best.set(best);
      this.neighbours.markChanged(broker, destination, best?.route);
      if (!isQueueDemand(destination)) continue;
      if (this.#best.has(destination)) this.#remoteQueues.add(destination);
      else this.#remoteQueues.delete(destination);
      if (best !== undefined) this.#lost.delete(destination, broker);
      else if (before !== undefined) lost.push(before);
    }
    if (lost.length > 0) this.#lost.add(lost);
  }

  #noteChanges(broker: string, destinations: readonly string[]): void {
    for (const destination of destinations) this.#changes.getOrInsertComputed(destination, () => new Set()).add(broker);
  }
}
