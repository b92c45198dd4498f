import { DemandTable } from '@lockstep/core';
import { BoundedCache } from '@lockstep/kernel';

import type { DemandRoute } from './demand-route.ts';

/** A route, and the link over which it was announced. */
export interface FoundRoute {
  readonly broker: string;
  readonly link: string;
  readonly route: DemandRoute;
}

/** Memory for an array, and for each of its routes. */
const arrayBytes = 160;
const routeBytes = 8;

/**
 * For each destination, the brokers that want its messages, each with the best of the *routes* that neighbours have
 * announced. A route is such a *demand* together with the path to its broker. The caller chooses the best one. For
 * example, Lyon wants /queue/jobs.a, and Nice the pattern /queue/jobs.>. `routesNamed` /queue/jobs.a then finds Lyon,
 * and `routesFor` both.
 *
 * A route whose `want` is null says that the demand has ended. Only `has` and `get` see such a route.
 */
export class BestRoutes {
  readonly #table = new DemandTable<FoundRoute>();
  /**
   * Results of `routesFor` since the last change, because routing calls it for each message. The cache limits its
   * memory, so each result is stored with its size in bytes.
   */
  readonly #cache = new BoundedCache<readonly FoundRoute[]>();

  /** Whether any broker has a route for exactly that name. */
  has(destination: string): boolean {
    return this.#table.has(destination);
  }

  get(destination: string, broker: string): FoundRoute | undefined {
    return this.#table.get(destination, broker);
  }

  /** Replaces the route of that broker and destination. It compares nothing: the caller passes the best one. */
  set(found: FoundRoute): void {
    this.#cache.clear();
    this.#table.set(found.route.destination, found);
  }

  delete(destination: string, broker: string): void {
    this.#cache.clear();
    this.#table.delete(destination, broker);
  }

  /** Routes of exactly that name, which may be a pattern. */
  routesNamed(destination: string): readonly FoundRoute[] {
    return [...this.#table.named(destination)].filter(({ route }) => route.want !== null);
  }

  /**
   * Routes for messages of this destination, which has no wildcard. A broker occurs once for each of its demands that
   * match.
   */
  routesFor(destination: string): readonly FoundRoute[] {
    const known = this.#cache.get(destination);
    if (known !== undefined) return known;
    const found = [...this.routesNamed(destination)];
    for (const pattern of this.#table.patternsOf(destination))
      found.push(...this.routesNamed(pattern).filter(({ route }) => !isExcepted(destination, route)));
    this.#cache.set(destination, found, arrayBytes + found.length * routeBytes);
    return found;
  }
}

/** Caches the `except` list of a demand as a set. */
const exceptSets = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Whether the demand for a pattern leaves this queue out, for example because the queue is paused there. */
function isExcepted(queue: string, { want }: DemandRoute): boolean {
  const names = want?.except;
  if (names === undefined) return false;
  if (!exceptSets.has(names)) exceptSets.set(names, new Set(names));
  return exceptSets.get(names)!.has(queue);
}

/** `LostRoutes` forgets the earliest losses beyond this number. */
const routesMax = 1000;

/**
 * The last routes to brokers that had demand for a queue and have withdrawn it or can't be reached. Operators see them
 * when messages wait.
 */
export class LostRoutes {
  readonly #routes = new BestRoutes();
  /** The same routes as `#routes`, by broker and destination, the earliest loss first. */
  readonly #lost = new Map<string, FoundRoute>();

  /** Notes these routes as the latest losses. Each replaces an earlier loss of its broker and destination. */
  add(routes: readonly FoundRoute[]): void {
    for (const found of routes.slice(-routesMax)) {
      const { broker, route } = found;
      this.delete(route.destination, broker);
      this.#routes.set(found);
      this.#lost.set(`${broker} ${route.destination}`, found);
    }
    for (const { broker, route } of this.#lost.values()) {
      if (this.#lost.size <= routesMax) break;
      this.delete(route.destination, broker);
    }
  }

  delete(destination: string, broker: string): void {
    if (this.#lost.size > 0 && this.#lost.delete(`${broker} ${destination}`)) this.#routes.delete(destination, broker);
  }

  routesFor(queue: string): readonly FoundRoute[] {
    return this.#routes.routesFor(queue);
  }
}
