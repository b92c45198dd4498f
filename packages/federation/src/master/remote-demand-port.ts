import { hasWildcard } from '@lockstep/core';
import type {
  ChosenLinkCredit,
  ForwardedMessage,
  OfferedMessage,
  QueueOnLink,
  RemoteConsumer,
  RemoteDemandSource,
} from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import { isCollecting, presenceIn } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';
import { unaddressed } from '../link/held-lanes.ts';
import type { Link } from '../link/link.ts';
import type { MessageRouter } from '../routing/message-router.ts';

/** Greatest difference expected between the clocks of two masters. */
const clockDifferenceMsMax = 60_000;
/**
 * The distance of a static link. It exceeds that of any demand, so the link gets only what no consumer has capacity
 * for.
 */
const staticDistance = 1000;
/** Queues that are resumed in one turn, of all that wait for the same link or pattern. */
const resumedPerTurnMax = 100;
/** In place of a pattern: the queues that wait because the link as a whole is busy. */
const wholeLink = '';

export interface RemoteDemandParts {
  readonly demand: NetworkDemand;
  readonly router: MessageRouter;
  readonly links: ReadonlyMap<string, Link<ForwardedMessage>>;
  /** False: the link has the same rank as local clients. */
  readonly prefersLocal: (link: string) => boolean;
  /** See `LocalDemandPort.isDeclared`. */
  readonly isDeclared: (queue: string) => boolean;
  readonly now: () => number;
}

/** Tells the dispatcher about other brokers' demand for this broker's messages, and when links have credit again. */
export class RemoteDemandPort implements RemoteDemandSource {
  readonly #parts: RemoteDemandParts;
  /**
   * Queues that wait for capacity that they share with others, by link and pattern. Queues that wait for their own
   * credit need no entry, because its grant names them.
   */
  readonly #blocked = new Map<string, Map<string, Set<string>>>();
  /** The queue that each link has served last. */
  readonly #lastServed = new Map<string, string>();
  #resumed: QueueOnLink[] = [];

  constructor(parts: RemoteDemandParts) {
    this.#parts = parts;
  }

  consumersFor(queue: string): readonly RemoteConsumer[] {
    const { demand, links, prefersLocal, isDeclared } = this.#parts;
    const routes = demand.routesFor(queue);
    const exclusiveLink = demand.claims.findExclusive(queue)?.link;
    return [...links.values()].flatMap((link): RemoteConsumer[] => {
      const { name, peer, messageBytesMax: bytesMax } = link;
      const behind = routes.filter((found) => found.link === name);
      const isStatic = link.isStatic(queue);
      if (behind.length === 0 && !isStatic) return [];
      const selectors = behind.flatMap(({ route }) => route.want?.selectors ?? ['']);
      const hops = isStatic ? staticDistance : Math.min(...behind.map(({ route }) => route.path.length));
      return [
        {
          link: name,
          peer,
          bytesMax,
          brokers: behind.map(({ broker }) => broker),
          selectors: isStatic || selectors.includes('') ? null : selectors,
          distance: behind.length > 0 && !prefersLocal(name) ? 0 : hops,
          exclusive: name === exclusiveLink,
          hasOwnCopies: !isStatic && behind.every(({ route }) => isCollecting(route)) && isDeclared(queue),
        },
      ];
    });
  }

  isReachable(broker: string, host: string): boolean {
    return this.#parts.demand.findRoute(presenceIn(host), broker) !== undefined;
  }

  isLineBusy(broker: string, host: string): boolean {
    const { demand, links, now } = this.#parts;
    return links.get(demand.findAnyRoute(host, broker)?.link ?? '')?.isBusy(now()) === true;
  }

  passesRefused(topic: string, broker: string): boolean {
    const { demand, links, now } = this.#parts;
    const link = links.get(demand.findAnyRoute(hostOf(topic), broker)?.link ?? '');
    if (link === undefined || !link.lanes.hasLanesOf(broker)) return false;
    return !link.lanes.hasRefusedLately(topic, broker) && canTake(link, wholeLink, now());
  }

  hasCapacity(queue: string, name: string): boolean {
    const { demand, router, links, now } = this.#parts;
    const [link, nowMs] = [links.get(name), now()];
    if (link === undefined) return false;
    if (!canTake(link, wholeLink, nowMs)) this.#block(name, wholeLink, queue);
    else if (router.hasCapacity(queue, link, nowMs)) return true;
    else if (link.passes(queue, 0))
      for (const { link: via, route } of demand.routesFor(queue))
        if (via === name && hasWildcard(route.destination)) this.#block(name, route.destination, queue);
    return false;
  }

  /** True if messages of the queue wait because the link is busy. */
  waitsForLink(queue: string, link: string): boolean {
    return this.#blocked.get(link)?.get(wholeLink)?.has(queue) === true;
  }

  /** True if any queue waits because the link is busy. */
  isAwaited(link: string): boolean {
    return this.#blocked.get(link)?.has(wholeLink) === true;
  }

  /** The link may have credit for the queue again. */
  resume(queue: string, link: string): void {
    this.#resumed.push([queue, link]);
  }

  /** Returns queues for which links may have credit again. If there are any, call it again in the next turn. */
  takeResumed(): readonly QueueOnLink[] {
    for (const [name, byPattern] of this.#blocked) {
      const link = this.#parts.links.get(name);
      for (const [pattern, queues] of byPattern) {
        const isOver =
          link === undefined || (pattern !== wholeLink && this.#parts.demand.routesNamed(pattern).length === 0);
        if (!isOver && canTake(link, pattern, this.#parts.now())) this.#resumeSome(name, queues);
        if (isOver || queues.size === 0) byPattern.delete(pattern);
      }
      if (byPattern.size === 0) this.#blocked.delete(name);
    }
    return this.#resumed.splice(0);
  }

  choose(message: OfferedMessage, name: string): ChosenLinkCredit | number | null {
    const [link, nowMs] = [this.#parts.links.get(name), this.#parts.now()];
    if (link?.window.isOpen !== true) return null;
    // An arrival time far in the future means that the broker's clock has been set back since. Such a message counts as
    // old.
    const offered = message.arrivedMs > nowMs + clockDifferenceMsMax ? { ...message, arrivedMs: -Infinity } : message;
    this.#lastServed.set(name, message.destination);
    return this.#parts.router.routeQueueMessage(offered, link, nowMs);
  }

  isWantedBehind({ destination, bytes, selects }: OfferedMessage, name: string): boolean {
    const { demand, links } = this.#parts;
    if (links.get(name)?.passes(destination, bytes) !== true) return false;
    return demand
      .routesFor(destination)
      .some(({ link, route }) => link === name && route.want?.selectors?.some(selects) !== false);
  }

  reserve({ link: name, creditKey }: ChosenLinkCredit, destination: string, bytes: number): void {
    const [link, nowMs] = [this.#parts.links.get(name)!, this.#parts.now()];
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

  #block(link: string, pattern: string, queue: string): void {
    const byPattern = this.#blocked.get(link) ?? new Map<string, Set<string>>();
    this.#blocked.set(link, byPattern.set(pattern, (byPattern.get(pattern) ?? new Set<string>()).add(queue)));
  }

  #resumeSome(link: string, queues: Set<string>): void {
    // The first queue may use all the capacity, so they take turns.
    const last = this.#lastServed.get(link);
    if (last !== undefined && queues.delete(last)) queues.add(last);
    let count = 0;
    for (const queue of queues) {
      if (count++ === resumedPerTurnMax) return;
      queues.delete(queue);
      this.resume(queue, link);
    }
  }
}

function canTake(link: Link<ForwardedMessage>, pattern: string, nowMs: number): boolean {
  return link.window.isOpen && (pattern === wholeLink ? link.freeWindow(nowMs) : link.capacityFor(pattern, nowMs)) > 0;
}
