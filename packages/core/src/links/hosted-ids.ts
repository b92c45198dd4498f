// A linked broker chooses its own id, series and numbers, so brokers that link to different virtual hosts may use equal
// ones. To keep them apart, this broker appends the link's virtual host to the keys under which it stores them. See
// "Virtual hosts" in docs/internals/federation.md.
import { defaultHost, hostMarkOf } from '@lockstep/kernel';

import type { SeriesId } from './series-id.ts';

const separator = '@';

/**
 * Returns `lyon@shop` for the id `lyon` in the host `shop`, and `lyon@` in the default host. Such a result is a *hosted
 * id*. No two pairs of an id and a host have the same result, whatever the id contains.
 */
export function idInHost(id: string, host: string): string {
  return id + (hostMarkOf(host) || separator);
}

/**
 * Whether the text has the form of a result of `idInHost`. A broker's plain id never has that form, because a link
 * refuses a broker whose id contains `@`. A link's name may have it, so pass such names through `keyInHost` first.
 */
export function isHostedId(id: string): boolean {
  return id.includes(separator);
}

/** Reverses `idInHost` and `keyInHost`. It cuts at the last `@`, because the host's name is escaped and has none. */
export function idWithoutHost(id: string): string {
  return isHostedId(id) ? id.slice(0, id.lastIndexOf(separator)) : id;
}

/**
 * Like `idInHost`, but an id without `@` stays as it is in the default host, because stored data has such keys. An id
 * with `@` is always extended: `a@shop` in the default host becomes `a@shop@`, and so differs from `a` in `shop`.
 */
export function keyInHost(id: string, host: string): string {
  return host === defaultHost && !isHostedId(id) ? id : idInHost(id, host);
}

/** Returns the id of another broker's *series*, the numbering of one link's messages, as this broker stores it. */
export function seriesInHost(id: SeriesId, host: string): SeriesId {
  const link = keyInHost(id.link, host);
  return link === id.link ? id : { ...id, link };
}

/** Reverses `seriesInHost`. */
export function seriesWithoutHost(id: SeriesId): SeriesId {
  return isHostedId(id.link) ? { ...id, link: idWithoutHost(id.link) } : id;
}
