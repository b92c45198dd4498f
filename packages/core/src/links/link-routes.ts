import { hostOf } from '@lockstep/kernel';

import type { LinkFilter } from './link-filter.ts';
import type { RemoteInterests } from './remote-interests.ts';

/** A route that a link has announced. */
export interface AnnouncedPath {
  /** From the link's peer to the broker that the route leads to. */
  readonly brokers: readonly string[];
  /** Those of the further links. Null: unknown, because a broker of version 0.5.0 or older is on the way. */
  readonly filters: readonly LinkFilter[] | null;
}

export interface LinkRoute {
  readonly link: string;
  /** The broker at its other end; empty: the link is gone. */
  readonly peer: string;
  readonly filter: LinkFilter;
  readonly paths: readonly AnnouncedPath[];
}

/** Returns the route with the paths of an earlier one of its link that it does not replace. */
export function mergeRoutes(earlier: LinkRoute | undefined, route: LinkRoute): LinkRoute {
  if (earlier?.peer !== route.peer || earlier.filter.host !== route.filter.host) return route;
  const paths = new Map([...earlier.paths, ...route.paths].map((path) => [path.brokers.join(), path]));
  return { ...route, paths: [...paths.values()] };
}

function textOf(filters: readonly LinkFilter[] | null): string {
  return JSON.stringify(filters?.map(({ host, options }) => [host, options]) ?? null);
}

/** A path to a broker, with the filters of all its links that are known. */
interface Way {
  readonly route: LinkRoute;
  readonly path: AnnouncedPath;
  readonly filters: readonly LinkFilter[];
}

/**
 * The routes that have led to other brokers, with their filters, as a part of the replicated state. A route stays while
 * it is down, so that a failure does not look like a filter.
 */
export class LinkRoutes {
  readonly #byLink = new Map<string, LinkRoute>();
  /** Null: outdated. */
  #byBroker: Map<string, Way[]> | null = null;

  get all(): ReadonlyMap<string, LinkRoute> {
    return this.#byLink;
  }

  /** Sets the link's peer and filter, and adds to its paths. */
  add(route: LinkRoute): void {
    if (route.peer === '') this.#byLink.delete(route.link);
    else this.#byLink.set(route.link, mergeRoutes(this.#byLink.get(route.link), route));
    this.#byBroker = null;
  }

  /** Whether `add` would change nothing. */
  has({ link, peer, filter, paths }: LinkRoute): boolean {
    const known = this.#byLink.get(link);
    if (known === undefined) return peer === '';
    const isKnown = ({ brokers, filters }: AnnouncedPath): boolean =>
      this.#waysTo(brokers.at(-1)!).some(
        ({ route, path }) =>
          route === known && path.brokers.join() === brokers.join() && textOf(path.filters) === textOf(filters),
      );
    return known.peer === peer && textOf([known.filter]) === textOf([filter]) && paths.every(isKnown);
  }

  /**
   * Whether the routes to the broker let its demand for the topic pass, and not the topic. If they stop the demand too, it
   * has come another way. `passed`: the brokers that the message has passed.
   */
  excludes(topic: string, broker: string, passed: readonly string[], interests: RemoteInterests): boolean {
    const all = this.#waysTo(broker);
    if (all.every(({ filters }) => filters.length === 0)) return false;
    const host = hostOf(topic);
    // A route back whose filters are unknown would keep the message in a ring.
    const ways = all.filter(
      ({ route, path }) => route.filter.host === host && (path.filters !== null || !passed.includes(route.peer)),
    );
    const stops = (filtersOf: (way: Way) => readonly LinkFilter[]): boolean => {
      const passes = (destination: string): boolean =>
        ways.some((way) => filtersOf(way).every((filter) => filter.passes(destination)));
      return !passes(topic) && interests.covering(topic, broker).every(passes);
    };
    // A neighbour names one of its parallel links, so the demand may pass only the known filters of the first hop.
    return ways.length > 0 && (stops(({ filters }) => filters) || stops(({ route }) => [route.filter]));
  }

  #waysTo(broker: string): readonly Way[] {
    if (this.#byBroker === null) {
      const byBroker = (this.#byBroker = new Map<string, Way[]>());
      for (const route of this.#byLink.values())
        for (const path of route.paths) {
          const filters = [route.filter, ...(path.filters ?? [])].filter(
            ({ options: { include, exclude } }) => include.length + exclude.length > 0,
          );
          const last = path.brokers.at(-1)!;
          byBroker.set(last, [...(byBroker.get(last) ?? []), { route, path, filters }]);
        }
    }
    return this.#byBroker.get(broker) ?? [];
  }
}
