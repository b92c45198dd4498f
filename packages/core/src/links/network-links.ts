import { hostOf } from '@lockstep/kernel';

import { LinkFilter } from './link-filter.ts';
import type { LinkFilterOptions } from './link-filter.ts';

/** A link over which a broker sends, or would send if it were up. */
export interface LinkExit {
  /** The broker to which the link leads. */
  readonly peer: string;
  /** The patterns that limit which destinations may use the link. With none, all destinations pass. */
  readonly filter: LinkFilterOptions;
  /** The `networkTTL` of the sending broker: the most links that a message may cross on its way to a consumer. */
  readonly ttl: number;
}

export const linkListKinds = ['own', 'announced', 'inferred'] as const;

/** One link of this broker. */
interface OwnLink {
  readonly kind: 'own';
  /** The link's name. */
  readonly name: string;
  readonly host: string;
  /** Describes the link. An empty list makes `NetworkLinks.set` delete it. */
  readonly exits: readonly LinkExit[];
}

/** The links of another broker in one virtual host. */
interface LinksOfBroker {
  /**
   * - `announced`: the broker has announced its links, so the list is complete.
   * - `inferred`: the broker does not announce its links. The list has only those that appear in the paths of other
   *   brokers' announcements, and their filters are unknown.
   */
  readonly kind: 'announced' | 'inferred';
  /** The broker's id. */
  readonly name: string;
  readonly host: string;
  readonly exits: readonly LinkExit[];
}

/** The unit in which the log and snapshots store the links of the network. */
export type LinkList = OwnLink | LinksOfBroker;

/** One link in a `Graph`. */
interface Edge {
  /** The list that contains the link. */
  readonly from: LinkList;
  readonly filter: LinkFilter;
  /** The most links, including this one, that a message may cross from here on. */
  readonly hopsMax: number;
}

/** The links of one virtual host. */
interface Graph {
  /** The links, by the broker to which they lead. */
  readonly into: Map<string, Edge[]>;
  /** Brokers that appear as the peer of a link, but whose own links are unknown. They may have links to any broker. */
  readonly brokersWithoutList: Set<string>;
  /** Caches the results of `allLinksTo`. */
  readonly linksByBroker: Map<string, readonly string[]>;
  hasFilters: boolean;
}

const keyOfOwnLink = (link: string): string => JSON.stringify(link);
const keyOfBroker = (broker: string, host: string): string => JSON.stringify([host, broker]);

/** A broker has one key per host, so its `announced` list and its `inferred` list replace each other. */
export const linkListKeyOf = ({ kind, name, host }: Omit<LinkList, 'exits'>): string =>
  kind === 'own' ? keyOfOwnLink(name) : keyOfBroker(name, host);

/**
 * The links of all brokers in the network, with their filters. They answer one question: over which of this broker's
 * links could a topic's message reach another broker? A *way* is such a chain of links.
 *
 * For example, Nice has the link `direct` to Lyon, which excludes /topic/prices, and the link `hub` to Paris. Paris has
 * announced a link to Lyon. `linksTo` Lyon is then [direct, hub] for /topic/news, and [hub] for /topic/prices.
 *
 * Invariant: a link stays in the list while it is down. Otherwise a failure of the only link that admits a topic would
 * look as if filters stopped the topic, and its messages would be dropped.
 */
export class NetworkLinks {
  /** Rises with each change. */
  version = 0;
  /** By `linkListKeyOf`. */
  readonly #lists = new Map<string, LinkList>();
  /** The graph of each virtual host, cached until the next change. */
  readonly #graphs = new Map<string, Graph>();

  get all(): ReadonlyMap<string, LinkList> {
    return this.#lists;
  }

  /** This broker's links, one list for each. */
  get own(): readonly LinkList[] {
    return [...this.#lists.values()].filter(({ kind }) => kind === 'own');
  }

  ofLink(link: string): LinkList | undefined {
    return this.#lists.get(keyOfOwnLink(link));
  }

  ofBroker(broker: string, host: string): LinkList | undefined {
    return this.#lists.get(keyOfBroker(broker, host));
  }

  /** Adds, replaces or deletes a list. Returns false if nothing has changed. */
  set(list: LinkList): boolean {
    const key = linkListKeyOf(list);
    const isDeletion = list.kind === 'own' && list.exits.length === 0;
    if (isDeletion) {
      if (!this.#lists.delete(key)) return false;
      this.#deleteUnreached();
    } else {
      if (JSON.stringify(this.#lists.get(key)) === JSON.stringify(list)) return false;
      this.#lists.set(key, list);
    }
    this.version++;
    this.#graphs.clear();
    return true;
  }

  /** Deletes the lists of the brokers to which no link of this broker leads, directly or through others. */
  #deleteUnreached(): void {
    const reached = new Set(this.own);
    // The loop also visits the lists that it adds.
    for (const { host, exits } of reached)
      for (const next of exits.map(({ peer }) => this.ofBroker(peer, host))) if (next !== undefined) reached.add(next);
    for (const [key, list] of this.#lists) if (!reached.has(list)) this.#lists.delete(key);
  }

  /**
   * Returns a copy with other filters for some links of this broker, for a preview of new settings. `filters` has the
   * new filters by the link's name. A filter is ignored if its virtual host is not the link's.
   */
  withFilters(filters: ReadonlyMap<string, LinkFilter>): NetworkLinks {
    const copy = new NetworkLinks();
    for (const list of this.#lists.values()) {
      const filter = list.kind === 'own' ? filters.get(list.name) : undefined;
      if (filter?.host !== list.host) copy.set(list);
      else copy.set({ ...list, exits: list.exits.map((exit) => ({ ...exit, filter: filter.options })) });
    }
    return copy;
  }

  /** Whether any known link in the virtual host has a filter. */
  hasFilters(host: string): boolean {
    return this.#graphOf(host).hasFilters;
  }

  /**
   * Whether the destination can travel along `path`, a list of brokers that begins with a neighbour. For the path
   * [paris, lyon], the result is false if links from Paris to Lyon are known and all of them stop the destination. The
   * hop from this broker to Paris is not checked.
   */
  admits(destination: string, path: readonly string[]): boolean {
    if (path.length === 1) return true;
    const { into, hasFilters } = this.#graphOf(hostOf(destination));
    if (!hasFilters) return true;
    for (let hop = 1; hop < path.length; hop++) {
      const sender = path[hop - 1];
      const edges = into.get(path[hop]!)?.filter(({ from }) => from.kind !== 'own' && from.name === sender) ?? [];
      const isStopped = edges.length > 0 && !edges.some(({ filter }) => filter.passes(destination));
      if (isStopped) return false;
    }
    return true;
  }

  /**
   * Returns the links of this broker that begin a way to `broker` on which all filters admit the destination, the
   * shortest way first. `passed` lists the brokers that the message has already been at. A way through one of them
   * counts only if there is no other way.
   */
  linksTo(destination: string, broker: string, passed: readonly string[]): readonly string[] {
    const { into, brokersWithoutList } = this.#graphOf(hostOf(destination));
    const admits = ({ filter }: Edge): boolean => filter.passes(destination);
    const leavesPassedBroker = ({ from }: Edge): boolean => from.kind !== 'own' && passed.includes(from.name);
    // A broker whose links are unknown may have a link to `broker`, so a way to it is worth trying.
    const onward = findLinks(into, broker, brokersWithoutList, (edge) => !leavesPassedBroker(edge) && admits(edge));
    if (onward.length > 0 || passed.length === 0) return onward;
    // The second search allows ways back through brokers that the message has passed, but only over known links. A
    // passed broker knows its own neighbours better than this broker does, so the message must not go back on a guess.
    return findLinks(into, broker, [], admits);
  }

  /**
   * Whether it is certain that filters stop the destination on every way to the broker. False if no way is known at
   * all. `doubtful`: brokers whose lists may lack some of their links.
   *
   * A wrong true would lose messages, so this method assumes more links than `linksTo` does. `linksTo` assumes an
   * unfiltered link to `broker` only at brokers without a list. This method also assumes one at each broker whose list
   * may be incomplete: the `doubtful` ones, and those with an `inferred` list.
   */
  stops(destination: string, broker: string, doubtful: readonly string[]): boolean {
    const host = hostOf(destination);
    const { into, hasFilters } = this.#graphOf(host);
    if (!hasFilters || this.allLinksTo(broker, host).length === 0) return false;
    const unannounced = [...into.keys()].filter((name) => this.ofBroker(name, host)?.kind !== 'announced');
    const admits = ({ filter }: Edge): boolean => filter.passes(destination);
    return findLinks(into, broker, [...unannounced, ...doubtful], admits).length === 0;
  }

  /** Like `linksTo`, as if there were no filters. */
  allLinksTo(broker: string, host: string): readonly string[] {
    const { into, brokersWithoutList, linksByBroker } = this.#graphOf(host);
    if (!linksByBroker.has(broker)) linksByBroker.set(broker, findLinks(into, broker, brokersWithoutList));
    return linksByBroker.get(broker)!;
  }

  #graphOf(host: string): Graph {
    const known = this.#graphs.get(host);
    if (known !== undefined) return known;
    const graph: Graph = {
      into: new Map(),
      brokersWithoutList: new Set(),
      linksByBroker: new Map(),
      hasFilters: false,
    };
    this.#graphs.set(host, graph);
    for (const from of this.#lists.values())
      for (const { peer, filter, ttl } of from.host === host ? from.exits : []) {
        if (!graph.into.has(peer)) graph.into.set(peer, []);
        // Another broker's `networkTTL` also counts the hop that brings the message to that broker. If Paris has 3, a
        // message from here crosses one link to Paris, and at most 2 links from Paris on.
        const hopsMax = from.kind === 'own' ? ttl : ttl - 1;
        graph.into.get(peer)!.push({ from, filter: new LinkFilter(filter, host), hopsMax });
        if (this.ofBroker(peer, host) === undefined) graph.brokersWithoutList.add(peer);
        graph.hasFilters ||= filter.include.length + filter.exclude.length > 0;
      }
    return graph;
  }
}

/**
 * Returns the names of this broker's links that lead to `broker` over edges that `isOpen` accepts, the shortest way
 * first. The search runs backwards from `broker`. Each of `assumedNeighbours` counts as one hop away from `broker`.
 */
function findLinks(
  into: Graph['into'],
  broker: string,
  assumedNeighbours: Iterable<string>,
  isOpen: (edge: Edge) => boolean = () => true,
): readonly string[] {
  const distances = new Map([[broker, 0]]);
  for (const one of assumedNeighbours) if (one !== broker) distances.set(one, 1);
  const links: string[] = [];
  // The loop also visits the brokers that it adds, so it searches breadth first.
  for (const [to, hops] of distances)
    for (const edge of into.get(to) ?? []) {
      const { kind, name } = edge.from;
      const isTooLong = hops + 1 > edge.hopsMax;
      const isVisited = kind !== 'own' && distances.has(name);
      if (isTooLong || isVisited || !isOpen(edge)) continue;
      if (kind === 'own') links.push(name);
      else distances.set(name, hops + 1);
    }
  return links;
}
