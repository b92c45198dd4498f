import type { ListedHost } from '@lockstep/admin/types';
import { defaultHost } from '@lockstep/kernel';
import { signal } from '@preact/signals';
import type { Signal } from '@preact/signals';

const query = 'location' in globalThis ? location.search : '';

/**
 * The selected virtual host. It is in the URL before `#`, so that links keep it, and so that a change of host loads the
 * page again without the previous host's data.
 */
export const currentHost: string = new URLSearchParams(query).get('host') ?? defaultHost;

/** The virtual hosts that the user may use. */
export const knownHosts: Signal<readonly ListedHost[]> = signal([]);

/** Whether the user may use another host than the default one. */
export function hasHosts(): boolean {
  return knownHosts.value.some(({ name }) => name !== defaultHost);
}

/**
 * The paths of the API that get no `host`. Settings belong to the broker, and their entries name their own host. For
 * the alarms, `alarmsFeed` chooses the host. The list of backlogs has all hosts, and each row names its own.
 */
const withoutHost = /^api\/(?:openapi|v1\/(?:settings|hosts|alarms|backlogs))/;

/** Adds the current host to a path of the API. */
export function withHost(path: string): string {
  if (currentHost === defaultHost || withoutHost.test(path)) return path;
  return `${path}${path.includes('?') ? '&' : '?'}host=${encodeURIComponent(currentHost)}`;
}

/** The address of a page of that host. `hash`: the page. */
export function hostHref(host: string, hash: string): string {
  return `${location.pathname}${host === defaultHost ? '' : `?host=${encodeURIComponent(host)}`}${hash}`;
}

/** The name of a host for people. */
export function hostText(host: string): string {
  return host === defaultHost ? `${defaultHost} (default)` : host;
}
