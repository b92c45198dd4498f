import { hostOf } from '@lockstep/kernel';

import { LinkFilter } from './link-filter.ts';
import type { LinkFilterOptions } from './link-filter.ts';

/** A link over which a broker sends, or would send if it were up. */
export interface LinkExit {
  readonly peer: string;
  /** The patterns that limit which destinations may use the link. With none, all destinations pass. */
  readonly filter: LinkFilterOptions;
  /** The `networkTTL` of the sending broker: the most hops that a message may travel from there. */
  readonly ttl: number;
}

export const linkListKinds = ['own', 'announced', 'inferred'] as const;

/** A list of links: either one link of this broker, or all links of another broker in one virtual host. */
export interface LinkList {
  /**
   * - `own`: `name` is a link of this broker, and `exits` describes it. Empty `exits` delete the link.
   * - `announced`: `name` is another broker, which has announced its links.
   * - `inferred`: `name` is another broker, which does not announce its links. They are inferred from the paths on
   *   which the announcements of further brokers have passed it, so their filters are unknown.
   */
  readonly kind: (typeof linkListKinds)[number];
  readonly name: string;
  readonly host: string;
  readonly exits: readonly LinkExit[];
}

/** One exit of the list `from`. Its key in `Graph.into` is the broker to which it leads. */
interface Edge {
  readonly from: LinkList;
  readonly filter: LinkFilter;
  /** The number of hops of the longest way that may begin with this link. */
  readonly hopsMax: number;
}

/** The links of one virtual host. */
interface Graph {
  /** The links, by the broker to which they lead. */
  readonly into: Map<string, Edge[]>;
  /** Brokers that appear as the peer of a link, but whose own links are unknown. They may have links to any broker. */
  readonly brokersWithoutList: Set<string>;
  /** Results of `allLinksTo`. */
  readonly linksByBroker: Map<string, readonly string[]>;
  hasFilters: boolean;
}

/** A broker has one key per host, so its `announced` list and its `inferred` list replace each other. */
export const linkListKeyOf = ({ kind, name, host }: Omit<LinkList, 'exits'>): string =>
  JSON.stringify(kind === 'own' ? name : [host, name]);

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

  ofLink(name: string): LinkList | undefined {
    return this.#lists.get(linkListKeyOf({ kind: 'own', name, host: '' }));
  }

  ofBroker(name: string, host: string): LinkList | undefined {
    return this.#lists.get(linkListKeyOf({ kind: 'announced', name, host }));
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
   * Returns a copy in which these links of this broker have other filters, for a preview of new settings. `filters` is
   * by link. A filter of another virtual host than the link's is ignored.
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

  /** False: no filter is known in that virtual host. */
  hasFilters(host: string): boolean {
    return this.#graphOf(host).hasFilters;
  }

  /**
   * False if, for some hop of the path, all known links between its two brokers stop the destination. `path` begins
   * with a neighbour, and the hop to that neighbour is not checked.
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
    const onward = findLinks(into, broker, brokersWithoutList, (edge) => !leavesPassedBroker(edge) && admits(edge));
    if (onward.length > 0 || passed.length === 0) return onward;
    // The second search allows ways back through brokers that the message has passed. It uses only known links, and
    // does not assume that a broker with unknown links leads to `broker`. A passed broker knows its own neighbours
    // better than this one does, so the message must not go back on a guess.
    return findLinks(into, broker, [], admits);
  }

  /**
   * Whether filters stop the destination on every way to the broker. False if no way to it is known at all. `doubtful`:
   * brokers that may have links which are unknown here. They, and the brokers that do not announce their links, are
   * assumed to have an unfiltered link to `broker`.
   */
  stops(destination: string, broker: string, doubtful: readonly string[]): boolean {
    const host = hostOf(destination);
    const { into, hasFilters } = this.#graphOf(host);
    if (!hasFilters || this.allLinksTo(broker, host).length === 0) return false;
    const unannounced = [...into.keys()].filter((name) => this.ofBroker(name, host)?.kind !== 'announced');
    return (
      findLinks(into, broker, [...unannounced, ...doubtful], ({ filter }) => filter.passes(destination)).length === 0
    );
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
        // A way that begins with another broker's link is one hop shorter than that broker's `networkTTL`, because that
        // broker passes a route on only if one more hop is allowed.
        const hopsMax = from.kind === 'own' ? ttl : ttl - 1;
        graph.into.get(peer)!.push({ from, filter: new LinkFilter(filter, host), hopsMax });
        if (this.ofBroker(peer, host) === undefined) graph.brokersWithoutList.add(peer);
        graph.hasFilters ||= filter.include.length + filter.exclude.length > 0;
      }
    return graph;
  }
}

/**
 * Returns this broker's links that lead to `broker` over open edges, the shortest way first. The search runs backwards
 * from `broker`. The brokers in `assumedNeighbours` are assumed to be one hop away from it.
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
      const isTooLong = hops >= edge.hopsMax;
      const isVisited = kind !== 'own' && distances.has(name);
      if (isTooLong || isVisited || !isOpen(edge)) continue;
      if (kind === 'own') links.push(name);
      else distances.set(name, hops + 1);
    }
  return links;
}
