import type { LinkFilter } from '@lockstep/core';

import { Announcements } from './announcements.ts';
import type { AnnouncementProgress } from './announcements.ts';
import { crossesLink, isCollecting, isPresence, isRouteAround, isTopicDemand, isWithdrawal } from './demand-route.ts';
import type { DemandAnnouncement, DemandRoute } from './demand-route.ts';

/** The broker at the other end of an open link. */
export interface NeighbourOptions {
  readonly peer: string;
  /** Limits the destinations that may use the link. */
  readonly filter: LinkFilter;
  /**
   * A *bridge* leads to another product. It is not told of queues that are bound to topics (`isCollecting`). Such a
   * queue has its own copy of each message, and the bridge would fetch a second one.
   */
  readonly isBridge: boolean;
  /** The most hops of a route that the neighbour gets. With 1, it gets only this broker's own routes. */
  readonly hopsMax: number;
}

interface Neighbour extends NeighbourOptions {
  /** null: the neighbour gets no announcements. */
  readonly announcements: Announcements | null;
}

/** The routes that this broker knows, and may announce. */
export interface KnownRoutes {
  findOwn(destination: string): DemandRoute | undefined;
  /** `link`: the open link over which the route has arrived; absent: this broker has it from its log. */
  findOther(broker: string, destination: string): { readonly route: DemandRoute; readonly link?: string } | undefined;
}

/**
 * Decides which routes each neighbour is told. A *route* is a broker's demand for a destination, with the path to that
 * broker. A neighbour gets the routes that its link's filter admits, with this broker in front of the path.
 *
 * For example, this is Paris, between Lyon and Nice, and knows a route for /queue/jobs with the path [lyon]. Nice gets
 * it with the path [paris, lyon]. Lyon does not get it.
 *
 * Invariant: no route is announced to a broker on its path. So none circulates in a ring, and the end of a route
 * reaches all brokers.
 */
export class Neighbours {
  /** This broker's id. */
  readonly #self: string;
  readonly #known: KnownRoutes;
  /** By link, for the links that are up. */
  readonly #all = new Map<string, Neighbour>();
  /** The neighbours in `#all` that also get the routes of other brokers, and not only this broker's own. */
  readonly #relayedTo = new Map<string, Neighbour>();
  /** Caches the results of `#relay`. `Announcements` needs the same object for an unchanged route. */
  readonly #relayedRoutes = new WeakMap<DemandRoute, DemandRoute>();
  /** Caches the results of `#withoutLinks`, for the same reason. */
  readonly #routesWithoutLinks = new WeakMap<DemandRoute, DemandRoute>();
  /** Caches each path with this broker in front, so that the routes of one path share one array. */
  readonly #relayedPaths = new WeakMap<readonly string[], readonly string[]>();

  constructor(self: string, known: KnownRoutes) {
    this.#self = self;
    this.#known = known;
  }

  /** Returns the link's announcements, in which no route is marked yet; null unless it `announces`. */
  add(link: string, options: NeighbourOptions, announces: boolean): Announcements | null {
    const neighbour = { ...options, announcements: announces ? new Announcements(options.filter.host) : null };
    this.#all.set(link, neighbour);
    if (options.hopsMax > 1) this.#relayedTo.set(link, neighbour);
    return neighbour.announcements;
  }

  /** Returns false if the link was not up. */
  delete(link: string): boolean {
    this.#relayedTo.delete(link);
    return this.#all.delete(link);
  }

  /** Whether the link is up. */
  has(link: string): boolean {
    return this.#all.has(link);
  }

  /** The link must be up. */
  filterOf(link: string): LinkFilter {
    return this.#all.get(link)!.filter;
  }

  /** Whether the neighbour behind the link learns the demand of other brokers than this one. */
  relaysTo(link: string): boolean {
    return this.#relayedTo.has(link);
  }

  /** The number of links for which `relaysTo` is true. */
  get relayingCount(): number {
    return this.#relayedTo.size;
  }

  /** Whether an announcement for the link is due. */
  hasAnnouncement(link: string): boolean {
    return this.#all.get(link)?.announcements?.hasChanges ?? false;
  }

  /** null: the link is down, or announces nothing. */
  progressOf(link: string): AnnouncementProgress | null {
    return this.#all.get(link)?.announcements ?? null;
  }

  /** See `Announcements.next`. The link must be up. */
  nextAnnouncement(link: string, routesMax: number, mayComplete: boolean): DemandAnnouncement | null {
    const neighbour = this.#all.get(link)!;
    const routeOf = (broker: string, destination: string): DemandRoute | undefined =>
      this.#routeFor(neighbour, broker, destination);
    return neighbour.announcements?.next(routeOf, routesMax, mayComplete) ?? null;
  }

  /** Marks a route for each neighbour that may learn it. `route`: the new one, if it is known. */
  markChanged(broker: string, destination: string, route?: DemandRoute): void {
    // A subscription to a topic must reach the neighbour before the link's later messages, or a reply to one of them
    // could find no subscriber. `awaitRoute` makes these messages wait for the announcement.
    const isSubscribed = route !== undefined && !isWithdrawal(route) && isTopicDemand(destination);
    const neighbours = broker === this.#self ? this.#all : this.#relayedTo;
    for (const neighbour of neighbours.values()) {
      neighbour.announcements?.markChanged(broker, destination, route);
      if (isSubscribed && this.#routeFor(neighbour, broker, destination) !== undefined)
        neighbour.announcements?.awaitRoute(broker, destination);
    }
  }

  /** Lets this broker's marked routes follow those of other brokers that are marked now. */
  announceOwnRoutesLast(): void {
    for (const { announcements } of this.#relayedTo.values()) announcements?.moveToEnd(this.#self);
  }

  /** The route as announced to that neighbour; undefined: the neighbour does not learn about it. */
  #routeFor(neighbour: Neighbour, broker: string, destination: string): DemandRoute | undefined {
    if (broker === this.#self) {
      const route = this.#known.findOwn(destination);
      if (route === undefined || !mayLearn(neighbour, broker, route)) return undefined;
      return isPresence(destination) && neighbour.hopsMax <= 1 ? this.#withoutLinks(route) : route;
    }
    const found = this.#known.findOther(broker, destination);
    if (found === undefined || !mayLearn(neighbour, broker, found.route)) return undefined;
    return found.route.path.length < neighbour.hopsMax ? this.#relay(found.route, found.link) : undefined;
  }

  /**
   * Empties the list of links in this broker's route to itself (`isPresence`). The list helps to find ways through this
   * broker, so it is of no use to a neighbour that gets only routes of one hop.
   */
  #withoutLinks(route: DemandRoute): DemandRoute {
    const { want } = route;
    if (want?.links === undefined) return route;
    return this.#routesWithoutLinks.getOrInsertComputed(route, () => ({ ...route, want: { ...want, links: [] } }));
  }

  /**
   * Returns another broker's route with this broker in front of its path. If the route lists the `filters` of the links
   * that it has crossed, the filter of `link` is added. `link` is defined then, because no route from the log has such
   * a list.
   */
  #relay(route: DemandRoute, link: string | undefined): DemandRoute {
    return this.#relayedRoutes.getOrInsertComputed(route, () => {
      const path = this.#relayedPaths.getOrInsertComputed(route.path, () => [this.#self, ...route.path]);
      const { want } = route;
      if (want?.filters === undefined) return { ...route, path };
      return { ...route, path, want: { ...want, filters: [...want.filters, this.filterOf(link!).options] } };
    });
  }
}

/** Whether the neighbour may learn that route to `broker`, however many hops it has. */
function mayLearn({ peer, filter, isBridge }: Neighbour, broker: string, route: DemandRoute): boolean {
  if (broker === peer || !isRouteAround(route.path, peer)) return false;
  return crossesLink(route.destination, filter) && !(isBridge && isCollecting(route));
}
