import { isAdvisoryTopic, isNamedQueue, isVirtualTopicQueue, matchesAdvisories } from '@lockstep/kernel';
import type { Permission } from '@lockstep/stomp-server';

import { DestinationIndex, DestinationPattern, hasWildcard } from '@lockstep/core';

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

/** A user with their permissions, for operators. */
export interface UserView {
  readonly name: string;
  /** The level of a destination that `{user}` stands for. */
  readonly level: string;
  readonly groups: readonly string[];
  readonly hasPassword: boolean;
  readonly hasRabbitMqHash: boolean;
  readonly link: boolean;
  readonly permissions: readonly GrantedPermission[];
}

/** Permissions for matching destinations, unless an earlier entry matches too. */
export interface GrantedPermission {
  /** Absent: the default host. */
  readonly host?: string;
  readonly match: string;
  readonly may: readonly Permission[];
}

/** The permissions of every user if there are no `permissions`. */
export const allPermissions: readonly GrantedPermission[] = [{ match: '>', may: ['read', 'write', 'admin', 'create'] }];

interface CompiledRule extends PermissionRule {
  /** With `*` in the place of `{user}`. */
  readonly pattern: DestinationPattern;
  readonly isPerUser: boolean;
}

export const EVERY_GROUP = '*';
/** The index remembers recent names, and a client can send very long ones. */
const INDEXED_LENGTH_MAX = 1024;

/**
 * Evaluates the permission entries. The first rule that matches a destination applies; without a match, access is
 * denied. A subscription with wildcards requires permission from every rule that matches a part of it, up to the first
 * rule that covers all of it. A rule with `{user}` matches only the client's own destinations. Nothing is stored for a
 * user, because there can be millions.
 */
export class PermissionRules {
  readonly #rules: readonly CompiledRule[];
  /** The places of the rules in the list, by pattern. */
  readonly #index = new DestinationIndex<number>();
  /** The place of the first rule for all destinations; beyond the list if there is none. */
  readonly #ofBroker: number;
  /** Groups with write permission for some destination, for clients with and without a login. */
  readonly #writers: Readonly<Record<'named' | 'anonymous', ReadonlySet<string>>>;

  /** The patterns must be valid. The rules are those of one virtual host, and all names are plain. */
  constructor(rules: readonly PermissionRule[]) {
    this.#rules = rules.flatMap((rule) => {
      const pattern = DestinationPattern.parse(withUserLevel(rule.match, '*'));
      return pattern === undefined ? [] : [{ ...rule, pattern, isPerUser: rule.match.includes(USER_PLACEHOLDER) }];
    });
    for (const [place, { match }] of this.#rules.entries())
      if (match !== '>') this.#index.add(withUserLevel(match, '*'), place);
    const ofBroker = this.#rules.findIndex(({ match }) => match === '>');
    this.#ofBroker = ofBroker === -1 ? this.#rules.length : ofBroker;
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
    { user, groups }: Grantee,
    wanted: 'read' | 'write' | 'moveTo',
    destination: string,
    exists: (destination: string) => boolean,
  ): Permission | null {
    const isWild = hasWildcard(destination);
    const permission = wanted === 'moveTo' ? 'write' : wanted;
    for (const rule of this.#candidatesFor(destination)) {
      const pattern = patternFor(rule, user);
      if (pattern === undefined) continue;
      const covers = pattern.covers(destination);
      if (!covers && !(isWild && pattern.overlaps(destination))) continue;
      // A wildcard in the first level brings no advisories, so an entry that only closes these does not concern it.
      if (!covers && rule.write.length === 0 && isAdvisoryTopic(rule.match) && !matchesAdvisories(destination))
        continue;
      const isAllowed = allows(rule[permission], groups) || (wanted === 'moveTo' && allows(rule.admin, groups));
      if (!isAllowed) return permission;
      if (!covers) continue;
      // The name of a virtual topic's queue can contain wildcards, but denotes a single queue.
      const isSingleQueue = !isWild || isVirtualTopicQueue(destination);
      const creates = isSingleQueue && isNamedQueue(destination) && rule.create !== null && !exists(destination);
      return creates && !allows(rule.create ?? [], groups) ? 'create' : null;
    }
    return permission;
  }

  /** Returns whether the client has admin permission for the destination, or with null for the whole broker. */
  isAdmin({ user, groups }: Grantee, destination: string | null): boolean {
    return allows(this.#ruleFor(user, destination)?.admin ?? [], groups);
  }

  /** Whether an entry gives the client `admin` or `watch` for more than its own destinations. */
  isOperator({ groups }: Grantee): boolean {
    return this.#rules.some(({ isPerUser, admin, watch = [] }) => !isPerUser && allows([...admin, ...watch], groups));
  }

  /** Like `isAdmin`, for the permission `watch`. */
  isWatcher({ user, groups }: Grantee, destination: string | null): boolean {
    return allows(this.#ruleFor(user, destination)?.watch ?? [], groups);
  }

  #ruleFor(user: string | null, destination: string | null): CompiledRule | undefined {
    return destination === null
      ? this.#rules[this.#ofBroker]
      : this.#candidatesFor(destination).find((one) => patternFor(one, user)?.covers(destination));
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
   * The rules that may apply, in order: for a pattern all, and for a name those that match it, up to the first without
   * `{user}`.
   */
  #candidatesFor(destination: string): readonly CompiledRule[] {
    if (destination.length > INDEXED_LENGTH_MAX || hasWildcard(destination)) return this.#rules;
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

export function allows(allowed: readonly string[], groups: readonly string[]): boolean {
  return allowed.some((group) => group === EVERY_GROUP || groups.includes(group));
}
