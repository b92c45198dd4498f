import { signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';
import { bareName, decodeEscapes, prefixOf } from '@lockstep/kernel';

/**
 * The current page. It is in the URL after `#`, so that the console works under any path and the node serves a single
 * page.
 */
export interface Route {
  /** `queues` of `#/queues`. */
  readonly page: string;
  /** `a/b` of `#/queue/a%2Fb`; empty: none. */
  readonly name: string;
  /** Search text and sort order. */
  readonly query: Readonly<Record<string, string>>;
}

/** Parses `/queues?sort=depth`. An invalid URL leads to the overview. */
export function parseRoute(text: string): Route {
  const [path = '', query = ''] = text.replace(/^#/, '').split('?', 2);
  const [, page = '', ...rest] = path.split('/');
  return { page, name: decodeEscapes(rest.join('/')), query: Object.fromEntries(new URLSearchParams(query)) };
}

const current = signal<Route>(parseRoute(''));
export const route: ReadonlySignal<Route> = current;

/** Starts to follow changes of the URL. */
export function followAddress(): void {
  const follow = (): void => {
    current.value = parseRoute(location.hash);
  };
  addEventListener('hashchange', follow);
  follow();
}

export function go(href: string): void {
  location.hash = href;
}

/** Changes search text and sort order without an entry in the browser's history. Empty values are omitted. */
export function setQuery(changes: Readonly<Record<string, string>>): void {
  const { page, name, query } = current.value;
  const wanted = Object.entries({ ...query, ...changes }).filter(([, value]) => value !== '');
  const search = wanted.length === 0 ? '' : `?${new URLSearchParams(wanted).toString()}`;
  const path = `#/${page}${name === '' ? '' : `/${encodeURIComponent(name)}`}`;
  history.replaceState(null, '', path + search);
  current.value = { page, name, query: Object.fromEntries(wanted) };
}

/** The page of `/queue/orders`, `/dsub/audit` or `/topic/prices`. */
export function destinationHref(destination: string): string {
  return `#${prefixOf(destination)}${encodeURIComponent(bareName(destination))}`;
}

export function connectionHref(id: string): string {
  return `#/connections?search=${encodeURIComponent(id)}`;
}
