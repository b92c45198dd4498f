import type { DemandAnnouncement, BrokerAnnouncement, DemandRoute } from './demand-route.ts';
import { inHost, temporaryDestinationDemand } from '@lockstep/kernel';
import { presenceIn } from './demand-route.ts';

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

/**
 * Decides what this broker announces next to one neighbour. A *route* says that a broker wants a destination. Each
 * broker also has two routes that need no consumer: one for replies to its temporary destinations (`#temporary`), and
 * its *general route* (`#presence`), which means "I can be reached, and that was all I want".
 *
 * Changes are announced in numbered *batches*, and a large batch in several *parts*. For example, Lyon has 2,500 routes
 * when the link connects, and a part may have 1,000:
 *
 *   part   batch   routes
 *   1      1       Lyon's route for replies, and 999 others
 *   2      1       1,000 more. A client subscribes meanwhile, which waits in `#changes`.
 *   3      1       the rest, and the general route last. This completes the first announcement.
 *   4      2       the new subscription
 *
 * Invariants:
 *
 * - A route that differs from `#announced` is marked in `#batch`, `#changes` or `#unlisted`.
 * - A broker's general route follows its other routes, because the neighbour then ends the durable demand that was not
 *   named.
 */
export class Announcements implements AnnouncementProgress {
  readonly #presence: string;
  readonly #temporary: string;
  /** What the neighbour knows, by broker and then destination. */
  readonly #announced = new Map<string, Map<string, DemandRoute>>();
  /**
   * The changes that are being announced. Later changes wait in `#changes`, so that a batch ends even while demand
   * keeps changing.
   */
  #batch: Changes = new Map();
  #changes: Changes = new Map();
  /** The brokers for which `markAll` was called, each with the function that will list its destinations. */
  readonly #unlisted = new Map<string, () => Iterable<string>>();
  /** The number of `#batch`, or of the last one; 0: none has begun. */
  #batchNumber = 0;
  #awaitedBatch = 1;
  /** The first announcement has had its last part. */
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
   * Marks all routes to that broker for the first batch. `list` is called only when the batch reaches that broker,
   * because a hub cannot list the routes of all its branches in one turn.
   */
  markAll(broker: string, list: () => Iterable<string>): void {
    this.#unlisted.set(broker, list);
    // `#takeUrgent` looks for the first of these, and the second keeps the broker's place in the batch.
    this.markChanged(broker, this.#temporary);
    this.markChanged(broker, this.#presence);
  }

  /** Lets the marked routes of that broker follow all other routes that are marked now. */
  moveToEnd(broker: string): void {
    const destinations = this.#changes.get(broker);
    if (destinations === undefined) return;
    this.#changes.delete(broker);
    this.#changes.set(broker, destinations);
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
        const isListed = !this.#unlisted.has(broker);
        if (isListed && destinations.has(this.#presence) && routeOf(broker, this.#presence) === undefined)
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
      this.#list(broker, destinations);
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

  /** Adds the routes that `markAll` has left out to the broker's part of the batch. */
  #list(broker: string, destinations: Map<string, DemandRoute | undefined>): void {
    for (const destination of this.#unlisted.get(broker)?.() ?? [])
      if (destination !== this.#temporary && !destinations.has(destination)) destinations.set(destination, undefined);
    this.#unlisted.delete(broker);
  }

  /**
   * Compares the marked routes of a broker with what the neighbour knows, and returns the differences. A route whose
   * `want` is null says that the demand has ended, while `unset` only says that the route is gone.
   */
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
