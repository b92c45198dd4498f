// The rights that groups lose by a change, and the destinations that a new entry of `permissions` does not reach.
import { isDeepStrictEqual } from 'node:util';

import type { SideEffect } from '@lockstep/api';
import { DestinationPattern } from '@lockstep/core';
import { appliesToHost, bareName, hostOf, isNamedDestination, isNamedQueue, plainName } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';
import { EVERY_GROUP, HostPermissions, isRuleOfBroker, USER_PLACEHOLDER, withUserLevel } from '@lockstep/security';
import type { Grantee, PermissionRule, SecuritySettings } from '@lockstep/security';

import { findProbes, idOfEntry } from './probes.ts';
import type { Probe } from './probes.ts';
import { formatEntry, formatSome, SideEffectCases } from './side-effects.ts';
import type { SideEffectDraft } from './side-effects.ts';

type Compared = Pick<SecuritySettings, 'permissions' | 'virtualHosts' | 'restricted'>;

const rights = ['read', 'write', 'create', 'watch', 'admin'] as const;
type Right = (typeof rights)[number];

const listedGroupsMax = 50;
/** The cost of finding a name's entries, in the units of `Steps`. */
const lookUpCost = 30;
/** The cost of finding the rights of a group, without the search in the entries' lists. */
const groupCost = 100;

/** `hosts`: those that exist before and after the change. `queues`: the names of all queues. */
export function* findPermissionSideEffects(
  [before, after]: readonly [Compared, Compared],
  hosts: readonly string[],
  queues: readonly string[],
): Steps<readonly SideEffect[]> {
  const ofHosts = yield* findLostHosts(before, after);
  if (after.permissions === null) return ofHosts;
  if (before.permissions === null) {
    const text = 'the broker has had no permissions, so every group loses each right that the entries do not grant';
    return [{ kind: 'right', groups: [EVERY_GROUP], keys: rights, destinations: ['>'], text }, ...ofHosts];
  }
  const comparison = new RightsComparison(before, after);
  const ofBroker = yield* comparison.findOfBroker();
  if (isDeepStrictEqual(before.permissions, after.permissions)) return [...ofBroker, ...ofHosts];
  const probes = yield* findProbes(before.permissions, after.permissions, hosts);
  for (const probe of probes) yield* comparison.examine(probe);
  const kept = new Set(hosts);
  for (const name of probes.length === 0 ? [] : queues) {
    if (kept.has(hostOf(name))) yield* comparison.examine({ name, label: name });
    else yield 1;
  }
  return [...ofBroker, ...ofHosts, ...comparison.cases.list()];
}

/** The groups that `virtualHosts` no longer admits to a host that stays. */
function* findLostHosts(before: Compared, after: Compared): Steps<readonly SideEffect[]> {
  const old = new HostPermissions(before);
  const fresh = new HostPermissions(after);
  const found: SideEffect[] = [];
  for (const { name, groups } of fresh.virtualHosts.values()) {
    const earlier = old.virtualHosts.get(name)?.groups ?? groups;
    if (isDeepStrictEqual(earlier, groups)) continue;
    const losses = yield* findLosses([...earlier, ...groups], null, (who) =>
      old.admits(who, name) && !fresh.admits(who, name) ? ['groups'] : [],
    );
    for (const { subject, ...loss } of losses)
      found.push({ ...loss, destinations: [], text: `${subject} access to virtual host ${name}` });
  }
  return found;
}

/** Asks the permissions before and after a change the same questions. Both have entries. */
class RightsComparison {
  readonly cases = new SideEffectCases();
  readonly #before: HostPermissions;
  readonly #after: HostPermissions;
  readonly #entries: readonly PermissionRule[];
  readonly #oldIds: ReadonlySet<string>;
  readonly #added: readonly { readonly entry: PermissionRule; readonly pattern: DestinationPattern | undefined }[];
  readonly #hasUserLevels: boolean;

  constructor(before: Compared, after: Compared) {
    this.#before = new HostPermissions(before);
    this.#after = new HostPermissions(after);
    this.#entries = [...before.permissions!, ...after.permissions!];
    this.#oldIds = new Set(before.permissions!.map(idOfEntry));
    this.#added = after
      .permissions!.filter((entry) => !this.#oldIds.has(idOfEntry(entry)))
      .map((entry) => ({ entry, pattern: DestinationPattern.parse(withUserLevel(entry.match, '*')) }));
    this.#hasUserLevels = this.#entries.some(({ match }) => match.includes(USER_PLACEHOLDER));
  }

  /** The losses of `admin` and `watch` for the whole broker. */
  *findOfBroker(): Steps<readonly SideEffect[]> {
    const old = this.#before;
    const fresh = this.#after;
    const losses = yield* findLosses(groupsIn(this.#entries.filter(isRuleOfBroker)), null, (who) => {
      if (old.administersBroker(who)) return fresh.administersBroker(who) ? [] : ['admin'];
      return old.seesBroker(who) && !fresh.seesBroker(who) ? ['watch'] : [];
    });
    return losses.map(({ subject, ...loss }) => ({
      ...loss,
      destinations: [],
      text: `${subject} ${formatList(loss.keys)} for the whole broker`,
    }));
  }

  *examine(probe: Probe): Steps {
    // The rights for other destinations, such as durable subscriptions, follow from those for queues and topics.
    if (isNamedDestination(probe.name)) {
      // An entry with `{user}` makes a difference only for the users whose level is in the name.
      const owners = this.#hasUserLevels ? new Set(bareName(probe.name).split('.').map(userOfLevel)) : [];
      for (const user of [null, ...owners]) yield* this.#examineFor(user, probe);
    }
    yield 1;
  }

  /** `user`: the user for whom `{user}` stands; null: all others. */
  *#examineFor(user: string | null, { name, label }: Probe): Steps {
    const host = hostOf(name);
    const plain = plainName(name);
    const old = this.#before.rulesOf(host)!.entriesFor(user, plain);
    const fresh = this.#after.rulesOf(host)!.entriesFor(user, plain);
    yield 2 * lookUpCost + this.#added.length;
    if (user !== null && ![...old, ...fresh].some((entry) => entry?.match.includes(USER_PLACEHOLDER))) return;
    const variant = `${host} ${isNamedQueue(name)} ${user === null}`;
    const lost = this.cases.of([...old, ...fresh], `loses ${old.length} ${variant}`);
    lost.drafts ??= yield* this.#findLost(user, name, old, fresh);
    lost.add(label);
    const [applied] = fresh;
    // An operator who adds both entries has chosen their order.
    if (applied === undefined || !this.#oldIds.has(idOfEntry(applied))) return;
    for (const { entry, pattern } of this.#added) {
      if (!appliesToHost(entry, host) || pattern?.covers(plain) !== true) continue;
      if (user === null && entry.match.includes(USER_PLACEHOLDER)) continue;
      const missed = this.cases.of([entry, applied], `misses ${variant}`);
      missed.drafts ??= yield* this.#findMissed(user, name, entry, applied);
      missed.add(label);
    }
  }

  *#findLost(
    user: string | null,
    name: string,
    old: readonly (PermissionRule | undefined)[],
    fresh: readonly (PermissionRule | undefined)[],
  ): Steps<readonly SideEffectDraft[]> {
    const losses = yield* findLosses(groupsIn([...old, ...fresh]), user, (who) => {
      const had = rightsOf(this.#before, who, name);
      const has = rightsOf(this.#after, who, name);
      const lost = rights.filter((right) => had[right] && !has[right]);
      // `create` and `watch` go without saying when the rights that they come with are lost.
      const isImplied = { create: !has.read && !has.write, watch: had.read || had.write || had.admin };
      return lost.filter((right) => (right !== 'create' && right !== 'watch') || !isImplied[right]);
    });
    const owner = user === null ? '' : `, as the user for whom ${USER_PLACEHOLDER} stands`;
    const cause = this.#explainLoss(old[0], fresh[0]);
    return losses.map(({ subject, ...loss }) => ({
      ...loss,
      describe: (names) => `${subject} ${formatList(loss.keys)} for ${names}${owner}${cause}`,
    }));
  }

  #explainLoss(old: PermissionRule | undefined, fresh: PermissionRule | undefined): string {
    if (old === undefined) return '';
    if (fresh === undefined) return `: no entry applies instead of ${formatEntry(old)}`;
    if (idOfEntry(old) === idOfEntry(fresh)) return ` (${formatEntry(fresh)})`;
    const remedy = this.#oldIds.has(idOfEntry(fresh)) ? '' : ', and inherits nothing. Repeat the groups to keep them';
    return `: ${formatEntry(fresh)} applies instead of ${formatEntry(old)}${remedy}`;
  }

  *#findMissed(
    user: string | null,
    name: string,
    added: PermissionRule,
    applied: PermissionRule,
  ): Steps<readonly SideEffectDraft[]> {
    const named = groupsIn([added]);
    const missed: { readonly group: string; readonly right: Right }[] = [];
    for (const group of named) {
      const has = rightsOf(this.#after, granteeOf(group, user), name);
      const isGranted = (right: Right): boolean =>
        added[right]?.includes(group) === true && (right !== 'create' || isNamedQueue(name));
      for (const right of rights) if (isGranted(right) && !has[right]) missed.push({ group, right });
      yield groupCost + named.length;
    }
    if (missed.length === 0) return [];
    const groups = [...new Set(missed.map(({ group }) => group))];
    const keys = rights.filter((one) => missed.some(({ right }) => right === one));
    const describe: SideEffectDraft['describe'] = (names) =>
      `the new ${formatEntry(added)} does not reach ${names}: ${formatEntry(applied)} applies first. Grant ${formatList(keys)} to ${formatSome(groups)} there too`;
    return [{ kind: 'unreached', groups: groups.slice(0, listedGroupsMax), keys, describe }];
  }
}

/** `watch`: the client sees the destination, by whichever right. */
function rightsOf(permissions: HostPermissions, who: Grantee, name: string): Readonly<Record<Right, boolean>> {
  const rules = permissions.rulesOf(hostOf(name))!;
  const plain = plainName(name);
  const read = rules.grants(who, 'read', plain);
  const write = rules.grants(who, 'write', plain);
  const admin = rules.isAdmin(who, plain);
  const seesAll = permissions.seesBroker(who) || rules.isWatcher(who, null) || rules.isAdmin(who, null);
  return {
    read,
    write,
    create: (read || write) && isNamedQueue(name) && rules.grants(who, 'create', plain),
    watch: read || write || admin || seesAll || rules.isWatcher(who, plain),
    admin,
  };
}

interface Loss extends Pick<SideEffect, 'kind' | 'groups' | 'keys'> {
  /** With its verb: `the groups shop and ops lose`. */
  readonly subject: string;
}

/** Joins the groups that lose the same. `named`: all groups that can differ from a client without a group. */
function* findLosses(
  named: readonly string[],
  user: string | null,
  lostBy: (who: Grantee) => readonly string[],
): Steps<readonly Loss[]> {
  const groups = [...new Set([EVERY_GROUP, ...named])];
  const byKeys = new Map<string, { readonly keys: readonly string[]; readonly groups: Set<string> }>();
  for (const group of groups) {
    const keys = lostBy(granteeOf(group, user));
    yield groupCost + groups.length;
    if (keys.length === 0) continue;
    const same = byKeys.getOrInsertComputed(keys.join(), () => ({ keys, groups: new Set() }));
    same.groups.add(group);
  }
  return [...byKeys.values()].map(({ keys, groups: losing }) => {
    const loss = { kind: 'right', keys, groups: [...losing].slice(0, listedGroupsMax) } as const;
    if (!losing.has(EVERY_GROUP)) {
      const names = formatSome([...losing]);
      return { ...loss, subject: losing.size === 1 ? `the group ${names} loses` : `the groups ${names} lose` };
    }
    const others = groups.filter((group) => !losing.has(group));
    return { ...loss, subject: `every group${others.length === 0 ? '' : ` except ${formatSome(others)}`} loses` };
  });
}

function granteeOf(group: string, user: string | null): Grantee {
  return { user, groups: group === EVERY_GROUP ? [] : [group] };
}

function groupsIn(entries: readonly (PermissionRule | undefined)[]): readonly string[] {
  return [...new Set(entries.flatMap((entry) => rights.flatMap((right) => entry?.[right] ?? [])))];
}

/** The inverse of `levelOfUser`. */
function userOfLevel(level: string): string {
  return level.replaceAll(/_([\da-f]{2})/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 16)));
}
