// What a change of the settings does to users whom it does not name.
import { defaultHost, isDurableQueue, suggestName } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { ANONYMOUS_GROUP, EVERY_GROUP, hasLogins, HostPermissions } from '@lockstep/security';
import type { SecuritySettings } from '@lockstep/security';

import { formatSome } from './side-effects.ts';

export function findAccessWarnings(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  const known = findIneffectiveRestrictions(before);
  return [
    ...findIneffectiveRestrictions(after).filter((warning) => !known.includes(warning)),
    ...findFreedGroups(before, after),
    ...findRestrictedServices(before, after),
    ...findWidenedLinks(before, after),
  ];
}

function findIneffectiveRestrictions(settings: SecuritySettings): readonly string[] {
  if (settings.restricted === undefined) return [];
  const { groups } = settings.restricted;
  const isRestricted = restrictionTestOf(settings);
  if (!groups.some((group) => isRestricted([group])))
    return [
      '`restricted` applies to nobody, so all users have all powers: `groups` needs a group that `except` does not cover',
    ];
  const used = listUsedGroups(settings);
  return groups
    .filter((group) => !used.has(group))
    .map((group) => {
      const nearest = suggestName(group, [...used]);
      const hint = nearest === undefined ? 'check its spelling' : `did you mean ${nearest}?`;
      return `\`restricted\` names the group ${group}, which no user, permission or virtual host has, so it may restrict nobody: ${hint}`;
    });
}

/**
 * Warns of groups to which `restricted` no longer applies. It leaves out the groups in `except`, which are freed on
 * purpose. The removal of the whole key gets no warning here, because it needs `--allow-open`.
 */
function findFreedGroups(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  if (after.restricted === undefined) return [];
  const { except } = after.restricted;
  const wasRestricted = restrictionTestOf(before);
  const isRestricted = restrictionTestOf(after);
  const freed = [...listUsedGroups(after)]
    .filter((group) => wasRestricted([group]) && !isRestricted([group]) && !except.includes(group))
    .map((group) => (group === EVERY_GROUP ? 'users without a group' : `the group ${group}`));
  return freed.length === 0 ? [] : [`\`restricted\` no longer applies to ${formatSome(freed)}`];
}

/**
 * Warns of entries of `users` that become restricted only because `restricted.groups` has `*`. Untrusted users usually
 * log in with tokens, so such an entry is probably a service that should not be restricted.
 */
function findRestrictedServices(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  const { restricted } = after;
  if (restricted === undefined) return [];
  const wasRestricted = restrictionTestOf(before);
  const isRestricted = restrictionTestOf(after);
  const earlier = new Set(before.users.filter(({ groups }) => wasRestricted(groups)).map(({ name }) => name));
  const names = after.users
    .filter(({ name, groups }) => isRestricted(groups) && !earlier.has(name))
    .filter(({ groups }) => !groups.some((group) => restricted.groups.includes(group)))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `\`restricted\` applies to ${formatSome(names)}, with at most ${restricted.maxFramesPerSecond} frames per second and no declarations: a service needs a group in \`restricted.except\``,
  ];
}

/**
 * Warns of users whose links gain access to the default host. Any permission in that host admits a user to it, and the
 * permissions do not limit what the user's links get there.
 */
function findWidenedLinks(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  const old = new HostPermissions(before);
  const fresh = new HostPermissions(after);
  const isOpenToAll = after.permissions !== null && fresh.roleIn({ user: null, groups: [] }, defaultHost) !== 'none';
  const widened = after.users.filter(({ name: user, groups, link }) => {
    if (!link || !fresh.hostsOf({ user, groups }).includes(defaultHost)) return false;
    const earlier = before.users.find((one) => one.name === user && one.link);
    if (earlier !== undefined) return !old.hostsOf({ user, groups: earlier.groups }).includes(defaultHost);
    return isOpenToAll && after.virtualHosts?.some((host) => host.groups.some((group) => groups.includes(group)));
  });
  if (widened.length === 0) return [];
  return [
    `the links of ${formatSome(widened.map(({ name }) => name))} get all queues and topics of the default host, because any permission there admits a link: to keep them out, grant such permissions only to other groups, and not to \`*\``,
  ];
}

/** Warns of durable subscriptions whose owners become restricted. `ownerOf`: see `DestinationCatalog`. */
export function* findStrandedSubscriptions(
  queues: readonly string[],
  ownerOf: (queue: string) => string | null,
  [before, after]: readonly [SecuritySettings, SecuritySettings],
): Steps<readonly string[]> {
  const wasRestricted = restrictionTestOf(before);
  const isRestricted = restrictionTestOf(after);
  const oldGroups = groupsByOwner(before);
  const newGroups = groupsByOwner(after);
  const named = [...(after.restricted?.groups ?? []), ...(before.restricted?.except ?? [])];
  const restrictsMore = named.some((group) => isRestricted([group]) && !wasRestricted([group]));
  // An owner who is not in `users` logs in through LDAP or with a token. The broker does not know the groups of such an
  // owner, so it can only warn that the owner may become restricted.
  const mayRestrictOthers = restrictsMore && hasLogins({ ...after, users: [] });
  const certain: string[] = [];
  const possible: string[] = [];
  for (const queue of queues) {
    yield 2;
    const owner = isDurableQueue(queue) ? ownerOf(queue) : null;
    if (owner === null) continue;
    const groups = newGroups.get(owner);
    const text = `${queue} of ${owner || 'a client without a login'}`;
    if (groups === undefined) {
      if (mayRestrictOthers) possible.push(text);
    } else if (isRestricted(groups) && !wasRestricted(oldGroups.get(owner) ?? groups)) certain.push(text);
  }
  const effect = 'a restricted user can neither read nor end its durable subscription, which goes on storing messages';
  const warn = (texts: readonly string[], condition: string): readonly string[] =>
    texts.length === 0
      ? []
      : [`the change strands ${formatSome(texts)}${condition}: ${effect}. Remove it with \`lockstep delete NAME\``];
  return [...warn(certain, ''), ...warn(possible, ", if the owner's token or directory entry makes it restricted")];
}

function groupsByOwner({ users }: SecuritySettings): ReadonlyMap<string, readonly string[]> {
  return new Map(users.map(({ name, groups }) => [name, groups])).set('', [ANONYMOUS_GROUP]);
}

function restrictionTestOf({ restricted }: SecuritySettings): (groups: readonly string[]) => boolean {
  const rules = new HostPermissions({ restricted, permissions: null });
  return (groups) => rules.restrictionOf({ user: null, groups }) !== null;
}

function listUsedGroups({ users, permissions, virtualHosts = [] }: SecuritySettings): ReadonlySet<string> {
  const granted = (permissions ?? []).flatMap(({ read, write, create, watch, admin }) =>
    [read, write, create ?? [], watch ?? [], admin].flat(),
  );
  const joined = [...users, ...virtualHosts].flatMap(({ groups }) => groups);
  return new Set([...granted, ...joined, ANONYMOUS_GROUP, EVERY_GROUP]);
}
