import { isOpenToRestricted, splitComposite } from '@lockstep/core';
import type { Action, Denial, Permission } from '@lockstep/core';
import {
  allQueues,
  allTopics,
  defaultHost,
  endsWithConsumers,
  hasPrefix,
  hostOf,
  inHost,
  isScheduleQueue,
  isSharedSubscription,
  plainName,
  qualifiedTopicOf,
  temporaryOwnerOf,
  unqualifiedQueueOf,
} from '@lockstep/kernel';

import type { DestinationCatalog } from '@lockstep/node';
import { describeDestination } from './describe-destination.ts';
import type { DestinationDescription } from './describe-destination.ts';
import { PermissionRules } from './permission-rules.ts';
import type { Grantee } from './permission-rules.ts';
import { levelOfUser } from './user-level.ts';
import type { HostPermissions } from './host-permissions.ts';

/** The user or client that requests access. */
export interface Requester extends Grantee {
  /** See `Access.denies`; null if the request does not come from a client's connection. */
  readonly temporaryOwner: string | null;
}

export interface AccessBasis {
  /** Null if every user may do everything. */
  readonly rules: PermissionRules | null;
  readonly catalog: DestinationCatalog;
  /** The configured users, by name. Absent: there are none. */
  readonly users?: ReadonlyMap<string, Pick<Grantee, 'groups'>>;
}

const everybody = ['*'];
/** The rules of a virtual host without `permissions`. */
const noRules = new PermissionRules([
  { match: '>', read: everybody, write: everybody, create: null, admin: everybody },
]);

/** Like `decideAccess`, for a canonical name of any virtual host. Administrators and watchers of the broker see all hosts. */
export function decideHostAccess(
  requester: Requester,
  action: Action,
  destination: string | null,
  { hosts, catalog, users }: Required<Omit<AccessBasis, 'rules'>> & { readonly hosts: HostPermissions },
): Denial | null {
  const isRestricted = hosts.restrictionOf(requester) !== null;
  if (isRestricted && !isOpenToRestricted(action, destination && plainName(destination), requester.temporaryOwner))
    return { permission: action === 'write' ? 'write' : 'read', destination, isRestricted };
  if ((action === 'see' || action === 'watch') && hosts.seesBroker(requester)) return null;
  if (destination === null) return hosts.administersBroker(requester) ? null : { permission: 'admin', destination };
  const host = hostOf(destination);
  const rules = hosts.rulesOf(host);
  // A schedule can hold a message for any destination, so reading the schedules needs `read` for all queues and topics.
  // An administrator of the broker is exempt, because that user can see the schedules in a backup anyway.
  if (action === 'read' && isScheduleQueue(destination) && !hosts.administersBroker(requester)) {
    const unread = [allQueues, allTopics].find((all) => rules?.grants(requester, 'read', all) === false);
    if (unread !== undefined) return { permission: 'read', destination: unread };
  }
  if (host === defaultHost) return decideAccess(requester, action, destination, { rules, catalog, users });
  if (!hosts.admits(requester, host)) return { permission: action === 'write' ? 'write' : 'read', destination };
  return decideAccess(requester, action, plainName(destination), {
    rules,
    catalog: catalogOfHost(catalog, host),
    users,
  });
}

function catalogOfHost(all: DestinationCatalog, host: string): DestinationCatalog {
  return {
    exists: (queue) => all.exists(inHost(host, queue)),
    topicOf: (queue) => plainName(all.topicOf(inHost(host, queue)) ?? '') || null,
    ownerOf: (queue) => all.ownerOf(inHost(host, queue)),
    privateClaimsOf: (queue) => all.privateClaimsOf?.(inHost(host, queue)) ?? [],
    exclusiveTo: (queue) => all.exclusiveTo(inHost(host, queue)),
    isStream: (queue) => all.isStream?.(inHost(host, queue)) === true,
    isSubscribedByName: (queue) => all.isSubscribedByName?.(inHost(host, queue)) === true,
    collectsVirtualTopic: (queue) => all.collectsVirtualTopic(inHost(host, queue)),
  };
}

/**
 * Decides about one action that a request needs, for all protocols; null: the user may do it. Composite destinations
 * and patterns require the permission for each member.
 */
export function decideAccess(
  requester: Requester,
  action: Action,
  destination: string | null,
  basis: AccessBasis,
): Denial | null {
  const rules = basis.rules ?? noRules;
  const isLook = action === 'see' || action === 'watch';
  if (isLook && (rules.isWatcher(requester, null) || rules.isAdmin(requester, null))) return null;
  if (destination === null) return rules.isAdmin(requester, null) ? null : { permission: 'admin', destination };
  if (action === 'borrowName')
    return basis.catalog.isSubscribedByName?.(destination) ? decideAccess(requester, 'read', destination, basis) : null;
  const members = splitDestination(destination);
  const denial = gravestOf(members.map((one) => new Decision(requester, rules, basis, one).about(action)));
  return denial && addUserLevel(denial, requester, rules);
}

/**
 * Chooses one of several denials. A missing `create` comes last: a request that creates nothing ignores that denial, so
 * it must not hide another one.
 */
function gravestOf(denials: readonly (Denial | null)[]): Denial | null {
  return denials.find((one) => one !== null && one.permission !== 'create') ?? denials.find(Boolean) ?? null;
}

/**
 * Adds to a denial how the user's name is spelled as a level of a destination. This is done only if that spelling has
 * escapes, because the user may have been denied for leaving them out.
 */
function addUserLevel(denial: Denial, { user }: Grantee, rules: PermissionRules): Denial {
  const userLevel = user === null ? null : levelOfUser(user);
  if (userLevel === null || userLevel === user) return denial;
  return rules.resemblesUserDestination(denial.destination ?? '') ? { ...denial, userLevel } : denial;
}

/**
 * Splits a composite destination into its members. If a part lacks a prefix such as `/queue/`, the text is taken as a
 * single name, because earlier versions created queues with commas in their names.
 */
function splitDestination(destination: string): readonly string[] {
  const parts = splitComposite(destination);
  return parts.every(hasPrefix) ? parts : [destination];
}

/** What one user may do with one destination: the manual's table of permissions (docs/reference/required-permissions.md). */
class Decision {
  readonly #who: Requester;
  readonly #rules: PermissionRules;
  readonly #catalog: DestinationCatalog;
  readonly #users: AccessBasis['users'];
  readonly #name: string;
  readonly #description: DestinationDescription;

  constructor(who: Requester, rules: PermissionRules, { catalog, users }: AccessBasis, name: string) {
    this.#who = who;
    this.#rules = rules;
    this.#catalog = catalog;
    this.#users = users;
    this.#name = name;
    this.#description = describeDestination(name, catalog);
  }

  about(action: Exclude<Action, 'borrowName'>): Denial | null {
    const [who, name, { kind, sources, origins, address, isAlias }] = [this.#who, this.#name, this.#description];
    if (kind === 'temporary') return this.#aboutTemporary(action);
    if (kind === 'internal') return this.#rules.isAdmin(who, null) ? null : { permission: 'admin', destination: null };
    switch (action) {
      case 'read':
        return this.#findOtherOwner() ?? this.#needs('read', [name, ...sources]);
      case 'readOwn':
        return [name, ...sources].some((one) => this.#rules.closesOwn(who, one))
          ? { permission: 'read', destination: name }
          : null;
      case 'readSource':
        return this.#needs('read', sources);
      case 'share':
        return this.#findOtherOwner() ?? this.#needs('read', origins) ?? this.#aboutPrivate();
      case 'keepSharing':
        return this.#aboutPrivate();
      case 'succeed': {
        // An administrator's visit to a subscription must not shut out a later successor.
        const standing = this.#findStanding();
        return standing === 'successor' || (standing === 'unknown' && !this.#isLetIn) ? null : this.#ownedByOther();
      }
      case 'write':
      case 'moveTo':
        return this.#needs(action, address && !this.#rules.hasQualifiedEntry(who, name) ? [name, address] : [name]);
      case 'see':
        return this.#isOwner || this.#rules.isAdmin(who, name) ? null : this.#needs('see', origins);
      case 'watch':
        return this.#rules.isAdmin(who, name) ? null : this.#needs('watch', origins);
      case 'manage':
        return this.#rules.isAdmin(who, name) ? null : this.#needs('admin', origins);
      case 'end':
        return kind === 'durable' ? this.#aboutEndOfDurable() : this.about('manage');
      case 'declare':
        if (this.#catalog.isStream?.(name) === true) return null;
        return this.#needs('create', origins) ?? (kind === 'durable' ? this.about('end') : null);
      case 'redefine':
        return this.#rules.grants(who, 'read', name) ? this.#needs('read', sources) : this.about('manage');
      case 'define':
        return isAlias || this.#rules.belongsToOtherUser(who, name)
          ? this.about('redefine')
          : this.#needs('read', sources);
      case 'inherit': {
        const isOpen = this.#rules.writersAlsoWrite(qualifiedTopicOf(name) ?? name, unqualifiedQueueOf(name) ?? name);
        return isOpen ? null : { permission: 'write', destination: name };
      }
    }
  }

  /** Null: the user has the permission for each of the destinations. */
  #needs(need: Need, destinations: readonly string[]): Denial | null {
    return gravestOf(
      destinations.map((destination) => {
        const permission = this.#findMissing(need, destination);
        return permission && { permission, destination: this.#toShown(destination) };
      }),
    );
  }

  #findMissing(need: Need, destination: string): Permission | null {
    const [who, rules] = [this.#who, this.#rules];
    switch (need) {
      case 'create':
        return rules.grants(who, need, destination) ? null : need;
      case 'admin':
        return rules.isAdmin(who, destination) ? null : need;
      case 'watch':
        return rules.isWatcher(who, destination) || rules.isAdmin(who, destination) ? null : need;
      case 'see': {
        const isUsed = rules.grants(who, 'read', destination) || rules.grants(who, 'write', destination);
        return isUsed || rules.isWatcher(who, destination) || rules.isAdmin(who, destination) ? null : 'read';
      }
      case 'read':
      case 'write':
      case 'moveTo':
        return rules.missingPermission(who, need, destination, this.#catalog.exists);
    }
  }

  /**
   * The destination to name in a denial. Another client has chosen the topics of a durable subscription, so a topic
   * that the user may not see is replaced by the subscription's name.
   */
  #toShown(destination: string): string {
    const isHidden = this.#description.kind === 'durable' && this.#findMissing('see', destination) !== null;
    return isHidden && destination !== allTopics ? this.#name : destination;
  }

  get #isOwner(): boolean {
    return this.#catalog.ownerOf(this.#name) === (this.#who.user ?? '');
  }

  #ownedByOther(): Denial {
    return { permission: 'admin', destination: this.#toShown(this.#description.sources[0]!), isOwned: true };
  }

  /** Refuses a reader that the owner of the queue excludes, whatever the entries say. */
  #findOtherOwner(): Denial | null {
    const [{ user, temporaryOwner }, name] = [this.#who, this.#name];
    // Only a request without a client's connection, as at the admin port, is denied here. A client instead gets the
    // broker's error that the queue is exclusive.
    if (temporaryOwner === null && this.#rules !== noRules && this.#catalog.exclusiveTo(name) !== null)
      return { permission: 'read', destination: name };
    const belongsToUser = (this.#catalog.ownerOf(name) ?? '') !== '' && !isSharedSubscription(name);
    return user === null && belongsToUser ? this.#ownedByOther() : null;
  }

  /** Refuses a consumer who would take the messages of another user's private durable subscription. */
  #aboutPrivate(): Denial | null {
    return this.#findStanding() !== 'stranger' || this.#isLetIn ? null : { ...this.#ownedByOther(), isPrivate: true };
  }

  /** Whether the entries let the user consume the durable subscription, regardless of its owner. */
  get #isLetIn(): boolean {
    return this.about('manage') === null || this.#rules.grantsSubscription(this.#who, this.#name);
  }

  /**
   * The user's relation to a durable subscription. A `successor` has a claim, or every group of a user with one, and
   * so could also read that user's queues. `open`: it is shared, or no user owns it. `unknown`: an earlier version has
   * stored the owner without groups, and the settings do not have that user.
   */
  #findStanding(): 'open' | 'successor' | 'unknown' | 'stranger' {
    const { user, groups } = this.#who;
    const claims = this.#catalog.privateClaimsOf?.(this.#name) ?? [];
    if ((claims[0]?.login ?? '') === '') return 'open';
    if (claims.some(({ login }) => login === user)) return 'successor';
    const known = claims.map((one) => (this.#users?.get(one.login) ?? one).groups).filter((one) => one !== undefined);
    if (known.length === 0) return 'unknown';
    return known.some((needed) => needed.every((group) => groups.includes(group))) ? 'successor' : 'stranger';
  }

  #aboutEndOfDurable(): Denial | null {
    const [{ user }, name, catalog] = [this.#who, this.#name, this.#catalog];
    if (this.#isOwner || (catalog.topicOf(name) === null && !catalog.exists(name))) return null;
    // A subscription without an owner may be ended by a user who may read it, because a SUBSCRIBE frame could make that
    // user its owner anyway.
    const hasNoOwner = endsWithConsumers(name) || (user !== null && catalog.ownerOf(name) === null);
    if (hasNoOwner && this.#needs('read', this.#description.sources) === null) return null;
    return user !== null && this.about('manage') === null ? null : this.#ownedByOther();
  }

  /**
   * A temporary destination belongs to its connection. Every user with write permission for some destination may send
   * replies to it.
   */
  #aboutTemporary(action: Action): Denial | null {
    const [who, destination] = [this.#who, this.#name];
    if (action === 'write' || action === 'moveTo')
      return this.#rules.canWriteSomewhere(who) ? null : { permission: 'write', destination };
    if (temporaryOwnerOf(destination) === who.temporaryOwner) return null;
    if (action !== 'read') return this.#needs('admin', [destination]);
    return this.#rules === noRules ? null : { permission: 'read', destination, isOwned: true };
  }
}

/** A permission of the entries. `see`: any of them. `moveTo`: `write` or `admin`. */
type Need = 'read' | 'write' | 'moveTo' | 'create' | 'admin' | 'watch' | 'see';
