import type { DemandAnnouncement, BrokerAnnouncement, DemandRoute } from './demand-route.ts';
import { compareStamps } from '@lockstep/core';
import { inHost, temporaryDestinationDemand } from '@lockstep/kernel';
import type { FoundRoute } from './best-routes.ts';
import { RouteCost } from './demand-room.ts';
import type { DemandUsage } from './demand-room.ts';
import { comparePaths, isStoredRoute, presenceIn } from './demand-route.ts';

type RouteOf = (broker: string, destination: string) => DemandRoute | undefined;

/**
 * The routes that may have changed since they were announced, by broker and then destination. The value is the latest
 * route that was set meanwhile, even if it has been removed since; undefined: none was given.
 */
type Changes = Map<string, Map<string, DemandRoute | undefined>>;

/** How far the announcements to a neighbour have come. Their batches are numbered from 1. */
export interface AnnouncementProgress {
  /**
   * Once it has the batch with this number, the neighbour knows all subscriptions to topics that this broker knows now.
   */
  readonly awaitedBatch: number;
  /** The last batch that is announced in full. */
  readonly sentBatch: number;
  /** Whether some parts of a batch are still due. */
  readonly isWithinBatch: boolean;
}

/** The routes that one neighbour knows, and those that may have changed since. */
export class Announcements implements AnnouncementProgress {
  readonly #presence: string;
  readonly #temporary: string;
  /** By broker, then destination. */
  readonly #announced = new Map<string, Map<string, DemandRoute>>();
  /**
   * The changes that are being announced. Later changes wait in `#changes`, so that a batch ends even while demand
   * keeps changing.
   */
  #batch: Changes = new Map();
  #changes: Changes = new Map();
  #batchNumber = 0;
  #awaitedBatch = 1;
  #isComplete = false;

  /** `host`: the virtual host of the link. */
  constructor(host: string) {
    this.#presence = presenceIn(host);
    this.#temporary = inHost(host, temporaryDestinationDemand);
  }

  get awaitedBatch(): number {
    return this.#awaitedBatch;
  }

  get sentBatch(): number {
    return this.#batchNumber - (this.isWithinBatch ? 1 : 0);
  }

  get isWithinBatch(): boolean {
    return this.#batch.size > 0;
  }

  get hasChanges(): boolean {
    return this.#awaitedBatch > this.#batchNumber || this.#batch.size + this.#changes.size > 0;
  }

  /** Marks a route that may have changed. `route`: the new one, if there is one. */
  markChanged(broker: string, destination: string, route?: DemandRoute): void {
    const destinations = this.#changes.get(broker);
    if (destinations === undefined) this.#changes.set(broker, new Map([[destination, route]]));
    else destinations.set(destination, route ?? destinations.get(destination));
  }

  /**
   * Makes later messages on the link wait until this route is announced, unless the neighbour already knows that
   * demand. Call `markChanged` first.
   */
  awaitRoute(broker: string, destination: string): void {
    if (!this.#announced.get(broker)?.get(destination)?.want) this.#awaitedBatch = this.#batchNumber + 1;
  }

  /**
   * Returns about `routesMax` changes for the neighbour; null: there are none. `routeOf`: the current route as the
   * neighbour should know it. `mayComplete` false: more parts of the first announcement follow in any case.
   */
  next(routeOf: RouteOf, routesMax: number, mayComplete: boolean): DemandAnnouncement | null {
    const isFirst = this.#batchNumber === 0;
    if (this.#batch.size === 0) {
      [this.#batch, this.#changes] = [this.#changes, this.#batch];
      this.#batchNumber++;
    }
    const parts: Changes = new Map();
    this.#takeUrgent(parts, routeOf);
    this.#takeFromBatch(parts, routesMax);
    const brokers: BrokerAnnouncement[] = [];
    for (const [broker, part] of parts) {
      const announcement = this.#announceBroker(broker, part, routeOf);
      if (announcement.set.length > 0 || announcement.unset.length > 0) brokers.push(announcement);
    }
    if (this.#isComplete || this.#batch.size > 0 || !mayComplete)
      return brokers.length > 0 ? { isComplete: false, brokers } : null;
    this.#isComplete = true;
    return isFirst ? { isComplete: true, brokers } : { isComplete: false, isLastPart: true, brokers };
  }

  /**
   * Moves two kinds of changes to `parts`, ahead of all others:
   *
   * - A broker's demand for temporary destinations. The neighbour sends no topic messages to that broker before it
   *   knows this demand.
   * - The end of a broker's general route. If the broker's other routes ended first, the neighbour would conclude that
   *   the consumers have left, and not that the broker is unreachable.
   */
  #takeUrgent(parts: Changes, routeOf: RouteOf): void {
    for (const changes of [this.#batch, this.#changes])
      for (const [broker, destinations] of changes) {
        if (destinations.has(this.#temporary)) moveChange(changes, parts, broker, this.#temporary);
        if (destinations.has(this.#presence) && routeOf(broker, this.#presence) === undefined)
          moveChange(changes, parts, broker, this.#presence);
      }
  }

  /**
   * Fills `parts` up to `count` changes, and adds at least one. A broker's general route is announced after its other
   * routes.
   */
  #takeFromBatch(parts: Changes, count: number): void {
    const taken = [...parts.values()].reduce((sum, part) => sum + part.size, 0);
    let left = Math.max(1, count - taken);
    for (const [broker, destinations] of this.#batch) {
      for (const destination of destinations.keys()) {
        if (destination === this.#presence) continue;
        if (left-- === 0) return;
        moveChange(this.#batch, parts, broker, destination);
      }
      if (destinations.size === 0) continue;
      if (left-- === 0) return;
      // If the general route has changed again, it moves to the next batch, because it must follow that batch's routes
      // too.
      const isOutdated = this.#changes.get(broker)?.has(this.#presence) === true;
      moveChange(this.#batch, isOutdated ? this.#changes : parts, broker, this.#presence);
    }
  }

  #announceBroker(
    broker: string,
    destinations: ReadonlyMap<string, DemandRoute | undefined>,
    routeOf: RouteOf,
  ): BrokerAnnouncement {
    const announced = this.#announced.get(broker) ?? new Map<string, DemandRoute>();
    this.#announced.set(broker, announced);
    const set: DemandRoute[] = [];
    const unset: string[] = [];
    const later = this.#changes.get(broker);
    for (const [destination, earlier] of destinations) {
      const last = later?.get(destination) ?? earlier;
      const known = announced.get(destination);
      let route = routeOf(broker, destination);
      if (route === known) continue;
      if (route === undefined && known?.want !== null && last?.want === null) {
        // The demand has ended, and this broker has forgotten the route before it could announce that end. The end is
        // still announced first, because the neighbour would otherwise keep its interest.
        route = { ...last, path: known!.path };
        this.markChanged(broker, destination);
      }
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

function moveChange(from: Changes, to: Changes, broker: string, destination: string): void {
  const source = from.get(broker)!;
  const target = to.get(broker) ?? new Map<string, DemandRoute | undefined>();
  to.set(broker, target.set(destination, source.get(destination) ?? target.get(destination)));
  source.delete(destination);
  if (source.size === 0) from.delete(broker);
}

/** The routes to other brokers that each neighbour has announced. */
export class AnnouncedRoutes {
  /** By link, broker and destination. */
  readonly #byLink = new Map<string, Map<string, Map<string, DemandRoute>>>();
  readonly #costs = new Map<string, RouteCost>();

  /**
   * Returns the memory that the routes use now, and what an announcement over `link` would add. `links` is the number
   * of this broker's open links.
   */
  measure(
    link: string,
    { isComplete, brokers }: DemandAnnouncement,
    mayUse: (route: DemandRoute) => boolean,
    links: number,
  ): DemandUsage {
    const change = new RouteCost();
    for (const { broker, set, unset } of brokers) {
      const known = isComplete ? undefined : this.#byLink.get(link)?.get(broker);
      for (const destination of unset) change.add(known?.get(destination), -1);
      for (const route of set) {
        change.add(known?.get(route.destination), -1);
        if (mayUse(route)) change.add(route, 1);
      }
    }
    let all = 0;
    for (const cost of this.#costs.values()) all += cost.bytesWith(links);
    const own = this.#costs.get(link)?.bytesWith(links) ?? 0;
    return { all, own, added: change.bytesWith(links) - (isComplete ? own : 0) };
  }

  /** Drops all routes that were announced over that link. Returns their destinations by broker. */
  removeLink(link: string): ReadonlyMap<string, string[]> {
    const before = this.#byLink.get(link) ?? new Map<string, Map<string, DemandRoute>>();
    this.#byLink.delete(link);
    this.#costs.delete(link);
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
    const cost = this.#costs.get(link) ?? new RouteCost();
    this.#costs.set(link, cost);
    const replace = (destination: string, route: DemandRoute | undefined): void => {
      cost.add(routes.get(destination), -1);
      cost.add(route, 1);
      if (route === undefined) routes.delete(destination);
      else routes.set(destination, route);
    };
    for (const destination of unset) replace(destination, undefined);
    for (const route of set) replace(route.destination, mayUse(route) ? route : undefined);
    if (routes.size === 0) brokers.delete(broker);
  }

  /**
   * Whether that link has announced the broker's route for this destination, or any route to the broker if no
   * destination is given.
   */
  leadsTo(link: string, broker: string, destination?: string): boolean {
    const routes = this.#byLink.get(link)?.get(broker);
    return routes !== undefined && (destination === undefined || routes.has(destination));
  }

  /** The routes to that broker that have arrived, one for each link. */
  *findAll(broker: string, destination: string): IterableIterator<FoundRoute> {
    for (const [link, brokers] of this.#byLink) {
      const route = brokers.get(broker)?.get(destination);
      if (route !== undefined) yield { broker, link, route };
    }
  }

  /**
   * The latest route to that broker that has arrived; among equally recent ones, the shortest. Stored routes
   * (`toStoredRoute`) do not count, because no message can take them.
   */
  findBest(broker: string, destination: string): FoundRoute | undefined {
    let best: FoundRoute | undefined;
    for (const found of this.findAll(broker, destination))
      if (!isStoredRoute(found.route) && (best === undefined || compareFound(found, best) < 0)) best = found;
    return best;
  }
}

function compareFound(left: FoundRoute, right: FoundRoute): number {
  const order = compareStamps(right.route.since, left.route.since) || comparePaths(left.route.path, right.route.path);
  return order || (left.link < right.link ? -1 : 1);
}
