import { inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import { presenceIn } from './demand-route.ts';
import type { BrokerAnnouncement, DemandAnnouncement, DemandRoute } from './demand-route.ts';

/**
 * Returns the current route as the neighbour should know it; undefined: it should know none. Routes are compared by
 * identity, so an unchanged route must be the same object each time, or it is announced again.
 */
type RouteOf = (broker: string, destination: string) => DemandRoute | undefined;

/**
 * The routes that are *marked*, because they may have changed since they were announced, by broker and then
 * destination. The value is the latest route that `markChanged` was given, so that a withdrawal is announced even if it
 * is forgotten meanwhile; undefined: it was given none.
 */
type Changes = Map<string, Map<string, DemandRoute | undefined>>;

/** How far the announcements to a neighbour have come. Their batches are numbered from 1. */
export interface AnnouncementProgress {
  /** The batch that tells the neighbour of the latest subscription to a topic. The link's messages wait for it. */
  readonly awaitedBatch: number;
  /** The last batch that is announced in full. */
  readonly sentBatch: number;
  /** Whether some parts of a batch are still due. */
  readonly isWithinBatch: boolean;
}

/**
 * Decides what this broker announces next to one neighbour. A *route* says that a broker wants a destination. Each
 * broker also has two routes that need no consumer. Its *reply route* asks for the messages to its temporary
 * destinations. Its *general route* means "I am reachable, and my list of routes is complete".
 *
 * Changes are announced in numbered *batches*, and a large batch in several *parts*. For example, Lyon has 2,500 routes
 * when the link connects, and a part may have 1,000:
 *
 *   part   batch   routes
 *   1      1       Lyon's reply route, and 999 others
 *   2      1       1,000 more. A client subscribes meanwhile, and its route waits in `#nextBatch`.
 *   3      1       the rest, and the general route last. This completes the first announcement.
 *   4      2       the new subscription
 *
 * Invariants:
 *
 * - A route that differs from `#announced` is marked in `#batch`, `#nextBatch` or `#unlisted`.
 * - A broker's general route follows its other routes. When the general route arrives, the neighbour forgets that
 *   broker's durable subscriptions that the announcement has not listed.
 */
export class Announcements implements AnnouncementProgress {
  /** The destinations of the general route and of the reply route, in the virtual host of the link. */
  readonly #generalDestination: string;
  readonly #replyDestination: string;
  /** What the neighbour knows, by broker and then destination. */
  readonly #announced = new Map<string, Map<string, DemandRoute>>();
  /** The changes that are being announced. */
  #batch: Changes = new Map();
  /** Later changes wait here, so that a batch ends even while demand keeps changing. */
  #nextBatch: Changes = new Map();
  /** The brokers for which `markAll` was called, each with the function that will list its destinations. */
  readonly #unlisted = new Map<string, () => Iterable<string>>();
  /** The number of `#batch`, or of the last one; 0: none has begun. */
  #batchNumber = 0;
  /** Begins at 1, so that the first announcement is due even if no route is marked. */
  #awaitedBatch = 1;
  /** The first announcement has had its last part. */
  #hasEndedFirstAnnouncement = false;

  /** `host`: the virtual host of the link. */
  constructor(host: string) {
    this.#generalDestination = presenceIn(host);
    this.#replyDestination = inHost(host, temporaryDestinationDemand);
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
    return this.#awaitedBatch > this.#batchNumber || this.#batch.size + this.#nextBatch.size > 0;
  }

  /** Marks a route that may have changed. `route`: the new one, if there is one. */
  markChanged(broker: string, destination: string, route?: DemandRoute): void {
    const destinations = this.#nextBatch.get(broker);
    if (destinations === undefined) this.#nextBatch.set(broker, new Map([[destination, route]]));
    else destinations.set(destination, route ?? destinations.get(destination));
  }

  /**
   * Marks all routes to that broker for the first batch. `list` returns their destinations, and is called only when the
   * batch reaches that broker. Listing the routes of all brokers at once would block the event loop for too long.
   */
  markAll(broker: string, list: () => Iterable<string>): void {
    this.#unlisted.set(broker, list);
    // The reply route must not wait for the list: see `#takeUrgent`.
    this.markChanged(broker, this.#replyDestination);
    // This mark keeps the broker in the batch until it is listed.
    this.markChanged(broker, this.#generalDestination);
  }

  /** Lets the marked routes of that broker follow all other routes that are marked now. */
  moveToEnd(broker: string): void {
    const destinations = this.#nextBatch.get(broker);
    if (destinations === undefined) return;
    this.#nextBatch.delete(broker);
    this.#nextBatch.set(broker, destinations);
  }

  /**
   * Raises `awaitedBatch` to the batch that will announce this route, unless the neighbour already knows that demand.
   * The link holds its later messages until then, so that a reply to one of them finds its subscriber. Call
   * `markChanged` first.
   */
  awaitRoute(broker: string, destination: string): void {
    const isKnownAsWanted = Boolean(this.#announced.get(broker)?.get(destination)?.want);
    if (!isKnownAsWanted) this.#awaitedBatch = this.#batchNumber + 1;
  }

  /**
   * Returns the next part, with about `routesMax` changes; null: there is nothing to tell. It begins a new batch if the
   * previous batch has ended.
   *
   * The first announcement of a connection has all routes, and normally ends with the first batch. But it stays open
   * while `mayComplete` is false: this broker does not know all of its own demand yet, as after a change of master.
   *
   * A part is one of these:
   *
   * - An ordinary part, before or after the end of the first announcement.
   * - The whole first announcement in one part (`isComplete`), even if it is empty.
   * - The last of several parts of the first announcement (`isLastPart`), even if it is empty.
   */
  next(routeOf: RouteOf, routesMax: number, mayComplete: boolean): DemandAnnouncement | null {
    const isFirst = this.#batchNumber === 0;
    if (this.#batch.size === 0) {
      [this.#batch, this.#nextBatch] = [this.#nextBatch, this.#batch];
      this.#batchNumber++;
    }
    const part: Changes = new Map();
    this.#takeUrgent(part, routeOf);
    this.#takeFromBatch(part, routesMax);
    const brokers: BrokerAnnouncement[] = [];
    for (const [broker, destinations] of part) {
      const announcement = this.#announceBroker(broker, destinations, routeOf);
      if (announcement.set.length > 0 || announcement.unset.length > 0) brokers.push(announcement);
    }
    const endsFirstAnnouncement = !this.#hasEndedFirstAnnouncement && this.#batch.size === 0 && mayComplete;
    if (!endsFirstAnnouncement) return brokers.length > 0 ? { isComplete: false, brokers } : null;
    this.#hasEndedFirstAnnouncement = true;
    // `isComplete` tells the neighbour to replace all that it knows, so it fits only an announcement in one part.
    return isFirst ? { isComplete: true, brokers } : { isComplete: false, isLastPart: true, brokers };
  }

  /**
   * Moves two kinds of changes to the part, ahead of all others:
   *
   * - A broker's reply route. The neighbour sends no topic messages to that broker before it has this route.
   * - The end of a broker's general route. If the broker's other routes ended first, the neighbour would conclude that
   *   the consumers have left, and not that the broker is unreachable.
   */
  #takeUrgent(part: Changes, routeOf: RouteOf): void {
    for (const changes of [this.#batch, this.#nextBatch])
      for (const [broker, destinations] of changes) {
        if (destinations.has(this.#replyDestination)) moveChange(changes, part, broker, this.#replyDestination);
        // The general route of an unlisted broker must stay, because it keeps the broker in the batch until `#list` has
        // added its other routes.
        const isListed = !this.#unlisted.has(broker);
        if (
          isListed &&
          destinations.has(this.#generalDestination) &&
          routeOf(broker, this.#generalDestination) === undefined
        )
          moveChange(changes, part, broker, this.#generalDestination);
      }
  }

  /** Fills the part up to `count` changes, and adds at least one. A broker's general route follows its other routes. */
  #takeFromBatch(part: Changes, count: number): void {
    const taken = [...part.values()].reduce((sum, destinations) => sum + destinations.size, 0);
    let left = Math.max(1, count - taken);
    for (const [broker, destinations] of this.#batch) {
      this.#list(broker, destinations);
      for (const destination of destinations.keys()) {
        if (destination === this.#generalDestination) continue;
        if (left-- === 0) return;
        moveChange(this.#batch, part, broker, destination);
      }
      // Only the general route can be left.
      if (destinations.size === 0) continue;
      if (left-- === 0) return;
      // A general route must come last. If it is marked in the next batch too, it is sent at the end of that one.
      const isMarkedAgain = this.#nextBatch.get(broker)?.has(this.#generalDestination) === true;
      moveChange(this.#batch, isMarkedAgain ? this.#nextBatch : part, broker, this.#generalDestination);
    }
  }

  /** Adds the routes that `markAll` has left out to the broker's part of the batch. */
  #list(broker: string, destinations: Map<string, DemandRoute | undefined>): void {
    for (const destination of this.#unlisted.get(broker)?.() ?? [])
      if (destination !== this.#replyDestination && !destinations.has(destination))
        destinations.set(destination, undefined);
    this.#unlisted.delete(broker);
  }

  /**
   * Compares the marked routes of a broker with what the neighbour knows, returns the differences, and updates
   * `#announced`. A route can end in two ways:
   *
   * - A *withdrawal* is a route whose `want` is null. It says that the demand has ended.
   * - `unset` only says that the route is gone. The broker may be unreachable, and still want the messages.
   */
  #announceBroker(
    broker: string,
    destinations: ReadonlyMap<string, DemandRoute | undefined>,
    routeOf: RouteOf,
  ): BrokerAnnouncement {
    const announced = this.#announced.getOrInsertComputed(broker, () => new Map());
    const set: DemandRoute[] = [];
    const unset: string[] = [];
    const nextBatch = this.#nextBatch.get(broker);
    for (const [destination, marked] of destinations) {
      const lastMarked = nextBatch?.get(destination) ?? marked;
      const known = announced.get(destination);
      let route = routeOf(broker, destination);
      if (route === known) continue;
      const hasUntoldWithdrawal = known?.want !== null && lastMarked?.want === null;
      if (route === undefined && hasUntoldWithdrawal) {
        // This broker has forgotten a withdrawal before it could announce it. After a mere `unset`, the neighbour would
        // go on keeping the topic's messages. So the withdrawal is announced first, and the new mark makes the next
        // batch unset the route. `known` is defined, because it differs from `route`.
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

/** Moves a mark, and leaves no empty inner map in `from`. If the mark has no route, a route in `to` stays. */
function moveChange(from: Changes, to: Changes, broker: string, destination: string): void {
  const source = from.get(broker)!;
  const target = to.getOrInsertComputed(broker, () => new Map());
  target.set(destination, source.get(destination) ?? target.get(destination));
  source.delete(destination);
  if (source.size === 0) from.delete(broker);
}
