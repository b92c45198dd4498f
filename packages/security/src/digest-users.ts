import { hash } from 'node:crypto';

import { hasLogins, realmsOf } from './security-settings.ts';
import type { SecuritySettings } from './security-settings.ts';

/**
 * Returns a digest that is equal on all nodes with the same users and permissions; null without users. `hosts` may
 * differ between nodes.
 *
 * A new key of users or permissions must not change the digest of configurations without it, because members of
 * different versions compare their digests.
 */
export function digestUsers(settings: Omit<SecuritySettings, 'hosts'>): string | null {
  if (!hasLogins(settings)) return null;
  const { users, permissions, restricted, xaRecovery } = settings;
  const realms = Object.values(realmsOf(settings)).filter((realm) => realm !== null);
  const listed = users.map(({ name, password, isHashedHere, groups, link }) => {
    return [name, isHashedHere === true ? true : password, sorted(groups), link];
  });
  const rules = permissions?.map(({ host, match, read, write, create, watch = [], admin }) => {
    const lists = [sorted(read), sorted(write), create === null ? null : sorted(create), sorted(admin)];
    return [host === undefined ? match : [host, match], ...lists, ...(watch.length > 0 ? [sorted(watch)] : [])];
  });
  const ofRestricted = restricted === undefined ? [] : [sorted(restricted.groups), sorted(restricted.except)];
  // The order of users has no effect. That of permissions has one.
  const text = JSON.stringify([
    listed.map((user) => JSON.stringify(user)).sort(),
    rules ?? null,
    ...realms,
    ...ofRestricted,
    ...(xaRecovery === undefined ? [] : [{ xaRecovery: sorted(xaRecovery.groups) }]),
  ]);
  return hash('sha256', text, 'base64');
}

function sorted(groups: readonly string[]): readonly string[] {
  return [...new Set(groups)].sort();
}
