import type { Permission } from '@lockstep/stomp-server';

import { DestinationIndex, DestinationPattern, hasWildcard, isVirtualTopicQueue } from '@lockstep/core';

/** An entry of `permissions`: the groups that have each permission. `*` is every admitted client. */
export interface PermissionRule {
  readonly match: string;
  readonly read: readonly string[];
  readonly write: readonly string[];
  /** Null if all groups with read or write permission may also create queues. */
  readonly create: readonly string[] | null;
  /** Permission for operations: purge, move, pause, delete. */
  readonly admin: readonly string[];
}

/** A user with their permissions, for operators. */
export interface UserView {
  readonly name: string;
  readonly groups: readonly string[];
  readonly hasPassword: boolean;
  readonly hasRabbitMqHash: boolean;
  readonly link: boolean;
  readonly permissions: readonly GrantedPermission[];
}

/** Permissions for matching destinations, unless an earlier entry matches too. */
export interface GrantedPermission {
  readonly match: string;
  readonly may: readonly Permission[];
}

interface CompiledRule extends PermissionRule {
  readonly pattern: DestinationPattern;
}

const EVERY_GROUP = '*';
/** The index remembers recent names, and a client can send very long ones. */
const INDEXED_LENGTH_MAX = 1024;

/**
 * Evaluates the permission entries. The first rule that matches a destination applies; without a match, access is
 * denied. A subscription with wildcards requires permission from every rule that matches a part of it, up to the first
 * rule that covers all of it.
 */
export class PermissionRules {
  readonly #rules: readonly CompiledRule[];
  /** The places of the rules in the list, by pattern. */
  readonly #index = new DestinationIndex<number>();
  /** The place of the first rule for all destinations; beyond the list if there is none. */
  readonly #ofBroker: number;
  /** Groups with write permission for some destination. */
  readonly #writers: ReadonlySet<string>;

  /** The patterns must be valid. */
  constructor(rules: readonly PermissionRule[]) {
    this.#rules = rules.flatMap((rule) => {
      const pattern = DestinationPattern.parse(rule.match);
      return pattern === undefined ? [] : [{ ...rule, pattern }];
    });
    for (const [place, { match }] of this.#rules.entries()) if (match !== '>') this.#index.add(match, place);
    const ofBroker = this.#rules.findIndex(({ match }) => match === '>');
    this.#ofBroker = ofBroker === -1 ? this.#rules.length : ofBroker;
    this.#writers = new Set(this.#rules.flatMap(({ write }) => write));
  }

  /**
   * Returns the permission that `groups` lack for the destination, by the entries for that name; null if none.
   * `moveTo`: an operator moves messages there, which `admin` also allows. `exists` returns whether a queue exists.
   */
  missingPermission(
    groups: readonly string[],
    wanted: 'read' | 'write' | 'moveTo',
    destination: string,
    exists: (destination: string) => boolean,
  ): Permission | null {
    const isWild = hasWildcard(destination);
    const permission = wanted === 'moveTo' ? 'write' : wanted;
    for (const rule of this.#candidatesFor(destination)) {
      const covers = rule.pattern.covers(destination);
      if (!covers && !(isWild && rule.pattern.overlaps(destination))) continue;
      const isAllowed = allows(rule[permission], groups) || (wanted === 'moveTo' && allows(rule.admin, groups));
      if (!isAllowed) return permission;
      if (!covers) continue;
      // The name of a virtual topic's queue can contain wildcards, but denotes a single queue.
      const isSingleQueue = !isWild || isVirtualTopicQueue(destination);
      const creates =
        isSingleQueue && destination.startsWith('/queue/') && rule.create !== null && !exists(destination);
      return creates && !allows(rule.create ?? [], groups) ? 'create' : null;
    }
    return permission;
  }

  /** Returns whether `groups` have admin permission for the destination, or with null for the whole broker. */
  isAdmin(groups: readonly string[], destination: string | null): boolean {
    const rule =
      destination === null
        ? this.#rules[this.#ofBroker]
        : this.#candidatesFor(destination).find(({ pattern }) => pattern.covers(destination));
    return rule !== undefined && allows(rule.admin, groups);
  }

  /** Returns the permissions that each rule grants to `groups`, in order of precedence. */
  permissionsOf(groups: readonly string[]): readonly GrantedPermission[] {
    return this.#rules.map((rule) => {
      const may = (['read', 'write', 'admin'] as const).filter((action) => allows(rule[action], groups));
      const creates = rule.create === null ? may.some((action) => action !== 'admin') : allows(rule.create, groups);
      return { match: rule.match, may: creates ? [...may, 'create'] : may };
    });
  }

  /** Returns whether `groups` have write permission for any destination. */
  canWriteSomewhere(groups: readonly string[]): boolean {
    return this.#writers.has(EVERY_GROUP) || groups.some((group) => this.#writers.has(group));
  }

  /** See `Access.grantedPrefixes`. */
  grantedPrefixes(groups: readonly string[]): readonly string[] {
    const granting = this.#rules.filter(({ read, write, admin }) => allows([...read, ...write, ...admin], groups));
    return granting.map(({ pattern }) => pattern.prefix);
  }

  /** The rules that may apply, in order: for a name the first that matches it, for a pattern all. */
  #candidatesFor(destination: string): readonly CompiledRule[] {
    if (destination.length > INDEXED_LENGTH_MAX || hasWildcard(destination)) return this.#rules;
    let first = this.#ofBroker;
    for (const place of this.#index.find(destination)) first = Math.min(first, place);
    return this.#rules.slice(first, first + 1);
  }
}

function allows(allowed: readonly string[], groups: readonly string[]): boolean {
  return allowed.some((group) => group === EVERY_GROUP || groups.includes(group));
}
