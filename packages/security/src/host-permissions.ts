import type { GrantedPermission } from '@lockstep/api';
import { splitComposite } from '@lockstep/core';
import {
  ByHost,
  defaultHost,
  everyHost,
  hostOf,
  plainName,
  qualifiedTopicOf,
  unqualifiedQueueOf,
} from '@lockstep/kernel';
import { allows, EVERY_GROUP, PermissionRules } from './permission-rules.ts';
import type { Grantee, PermissionRule } from './permission-rules.ts';
import type { RestrictedSettings, SecuritySettings, UserSettings, VirtualHostSettings } from './security-settings.ts';

/**
 * True for an entry with the pattern `>` for all hosts, or without `host`. The `admin` groups of the first such entry
 * administer the whole broker.
 */
export function isRuleOfBroker({ host = everyHost, match }: Pick<PermissionRule, 'host' | 'match'>): boolean {
  return host === everyHost && match === '>';
}

/** The virtual hosts of the settings, who may use each of them, and their permissions. */
export class HostPermissions {
  readonly virtualHosts: ReadonlyMap<string, VirtualHostSettings>;
  readonly #rules: ByHost<PermissionRule, PermissionRules> | null;
  readonly #restricted: RestrictedSettings | undefined;
  readonly #brokerAdmins: readonly string[];
  readonly #brokerWatchers: readonly string[];

  constructor(settings: Pick<SecuritySettings, 'permissions' | 'virtualHosts' | 'restricted'>) {
    const { permissions, virtualHosts = [] } = settings;
    this.#restricted = settings.restricted;
    this.virtualHosts = new Map(virtualHosts.map((host) => [host.name, host]));
    this.#rules =
      permissions && new ByHost(permissions, (rules) => new PermissionRules(rules, (who) => this.seesBroker(who)));
    this.#brokerAdmins = permissions?.find(isRuleOfBroker)?.admin ?? [];
    // The broker's watchers come from the first entry for the whole broker, and also from the first one that has
    // `host: '*'`. So an earlier entry for '>' without `host` does not hide the watchers of the entry with `host: '*'`.
    const ofBroker = permissions?.filter(isRuleOfBroker) ?? [];
    this.#brokerWatchers = [ofBroker[0], ofBroker.find(({ host }) => host === everyHost)].flatMap(
      (rule) => rule?.watch ?? [],
    );
  }

  /** Null: each user of the host may do everything in it. */
  rulesOf(host: string): PermissionRules | null {
    return this.#rules?.of(host) ?? null;
  }

  /** See `BrokerOptions.mayJoin`. The names are canonical. */
  mayJoin(queue: string, topics: string): boolean {
    const rules = this.rulesOf(hostOf(queue));
    return splitComposite(plainName(topics)).every((topic) => rules?.mayJoin(plainName(queue), topic) ?? true);
  }

  /** See `Access.restriction`. */
  restrictionOf({ groups }: Grantee): RestrictedSettings | null {
    const section = this.#restricted;
    return section !== undefined && allows(section.groups, groups) && !allows(section.except, groups) ? section : null;
  }

  administersBroker(who: Grantee): boolean {
    return this.restrictionOf(who) === null && (this.#rules === null || allows(this.#brokerAdmins, who.groups));
  }

  seesBroker(who: Grantee): boolean {
    return this.administersBroker(who) || allows(this.#brokerWatchers, who.groups);
  }

  /** Whether `PermissionRules.isOperator` holds in any host that the user may use. */
  isOperator(who: Grantee): boolean {
    const operates = (host: string): boolean => this.admits(who, host) && (this.rulesOf(host)?.isOperator(who) ?? true);
    return [defaultHost, ...this.virtualHosts.keys()].some(operates);
  }

  admits({ groups }: Grantee, host: string): boolean {
    return host === defaultHost || allows(this.virtualHosts.get(host)?.groups ?? [], groups);
  }

  /** Marks the permissions in virtual hosts that list none of the user's groups. The user cannot log in to those hosts. */
  markUnusable(who: Grantee, permissions: readonly GrantedPermission[]): readonly GrantedPermission[] {
    return permissions.map((one) => {
      const { host = defaultHost, may } = one;
      return may.length === 0 || host === everyHost || this.admits(who, host) ? one : { ...one, isUnusable: true };
    });
  }

  hostsOf(who: Grantee): readonly string[] {
    const virtual = [...this.virtualHosts.keys()].filter((host) => this.admits(who, host));
    return this.requiredHosts(who).length > 0 ? virtual : [defaultHost, ...virtual];
  }

  /** See the action `inherit`. The name is canonical. */
  passesTopicMessages(queue: string): boolean {
    const plain = plainName(queue);
    const [topic, target] = [qualifiedTopicOf(plain), unqualifiedQueueOf(plain)];
    return topic === null || target === null || (this.rulesOf(hostOf(queue))?.writersAlsoWrite(topic, target) ?? true);
  }

  /** See `Access.requiredHosts`. */
  requiredHosts(who: Grantee): readonly string[] {
    if (this.virtualHosts.size === 0 || this.roleIn(who, defaultHost) !== 'none') return [];
    const namesUser = ({ groups }: VirtualHostSettings): boolean =>
      groups.some((group) => group !== EVERY_GROUP && who.groups.includes(group));
    return [...this.virtualHosts.values()].filter(namesUser).map(({ name }) => name);
  }

  /** See `Access.roleIn`. Once there are virtual hosts, the default one is only for users with a permission in it. */
  roleIn(who: Grantee, host: string): 'none' | 'user' | 'administrator' {
    if (!this.admits(who, host)) return 'none';
    const rules = this.rulesOf(host);
    if (rules === null || rules.isAdmin(who, null)) return 'administrator';
    const isStranger = host === defaultHost && this.virtualHosts.size > 0 && rules.grantedPrefixes(who).length === 0;
    return isStranger ? 'none' : 'user';
  }
}

/**
 * Returns the users of links that a change takes out of their last virtual host. A link needs no permissions, so it would
 * then get all destinations of the default host.
 */
export function findReleasedLinkUsers(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  const [old, fresh] = [new HostPermissions(before), new HostPermissions(after)];
  const isReleased = ({ name: user, groups }: UserSettings): boolean => {
    const earlier = before.users.find(({ name, link }) => name === user && link);
    if (earlier === undefined || old.hostsOf({ user, groups: earlier.groups }).includes(defaultHost)) return false;
    const isGranted = fresh.rulesOf(defaultHost)?.grantedPrefixes({ user, groups }).length !== 0;
    return !isGranted && fresh.hostsOf({ user, groups }).includes(defaultHost);
  };
  return after.users.filter((user) => user.link && isReleased(user)).map(({ name }) => name);
}
