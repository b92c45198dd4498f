/*
 * Learns the network's links and their filters (`NetworkLinks`) from what neighbours announce. A *filter* limits the
 * destinations that may use a link. Each broker announces a *general route*, or *presence*: it says that the broker can
 * be reached, has the path to it, and lists its links.
 *
 * For example, the link `hub` brings Lyon's general route with the path [paris, lyon]. This broker notes that `hub`
 * leads to Paris, and the links that Lyon lists. If Paris has listed none, a link from Paris to Lyon is *inferred* from
 * the path, without a filter.
 */
import { passAll } from '@lockstep/core';
import type { LinkFilter, MasterForwards, RemoteInterest } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import { presenceIn } from '../demand/demand-route.ts';
import type { DemandAnnouncement } from '../demand/demand-route.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';

/**
 * Updates `NetworkLinks` from an announcement that has arrived over a link. It notes that link, and the links of each
 * broker whose general route is in the announcement. False: the announcement has no general route, and nothing was
 * noted.
 */
export function noteAnnouncedLinks(
  forwards: MasterForwards,
  demand: NetworkDemand,
  { name: link, peer, filter }: { readonly name: string; readonly peer: string; readonly filter: LinkFilter },
  { brokers }: DemandAnnouncement,
): boolean {
  const { host } = filter;
  const { broker: self, networkTtl: ttl } = demand.options;
  const presence = presenceIn(host);
  // Notes that the broker `name` has links to `more`, besides those that are known.
  const infer = (name: string, ...more: readonly string[]): void => {
    const peers = new Set([
      ...(forwards.networkLinks.ofBroker(name, host)?.exits.map((one) => one.peer) ?? []),
      ...more,
    ]);
    const exits = [...peers].map((one) => ({ peer: one, filter: passAll.options, ttl }));
    forwards.noteLinkList({ kind: 'inferred', name, host, exits });
  };
  // The path of each general route that this broker has accepted from the announcement. `set` has a broker's new or
  // changed routes. `leadsTo` is false if this broker has dropped the route, for example because its path is too long.
  // A path runs from the neighbour to the route's broker. Its last element is taken from `broker`, because the lookups
  // below need the id under which the route is stored.
  const paths = brokers.flatMap(({ broker, set }) => {
    const general = set.find(({ destination }) => destination === presence);
    return general && demand.leadsTo(link, broker, presence) ? [[...general.path.slice(0, -1), broker]] : [];
  });
  for (const name of paths.map((path) => path.at(-1)!)) {
    // The list comes from the best route, and not from this announcement: a longer route may bring an outdated list
    // later. Links back to this broker are left out.
    const exits = demand.findRoute(presence, name)?.route.want?.links?.filter((one) => one.peer !== self);
    if (exits === undefined) infer(name);
    else forwards.noteLinkList({ kind: 'announced', name, host, exits });
  }
  for (const path of paths)
    for (const [i, name] of path.slice(0, -1).entries())
      if (forwards.networkLinks.ofBroker(name, host)?.kind !== 'announced') infer(name, path[i + 1]!);
  if (paths.length > 0)
    forwards.noteLinkList({ kind: 'own', name: link, host, exits: [{ peer, filter: filter.options, ttl }] });
  return paths.length > 0;
}

/**
 * Whether filters keep a broker from a topic that the log says it wants (its *interest*): the broker is reached, but no
 * chain of links to it admits the topic, not even one that is down.
 */
export function isCutOff(forwards: MasterForwards, demand: NetworkDemand, interest: RemoteInterest): boolean {
  const { destination, broker, via = [] } = interest;
  const host = hostOf(destination);
  const isAway = (name: string): boolean => demand.findRoute(presenceIn(host), name) === undefined;
  // Suppose that Nice has passed Lyon's interest on to this broker, and has gone away before announcing its link to
  // Lyon. That way to Lyon exists, but is unknown here. So an absent broker on the interest's path may lead anywhere.
  // `exitsIn` is null while some of this broker's own links are unknown, and one of those may admit the topic.
  return (
    !isAway(broker) &&
    forwards.networkLinks.stops(destination, broker, via.filter(isAway)) &&
    forwards.exitsIn(host) !== null
  );
}
