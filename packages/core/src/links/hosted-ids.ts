// A linked broker chooses its own id, series and numbers, so brokers that link to different virtual hosts may use equal
// ones. To keep them apart, this broker appends the link's virtual host to the keys under which it stores them. See
// "Virtual hosts" in docs/internals/federation.md.
import { defaultHost, hostMarkOf } from '@lockstep/kernel';

import type { SeriesId } from './series-id.ts';

const separator = '@';

/**
 * Returns `lyon@shop` for the id `lyon` in the host `shop`, and `lyon@` in the default host. No two pairs of an id and
 * a host have the same result, whatever the id contains.
 */
export function idInHost(id: string, host: string): string {
  return id + (hostMarkOf(host) || separator);
}

/** Whether the text has the form of a result of `idInHost`. A broker's plain id never has that form. */
export function isHostedId(id: string): boolean {
  return id.includes(separator);
}

/** Reverses `idInHost`. */
export function idWithoutHost(id: string): string {
  return isHostedId(id) ? id.slice(0, id.lastIndexOf(separator)) : id;
}

/** Like `idInHost`, but an ordinary id in the default host stays as it is, because stored data has such keys. */
export function keyInHost(id: string, host: string): string {
  return host === defaultHost && !isHostedId(id) ? id : idInHost(id, host);
}

/** Returns a series of another broker as this one stores it. */
export function seriesInHost(id: SeriesId, host: string): SeriesId {
  const link = keyInHost(id.link, host);
  return link === id.link ? id : { ...id, link };
}

/** Reverses `seriesInHost`. */
export function seriesWithoutHost(id: SeriesId): SeriesId {
  return isHostedId(id.link) ? { ...id, link: idWithoutHost(id.link) } : id;
}
