import type { LinkChoice, LinkDropCause, LinkFilter, NetworkLinks, OfferedMessage } from '@lockstep/core';
import { hostOf, inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import type { FoundRoute } from '../demand/best-routes.ts';
import { isPresence, isRouteAround, isTaking } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';

/** Greatest difference expected between the clocks of two masters. */
const clockDifferenceMsMax = 60_000;

/** As the size for `LinkCapacity.passes`, it checks only the destination. */
export const anySize = 0;

/**
 * The state of a link that routing depends on. Two things limit the queue messages that a link can take: its *credit*,
 * which the receiver grants for each destination, and its *window*, the sender's own limit on unconfirmed messages.
 */
export interface LinkCapacity {
  readonly name: string;
  /** The broker at the remote end. */
  readonly peer: string;
  /** Whether the link is up, and both ends have agreed on the next number for its messages. */
  readonly isSending: boolean;
  /** The destinations that the link's configuration lets through. */
  readonly filter: LinkFilter;
  /** Messages of that destination or pattern that the link can take now: its credit, as far as the window is free. */
  capacityFor(destination: string, nowMs: number): number;
  /**
   * Messages of that destination or pattern that this broker may accept in order to pass them on over the link.
   *
   * `backlog` is null if the queue is not waiting for the link's window. The result is then the unused credit.
   * Otherwise `backlog` counts the queue's waiting messages, even if there are 0, and the result is the link's last
   * grant of credit less that count.
   */
  forwardableFor(destination: string, backlog: number | null): number;
  /** Messages that the link can take now, regardless of the credit for their destinations. */
  freeWindow(nowMs: number): number;
  /** Whether the link is configured to take messages of that queue without demand or credit. */
  isStatic(queue: string): boolean;
  /** Whether the remote broker has refused a message of that queue within the last minute. */
  hasRefusedLately(queue: string): boolean;
  /**
   * Whether a message may use the link at all, even for a pattern. It must pass `filter` and the link's limit on its
   * size. A queue's message may not use the link while the link pauses that queue after a refusal.
   */
  passes(destination: string, bytes: number): boolean;
}

type RoutedMessage = Omit<OfferedMessage, 'selects'>;
/** The link for a topic's message does not depend on the message's age. */
type TopicMessage = Pick<OfferedMessage, 'destination' | 'bytes' | 'path'>;

export interface ReplayDelay {
  /**
   * How long a message waits here before it returns to a broker that it has passed. The time doubles with each visit.
   */
  readonly ms: number;
  readonly msMax: number;
}

/**
 * Chooses the link for a message. It keeps no state, and reads the *routes* that neighbours have announced. A route
 * says that a broker wants a destination, and has the path from the neighbour to that broker.
 *
 * - A queue's message goes to any one consumer. The dispatcher picks a link, and `routeQueueMessage` says whether that
 *   link takes the message.
 * - A topic's message names its brokers, and `linkTo` finds the next link towards each.
 *
 * Each broker announces two routes even without consumers. Its *reply route* asks for the messages to its temporary
 * destinations, and is announced first. Its *general route* (`isPresence`) says that the broker can be reached, and is
 * announced last. Each virtual host (`host`) has its own routes.
 *
 * Invariant: no message circles without a pause, and none is barred for good from a broker with demand. For example, a
 * queue's message has come from Lyon, and its consumer here leaves. If Lyon has a consumer again, the message may go
 * back after `ReplayDelay.ms`, and after twice that time on its next visit.
 */
export class MessageRouter {
  /** Has the routes. `routesFor` includes matching patterns, while `routesNamed` and `findRoute` take an exact name. */
  readonly #demand: NetworkDemand;
  readonly #links: ReadonlyMap<string, LinkCapacity>;
  readonly #replayDelay: ReplayDelay;
  /** The links of all brokers with their filters, whether they are up or down. */
  readonly #networkLinks: NetworkLinks;

  /** `links`: this broker's links by name, including those that are down. The map may change at any time. */
  constructor(
    demand: NetworkDemand,
    links: ReadonlyMap<string, LinkCapacity>,
    replayDelay: ReplayDelay,
    networkLinks: NetworkLinks,
  ) {
    this.#networkLinks = networkLinks;
    this.#demand = demand;
    this.#links = links;
    this.#replayDelay = replayDelay;
  }

  /**
   * Decides whether the link takes a queue's message. There are three results:
   *
   * - `{ link, creditKey }`: it does, and uses the credit of that queue or pattern. The key is null for a static link.
   * - A time: not before then, because the message would return to a broker that it has passed.
   * - Null: it does not.
   *
   * If several routes over the link have credit for the message, the shortest wins, and then the one with most credit.
   */
  routeQueueMessage(message: OfferedMessage, link: LinkCapacity, nowMs: number): LinkChoice {
    const { destination, bytes, path, selects } = message;
    if (!link.passes(destination, bytes)) return null;
    let best: { readonly creditKey: string; readonly hops: number; readonly capacity: number } | null = null;
    for (const { link: name, route } of this.#demand.routesFor(destination)) {
      // `isTaking` is false while the queue is paused there, or its last workers are shutting down.
      if (name !== link.name || !isTaking(route)) continue;
      const isSelected = route.want?.selectors?.some(selects) ?? true;
      if (!isSelected) continue;
      const hops = route.path.length;
      const capacity = link.capacityFor(route.destination, nowMs);
      const isBetter: boolean = best === null || hops < best.hops || (hops === best.hops && capacity > best.capacity);
      if (capacity > 0 && isBetter) best = { creditKey: route.destination, hops, capacity };
    }
    if (best !== null) {
      const allowedMs = this.earliestReturnMs(message, link.peer, nowMs);
      return allowedMs > nowMs ? allowedMs : { link: link.name, creditKey: best.creditKey };
    }
    // With static links in both directions, a message that could return would move back and forth forever.
    const isTaken = !path.includes(link.peer) && this.#takesStatic(link, destination, bytes, nowMs);
    return isTaken ? { link: link.name, creditKey: null } : null;
  }

  /**
   * Whether the link is static for the queue, or has demand for it. If not, the link returns the queue's unconfirmed
   * messages to the queue when it reconnects.
   */
  isWanted(queue: string, link: string): boolean {
    if (this.#links.get(link)?.isStatic(queue) === true) return true;
    return this.#hasDemand(queue, link);
  }

  #hasDemand(queue: string, link: string): boolean {
    return this.#demand.routesFor(queue).some((found) => found.link === link);
  }

  /** Whether the link takes a message of that queue now, with credit or as a static link. */
  hasCapacity(queue: string, link: LinkCapacity, nowMs: number): boolean {
    for (const { link: name, route } of this.#demand.routesFor(queue))
      if (name === link.name && isTaking(route) && link.capacityFor(route.destination, nowMs) > 0)
        return link.passes(queue, anySize);
    return this.#takesStatic(link, queue, anySize, nowMs);
  }

  /** Why a topic message that cannot wait does not reach that broker. */
  findDropCause(message: TopicMessage, broker: string): LinkDropCause {
    if (this.#demand.findAnyRoute(hostOf(message.destination), broker) === undefined) return 'link-down';
    const link = this.linkTo(message, broker);
    if (link === undefined) return 'link-refused';
    // If the route leads back to a broker that the message has passed, a link further on has failed.
    return link.isSending && !message.path.includes(link.peer) ? 'link-full' : 'link-down';
  }

  /**
   * How many messages of `destination` this broker could pass on over other links, if the neighbour `from` sent them.
   * Together with the capacity of local consumers, this is the credit for that neighbour. `backlogAt` returns a link's
   * `backlog`: see `LinkCapacity.forwardableFor`.
   */
  forwardableFor(destination: string, from: string, backlogAt: (link: string) => number | null = () => null): number {
    let forwardable = 0;
    const counted = new Set<string>();
    for (const { link: name, route } of this.#demand.routesNamed(destination)) {
      const link = this.#links.get(name);
      // `isRouteAround`: the path avoids `from`, so the messages would not go back there.
      if (link === undefined || counted.has(name) || !isRouteAround(route.path, from)) continue;
      if (!isTaking(route) || !link.passes(destination, anySize)) continue;
      counted.add(name);
      forwardable += link.forwardableFor(route.destination, backlogAt(name));
    }
    return forwardable;
  }

  /**
   * When a message may go to `peer`: at once, unless it has been there before. With a delay of 1 s, it waits 1 s after
   * one visit, 2 s after two, and 4 s after three. The time is always finite, or the message could be stuck.
   */
  earliestReturnMs({ path, arrivedMs }: RoutedMessage, peer: string, nowMs: number): number {
    const visits = path.filter((broker) => broker === peer).length;
    if (visits === 0) return nowMs;
    // An arrival far in the future means that the clock was set back since. The message must not wait for that time.
    if (arrivedMs > nowMs + clockDifferenceMsMax) return nowMs;
    return arrivedMs + Math.min(this.#replayDelay.ms * 2 ** (visits - 1), this.#replayDelay.msMax);
  }

  #takesStatic(link: LinkCapacity, queue: string, bytes: number, nowMs: number): boolean {
    if (!link.isStatic(queue) || link.freeWindow(nowMs) <= 0 || !link.passes(queue, bytes)) return false;
    // After a refusal, the remote queue was full. If it has consumers, the link sends only for their credit, which
    // tells when the queue has room again.
    return !link.hasRefusedLately(queue) || !this.#hasDemand(queue, link.name);
  }

  /**
   * Returns the next link on the way of a topic's message to that broker; undefined: none takes it now.
   *
   * The link of a route is returned even if it is not `isSending`. A route exists only over a connected link, and the
   * caller decides what happens while that link cannot send yet.
   */
  linkTo(message: TopicMessage, broker: string): LinkCapacity | undefined {
    const { destination, bytes } = message;
    const host = hostOf(destination);
    // `brokerRoute` is the general route, or the reply route until the general route arrives. Without either, all
    // topics for that broker wait, so that the topics that already have a route do not overtake the rest.
    const brokerRoute = this.#demand.findAnyRoute(host, broker);
    if (brokerRoute === undefined) return undefined;
    const topicRoutes = this.#demand.routesFor(destination);
    const direct = this.#findPreferredDirectLink(host, brokerRoute, topicRoutes);
    if (direct?.passes(destination, bytes) === true) return direct;

    const topicRoute = topicRoutes.find((found) => found.broker === broker);
    const { link: name, route } = topicRoute ?? brokerRoute;
    const link = this.#links.get(name);
    if (link === undefined) return undefined;
    // The route has crossed all filters on its path. But a general route, or the route of a pattern, may have crossed a
    // filter that stops this topic. So the link's filter and those of the further hops are checked here.
    const isStopped = !link.filter.passes(destination) || !this.#networkLinks.admits(destination, route.path);
    if (isStopped) return this.#findDetour(message, broker);
    if (link.passes(destination, bytes)) return link;
    // The link does not take the message, for example for its size. If the topic has a route, the message stays with
    // that route. Otherwise another link to the same neighbour may take it.
    return topicRoute === undefined ? this.#findParallelLink(message, link) : undefined;
  }

  /**
   * If the broker is a neighbour, returns the direct link to it, provided that the neighbour is still announcing its
   * routes over that link, or that a route of the topic uses the link.
   *
   * This keeps the order of messages. For example, this broker is Paris, and Lyon wants /topic/a. Paris reaches Lyon
   * through Nice, and over a direct link that has just connected:
   *
   * 1. The direct link brings Lyon's reply route, so Paris knows that Lyon is a neighbour.
   * 2. Lyon's route for /topic/a arrives through Nice, and is the topic's only route so far.
   * 3. The direct link brings the shorter route for /topic/a, and at last Lyon's general route.
   *
   * If a message went through Nice after step 2, the messages on the direct link could overtake it after step 3.
   */
  #findPreferredDirectLink(
    host: string,
    { broker, route: brokerRoute }: FoundRoute,
    topicRoutes: readonly FoundRoute[],
  ): LinkCapacity | undefined {
    const replyRoute = this.#demand.findRoute(inHost(host, temporaryDestinationDemand), broker);
    const isNeighbour = replyRoute?.route.path.length === 1;
    if (!isNeighbour) return undefined;
    const { link } = replyRoute;
    // The announcement ends when the general route arrives directly, with a path of one hop.
    const isStillAnnouncing = !isPresence(brokerRoute.destination) || brokerRoute.path.length !== 1;
    if (isStillAnnouncing) return this.#links.get(link);
    const isPreferred = topicRoutes.some((found) => found.broker === broker && found.link === link);
    return isPreferred ? this.#links.get(link) : undefined;
  }

  /** Returns the first link of the shortest chain of links to the broker on which all filters admit the message. */
  #findDetour(message: TopicMessage, broker: string): LinkCapacity | undefined {
    return this.#networkLinks
      .linksTo(message.destination, broker, message.path)
      .map((name) => this.#links.get(name))
      .find((link) => link !== undefined && takesNow(link, message));
  }

  #findParallelLink(message: TopicMessage, { peer }: LinkCapacity): LinkCapacity | undefined {
    return [...this.#links.values()].find((link) => link.peer === peer && takesNow(link, message));
  }
}

/** Also checks `isSending`, because a link that was not found through a route may be down. */
function takesNow(link: LinkCapacity, { destination, bytes }: TopicMessage): boolean {
  return link.isSending && link.passes(destination, bytes);
}
