/*
 * Answers questions about links, mostly for operators. Nothing here changes any state.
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
import { idInHost, isHostedId, isOtherProduct, seriesInHost, seriesWithoutHost } from '@lockstep/core';
import type { ForwardedMessage, LinkedBroker, LinkList, LocalBroker, NetworkLinks, SeriesId } from '@lockstep/core';
import { bareName, defaultHost, hostMarkOf, hostOf, isForwardQueue } from '@lockstep/kernel';

import { countDurable } from './backlogs.ts';
import type { FurtherLink, LinkRefusal, RemoteCapacity } from './broker-links.ts';
import { isCollecting, isTaking } from './demand/demand-route.ts';
import type { NetworkDemand } from './demand/network-demand.ts';
import type { LinkDetails, LinkStore } from './protocol/link-types.ts';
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
 * Returns this broker's name for the link over which a series arrives. It applies only to links that other brokers
 * open. Such a name is *hosted*, which means that it ends with `@` and its virtual host, only if a link of another host
 * had the plain name first, so both forms are tried.
 */
export function linkOfReceived(local: LocalBroker, id: SeriesId, isKnown: (link: string) => boolean): string {
  const hosted = isHostedId(id.link) ? incomingLinkName(id) : idInHost(incomingLinkName(id), defaultHost);
  return isKnown(hosted) || local.state.seriesOf(hosted) !== null ? hosted : incomingLinkName(seriesWithoutHost(id));
}

/**
 * The series that arrive over links that other brokers open. A series has its sender's name for the link, so a name
 * with the separator means that this broker has opened the link. Series that have ended, and those from a product other
 * than Lockstep, are left out.
 */
function incomingSeries(local: LocalBroker): readonly SeriesId[] {
  return local.state
    .receivedProgress()
    .filter(({ id, ended }) => !ended && !isIncomingLink(id.link) && !isOtherProduct(id.broker))
    .map(({ id }) => id);
}

/**
 * Whether the link can be a way around a filter. It cannot if it is the only link of its virtual host, or if it leads
 * to another product.
 */
function canBeDetour(local: LocalBroker, { name, host, exits }: LinkList): boolean {
  const { peer } = exits[0]!;
  if (isOtherProduct(peer)) return false;
  return (
    local.forwards.networkLinks.own.some((other) => other.host === host && other.name !== name) ||
    // Another broker's link may be known only by its series. The last comparison tests that the series is of `host`.
    incomingSeries(local).some((id) => id.broker !== peer && seriesInHost(seriesWithoutHost(id), host).link === id.link)
  );
}

/** Whether the link can be a way around a filter that this broker knows. */
export function affectsFilters(local: LocalBroker, link: string): boolean {
  const list = local.forwards.networkLinks.ofLink(link);
  return list !== undefined && local.forwards.networkLinks.hasFilters(list.host) && canBeDetour(local, list);
}

/**
 * Whether the release of a removed link could lose or repeat a message if the link returns. A *release* ends its
 * series, and deletes the link from `NetworkLinks`. This broker then knows neither the way over that link nor the
 * link's filter. If another link with a narrower filter is added, messages that wait for the removed link count as
 * stopped on every way, and are dropped. And messages that the removed link's own filter stops would fill the *forward
 * queues*, in which topic messages wait for other brokers.
 *
 * So the link is needed if it can be a detour, if messages are bound to it or about to be, or if a broker behind it has
 * a forward queue or a durable *interest*, the log's note that it wants a topic.
 */
export function isStillNeeded(local: LocalBroker, list: LinkList): boolean {
  if (
    canBeDetour(local, list) ||
    (local.state.seriesOf(list.name)?.size ?? 0) > 0 ||
    local.proposer.isSeriesChanging(list.name)
  )
    return true;
  const isBehind = (broker: string, host: string): boolean =>
    local.forwards.networkLinks.allLinksTo(broker, host).includes(list.name);
  return (
    local.forwards.queues().some(({ broker, host }) => isBehind(broker, host)) ||
    local.state.interests.groups().some((group) => isBehind(group.broker, group.host) && countDurable(group) > 0)
  );
}

/**
 * Lists the links that the log knows, but that have not been added in this mastership. These are the links of other
 * brokers that have not connected yet, and removed links. A removed link is listed only if messages are bound to it, or
 * if it is still in `NetworkLinks` and its virtual host has filters. `sinceMs`: when the mastership began.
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
    // The own link towards each broker, the nearest brokers first.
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
 * Lists the brokers that take messages of the queue, and how many each takes now. A forward queue has at most one, the
 * broker in its name. Any other queue has the brokers that have announced demand for it, and then its static links. A
 * link that waits after a refusal has no room. `isDeclared`: the log here states, for example, that the queue collects
 * the messages of a topic.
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
    const link = links.get(demand.findAnyRoute(hostOf(queue), broker)?.link ?? '');
    if (link === undefined) return [];
    return [capacityOver(link.name, broker, link.window.isOpen ? link.freeWindow(nowMs) : 0, false)];
  }
  // If the queue is declared here and collects topics there, that broker has its own copies of the topics' messages.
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

/**
 * The part of a `LinkStore` about the remote broker, whose id counts only within the link's virtual host. A broker's
 * *incarnation* rises when it loses data. `since[0]` is the incarnation in which it has asked for a topic. A *twin* is
 * a second broker with the same id.
 *
 * - `receiverOf` returns the broker as the link's series records it, with a mark for any host but the default.
 * - `latestIncarnation` returns the highest one that the link's series or the broker's interests have; 0: none.
 * - `isTwin` tells whether another link of the host is connected to that id with another incarnation.
 */
export function peerStore(
  local: LocalBroker,
  links: Links,
  link: string,
  hostOfLink: (link: string) => string,
): Pick<LinkStore<ForwardedMessage>, 'receiverOf' | 'latestIncarnation' | 'isTwin'> {
  const host = hostOfLink(link);
  const isRival = ({ name }: { name: string }): boolean => name !== link && hostOfLink(name) === host;
  return {
    receiverOf: ({ broker, incarnation }) =>
      host !== defaultHost ? { broker, incarnation, hostMark: hostMarkOf(host) } : { broker, incarnation },
    latestIncarnation: ({ broker, hostMark }: LinkedBroker) => {
      const peer = local.state.seriesOf(link)?.peer;
      let latest = peer?.broker === broker && peer.hostMark === hostMark ? peer.incarnation : 0;
      const group = local.state.interests.groups().find((one) => one.broker === broker && one.host === host);
      for (const { since } of group?.byDestination.values() ?? []) latest = Math.max(latest, since[0]);
      return latest;
    },
    isTwin: ({ broker, incarnation }) =>
      [...links.values()].some(
        (other) => other.peer === broker && other.peerIncarnation !== incarnation && isRival(other),
      ),
  };
}
