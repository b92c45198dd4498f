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
  announcement: DemandAnnouncement,
): boolean {
  const { host } = filter;
  const { broker: self, networkTtl: ttl } = demand.options;
  const paths = findAcceptedPaths(demand, link, host, announcement);
  if (paths.length === 0) return false;

  for (const path of paths) {
    const broker = path.at(-1)!;
    // The list comes from the best route, and not from this announcement: a longer route may bring an outdated list
    // later. Links back to this broker are left out.
    const exits = demand.findRoute(presenceIn(host), broker)?.route.want?.links?.filter((one) => one.peer !== self);
    // If the broker lists no links, its known peers stay, but their links count as unfiltered.
    if (exits === undefined) inferLinks(forwards, { broker, host, ttl }, []);
    else forwards.noteLinkList({ kind: 'announced', name: broker, host, exits });
  }

  for (const path of paths)
    for (const [i, broker] of path.slice(0, -1).entries()) {
      const hasListedLinks = forwards.networkLinks.ofBroker(broker, host)?.kind === 'announced';
      if (!hasListedLinks) inferLinks(forwards, { broker, host, ttl }, [path[i + 1]!]);
    }

  forwards.noteLinkList({ kind: 'own', name: link, host, exits: [{ peer, filter: filter.options, ttl }] });
  return true;
}

/** Returns the paths of the announcement's general routes. Each runs from the neighbour to the route's broker. */
function findAcceptedPaths(
  demand: NetworkDemand,
  link: string,
  host: string,
  { brokers }: DemandAnnouncement,
): readonly (readonly string[])[] {
  const presence = presenceIn(host);
  return brokers.flatMap(({ broker, set: changedRoutes }) => {
    const general = changedRoutes.find(({ destination }) => destination === presence);
    // This broker may have dropped the route, for example because its path is too long.
    if (general === undefined || !demand.leadsTo(link, broker, presence)) return [];
    // The path must end with the id under which the route is stored.
    return [[...general.path.slice(0, -1), broker]];
  });
}

/** Notes that the broker has unfiltered links to its known peers and to `newPeers`. */
function inferLinks(
  forwards: MasterForwards,
  { broker, host, ttl }: { readonly broker: string; readonly host: string; readonly ttl: number },
  newPeers: readonly string[],
): void {
  const knownPeers = forwards.networkLinks.ofBroker(broker, host)?.exits.map(({ peer }) => peer) ?? [];
  const exits = [...new Set([...knownPeers, ...newPeers])].map((peer) => ({ peer, filter: passAll.options, ttl }));
  forwards.noteLinkList({ kind: 'inferred', name: broker, host, exits });
}

/**
 * Whether filters keep a broker from a topic that it wants according to the log (its *interest*). That is so if the
 * broker can be reached, but no chain of links to it admits the topic. Links that are down count too.
 */
export function isCutOff(forwards: MasterForwards, demand: NetworkDemand, interest: RemoteInterest): boolean {
  const { destination, broker, via = [] } = interest;
  const host = hostOf(destination);
  const isAway = (name: string): boolean => demand.findRoute(presenceIn(host), name) === undefined;
  // Suppose that Nice has passed Lyon's interest on to this broker, and has gone away before announcing its link to
  // Lyon. That link exists, but is unknown here. So `stops` gets the absent brokers on the interest's path (`via`), and
  // assumes that each has an unfiltered link to Lyon.
  //
  // `exitsIn` is null while some of this broker's own links are unknown. Such a link may admit the topic.
  return (
    !isAway(broker) &&
    forwards.networkLinks.stops(destination, broker, via.filter(isAway)) &&
    forwards.exitsIn(host) !== null
  );
}
