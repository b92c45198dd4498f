import { inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import { presenceIn } from './demand-route.ts';
import type { BrokerAnnouncement, DemandAnnouncement, DemandRoute } from './demand-route.ts';

/**
 * Returns the current route as the neighbour should know it; undefined: it should know none. Routes are compared by
 * identity, so an unchanged route must be the same object each time, or it is announced again.
 */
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
 * - A broker's general route follows its other routes. The neighbour keeps *durable* demand, such as that of a durable
 *   subscription, even without a route. When the general route arrives, it ends such demand that was not named before.
 */
export class Announcements implements AnnouncementProgress {
  /** The destinations of the general route, and of the route for replies, in the virtual host of the link. */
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
  /** Begins at 1, so that the first announcement is due even if no route is marked. */
  #awaitedBatch = 1;
  /** The first announcement has had its last part. */
  #hasSentLastPart = false;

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
   * Raises `awaitedBatch` to the batch that will announce this route, unless the neighbour already knows that demand.
   * The link holds its later messages until then, so that a reply to one of them finds its subscriber. Call
   * `markChanged` first.
   */
  awaitRoute(broker: string, destination: string): void {
    if (!this.#announced.get(broker)?.get(destination)?.want) this.#awaitedBatch = this.#batchNumber + 1;
  }

  /**
   * Returns the next part, with about `routesMax` changes; null: it has nothing to tell. It begins a new batch if the
   * last one has ended. `mayComplete` is false while this broker does not know all of its own demand, as after a change
   * of master. The first announcement then stays open, even beyond the end of its batch.
   *
   * The result is one of these:
   *
   * - An ordinary part, before or after the end of the first announcement.
   * - The whole first announcement in one part (`isComplete`), even if it is empty.
   * - The last of several parts of the first announcement (`isLastPart`), even if it is empty.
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
    if (this.#hasSentLastPart || this.#batch.size > 0 || !mayComplete)
      return brokers.length > 0 ? { isComplete: false, brokers } : null;
    this.#hasSentLastPart = true;
    // `isComplete` tells the neighbour to replace all that it knows, so it fits only an announcement in one part.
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
        // The general route of an unlisted broker must stay, because it keeps the broker in the batch until `#list` has
        // added its other routes.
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
      // Only the general route can be left.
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
   * `want` is null says that the demand has ended, while `unset` only says that the route is gone. It also updates
   * `#announced`. Each destination has up to three routes:
   *
   * - `known` is what the neighbour has.
   * - `route` is what it gets now.
   * - `lastMarked` is the latest one that `markChanged` was given, in this batch or for the next. It may be gone.
   */
  #announceBroker(
    broker: string,
    destinations: ReadonlyMap<string, DemandRoute | undefined>,
    routeOf: RouteOf,
  ): BrokerAnnouncement {
    const announced = this.#announced.getOrInsertComputed(broker, () => new Map());
    const set: DemandRoute[] = [];
    const unset: string[] = [];
    const nextBatch = this.#changes.get(broker);
    for (const [destination, marked] of destinations) {
      const lastMarked = nextBatch?.get(destination) ?? marked;
      const known = announced.get(destination);
      let route = routeOf(broker, destination);
      if (route === known) continue;
      if (route === undefined && known?.want !== null && lastMarked?.want === null) {
        // The demand has ended, and this broker has forgotten the route before it could announce that end. The end is
        // still announced first, because the neighbour would otherwise go on keeping the topic's messages for that
        // broker. The new mark makes the next batch unset the route. `known` is defined, because it differs from
        // `route`, which is undefined.
        route = { ...lastMarked, path: known!.path };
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

/** Moves a mark that `from` has, and leaves no empty inner map there. A mark without a route keeps that of `to`. */
function moveChange(from: Changes, to: Changes, broker: string, destination: string): void {
  const source = from.get(broker)!;
  const target = to.getOrInsertComputed(broker, () => new Map());
  target.set(destination, source.get(destination) ?? target.get(destination));
  source.delete(destination);
  if (source.size === 0) from.delete(broker);
}
