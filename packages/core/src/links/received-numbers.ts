import { assert } from '@lockstep/kernel';

/** A range of numbers, both ends included. */
export type NumberRange = readonly [first: number, last: number];

/**
 * The most ranges that are kept while `noteRoute` has never been called. The lowest ranges are forgotten first. Routes
 * are noted only from *feature level* 6 on, the version of the formats that all nodes of this broker support.
 */
const rangesMax = 1024;
/**
 * A *route* is the way by which a message has come: the link that has brought it, and the brokers on its path. This
 * many ranges are kept on either side of the highest number that a route has brought. That is more than the messages
 * that a link has in flight by default.
 */
const nearRanges = 4096;
/** The most routes that are remembered. The route that lags furthest behind is forgotten first. */
const routesMax = 16;

/**
 * The numbers of the topic messages that this broker has received from one *origin*, the broker at which they were
 * published. They are a part of the replicated state. They reveal a message that arrives twice. An origin numbers its
 * messages for this broker consecutively, so one range is usually enough. A forgotten number would be accepted again: a
 * duplicate is better than a loss.
 *
 * For example, the numbers 1, 2, 3 and 6 are the ranges 1-3 and 6-6. Number 2 is then a duplicate, and 4 is new.
 *
 * Some gaps never close. For instance, an origin of version 0.4.0 counts for all virtual hosts together, so each host
 * lacks the numbers of the others. The number of ranges is therefore limited. A number arrives twice only if its
 * message was in flight when a route broke, so the ranges near the highest number of each route are the ones kept.
 */
export class ReceivedNumbers {
  #ranges: [number, number][];
  readonly #routes = new Map<string, number>();

  constructor(ranges: readonly NumberRange[] = []) {
    this.#ranges = ranges.map(([first, last]) => [first, last]);
  }

  /** In ascending order, with a gap between any two. */
  get ranges(): readonly NumberRange[] {
    return this.#ranges;
  }

  /** The highest number that each route has brought. Empty below feature level 6. */
  get routes(): ReadonlyMap<string, number> {
    return this.#routes;
  }

  /** Notes that the route has brought this number. It only decides which ranges are kept; `add` adds the number. */
  noteRoute(route: string, number: number): void {
    this.#routes.set(route, Math.max(number, this.#routes.get(route) ?? 0));
    if (this.#routes.size <= routesMax) return;
    // The order of the map differs between replicas, so sorting makes all of them forget the same route.
    const [furthestBehind] = [...this.#routes].sort((one, other) => one[1] - other[1] || (one[0] < other[0] ? -1 : 1));
    this.#routes.delete(furthestBehind![0]);
  }

  /** Adds a number. True: it is new. */
  add(number: number): boolean {
    const at = this.#indexAbove(number);
    const below = this.#ranges[at - 1];
    if (below !== undefined && number <= below[1]) return false;
    const above = this.#ranges[at];
    const joinsBelow = below !== undefined && below[1] === number - 1;
    const joinsAbove = above !== undefined && above[0] === number + 1;
    if (joinsBelow && joinsAbove) {
      below[1] = above[1];
      this.#ranges.splice(at, 1);
    } else if (joinsBelow) below[1] = number;
    else if (joinsAbove) above[0] = number;
    else this.#ranges.splice(at, 0, [number, number]);
    if (this.#routes.size > 0) this.#forgetDistant();
    else if (this.#ranges.length > rangesMax) this.#ranges.shift();
    return true;
  }

  checkInvariants(): void {
    let previous = -Infinity;
    for (const [first, last] of this.#ranges) {
      assert(previous + 1 < first && first <= last, 'ranges of received numbers ascend, with gaps between them');
      previous = last;
    }
  }

  /** Once there are too many ranges, keeps only those within `nearRanges` of a route's highest number. */
  #forgetDistant(): void {
    // The filter below keeps up to `nearRanges` on both sides of each center: one center for each route, and index 0.
    if (this.#ranges.length <= 2 * nearRanges * (this.#routes.size + 1)) return;
    // The lowest ranges are kept too, because a route that breaks before it has brought its first number is not in
    // `#routes`.
    const centers = [0, ...Array.from(this.#routes.values(), (number) => this.#indexAbove(number))];
    this.#ranges = this.#ranges.filter((_, i) => centers.some((at) => at - nearRanges <= i && i < at + nearRanges));
  }

  /** Returns the index of the first range that begins above the number. */
  #indexAbove(number: number): number {
    let from = 0;
    let to = this.#ranges.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.#ranges[middle]![0] > number) to = middle;
      else from = middle + 1;
    }
    return from;
  }
}
