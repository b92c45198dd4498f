import type { ChosenLinkCredit, LinkDropCause, LinkFilter, NetworkLinks, OfferedMessage } from '@lockstep/core';
import { hostOf, inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import { isPresence, isRouteAround, isTaking } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';

/** Greatest difference expected between the clocks of two masters. */
const clockDifferenceMsMax = 60_000;

/**
 * The state of a link that routing depends on. A link's *capacity* for a destination is the number of messages that it
 * can take now, like that of a consumer. It is the smaller of its credit (`LinkCredit`) and its free window
 * (`SendWindow`), the sender's own limit on unconfirmed messages.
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
   * `backlog`: messages that wait here because the line is busy; null: none do.
   */
  forwardableFor(destination: string, backlog: number | null): number;
  /** Messages that the link can take now, regardless of the credit for their destinations. */
  freeWindow(nowMs: number): number;
  /** Whether the link takes messages of that queue without demand. */
  isStatic(queue: string): boolean;
  /** Whether the remote broker has refused a message of that queue within the last minute. */
  hasRefusedLately(queue: string): boolean;
  /**
   * Whether a message may use the link at all, even for a pattern. It must pass `filter` and the link's limit on its
   * size; with `bytes` 0, only the destination counts. A queue's message may not use the link while the link pauses
   * that queue after a refusal.
   */
  passes(destination: string, bytes: number): boolean;
}

type RoutedMessage = Omit<OfferedMessage, 'selects'>;

export interface ReplayDelay {
  /**
   * How long a message waits here before it returns to a broker that it has passed. The time doubles with each visit.
   */
  readonly ms: number;
  readonly msMax: number;
}

/**
 * Chooses the link for a message. It keeps no state, and reads the *routes* that neighbours have announced: which
 * broker wants which destination, and over which path. A broker's *general route*, or *presence*, only says how it can
 * be reached.
 *
 * - A queue's message goes to any one consumer. The dispatcher picks a link, and `routeQueueMessage` says whether that
 *   link has *credit*, the receiver's permission to send. A *static* link takes a queue without demand or credit.
 * - A topic's message names its brokers, and `linkTo` finds the next link towards each.
 *
 * For example, a message has come from Lyon, and its consumer here leaves. If Lyon has a consumer again, the message
 * may go back after `ReplayDelay.ms`, and after twice that time on its next visit. Invariant: no message circles
 * without a pause, and none is barred for good from a broker with demand.
 */
export class MessageRouter {
  /**
   * `routesFor` returns each broker's best route for a destination, including those of patterns. `routesNamed` and
   * `findRoute` take the exact name. A route's `path` runs from the neighbour to the broker with the demand.
   */
  readonly #demand: NetworkDemand;
  readonly #links: ReadonlyMap<string, LinkCapacity>;
  readonly #replayDelay: ReplayDelay;
  /**
   * The links of all brokers with their filters, whether they are up or down. `admits` checks the filters on a path
   * beyond its first hop. `linksTo` returns this broker's links that begin a *way*, a chain of links, on which all
   * filters admit the destination, the shortest way first.
   */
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
   * Decides whether the link takes a queue's message, and returns the credit that the message uses. That is the credit
   * of the nearest demand behind the link; among equally near demands, the largest credit.
   *
   * The result is a number if the message has already passed the link's peer, and may return there only at that time.
   * It is null if the link does not take the message.
   */
  routeQueueMessage(message: OfferedMessage, link: LinkCapacity, nowMs: number): ChosenLinkCredit | number | null {
    const { destination, bytes, path, selects } = message;
    if (!link.passes(destination, bytes)) return null;
    let best: { readonly creditKey: string; readonly hops: number; readonly capacity: number } | null = null;
    for (const { link: name, route } of this.#demand.routesFor(destination)) {
      // `isTaking` is false while the queue is paused there, or its last workers are shutting down.
      if (name !== link.name || !isTaking(route) || route.want?.selectors?.some(selects) === false) continue;
      const hops = route.path.length;
      const capacity = link.capacityFor(route.destination, nowMs);
      if (capacity > 0 && (best === null || hops < best.hops || (hops === best.hops && capacity > best.capacity)))
        best = { creditKey: route.destination, hops, capacity };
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
   * Whether messages of that queue that are bound to the link are still wanted there. If not, the link takes them back
   * when it reconnects.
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
        return link.passes(queue, 0);
    return this.#takesStatic(link, queue, 0, nowMs);
  }

  /** Why a topic message that cannot wait does not reach that broker. */
  findDropCause(message: RoutedMessage, broker: string): LinkDropCause {
    if (this.#demand.findAnyRoute(hostOf(message.destination), broker) === undefined) return 'link-down';
    const link = this.linkTo(message, broker);
    if (link === undefined) return 'link-refused';
    // If the route leads back to a broker that the message has passed, a link further on has failed.
    return link.isSending && !message.path.includes(link.peer) ? 'link-full' : 'link-down';
  }

  /**
   * How many messages that arrive from `from`, the remote broker of a link, could continue over other links because of
   * demand for `destination`. Together with the capacity of local consumers, this is the credit for that broker.
   * `backlogAt`: see `LinkCapacity.forwardableFor`.
   */
  forwardableFor(destination: string, from: string, backlogAt: (link: string) => number | null = () => null): number {
    let forwardable = 0;
    const counted = new Set<string>();
    for (const { link: name, route } of this.#demand.routesNamed(destination)) {
      const link = this.#links.get(name);
      // `isRouteAround`: the path avoids `from`, so the messages would not go back there.
      if (link === undefined || counted.has(name) || !isRouteAround(route.path, from)) continue;
      if (!isTaking(route) || !link.passes(destination, 0)) continue;
      counted.add(name);
      forwardable += link.forwardableFor(route.destination, backlogAt(name));
    }
    return forwardable;
  }

  /**
   * When a message may go to that broker, even if it has been there. The time is always finite: a message that could
   * never return would be stuck.
   */
  earliestReturnMs({ path, arrivedMs }: RoutedMessage, peer: string, nowMs: number): number {
    const visits = path.filter((broker) => broker === peer).length;
    if (visits === 0) return nowMs;
    // An arrival far in the future means that the broker's time has moved back since. Such a message counts as old.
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
   * Routes arrive over a new link in this order, possibly in several parts:
   *
   * - First comes each broker's route for replies, its demand for temporary destinations.
   * - Then come the remaining routes, broker by broker, with each broker's general route as its last. The neighbour's
   *   own routes follow those that it passes on, so its demand for a topic may arrive sooner over a detour.
   *
   * Guarantee: a neighbour's messages do not begin on a detour only because its announcement is incomplete. Later
   * messages on the direct link would overtake them. From its route for replies until its general route, the direct
   * link therefore gets all messages that it passes.
   *
   * The order of preference is:
   *
   * 1. The direct link to a neighbour, if the topic's route uses it or the neighbour is still announcing over it.
   * 2. The link of the topic's route, or of the general route if the topic has none.
   * 3. If a filter on the route of case 2 stops the topic: the shortest detour that takes the message.
   * 4. If the link of case 2 does not pass the message for another reason, and the topic has no route: a parallel link
   *    to the same neighbour.
   *
   * Cases 1 and 2 do not check `isSending`. A route exists only over a connected link, and the caller decides what
   * happens while that link cannot send yet. Cases 3 and 4 choose among links that may be down, so they check it.
   */
  linkTo({ destination, bytes, path }: RoutedMessage, broker: string): LinkCapacity | undefined {
    const host = hostOf(destination);
    // The general route, or the route for replies while that is missing. Without either, all of the broker's topics
    // wait, so that those which have a route do not overtake the others.
    const general = this.#demand.findAnyRoute(host, broker);
    if (general === undefined) return undefined;
    const routes = this.#demand.routesFor(destination);
    const forReplies = this.#demand.findRoute(inHost(host, temporaryDestinationDemand), broker);
    // A path of one broker shows that the broker is a neighbour.
    const direct = forReplies?.route.path.length === 1 ? this.#links.get(forReplies.link) : undefined;
    if (direct !== undefined) {
      // The direct link has not brought the general route yet: `general` is a detour, or only the route for replies.
      const isAnnouncing = general.route.path.length > 1 || !isPresence(general.route.destination);
      const isPreferred = isAnnouncing || routes.some((found) => found.broker === broker && found.link === direct.name);
      if (isPreferred && direct.passes(destination, bytes)) return direct;
    }
    const topicRoute = routes.find((found) => found.broker === broker);
    const { link: name, route } = topicRoute ?? general;
    const link = this.#links.get(name);
    if (link === undefined) return undefined;
    const takes = (other?: LinkCapacity): boolean => other?.isSending === true && other.passes(destination, bytes);
    // General routes and those of patterns can pass a filter that stops this topic.
    if (!link.filter.passes(destination) || !this.#networkLinks.admits(destination, route.path)) {
      const detours = this.#networkLinks.linksTo(destination, broker, path);
      return detours.map((one) => this.#links.get(one)).find(takes);
    }
    if (link.passes(destination, bytes)) return link;
    // The link does not take the message, for example for its size. Without a route of the topic itself, a parallel
    // link to the same neighbour may.
    return topicRoute ? undefined : [...this.#links.values()].find((other) => other.peer === link.peer && takes(other));
  }
}
