import { hasWildcard } from '@lockstep/core';
import type {
  ChosenLinkCredit,
  ForwardedMessage,
  LinkChoice,
  OfferedMessage,
  QueueOnLink,
  RemoteConsumer,
  RemoteDemand,
} from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import type { FoundRoute } from '../demand/best-routes.ts';
import { isCollecting, presenceIn } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';
import { unaddressed } from '../protocol/held-lanes.ts';
import type { Link } from '../protocol/link.ts';
import { anySize } from './message-router.ts';
import type { MessageRouter } from './message-router.ts';

/**
 * The distance of a link that takes a queue without demand (`static`). It exceeds that of any demand, so the link gets
 * only what no consumer has capacity for.
 */
const staticDistance = 1000;
/** Of the queues that wait for the same window or pattern, one call of `takeResumed` returns at most this many. */
const resumedPerCallMax = 100;
/** The selector of a consumer that takes all messages. */
const selectsAll = '';

const freeWindow = Symbol('free window');
/** What a queue waits for on a link: the credit of that pattern, or a free window. */
type WaitReason = string | typeof freeWindow;

export interface RemoteQueueDemandParts {
  /** `routesFor` includes the routes of patterns that match a queue. `routesNamed` takes an exact name. */
  readonly demand: NetworkDemand;
  readonly router: MessageRouter;
  /** By name. */
  readonly links: ReadonlyMap<string, Link<ForwardedMessage>>;
  /** False: the link has the same rank as local clients. */
  readonly prefersLocal: (link: string) => boolean;
  /**
   * Whether the log has a lasting statement about the queue here, for example that it collects the messages of topics.
   */
  readonly isDeclared: (queue: string) => boolean;
  readonly now: () => number;
}

/**
 * Answers the dispatcher's questions about links: which of them want a queue's messages, and whether one can take a
 * message now. For that, a link needs *credit* from the receiver for the queue or for a matching pattern, and a free
 * *window*, which is the sender's own limit on unconfirmed messages.
 *
 * A *route* says that a broker wants a queue or pattern, and has the path to that broker. A *lane* is the messages of
 * one destination on a link. After the receiver has refused a message, its lane pauses, and then sends in small rounds.
 *
 * Invariant: if `hasCapacity` was false for a queue, `takeResumed` returns that queue once the link can take its
 * messages. The dispatcher does not ask again by itself.
 *
 * For example, a worker at Lyon subscribes to /queue/jobs.>, so all matching queues share the credit of that pattern:
 *
 * 1. The dispatcher gives a message of /queue/jobs.a to the link. `reserve` takes the last credit.
 * 2. `hasCapacity` is now false for /queue/jobs.a and /queue/jobs.b. Both wait in `#blocked`, under the pattern.
 * 3. Lyon grants more credit. `takeResumed` returns /queue/jobs.b first, because /queue/jobs.a was served last.
 */
export class RemoteQueueDemand implements RemoteDemand {
  readonly #parts: RemoteQueueDemandParts;
  /**
   * The queues that wait, by link and then by what they wait for. Each set is in the order of resumption. No
   * inner map or set is empty.
   *
   * A queue that waits for the credit of its own name needs no entry, because the grant names it (`resume`).
   */
  readonly #blocked = new Map<string, Map<WaitReason, Set<string>>>();
  /** The queue whose message was last offered to each link while its window was open. */
  readonly #lastServed = new Map<string, string>();
  /** What the next `takeResumed` returns. */
  readonly #resumed: QueueOnLink[] = [];

  constructor(parts: RemoteQueueDemandParts) {
    this.#parts = parts;
  }

  consumersFor(queue: string): readonly RemoteConsumer[] {
    const { demand, links } = this.#parts;
    const routes = demand.routesFor(queue);
    // If the queue has exclusive consumers at several brokers, all brokers agree on the one that gets its messages.
    const exclusiveLink = demand.claims.findExclusive(queue)?.link;
    return [...links.values()].flatMap((link): RemoteConsumer[] => {
      const { name, peer, messageBytesMax: bytesMax } = link;
      const behind = routes.filter((found) => found.link === name);
      const isStatic = link.isStatic(queue);
      if (behind.length === 0 && !isStatic) return [];
      const selectors = behind.flatMap(({ route }) => route.want?.selectors ?? [selectsAll]);
      const allCollect = behind.every(({ route }) => isCollecting(route));
      return [
        {
          link: name,
          peer,
          bytesMax,
          brokers: behind.map(({ broker }) => broker),
          selectors: isStatic || selectors.includes(selectsAll) ? null : selectors,
          distance: this.#distanceOf(name, behind, isStatic),
          exclusive: name === exclusiveLink,
          // The queue is bound to topics here and at all these brokers, so each broker has its own copies.
          hasOwnCopies: !isStatic && allCollect && this.#parts.isDeclared(queue),
        },
      ];
    });
  }

  /** `behind`: the queue's routes over the link. */
  #distanceOf(link: string, behind: readonly FoundRoute[], isStatic: boolean): number {
    const ranksLikeLocalClients = behind.length > 0 && !this.#parts.prefersLocal(link);
    if (ranksLikeLocalClients) return 0;
    return isStatic ? staticDistance : Math.min(...behind.map(({ route }) => route.path.length));
  }

  isReachable(broker: string, host: string): boolean {
    // Each broker announces a route for `presenceIn`, whether or not it wants anything.
    return this.#parts.demand.findRoute(presenceIn(host), broker) !== undefined;
  }

  isLinkBusy(broker: string, host: string): boolean {
    return this.#linkTowards(broker, host)?.isBusy(this.#parts.now()) === true;
  }

  /** Whether the topic's message could leave for the broker now, ahead of other topics that were refused lately. */
  canOvertakeRefused(topic: string, broker: string): boolean {
    const link = this.#linkTowards(broker, hostOf(topic));
    if (link === undefined || !link.lanes.hasLanesOf(broker)) return false;
    return !link.lanes.hasRefusedLately(topic, broker) && hasFreeWindow(link, this.#parts.now());
  }

  /** After false, the queue waits for the window if that is full, and otherwise for credit. */
  hasCapacity(queue: string, name: string): boolean {
    const { router, links, now } = this.#parts;
    const link = links.get(name);
    const nowMs = now();
    if (link === undefined) return false;
    if (!hasFreeWindow(link, nowMs)) {
      this.#block(name, freeWindow, queue);
      return false;
    }
    if (router.hasCapacity(queue, link, nowMs)) return true;
    // If the link stops the queue itself, by its filter or because the lane pauses, more credit would not help.
    if (link.passes(queue, anySize)) this.#blockForPatterns(name, queue);
    return false;
  }

  /** True if messages of the queue wait for the link's window. */
  waitsForLink(queue: string, link: string): boolean {
    return this.#blocked.get(link)?.get(freeWindow)?.has(queue) === true;
  }

  /** True if any queue waits for the link's window. */
  isAwaited(link: string): boolean {
    return this.#blocked.get(link)?.has(freeWindow) === true;
  }

  /** The link may have credit for the queue again. */
  resume(queue: string, link: string): void {
    this.#resumed.push([queue, link]);
  }

  /** Returns queues for which links may have capacity again. If there are any, call it again in the next turn. */
  takeResumed(): readonly QueueOnLink[] {
    for (const [name, byReason] of this.#blocked) {
      const link = this.#parts.links.get(name);
      for (const [reason, queues] of byReason) {
        const isObsolete = link === undefined || this.#hasDemandEnded(reason);
        if (!isObsolete && isAvailable(link, reason, this.#parts.now())) this.#resumeSome(name, queues);
        if (isObsolete || queues.size === 0) byReason.delete(reason);
      }
      if (byReason.size === 0) this.#blocked.delete(name);
    }
    return this.#resumed.splice(0);
  }

  choose(message: OfferedMessage, name: string): LinkChoice {
    const link = this.#parts.links.get(name);
    const nowMs = this.#parts.now();
    if (link?.window.isOpen !== true) return null;
    this.#lastServed.set(name, message.destination);
    return this.#parts.router.routeQueueMessage(message, link, nowMs);
  }

  /** Whether the link would take the message if it had credit. A route without `selectors` wants all messages. */
  isWantedBehind({ destination, bytes, selects }: OfferedMessage, name: string): boolean {
    const { demand, links } = this.#parts;
    if (links.get(name)?.passes(destination, bytes) !== true) return false;
    return demand
      .routesFor(destination)
      .some(({ link, route }) => link === name && route.want?.selectors?.some(selects) !== false);
  }

  reserve({ link: name, creditKey }: ChosenLinkCredit, destination: string, bytes: number): void {
    const link = this.#parts.links.get(name)!;
    const nowMs = this.#parts.now();
    // A message counts against the credit, the window, and the round of its lane if that is recovering from a refusal.
    // `unaddressed`: unlike a topic's message, a queue's message names no receiving broker.
    link.reserve(creditKey, bytes, nowMs);
    link.window.reserve(bytes, nowMs);
    link.lanes.spend(destination, unaddressed);
  }

  returnCredit({ link: name, creditKey }: ChosenLinkCredit): void {
    const link = this.#parts.links.get(name);
    link?.cancelReservation(creditKey);
    link?.window.cancelReservation();
    if (creditKey !== null) this.resume(creditKey, name);
  }

  #linkTowards(broker: string, host: string): Link<ForwardedMessage> | undefined {
    const { demand, links } = this.#parts;
    const route = demand.findAnyRoute(host, broker);
    return route && links.get(route.link);
  }

  /** Whether the queues wait for the credit of a pattern that nobody wants any more. */
  #hasDemandEnded(reason: WaitReason): boolean {
    return reason !== freeWindow && this.#parts.demand.routesNamed(reason).length === 0;
  }

  /** Lets the queue wait for the credit of each pattern behind the link that matches it. */
  #blockForPatterns(link: string, queue: string): void {
    for (const { link: via, route } of this.#parts.demand.routesFor(queue))
      if (via === link && hasWildcard(route.destination)) this.#block(link, route.destination, queue);
  }

  #block(link: string, reason: WaitReason, queue: string): void {
    const byReason = this.#blocked.getOrInsertComputed(link, () => new Map());
    byReason.getOrInsertComputed(reason, () => new Set()).add(queue);
  }

  #resumeSome(link: string, queues: Set<string>): void {
    // The first queue may use all the capacity, so the queue that was served last goes to the back.
    const last = this.#lastServed.get(link);
    if (last !== undefined && queues.delete(last)) queues.add(last);
    let count = 0;
    for (const queue of queues) {
      if (count++ === resumedPerCallMax) return;
      queues.delete(queue);
      this.resume(queue, link);
    }
  }
}

/** The window limits both the bytes and the number of messages. */
function hasFreeWindow(link: Link<ForwardedMessage>, nowMs: number): boolean {
  return link.window.isOpen && link.freeWindow(nowMs) > 0;
}

/** A pattern's credit counts as available only while the window is free too. */
function isAvailable(link: Link<ForwardedMessage>, reason: WaitReason, nowMs: number): boolean {
  if (reason === freeWindow) return hasFreeWindow(link, nowMs);
  return link.window.isOpen && link.capacityFor(reason, nowMs) > 0;
}
