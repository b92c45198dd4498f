/*
 * Names the links, and describes them for operators. Nothing here changes any state.
 *
 * The log knows a link in three ways, also while it is down or after its removal from the settings:
 *
 * - It has a *series*: the numbers of the messages that this broker sends. Those without an answer are *bound*.
 * - It has brought a series of the other broker.
 * - `NetworkLinks` has a `LinkList` with its peer and its *filter*, which limits the destinations that may use the
 *   link. The list of one of this broker's links has exactly one element in `exits`.
 *
 * For example, Lyon opens its link `hub` to this broker, where it is called `lyon/hub`. After a fail-over here, the new
 * master has no such link until Lyon connects again, and `absentLinks` lists it from the log.
 */
import { idInHost, isHostedId, isOtherProduct, seriesWithoutHost } from '@lockstep/core';
import type { ForwardedMessage, LocalBroker, NetworkLinks, SeriesId } from '@lockstep/core';
import { bareName, defaultHost, hostOf, isForwardQueue } from '@lockstep/kernel';

import type { FurtherLink, LinkRefusal, RemoteCapacity } from './broker-links.ts';
import { isCollecting, isTaking } from './demand/demand-route.ts';
import type { NetworkDemand } from './demand/network-demand.ts';
import type { LinkDetails } from './protocol/link-types.ts';
import type { Link } from './protocol/link.ts';

/** Part of the names of links that other brokers open: `<broker id>/<its name for the link>`. */
const separator = '/';

/**
 * Returns the name of a link that another broker opens. It includes the broker's id, because many may use the same
 * name.
 */
export function incomingLinkName({ broker, link }: { readonly broker: string; readonly link: string }): string {
  return `${broker}${separator}${link}`;
}

/** Whether another broker opens the link of that name. */
export function isIncomingLink(name: string): boolean {
  return name.includes(separator);
}

/**
 * Returns this broker's name for the link over which a series arrives, if another broker opens that link. The name is
 * usually plain, such as `lyon/hub`. It is *hosted*, such as `lyon/hub@shop`, if a link of another virtual host had the
 * plain name first. `isKnown`: whether this master has added a link of that name.
 */
export function linkOfReceived(local: LocalBroker, id: SeriesId, isKnown: (link: string) => boolean): string {
  const plain = incomingLinkName(seriesWithoutHost(id));
  // `id.link` already names the virtual host (`hub@shop`), unless that is the default host.
  const hosted = isHostedId(id.link) ? incomingLinkName(id) : idInHost(plain, defaultHost);
  const usesHostedName = isKnown(hosted) || local.state.seriesOf(hosted) !== null;
  return usesHostedName ? hosted : plain;
}

/**
 * The series that arrive over links that other brokers open. `id.link` is the sender's name for the link. If that name
 * is an incoming one from the sender's view, this broker has opened the link, and the series is left out. So are series
 * that have ended, and those from other products.
 */
export function incomingSeries(local: LocalBroker): readonly SeriesId[] {
  return local.state
    .receivedProgress()
    .filter(({ id, ended }) => !ended && !isIncomingLink(id.link) && !isOtherProduct(id.broker))
    .map(({ id }) => id);
}

/**
 * Lists the links that the log knows, but that this master has not added. These are the links of other
 * brokers that have not connected yet, and removed links. A removed link is listed only if messages are bound to it, or
 * if it is still in `NetworkLinks` and its virtual host has filters. `sinceMs`: when this node became the master.
 */
export function absentLinks(
  local: LocalBroker,
  isKnown: (link: string) => boolean,
  sinceMs: number,
): readonly LinkDetails[] {
  const names = new Set<string>();
  for (const name of local.state.bound.keys())
    if (isIncomingLink(name) || (local.state.seriesOf(name)?.size ?? 0) > 0) names.add(name);
  for (const { name, host } of local.forwards.networkLinks.own)
    if (local.forwards.networkLinks.hasFilters(host)) names.add(name);
  for (const id of incomingSeries(local)) names.add(linkOfReceived(local, id, isKnown));
  return [...names]
    .filter((name) => !isKnown(name))
    .map((name) => {
      const series = local.state.seriesOf(name);
      const list = local.forwards.networkLinks.ofLink(name);
      // With neither a series nor a list, it is another broker's link, whose name begins with that broker's id.
      const peer = series?.peer.broker ?? list?.exits[0]!.peer ?? name.slice(0, name.indexOf(separator));
      return {
        name,
        state: 'waiting',
        peer,
        downSinceMs: sinceMs,
        lastError: null,
        bound: series?.size ?? 0,
        handedOver: 0,
        taken: 0,
      };
    });
}

/**
 * Returns the links between other brokers, as these have last announced them. Each is listed once, under the name of
 * the own link that begins the shortest way to it.
 */
export function findFurtherLinks(networkLinks: NetworkLinks): ReadonlyMap<string, readonly FurtherLink[]> {
  const found = new Map(networkLinks.own.map(({ name }): [string, FurtherLink[]] => [name, []]));
  for (const host of new Set(networkLinks.own.map((one) => one.host))) {
    // A breadth-first search. `reached` has the own link towards each broker, and grows while the loop below reads it.
    const reached = new Map<string, string>();
    for (const { name, exits } of networkLinks.own.filter((one) => one.host === host))
      for (const { peer } of exits) reached.set(peer, name);
    const listed = new Set<string>();
    for (const [from, link] of reached)
      for (const { peer: to } of networkLinks.ofBroker(from, host)?.exits ?? []) {
        if (!reached.has(to)) reached.set(to, link);
        const ends = [from, to].toSorted().join();
        if (!listed.has(ends)) found.get(link)!.push({ from, to });
        listed.add(ends);
      }
  }
  return found;
}

type Links = ReadonlyMap<string, Link<ForwardedMessage>>;

/**
 * Lists the brokers that take messages of the queue, and how many each takes now (`room`).
 *
 * - A *forward queue* has the topic messages for the broker in its name, so only that broker is listed.
 * - Any other queue lists the brokers that have announced demand for it, and then its static links.
 *
 * A link that waits after a refusal has no room. `isDeclared`: this broker's log states, for example, that the
 * queue is bound to topics.
 */
export function remoteCapacityFor(
  queue: string,
  isDeclared: boolean,
  demand: NetworkDemand,
  links: Links,
  nowMs: number,
): readonly RemoteCapacity[] {
  const capacityOver = (link: string, broker: string, room: number, isStatic: boolean): RemoteCapacity => {
    const refusal = links
      .get(link)
      ?.lanes.list(nowMs)
      .find(({ destination }) => destination === queue);
    const messageBytesMax = links.get(link)?.messageBytesMax ?? Infinity;
    const limit = messageBytesMax !== Infinity && { messageBytesMax };
    if (refusal === undefined) return { link, broker, room, isStatic, refusedForMs: null, ...limit };
    return { link, broker, room: 0, isStatic, refusedForMs: Math.max(0, refusal.retryMs - nowMs) };
  };
  if (isForwardQueue(queue)) {
    const broker = bareName(queue);
    const route = demand.findAnyRoute(hostOf(queue), broker);
    const link = route && links.get(route.link);
    if (link === undefined) return [];
    return [capacityOver(link.name, broker, link.window.isOpen ? link.freeWindow(nowMs) : 0, false)];
  }
  // A declared queue sends nothing to a broker where that queue is bound to topics (`isCollecting`), because that
  // broker gets its own copies of the topics' messages.
  const routes = demand.routesFor(queue).filter(({ route }) => !isDeclared || !isCollecting(route));
  const wanted = routes.map(({ link, broker, route }) => ({
    ...capacityOver(link, broker, links.get(link)?.capacityFor(route.destination, nowMs) ?? 0, false),
    ...(route.want?.selectors && { selectors: route.want.selectors }),
    ...(!isTaking(route) && { room: 0, isPaused: true }),
  }));
  // A *static* link takes the queue although no consumer behind it has asked for the messages.
  const statics = [...links.values()]
    .filter((link) => link.isStatic(queue))
    .map((link) => capacityOver(link.name, link.details.peer ?? '', link.freeWindow(nowMs), true));
  return [...wanted, ...statics];
}

/** Lists the *lanes*, the messages of one destination on a link, that wait because the linked broker refuses them. */
export function linkRefusals(links: Links, nowMs: number): readonly LinkRefusal[] {
  return [...links.values()].flatMap((link) =>
    link.lanes.list(nowMs).map((refusal) => ({ ...refusal, link: link.name, broker: link.details.peer ?? '' })),
  );
}
