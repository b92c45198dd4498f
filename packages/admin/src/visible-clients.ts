// The names and addresses of other users' clients are only for those who watch or administer what these clients use.
import type { ConnectionView, SubscriptionView } from '@lockstep/api';
import type { Access } from '@lockstep/core';
import { defaultHost, destinationName, inHost } from '@lockstep/kernel';
import { withoutClientDetails } from '@lockstep/node';
import type { Reason } from '@lockstep/node';

import type { AdminNode } from './typed-server.ts';

/** Only an entry for all destinations of a host matches these. */
const wholeHost = destinationName('remote-temp-queue', '>');
const clientFields: ReadonlySet<string> = new Set(['client', 'user', 'clientId']);

/** Whether the user may know who uses the destination. */
export function watches(access: Access, destination: string): boolean {
  return access.denies('watch', destination) === null;
}

/** Whether the user watches or administers all destinations of the host. */
export function watchesHost(access: Access, host: string): boolean {
  // The access of a route of one host takes plain names.
  return watches(access, access.host === undefined ? inHost(host, wholeHost) : wholeHost);
}

/** Returns a test for the user's own connections, and for those in the hosts that the user watches. */
export function createConnectionFilter(access: Access): (connection: ConnectionView) => boolean {
  const watchedHosts = new Map<string, boolean>();
  return ({ user, host = defaultHost }) => {
    if (user !== null && user === access.user) return true;
    return watchedHosts.getOrInsertComputed(host, () => watchesHost(access, host));
  };
}

/** Returns a test for the user's own subscriptions, and for those to the destinations that the user watches. */
export async function createSubscriptionFilter(
  clients: Pick<AdminNode['services']['clients'], 'all'>,
  access: Access,
): Promise<(subscription: SubscriptionView) => boolean> {
  if (access.denies('see', null) === null) return () => true;
  const found = access.user === null ? [] : (await clients.all('connections', access.user)).items;
  const own = new Set(found.filter(({ user }) => user === access.user).map(({ id }) => id));
  return ({ connection, destination }) => own.has(connection) || watches(access, destination);
}

/** Removes the addresses, users and client-ids from a reason of `explain`. */
export function withoutClients(reason: Reason): Reason {
  const hide = (key: string, value: unknown): unknown => {
    if (key === 'text' && typeof value === 'string') return withoutClientDetails(value);
    return clientFields.has(key) ? null : value;
  };
  return JSON.parse(JSON.stringify(reason, hide)) as Reason;
}
