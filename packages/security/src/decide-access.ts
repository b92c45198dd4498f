import { splitComposite } from '@lockstep/core';
import {
  allTopics,
  defaultHost,
  endsWithConsumers,
  hasPrefix,
  hostOf,
  inHost,
  isDurableQueue,
  isNamedDestination,
  isSharedSubscription,
  isTemporary,
  plainName,
  qualifiedTopicOf,
  temporaryOwnerOf,
  topicOfRetained,
  virtualTopicOf,
} from '@lockstep/kernel';
import type { Action, Denial } from '@lockstep/stomp-server';

import type { DestinationDirectory } from '@lockstep/node';
import type { Grantee, PermissionRules } from './permission-rules.ts';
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
  readonly directory: DestinationDirectory;
}

type Rules = Pick<PermissionRules, 'missingPermission' | 'isAdmin' | 'isWatcher' | 'canWriteSomewhere'>;

const noRules: Rules = {
  missingPermission: () => null,
  isAdmin: () => true,
  isWatcher: () => true,
  canWriteSomewhere: () => true,
};

/** Like `decideAccess`, for a canonical name of any virtual host. Administrators and watchers of the broker see all hosts. */
export function decideHostAccess(
  requester: Requester,
  action: Action,
  destination: string | null,
  { hosts, directory }: { readonly hosts: HostPermissions; readonly directory: DestinationDirectory },
): Denial | null {
  if (action === 'see' && hosts.seesBroker(requester)) return null;
  if (destination === null) return hosts.administersBroker(requester) ? null : { permission: 'admin', destination };
  const host = hostOf(destination);
  const rules = hosts.rulesOf(host);
  if (host === defaultHost) return decideAccess(requester, action, destination, { rules, directory });
  if (!hosts.admits(requester, host)) return { permission: action === 'write' ? 'write' : 'read', destination };
  return decideAccess(requester, action, plainName(destination), {
    rules,
    directory: directoryOfHost(directory, host),
  });
}

function directoryOfHost(all: DestinationDirectory, host: string): DestinationDirectory {
  return {
    exists: (queue) => all.exists(inHost(host, queue)),
    topicOf: (queue) => plainName(all.topicOf(inHost(host, queue)) ?? '') || null,
    ownerOf: (queue) => all.ownerOf(inHost(host, queue)),
    exclusiveTo: (queue) => all.exclusiveTo(inHost(host, queue)),
    isStream: (queue) => all.isStream?.(inHost(host, queue)) === true,
    collectsVirtualTopic: (queue) => all.collectsVirtualTopic(inHost(host, queue)),
  };
}

/**
 * Decides whether a user may access a destination, for all protocols; null if so. The source of the data counts too: a
 * durable subscription, the retained messages of a topic and the queue of a virtual topic also require the permissions
 * of their topics. A temporary destination belongs to the connection that created it. Composite destinations and
 * patterns require the permission for each member.
 */
export function decideAccess(
  requester: Requester,
  action: Action,
  destination: string | null,
  { rules, directory }: AccessBasis,
): Denial | null {
  const decision = new Decision(requester, rules ?? noRules, directory);
  if (action === 'see' && rules?.isWatcher(requester, null) === true) return null;
  if (destination === null) return decision.ofBroker();
  if (action === 'see' && decision.ofBroker() === null) return null;
  for (const member of splitDestination(destination)) {
    const denial = decision.of(action, member);
    if (denial !== null) return addUserLevel(denial, requester, rules);
  }
  return null;
}

/** A user whose name needs escapes may have written it without them. */
function addUserLevel(denial: Denial, { user }: Grantee, rules: PermissionRules | null): Denial {
  const userLevel = user === null ? null : levelOfUser(user);
  if (userLevel === null || userLevel === user) return denial;
  return rules?.resemblesUserDestination(denial.destination ?? '') === true ? { ...denial, userLevel } : denial;
}

/** Earlier versions created queues with commas in their names. */
function splitDestination(destination: string): readonly string[] {
  const parts = splitComposite(destination);
  return parts.every(hasPrefix) ? parts : [destination];
}

class Decision {
  readonly #requester: Requester;
  readonly #rules: Rules;
  readonly #directory: DestinationDirectory;

  constructor(requester: Requester, rules: Rules, directory: DestinationDirectory) {
    this.#requester = requester;
    this.#rules = rules;
    this.#directory = directory;
  }

  ofBroker(): Denial | null {
    return this.#rules.isAdmin(this.#requester, null) ? null : { permission: 'admin', destination: null };
  }

  of(action: Action, destination: string): Denial | null {
    if (action === 'declare') return this.#checkDeclaration(destination);
    if (isTemporary(destination)) return this.#checkTemporary(action, destination);
    if (isDurableQueue(destination)) return this.#checkDurable(action, destination);
    const retained = topicOfRetained(destination);
    if (retained !== null) return this.#checkStored(action, destination, [retained]);
    // Internal destinations, such as the one for scheduled messages to any destination.
    if (!isNamedDestination(destination)) return this.ofBroker();
    // Other clients get the broker's error that the queue is exclusive.
    const isElsewhere = this.#requester.temporaryOwner === null && this.#directory.exclusiveTo(destination) !== null;
    if (action === 'read' && isElsewhere && this.#rules !== noRules) return { permission: 'read', destination };
    const denial = this.#checkName(action, destination);
    const topic = action === 'read' ? (this.#virtualTopicOf(destination) ?? this.#boundAddressOf(destination)) : null;
    return denial ?? (topic === null ? null : this.#checkName('read', topic));
  }

  /** Null also if the queue's policy lets it collect the topic, which gives its consumers the messages. */
  #virtualTopicOf(queue: string): string | null {
    const topic = virtualTopicOf(queue);
    return topic === null || this.#directory.collectsVirtualTopic(queue) ? null : topic;
  }

  /** An empty queue that becomes a stream is a new one. The action itself is checked separately. */
  #checkDeclaration(destination: string): Denial | null {
    if (this.#directory.isStream?.(destination) === true) return null;
    const lacks = (wanted: 'read' | 'write'): boolean =>
      this.#rules.missingPermission(this.#requester, wanted, destination, () => false) === 'create';
    return lacks('read') || lacks('write') ? { permission: 'create', destination } : null;
  }

  /** The topic of a queue `A::Q` that a client has bound to it; null for any other queue. */
  #boundAddressOf(queue: string): string | null {
    const topic = qualifiedTopicOf(queue);
    return topic !== null && splitComposite(this.#directory.topicOf(queue) ?? '').includes(topic) ? topic : null;
  }

  /** Checks only the permission entries for this name. */
  #checkName(action: Action, destination: string): Denial | null {
    const who = this.#requester;
    const { exists } = this.#directory;
    switch (action) {
      case 'read':
      case 'write':
      case 'moveTo': {
        const permission = this.#rules.missingPermission(who, action, destination, exists);
        return permission === null ? null : { permission, destination };
      }
      case 'see': {
        const known = (): boolean => true;
        const isUsed = (['read', 'write'] as const).some(
          (wanted) => this.#rules.missingPermission(who, wanted, destination, known) === null,
        );
        const isShown = isUsed || this.#rules.isWatcher(who, destination) || this.#rules.isAdmin(who, destination);
        return isShown ? null : { permission: 'read', destination };
      }
      case 'share':
      case 'end':
      case 'manage':
      case 'declare':
        return this.#rules.isAdmin(who, destination) ? null : { permission: 'admin', destination };
    }
  }

  /** Every user with write permission for some destination may send replies to temporary ones. */
  #checkTemporary(action: Action, destination: string): Denial | null {
    const { temporaryOwner } = this.#requester;
    if (action === 'write' || action === 'moveTo')
      return this.#rules.canWriteSomewhere(this.#requester) ? null : { permission: 'write', destination };
    if (temporaryOwnerOf(destination) === temporaryOwner) return null;
    if (action !== 'read') return this.#checkName('manage', destination);
    return this.#rules === noRules ? null : { permission: 'read', destination, isOwned: true };
  }

  #checkDurable(action: Action, queue: string): Denial | null {
    const topic = this.#directory.topicOf(queue);
    // A consumer that subscribes before the subscription exists could receive messages of any topic.
    const topics = splitComposite(topic ?? allTopics);
    if (action === 'share' || action === 'read')
      return this.#checkAnonymous(queue, topics) ?? this.#checkStored(action, queue, topics);
    const isOwner = this.#directory.ownerOf(queue) === (this.#requester.user ?? '');
    if (isOwner && (action === 'see' || action === 'end')) return null;
    if (action !== 'end') return this.#checkStored(action, queue, topics);
    // A subscription that does not exist needs no permission to end.
    return topic === null && !this.#directory.exists(queue) ? null : this.#checkEnd(queue, topics);
  }

  /** A client without a login may not take over the subscription of a user. */
  #checkAnonymous(queue: string, [topic = queue]: readonly string[]): Denial | null {
    const belongsToUser = (this.#directory.ownerOf(queue) ?? '') !== '';
    if (this.#requester.user !== null || !belongsToUser || isSharedSubscription(queue)) return null;
    return { permission: 'admin', destination: topic, isOwned: true };
  }

  /** Checks a user who is not the owner. */
  #checkEnd(queue: string, topics: readonly string[]): Denial | null {
    const { user } = this.#requester;
    const hasNoOwner = endsWithConsumers(queue) || (user !== null && this.#directory.ownerOf(queue) === null);
    // The user could become its owner with a SUBSCRIBE frame.
    if (hasNoOwner && this.#checkAll('read', topics) === null) return null;
    if (user !== null && this.#checkStored('manage', queue, topics) === null) return null;
    return { permission: 'admin', destination: topics[0]!, isOwned: true };
  }

  /**
   * Checks access to a queue that stores messages of topics. A permission entry for the queue's own name counts too.
   */
  #checkStored(action: Action, queue: string, topics: readonly string[]): Denial | null {
    switch (action) {
      case 'read':
        return this.#checkName('read', queue) ?? this.#checkAll('read', topics);
      case 'share':
        return this.#checkAll('read', topics);
      case 'see':
        return this.#checkName('manage', queue) === null ? null : this.#checkAll('see', topics);
      case 'end':
      case 'manage':
        return this.#checkName('manage', queue) === null ? null : this.#checkAll('manage', topics);
      case 'write':
      case 'moveTo':
      case 'declare':
        return this.#checkName(action, queue);
    }
  }

  #checkAll(action: Action, destinations: readonly string[]): Denial | null {
    for (const destination of destinations) {
      const denial = this.#checkName(action, destination);
      if (denial !== null) return denial;
    }
    return null;
  }
}
