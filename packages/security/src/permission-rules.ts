import type { GrantedPermission } from '@lockstep/api';
import {
  addressOf,
  advisoryTopicName,
  aliasTargetOf,
  bareName,
  defaultHost,
  isAdvisoryTopic,
  isDurableQueue,
  isNamedQueue,
  isVirtualTopicQueue,
  matchesAdvisories,
} from '@lockstep/kernel';

import {
  DestinationIndex,
  DestinationPattern,
  hasInnerMultiLevelWildcard,
  hasWildcard,
  intersectPatterns,
} from '@lockstep/core';
import type { Permission } from '@lockstep/core';

import { levelOfUser, USER_PLACEHOLDER, withUserLevel } from './user-level.ts';

/** An entry of `permissions`: the groups that have each permission. `*` is every admitted client. */
export interface PermissionRule {
  /** A virtual host, or `*` for all; absent: the default one. */
  readonly host?: string | undefined;
  readonly match: string;
  readonly read: readonly string[];
  readonly write: readonly string[];
  /** Null if all groups with read or write permission may also create queues. */
  readonly create: readonly string[] | null;
  /** Permission to see destinations without their messages. */
  readonly watch?: readonly string[] | undefined;
  /** Permission for operations: purge, move, pause, delete. */
  readonly admin: readonly string[];
}

/** The client to which permissions apply. */
export interface Grantee {
  /** The verified name; null for a client without a login. */
  readonly user: string | null;
  readonly groups: readonly string[];
}

/** The permissions of every user if there are no `permissions`. */
export const allPermissions: readonly GrantedPermission[] = [{ match: '>', may: ['read', 'write', 'admin', 'create'] }];

interface CompiledRule extends PermissionRule {
  /** With `*` in the place of `{user}`. */
  readonly pattern: DestinationPattern;
  readonly isPerUser: boolean;
}

export const EVERY_GROUP = '*';
const allAdvisories = DestinationPattern.parse(advisoryTopicName('>'))!;
/**
 * Names above this length are not looked up in the index. The index caches recent names, and a client could fill that
 * cache with very long ones.
 */
const indexedLengthMax = 1024;
/**
 * A value for `{user}` that stands for all users whose level does not occur in the destination's name. It matches no
 * real level, because no name has a control character.
 */
const levelOfOthers = '\0';

/**
 * Evaluates the permission entries. The first rule that matches a destination applies; without a match, access is
 * denied. A subscription with wildcards requires permission from every rule that applies to a part of it, up to the
 * first rule that covers all of it. A rule with `{user}` matches only the client's own destinations. Nothing is cached
 * for each user, because there can be millions of users. Artemis' `A::Q` also needs the permissions for `A`
 * (`#namesOf`).
 */
export class PermissionRules {
  readonly #rules: readonly CompiledRule[];
  /** The places of the rules in the list, by pattern. */
  readonly #index = new DestinationIndex<number>();
  /** The place of the first rule for all destinations; beyond the list if there is none. */
  readonly #ofBroker: number;
  /** Groups with write permission for some destination, for clients with and without a login. */
  readonly #writers: Readonly<Record<'named' | 'anonymous', ReadonlySet<string>>>;
  readonly #limitsCreation: boolean;
  readonly #seesBroker: (who: Grantee) => boolean;

  /**
   * The patterns must be valid. The rules are those of one virtual host, and all names are plain. `seesBroker`: see
   * `HostPermissions`.
   */
  constructor(rules: readonly PermissionRule[], seesBroker: (who: Grantee) => boolean = () => false) {
    this.#seesBroker = seesBroker;
    this.#rules = rules.flatMap((rule) => {
      const pattern = DestinationPattern.parse(withUserLevel(rule.match, '*'));
      return pattern === undefined ? [] : [{ ...rule, pattern, isPerUser: rule.match.includes(USER_PLACEHOLDER) }];
    });
    for (const [place, { match }] of this.#rules.entries())
      if (match !== '>') this.#index.add(withUserLevel(match, '*'), place);
    const ofBroker = this.#rules.findIndex(({ match }) => match === '>');
    this.#ofBroker = ofBroker === -1 ? this.#rules.length : ofBroker;
    this.#limitsCreation = rules.some(({ create }) => create !== null);
    this.#writers = {
      named: new Set(this.#rules.flatMap(({ write }) => write)),
      anonymous: new Set(this.#rules.flatMap(({ write, isPerUser }) => (isPerUser ? [] : write))),
    };
  }

  /**
   * Returns the permission that the client lacks for the destination, by the entries for that name; null if none.
   * `moveTo`: an operator moves messages there, which `admin` also allows. `exists` returns whether a queue exists.
   */
  missingPermission(
    who: Grantee,
    wanted: 'read' | 'write' | 'moveTo',
    destination: string,
    exists: (destination: string) => boolean,
  ): Permission | null {
    if (!this.grants(who, wanted, destination)) return wanted === 'read' ? 'read' : 'write';
    // The name of a virtual topic's queue can contain wildcards, but denotes a single queue.
    const isSingleQueue = isNamedQueue(destination) && (!hasWildcard(destination) || isVirtualTopicQueue(destination));
    if (!this.#limitsCreation || !isSingleQueue || this.grants(who, 'create', destination)) return null;
    return exists(destination) || exists(this.#namesOf(who.user, destination)[0]!) ? null : 'create';
  }

  /** Returns whether each entry that applies to the destination gives the client this permission. */
  grants(who: Grantee, wanted: 'read' | 'write' | 'moveTo' | 'create', destination: string): boolean {
    if (wanted === 'read' && matchesAdvisories(destination) && allAdvisories.overlaps(destination)) {
      if (!this.#grantsAdvisories(who, destination)) return false;
      if (isAdvisoryTopic(destination)) return true;
    }
    const isGrantedBy = (rule: PermissionRule): boolean =>
      allows(wanted === 'moveTo' ? [...rule.write, ...rule.admin] : (rule[wanted] ?? [EVERY_GROUP]), who.groups);
    return this.#namesOf(who.user, destination).every((name) =>
      this.#holdsInEntries(who.user, name, isGrantedBy, wanted === 'read'),
    );
  }

  /**
   * Advisories name all users and destinations, so a wide entry such as `/topic/>` does not grant them. Where such an
   * entry applies, they are for those who watch or administer everything that they report on.
   */
  #grantsAdvisories(who: Grantee, destination: string): boolean {
    // The advisories of the default host also report on the other hosts.
    const isOfOwnHost = this.#rules[this.#ofBroker]?.host !== defaultHost;
    const seesAll = this.#seesBroker(who) || (isOfOwnHost && (this.isAdmin(who, null) || this.isWatcher(who, null)));
    const isGrantedBy = ({ match, read }: PermissionRule): boolean =>
      isAdvisoryTopic(match) ? allows(read, who.groups) : seesAll;
    const name = isAdvisoryTopic(destination) ? destination : allAdvisories.text;
    return this.#holdsInEntries(who.user, name, isGrantedBy, false);
  }

  /** Returns whether the client has admin permission for the destination, or with null for the whole broker. */
  isAdmin(who: Grantee, destination: string | null): boolean {
    return this.#hasRole(who, 'admin', destination);
  }

  /** Whether an entry gives the client `admin` or `watch` for more than its own destinations. */
  isOperator({ groups }: Grantee): boolean {
    return this.#rules.some(({ isPerUser, admin, watch = [] }) => !isPerUser && allows([...admin, ...watch], groups));
  }

  /** Like `isAdmin`, for the permission `watch`. */
  isWatcher(who: Grantee, destination: string | null): boolean {
    return this.#hasRole(who, 'watch', destination);
  }

  /** Returns whether an entry with `{user}` may keep the client from reading a part of the pattern. */
  closesOwn({ user, groups }: Grantee, pattern: string): boolean {
    return this.#rules.some(
      (rule) => rule.isPerUser && !allows(rule.read, groups) && patternFor(rule, user)?.overlaps(pattern) === true,
    );
  }

  /** Returns whether an entry with `{user}` gives the destination to another user. */
  belongsToOtherUser({ user }: Grantee, destination: string): boolean {
    if (this.#ruleFor(user, destination)?.isPerUser === true) return false;
    return this.#candidatesFor(destination).find(({ pattern }) => pattern.covers(destination))?.isPerUser === true;
  }

  /** Returns whether the entry that applies to `A::Q` is one for qualified names, which replaces those for `A`. */
  hasQualifiedEntry({ user }: Pick<Grantee, 'user'>, destination: string): boolean {
    return this.#ruleFor(user, destination)?.match.includes('::') === true;
  }

  /** Returns whether the entry that applies to a durable subscription names it with `/dsub/`, and grants `read`. */
  grantsSubscription({ user, groups }: Grantee, queue: string): boolean {
    const rule = this.#ruleFor(user, queue);
    return rule !== undefined && isDurableQueue(rule.match) && allows(rule.read, groups);
  }

  /** Returns true if the entries show that each client who may write to `source` may also write to `target`. */
  writersAlsoWrite(source: string, target: string): boolean {
    const targets = this.#candidatesFor(target);
    const isWriter = (group: string): boolean =>
      targets.some(({ isPerUser }) => !isPerUser) && targets.every(({ write }) => allows(write, [group]));
    return this.#candidatesFor(source).every(({ write }) => write.every(isWriter));
  }

  /** See `BrokerOptions.mayJoin`. `topic`: a name or a pattern. */
  mayJoin(queue: string, topic: string): boolean {
    const implies = (key: 'read' | 'write', given: readonly CompiledRule[], needed: readonly CompiledRule[]): boolean =>
      given.every((rule) => rule[key].every((group) => needed.every((other) => allows(other[key], [group])))) &&
      (needed.length > 0 || given.every((rule) => rule[key].length === 0));
    // Entries with `{user}` make a difference only for the users whose level is in one of the names.
    const hasPerUser = this.#rules.some(({ isPerUser }) => isPerUser);
    const levels = hasPerUser ? [queue, topic].flatMap((name) => bareName(name).split('.')) : [];
    const holdsFor = (level: string): boolean => {
      const [ofQueue, ofTopic] = [this.#applyingTo(queue, level), this.#applyingTo(topic, level)];
      return implies('write', ofQueue, ofTopic) && implies('read', ofTopic, ofQueue);
    };
    return (
      addressOf(topic) === null && [levelOfOthers, ...levels.filter((level) => !/[*>#]/.test(level))].every(holdsFor)
    );
  }

  /**
   * The rules that apply to some part of the destination, for the user whose `{user}` is `level`. Empty if no rule
   * covers the whole destination, so that a part of it is closed to that user.
   */
  #applyingTo(destination: string, level: string): readonly CompiledRule[] {
    const rules: CompiledRule[] = [];
    for (const rule of this.#candidatesFor(destination)) {
      const pattern = rule.isPerUser ? DestinationPattern.parse(withUserLevel(rule.match, level)) : rule.pattern;
      if (pattern?.overlaps(destination) === true) rules.push(rule);
      if (pattern?.covers(destination) === true) return rules;
    }
    return [];
  }

  /** The names whose entries decide about a destination. `A::A` is another name of `A`. */
  #namesOf(user: string | null, destination: string): readonly string[] {
    const address = addressOf(destination);
    if (address === null || this.hasQualifiedEntry({ user }, destination)) return [destination];
    if (aliasTargetOf(destination) !== null) return [address];
    // The `::` can be a part of the name for which `{user}` stands, as in Amazon's resource names.
    const isInUserName = user?.includes('::') === true && this.#ruleFor(user, destination)?.isPerUser === true;
    return isInUserName ? [destination] : [destination, address];
  }

  /**
   * Returns whether an entry covers all of `name`, and `holds` is true for that entry and for each earlier entry that
   * applies to a part of `name`. For example, with entries for `/topic/a.secret` and `/topic/a.>` in this order, the
   * name `/topic/a.>` needs `holds` for both.
   *
   * `passesOwn`: an earlier entry with `{user}` may fail `holds`, because the subscriber does not get the messages of
   * that entry's topics (`isHiddenTopic`).
   */
  #holdsInEntries(
    user: string | null,
    name: string,
    holds: (rule: PermissionRule) => boolean,
    passesOwn: boolean,
  ): boolean {
    const isWild = hasWildcard(name);
    const passed: DestinationPattern[] = [];
    for (const rule of this.#candidatesFor(name)) {
      const pattern = patternFor(rule, user);
      if (pattern?.covers(name) === true) return holds(rule);
      if (!isWild || pattern?.overlaps(name) !== true) continue;
      // A pattern with a wildcard in its first level matches no advisory topics. So an entry that only closes advisory
      // topics does not apply to such a pattern.
      const closesAdvisories = rule.write.length === 0 && isAdvisoryTopic(rule.match) && !matchesAdvisories(name);
      if (closesAdvisories) continue;
      if (holds(rule)) passed.push(pattern);
      else if (!(passesOwn && rule.isPerUser) && !isOverlapCovered(pattern.text, name, passed)) return false;
    }
    return false;
  }

  #hasRole({ user, groups }: Grantee, role: 'admin' | 'watch', destination: string | null): boolean {
    const names = destination === null ? [null] : this.#namesOf(user, destination);
    return names.every((name) => allows(this.#ruleFor(user, name)?.[role] ?? [], groups));
  }

  #ruleFor(user: string | null, destination: string | null): CompiledRule | undefined {
    return destination === null
      ? this.#rules[this.#ofBroker]
      : this.#candidatesFor(destination).find((one) => patternFor(one, user)?.covers(destination));
  }

  /** Returns the entry that applies to a name, and for `A::Q` also that of `A`; undefined: no entry matches. */
  entriesFor(user: string | null, destination: string): readonly (PermissionRule | undefined)[] {
    return this.#namesOf(user, destination).map((name) => this.#ruleFor(user, name));
  }

  /** Returns the permissions that each rule grants to the user, in order of precedence, with `{user}` replaced. */
  permissionsOf({ user, groups }: Grantee & { readonly user: string }): readonly GrantedPermission[] {
    return this.#rules.map((rule) => {
      const may = (['read', 'write', 'watch', 'admin'] as const).filter((action) => allows(rule[action] ?? [], groups));
      const creates =
        rule.create === null ? may.includes('read') || may.includes('write') : allows(rule.create, groups);
      const match = withUserLevel(rule.match, levelOfUser(user));
      return { ...(rule.host !== undefined && { host: rule.host }), match, may: creates ? [...may, 'create'] : may };
    });
  }

  /** Returns whether the client has write permission for any destination. */
  canWriteSomewhere({ user, groups }: Grantee): boolean {
    const writers = this.#writers[user === null ? 'anonymous' : 'named'];
    return writers.has(EVERY_GROUP) || groups.some((group) => writers.has(group));
  }

  /** See `Access.grantedPrefixes`. */
  grantedPrefixes({ user, groups }: Grantee): readonly string[] {
    const granting = this.#rules.filter(({ read, write, watch = [], admin }) =>
      allows([...read, ...write, ...watch, ...admin], groups),
    );
    return granting.flatMap((rule) => patternFor(rule, user)?.prefix ?? []);
  }

  /** Whether the destination starts like the pattern of a rule with `{user}`. */
  resemblesUserDestination(destination: string): boolean {
    return this.#rules.some(({ isPerUser, pattern }) => isPerUser && destination.startsWith(pattern.prefix));
  }

  /**
   * Returns the rules that may apply to the destination, in order. For a pattern, these are all rules. For a name, they
   * are the rules that match it, up to and including the first rule without `{user}`.
   */
  #candidatesFor(destination: string): readonly CompiledRule[] {
    if (destination.length > indexedLengthMax || hasWildcard(destination)) return this.#rules;
    let last = this.#ofBroker;
    const perUser: number[] = [];
    for (const place of this.#index.find(destination)) {
      if (this.#rules[place]!.isPerUser) perUser.push(place);
      else last = Math.min(last, place);
    }
    const ofAll = this.#rules.slice(last, last + 1);
    if (perUser.length === 0) return ofAll;
    const earlier = perUser.filter((place) => place < last).sort((a, b) => a - b);
    return [...earlier.map((place) => this.#rules[place]!), ...ofAll];
  }
}

/** Undefined: the rule matches nothing for this client. */
function patternFor({ match, pattern, isPerUser }: CompiledRule, user: string | null): DestinationPattern | undefined {
  if (!isPerUser) return pattern;
  return user === null ? undefined : DestinationPattern.parse(withUserLevel(match, levelOfUser(user)));
}

/** Returns true if one of `patterns` matches all destinations that `one` and `other` share; in doubt false. */
function isOverlapCovered(one: string, other: string, patterns: readonly DestinationPattern[]): boolean {
  const overlap = [one, other].some(hasInnerMultiLevelWildcard) ? null : intersectPatterns(one, other);
  return overlap !== null && patterns.some((pattern) => pattern.covers(overlap));
}

export function allows(allowed: readonly string[], groups: readonly string[]): boolean {
  return allowed.some((group) => group === EVERY_GROUP || groups.includes(group));
}
