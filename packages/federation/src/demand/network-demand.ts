import { compareStamps, LinkFilter } from '@lockstep/core';
import type { DemandStamp, LinkExit, RemoteInterest } from '@lockstep/core';
import { assert, hostOf, inHost, isNamedTopic, plainName, temporaryDestinationDemand } from '@lockstep/kernel';

import { AnnouncedRoutes } from './announced-routes.ts';
import { Announcements } from './announcements.ts';
import type { AnnouncementProgress } from './announcements.ts';
import { BestRoutes, LostRoutes } from './best-routes.ts';
import type { FoundRoute } from './best-routes.ts';
import type { DemandUsage } from './demand-memory.ts';
import {
  isCollecting,
  isPresence,
  isSameDemand,
  isStoredRoute,
  presenceDestination,
  presenceIn,
} from './demand-route.ts';
import type { BrokerDemand, DemandAnnouncement, DemandRoute } from './demand-route.ts';
import { ExclusiveClaims } from './exclusive-claims.ts';

export interface NetworkDemandOptions {
  /** This broker's id. */
  readonly broker: string;
  /** Rises whenever this broker loses data. */
  readonly incarnation: number;
  /** Greater than in every earlier mastership of this incarnation: the position of the log entry that began it. */
  readonly mastership: number;
  /** The greatest number of hops between a broker and a consumer that its messages may go to. */
  readonly networkTtl: number;
  /** The incarnation with which this broker began on empty data; 0 or absent: it is unknown. */
  readonly founded?: number;
}

/** The fields of `LinkHello` that decide which routes a neighbour gets. */
interface PeerAbilities {
  readonly isBridge?: boolean;
  readonly networkTtl?: number;
}

interface Neighbour {
  readonly peer: string;
  readonly filter: LinkFilter;
  /** null: the neighbour gets no announcements. */
  readonly announcements: Announcements | null;
  /**
   * A *bridge* leads to another product. It is not told of queues that collect the messages of topics, because it would
   * fetch a second copy of each message.
   */
  readonly isBridge: boolean;
  /** The most hops of a route that the neighbour gets: the lower `networkTtl` of the two brokers. */
  readonly hopsMax: number;
}

/** A destination for which another broker's demand has changed. */
export interface DemandChange {
  readonly broker: string;
  readonly destination: string;
}

/**
 * The number of topics whose ended demand is still announced by name. For those that ended earlier, a later general
 * route tells other brokers of the end.
 */
const endedMax = 1000;

/** Routes of a broken link that `takeChanges` reports at a time. */
const brokenPerTakeMax = 2000;

/** The demand in a general route. `credit` null means no limit, and `selectors` null all messages. */
const presence: BrokerDemand = { credit: null, durable: true, selectors: null, filters: [] };

const replies: BrokerDemand = { credit: null, durable: false, selectors: null };

/** Replies to temporary destinations travel like topic messages, so their demand counts as that of a topic. */
export const isTopicDemand = (destination: string): boolean =>
  isNamedTopic(destination) || plainName(destination) === temporaryDestinationDemand;

export const isQueueDemand = (destination: string): boolean => !isPresence(destination) && !isTopicDemand(destination);

/**
 * Knows which broker wants which destination, and decides what each neighbour is told. It is in the master's memory
 * only.
 *
 * - A *route* is a broker's demand for a destination, with the path to that broker, and a *stamp* that orders its
 *   changes.
 * - A broker's *general route*, or *presence*, says only that it can be reached. It ends the broker's announcement, and
 *   lists the *filters* that it has passed, which limit the destinations of each link.
 * - An *interest* is demand for a topic that the log keeps. While its broker is away, it travels as a *stored route*.
 *
 * For example, this is Paris, between Lyon and Nice, and Lyon announces /queue/jobs with the path [lyon].
 * `applyAnnouncement` notes the route in `#announced` and `#best`, and marks it for the neighbours. `takeChanges`
 * reports it to the dispatcher. `nextAnnouncement` gives it to Nice with the path [paris, lyon], and not to Lyon.
 *
 * Invariants:
 *
 * - `#best` has the best route in `#announced` for each broker and destination, and each begins with an open link.
 * - No route is announced to a broker on its path. So none circulates in a ring, and a withdrawal reaches all brokers.
 * - The cost of a change does not depend on the amount of demand.
 */
export class NetworkDemand {
  readonly options: NetworkDemandOptions;
  /** Ranks the brokers whose exclusive consumers ask for all messages of a queue. */
  readonly claims: ExclusiveClaims = new ExclusiveClaims(this);
  /** This broker's own routes, by destination. */
  readonly #localRoutes = new Map<string, DemandRoute>();
  readonly #localPath: readonly string[];
  /** The topics whose local demand has ended, the earliest end first. The value is whether that demand was durable. */
  readonly #ended = new Map<string, boolean>();
  #changeCount = 0;
  #isComplete = true;
  /**
   * This broker's first incarnation. It is announced with the first route of each virtual host (the demand for
   * temporary destinations) and with the last (the general route).
   */
  readonly #founded: Pick<BrokerDemand, 'founded'>;
  /** The stamp of this broker's general routes. None of its durable demand is older. */
  #presenceSince: DemandStamp;
  /** The interests that this broker passes on because they have no route; by broker, then destination. */
  readonly #stored = new Map<string, Map<string, DemandRoute>>();
  /** The interests that neighbours have passed on since the last `takeStored`. */
  #receivedStored: FoundRoute[] = [];
  /** The filters on the way of each general route. */
  readonly #filters = new WeakMap<DemandRoute, readonly LinkFilter[]>();
  /** By link, for the links that are up. */
  readonly #neighbours = new Map<string, Neighbour>();
  /** The neighbours with a `hopsMax` above 1, which get the routes of other brokers. The others get only this one's. */
  readonly #relayedTo = new Map<string, Neighbour>();
  /** The queues and patterns of queues for which other brokers have routes. */
  readonly #remoteQueues = new Set<string>();
  readonly #announced = new AnnouncedRoutes();
  readonly #best = new BestRoutes();
  /** The last routes of queues whose demand is gone, for operators. */
  readonly #lost = new LostRoutes();
  /** What `takeChanges` reports next: the brokers whose routes have changed, by destination. */
  readonly #changes = new Map<string, Set<string>>();
  /** The changes that broken links have caused. There can be too many for one turn, and none of them is urgent. */
  readonly #broken: { readonly broker: string; readonly destinations: string[] }[] = [];
  /** Caches the results of `#forwardRoute`. `Announcements` needs the same object for an unchanged route. */
  readonly #forwardedRoutes = new WeakMap<DemandRoute, DemandRoute>();
  /** Caches the results of `#withoutLinks`. */
  readonly #routesWithoutLinks = new WeakMap<DemandRoute, DemandRoute>();
  /** Caches each path with this broker in front, so that the routes of one path share one array. */
  readonly #forwardedPaths = new WeakMap<readonly string[], readonly string[]>();

  constructor(options: NetworkDemandOptions) {
    this.options = options;
    this.#localPath = [options.broker];
    this.#founded = options.founded ? { founded: options.founded } : {};
    this.#presenceSince = this.#nextStamp();
    this.#setPresence(presenceDestination);
  }

  /** Whether this broker knows all of its own demand. False between `beginIncomplete` and `complete`. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /**
   * After a change of master, a node that has not attached yet may have consumers that are unknown here (ADR 0058).
   * Until `complete`, announcements lack their last part and this broker's general route, so other brokers do not
   * conclude that missing demand has ended.
   */
  beginIncomplete(): void {
    this.#isComplete = false;
  }

  /** All local demand is set, and so are the interests that this broker passes on. */
  complete(): void {
    this.#isComplete = true;
    for (const route of this.#localRoutes.values())
      if (isPresence(route.destination)) this.#markChanged(this.options.broker, route.destination);
    // The general route ends each passed-on interest that has not come before it: see `isWithdrawn`.
    for (const { announcements } of this.#relayedTo.values()) announcements?.moveToEnd(this.options.broker);
  }

  /** Sets the demand of this broker's own consumers for the destination; null: there is none. */
  setDemand(destination: string, want: BrokerDemand | null): void {
    const before = this.#localRoutes.get(destination);
    const wanted = before?.want ?? null;
    if (want === null ? wanted === null : wanted !== null && isSameDemand(want, wanted)) return;
    if (want === null) this.endDemand(destination);
    else {
      // Demand gets a new stamp when it begins. It also gets one when it becomes durable, because durable demand must
      // not be older than `#presenceSince`. Other changes keep the stamp.
      const since = wanted === null || (want.durable && !wanted.durable) ? this.#nextStamp() : before!.since;
      this.#ended.delete(destination);
      this.#setLocalRoute({ destination, want, since, path: this.#localPath });
    }
  }

  /**
   * Withdraws this broker's demand even if none is known here. Topics need this for durable subscriptions that ended
   * before this mastership. A queue's route is removed. A topic's stays with `want` null, up to `endedMax` of them.
   */
  endDemand(destination: string): void {
    if (!isTopicDemand(destination)) {
      this.#localRoutes.delete(destination);
      this.#markChanged(this.options.broker, destination);
      return;
    }
    this.#ended.set(destination, this.localDemand(destination)?.durable === true);
    this.#setLocalRoute({ destination, want: null, since: this.#nextStamp(), path: this.#localPath });
    if (this.#ended.size <= endedMax) return;
    const [earliest, wasDurable] = this.#ended.entries().next().value!;
    const { since } = this.#localRoutes.get(earliest)!;
    this.#ended.delete(earliest);
    this.#localRoutes.delete(earliest);
    this.#markChanged(this.options.broker, earliest);
    // This broker has forgotten the ended route, so a general route with a later stamp must end the interest.
    if (wasDurable && compareStamps(since, this.#presenceSince) > 0) this.#renewPresence();
  }

  /** Each broker always wants the replies to its temporary destinations. */
  wantReplies(host: string): void {
    this.setDemand(inHost(host, temporaryDestinationDemand), { ...replies, ...this.#founded });
  }

  /** Sets the links that this broker's general route in the virtual host names; null: they are unknown. */
  setLinks(host: string, links: readonly LinkExit[] | null): void {
    const want = { ...presence, ...this.#founded, ...(links !== null && { links }) };
    if (JSON.stringify(want) !== JSON.stringify(this.localDemand(presenceIn(host))))
      this.#setPresence(presenceIn(host), want);
  }

  /**
   * Passes on another broker's interest that has no route (`toStoredRoute`). With `route` undefined, it stops doing so.
   */
  setStored(broker: string, destination: string, route: DemandRoute | undefined): void {
    if (route === undefined && !this.#stored.has(broker)) return;
    const routes = this.#stored.get(broker) ?? new Map<string, DemandRoute>();
    // Announcing an unchanged interest again would restore it at a neighbour that has discarded it.
    if (route !== undefined && compareStamps(route.since, routes.get(destination)?.since ?? [0, 0, 0]) === 0) return;
    if (route !== undefined) this.#stored.set(broker, routes.set(destination, route));
    else if (!routes.delete(destination)) return;
    if (routes.size === 0) this.#stored.delete(broker);
    this.#markChanged(broker, destination);
  }

  /** The interests that neighbours have passed on since the last call. */
  takeStored(): readonly FoundRoute[] {
    return this.#receivedStored.length === 0 ? this.#receivedStored : this.#receivedStored.splice(0);
  }

  /**
   * Whether a durable interest has ended, because an announcement has reached its general route without naming it (ADR
   * 0045). Two kinds of announcement count: one from the interest's own broker with a later stamp than the interest,
   * and, for a passed-on interest, one from the neighbour that passed it on.
   */
  isWithdrawn({ broker, destination, since, via = [] }: RemoteInterest): boolean {
    if (this.#findAdmitting(broker, destination).some((route) => compareStamps(since, route.since) < 0)) return true;
    // Only an interest that has come as a stored route has 0 as the last part of its stamp.
    if (since[2] !== 0 || via.length === 0 || this.#announced.findAll(broker, destination).length > 0) return false;
    // `via[0]` has passed the interest on. It announces its own general route last, so no more routes will follow.
    return this.#findAdmitting(via[0]!, destination).some(({ path }) => path.length === 1);
  }

  /**
   * Adds a link that has connected. It has received and sent no announcements yet. `announces`: it will send some. The
   * last parameter is the peer's hello.
   */
  openLink(
    link: string,
    peer: string,
    filter: LinkFilter,
    announces: boolean = true,
    { isBridge = false, networkTtl = Infinity }: PeerAbilities = {},
  ): void {
    this.closeLink(link);
    if (!this.#localRoutes.has(presenceIn(filter.host))) this.#setPresence(presenceIn(filter.host));
    const announcements = announces ? new Announcements(filter.host) : null;
    const hopsMax = Math.min(networkTtl, this.options.networkTtl);
    const neighbour = { peer, filter, announcements, isBridge, hopsMax };
    this.#neighbours.set(link, neighbour);
    if (hopsMax > 1) this.#relayedTo.set(link, neighbour);
    if (announcements === null) return;
    const others = hopsMax > 1 ? [...this.#announced.brokers(), ...this.#stored.keys()] : [];
    for (const broker of others) announcements.markAll(broker, () => this.#destinationsOf(broker));
    for (const destination of this.#localRoutes.keys()) announcements.markChanged(this.options.broker, destination);
  }

  /** Removes a link that has disconnected, and the routes over it. */
  closeLink(link: string): void {
    this.#relayedTo.delete(link);
    if (this.#neighbours.delete(link)) this.#removeRoutes(link);
  }

  /** Applies an announcement from the link's remote end. With its flag `isComplete`, it replaces the link's routes. */
  applyAnnouncement(link: string, { isComplete, brokers }: DemandAnnouncement): void {
    if (!this.#neighbours.has(link)) return;
    if (isComplete) this.#removeRoutes(link);
    const mayUse = (route: DemandRoute): boolean => this.mayUse(link, route);
    for (const announcement of brokers) {
      const { broker, set, unset } = announcement;
      if (broker === this.options.broker) continue;
      this.#announced.applyAnnouncement(link, announcement, mayUse);
      for (const route of set)
        if (isStoredRoute(route) && mayUse(route)) this.#receivedStored.push({ broker, link, route });
      const destinations = [...unset, ...set.map(({ destination }) => destination)];
      this.#updateBest(broker, destinations);
      this.#noteChanges(broker, destinations);
    }
  }

  /** Whether this broker keeps the route if it is announced over that open link. */
  mayUse(link: string, { path, destination }: DemandRoute): boolean {
    return (
      path.length <= this.options.networkTtl &&
      this.isRouteAround(path, this.options.broker) &&
      isAnnounced(destination, this.#neighbours.get(link)!.filter)
    );
  }

  /** The memory for the routes to other brokers, before an announcement over that open link is applied. */
  measure(link: string, announcement: DemandAnnouncement): DemandUsage {
    return this.#announced.measure(link, announcement, (route) => this.mayUse(link, route), this.#relayedTo.size);
  }

  /**
   * The next announcement for the remote end of the link; null: there is nothing to announce. More may be due after it.
   */
  nextAnnouncement(link: string, routesMax: number = Infinity): DemandAnnouncement | null {
    const neighbour = this.#neighbours.get(link)!;
    const routeOf = (broker: string, destination: string): DemandRoute | undefined =>
      this.#routeFor(neighbour, broker, destination);
    return neighbour.announcements?.next(routeOf, routesMax, this.isComplete) ?? null;
  }

  hasNeighbour(link: string): boolean {
    return this.#neighbours.has(link);
  }

  /** Whether the neighbour behind the link learns the demand of other brokers than this one. */
  relaysTo(link: string): boolean {
    return this.#relayedTo.has(link);
  }

  /** Whether an announcement for the link is due. */
  hasAnnouncement(link: string): boolean {
    return this.#neighbours.get(link)?.announcements?.hasChanges ?? false;
  }

  /** null: the link is down, or announces nothing. */
  progressOf(link: string): AnnouncementProgress | null {
    return this.#neighbours.get(link)?.announcements ?? null;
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
   * A route to that broker for any topic of the virtual host. The demand for temporary destinations stands in for the
   * general route, which comes in the last part of an announcement.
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

  /** Whether the virtual host's links lead to that broker. A neighbour counts once its general route has arrived. */
  isReached(host: string, broker: string): boolean {
    const route = this.findAnyRoute(host, broker)?.route;
    return route !== undefined && (isPresence(route.destination) || route.path.length > 1);
  }

  /** The demand of this broker's own consumers for exactly that name. */
  localDemand(destination: string): BrokerDemand | null {
    return this.#localRoutes.get(destination)?.want ?? null;
  }

  /** The destinations of this broker's own demand, and the other brokers' queues that the link may announce. */
  *destinationsFor(link: string): IterableIterator<string> {
    yield* this.#localRoutes.keys();
    if (this.relaysTo(link)) yield* this.#remoteQueues;
  }

  /** The best route for each destination that the broker has announced. */
  routesTo(broker: string): readonly DemandRoute[] {
    return [...this.#announced.destinationsOf(broker)].flatMap((one) => this.#best.get(one, broker)?.route ?? []);
  }

  /** Whether `takeChanges` has left changes for its next call. */
  get hasMoreChanges(): boolean {
    return this.#broken.length > 0;
  }

  /** All announced changes since the last call, and some of those that broken links have caused. */
  takeChanges(): readonly DemandChange[] {
    for (let left = brokenPerTakeMax; left > 0 && this.#broken.length > 0;) {
      const { broker, destinations } = this.#broken[0]!;
      const taken = destinations.splice(-left);
      left -= taken.length;
      this.#noteChanges(broker, taken);
      if (destinations.length === 0) this.#broken.shift();
    }
    const changes = [...this.#changes].flatMap(([destination, brokers]) =>
      [...brokers].map((broker) => ({ broker, destination })),
    );
    this.#changes.clear();
    return changes;
  }

  /** Whether a route avoids that broker. Otherwise the broker would receive its own announcement. */
  isRouteAround(path: readonly string[], broker: string): boolean {
    return !path.includes(broker);
  }

  /** For tests: checks the route that a change has left. */
  checkRoute({ broker, destination }: DemandChange): void {
    const found = this.#best.get(destination, broker);
    assert(found?.route === this.#announced.findBest(broker, destination)?.route, 'the best route is in use');
    if (found === undefined) return;
    const { path } = found.route;
    assert(this.#neighbours.has(found.link), 'a route begins with an open link');
    assert(!path.includes(this.options.broker), 'no route leads back through this broker');
    assert(path.length <= this.options.networkTtl, 'no route has more hops than the network allows');
  }

  /** The destinations for which this broker may pass on the demand of another one. */
  #destinationsOf(broker: string): readonly string[] {
    return [...this.#announced.destinationsOf(broker), ...(this.#stored.get(broker)?.keys() ?? [])];
  }

  #nextStamp(): DemandStamp {
    return [this.options.incarnation, this.options.mastership, ++this.#changeCount];
  }

  /** The general routes to the broker whose filters are known, and admit the destination. */
  #findAdmitting(broker: string, destination: string): readonly DemandRoute[] {
    return this.#announced.findAll(broker, presenceIn(hostOf(destination))).flatMap(({ link, route }) => {
      if (route.want?.filters === undefined) return [];
      const last = this.#neighbours.get(link)!.filter;
      if (!this.#filters.has(route))
        this.#filters.set(route, [last, ...route.want.filters.map((one) => new LinkFilter(one, last.host))]);
      return this.#filters.get(route)!.every((filter) => filter.passes(destination)) ? [route] : [];
    });
  }

  /** Sets a general route with the stamp `#presenceSince`. Without `given`, an existing one keeps its demand. */
  #setPresence(destination: string, given?: BrokerDemand): void {
    const want = given ?? this.localDemand(destination) ?? { ...presence, ...this.#founded };
    this.#setLocalRoute({ destination, want, since: this.#presenceSince, path: this.#localPath });
  }

  /**
   * Gives the general routes and all durable demand new stamps. Other brokers then end each interest with an older
   * stamp.
   */
  #renewPresence(): void {
    this.#presenceSince = this.#nextStamp();
    for (const route of this.#localRoutes.values())
      if (isPresence(route.destination)) this.#setPresence(route.destination);
      else if (route.want?.durable === true) this.#setLocalRoute({ ...route, since: this.#nextStamp() });
  }

  #setLocalRoute(route: DemandRoute): void {
    this.#localRoutes.set(route.destination, route);
    this.#markChanged(this.options.broker, route.destination, route);
  }

  #removeRoutes(link: string): void {
    for (const [broker, destinations] of this.#announced.removeLink(link)) {
      this.#updateBest(broker, destinations);
      this.#broken.push({ broker, destinations });
    }
  }

  #updateBest(broker: string, destinations: readonly string[]): void {
    const lost: FoundRoute[] = [];
    for (const destination of destinations) {
      const best = this.#announced.findBest(broker, destination);
      const before = this.#best.get(destination, broker);
      if (best === undefined) this.#best.delete(destination, broker);
      else this.#best.set(best);
      this.#markChanged(broker, destination, best?.route);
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

  /** Marks the route for each neighbour that may learn it. `route`: the new one, if it is known. */
  #markChanged(broker: string, destination: string, route?: DemandRoute): void {
    // A subscription to a topic must reach the neighbour before the link's later messages, or a reply to one of them
    // could find no subscriber. `awaitRoute` makes these messages wait for the announcement.
    const isSubscribed = route !== undefined && route.want !== null && isTopicDemand(destination);
    const neighbours = broker === this.options.broker ? this.#neighbours : this.#relayedTo;
    for (const neighbour of neighbours.values()) {
      neighbour.announcements?.markChanged(broker, destination, route);
      if (isSubscribed && this.#routeFor(neighbour, broker, destination) !== undefined)
        neighbour.announcements?.awaitRoute(broker, destination);
    }
  }

  /** The route as announced to that neighbour; undefined: the neighbour does not learn about it. */
  #routeFor(
    { peer, filter, isBridge, hopsMax }: Neighbour,
    broker: string,
    destination: string,
  ): DemandRoute | undefined {
    const isLocal = broker === this.options.broker;
    const best = this.#best.get(destination, broker);
    const route = isLocal
      ? this.#localRoutes.get(destination)
      : (best?.route ?? this.#stored.get(broker)?.get(destination));
    if (route === undefined || broker === peer || !this.isRouteAround(route.path, peer)) return undefined;
    if (!isAnnounced(destination, filter) || (isCollecting(route) && isBridge)) return undefined;
    // Another broker's route goes on if one more hop is allowed. This broker's general route waits for `complete`.
    if (!isLocal) return route.path.length < hopsMax ? this.#forwardRoute(route, best?.link) : undefined;
    if (!isPresence(destination)) return route;
    if (!this.isComplete) return undefined;
    return hopsMax > 1 ? route : this.#withoutLinks(route);
  }

  /**
   * Returns the general route for a neighbour that learns no route through this broker, and so needs none of its links.
   */
  #withoutLinks(route: DemandRoute): DemandRoute {
    const { want } = route;
    if (want?.links === undefined) return route;
    return this.#routesWithoutLinks.getOrInsertComputed(route, () => ({ ...route, want: { ...want, links: [] } }));
  }

  /**
   * Returns the route as this broker announces it to its neighbours. `link`: the open link over which the route has
   * arrived. It is undefined only for a stored route, which has no `filters`.
   */
  #forwardRoute(route: DemandRoute, link: string | undefined): DemandRoute {
    const known = this.#forwardedRoutes.get(route);
    if (known !== undefined) return known;
    const path = this.#forwardedPaths.getOrInsertComputed(route.path, () => [this.options.broker, ...route.path]);
    const { want } = route;
    const filters = want?.filters && [...want.filters, this.#neighbours.get(link!)!.filter.options];
    const forwarded = { ...route, path, ...(filters && { want: { ...want, filters } }) };
    this.#forwardedRoutes.set(route, forwarded);
    return forwarded;
  }
}

/** Whether routes of that destination cross a link with this filter. General routes do, within the link's host. */
function isAnnounced(destination: string, filter: LinkFilter): boolean {
  return isPresence(destination) ? destination === presenceIn(filter.host) : filter.passes(destination);
}
