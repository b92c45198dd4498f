import { isDeepStrictEqual } from 'node:util';

import { DestinationPattern } from '@lockstep/core';
import type { LossForecast, QueueStatus } from '@lockstep/core';
import { appliesToHost, defaultHost, hostOf, plainName, runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';
import type { ConnectionView, RunningNode, SubscriptionView } from '@lockstep/node';
import { ANONYMOUS_GROUP, hasLogins, HostPermissions, USER_PLACEHOLDER, withUserLevel } from '@lockstep/security';
import type { SecuritySettings, UserSettings } from '@lockstep/security';

import { queuePages } from './queue-pages.ts';
import type { NodeSettings } from '../load-config.ts';
import type { SettingsEffect } from './answers.ts';
import { formatLoss, summarizeEffect } from './effect-text.ts';
import { PolicyChanges } from './policy-changes.ts';

type Compared = Pick<NodeSettings, 'security' | 'destinations'>;

type EffectNode = Pick<RunningNode, 'services'>;

const listedPoliciesMax = 20;
const noLosses: LossForecast = { losses: [], count: 0, destroyed: 0, deadLettered: 0, isEstimate: false };

export async function findEffect(
  node: EffectNode,
  clock: Clock,
  before: Compared,
  after: Compared,
): Promise<SettingsEffect> {
  const isPolicyChange = !isDeepStrictEqual(before.destinations, after.destinations);
  const isAccessChange = !isDeepStrictEqual(before.security, after.security);
  const all = isPolicyChange || isAccessChange ? await listQueues(node) : [];
  const names = all.map(({ name }) => name);
  const changes = new PolicyChanges(before.destinations, after.destinations);
  const policies = isPolicyChange ? await runInTurns(clock, changes.find(all)) : [];
  const forecast = isPolicyChange
    ? await node.services.forecasts.losses(before.destinations, after.destinations)
    : noLosses;
  const withOtherPermissions = await runInTurns(
    clock,
    findChanged(names, before.security.permissions, after.security.permissions),
  );
  const queues = changes.queues.size + withOtherPermissions.filter((name) => !changes.queues.has(name)).length;
  let clients = 0;
  if (isAccessChange) {
    const [connections, subscriptions] = await Promise.all([
      node.services.clients.all('connections'),
      node.services.clients.all('subscriptions'),
    ]);
    const isClosing = !hasLogins(before.security) && hasLogins(after.security);
    const loss = new AccessLoss(before.security, after.security);
    clients = isClosing
      ? connections.items.length
      : await runInTurns(clock, loss.count(connections.items, subscriptions.items, names, withOtherPermissions));
  }
  const { destroyed, deadLettered, isEstimate, losses, count } = forecast;
  return {
    queues,
    clients,
    destroyed,
    deadLettered,
    isEstimate,
    policies: { items: policies.slice(0, listedPoliciesMax), count: policies.length },
    losses: { items: losses.map((loss) => ({ ...loss, text: formatLoss(loss) })), count },
    text: summarizeEffect(queues, clients, forecast),
  };
}

/** Reads the list page by page, so that clients are served in between. */
async function listQueues({ services }: EffectNode): Promise<readonly Pick<QueueStatus, 'name' | 'topic'>[]> {
  const queues: Pick<QueueStatus, 'name' | 'topic'>[] = [];
  for await (const page of queuePages(services.queueAdmin))
    for (const { name, topic } of page) queues.push({ name, topic });
  return queues;
}

type Rules = readonly { readonly host?: string | undefined; readonly match: string }[] | null;

/** Returns the queues whose first matching entry has other values afterwards. */
function* findChanged(queues: readonly string[], before: Rules, after: Rules): Steps<readonly string[]> {
  if (isDeepStrictEqual(before, after)) return [];
  if (before === null || after === null) return queues;
  const [old, fresh] = [before, after].map((rules) =>
    rules.map(({ host, match, ...values }) => {
      const isPerUser = match.includes(USER_PLACEHOLDER);
      const text = JSON.stringify(isPerUser ? [match, values] : values);
      return { host, pattern: DestinationPattern.parse(withUserLevel(match, '*')), text, isPerUser };
    }),
  );
  const changed: string[] = [];
  for (const queue of queues) {
    const [host, plain] = [hostOf(queue), plainName(queue)];
    const [one, other] = [old!, fresh!].map((rules) => {
      // An entry with `{user}` leaves the other users to the next entry.
      let texts = '';
      for (const rule of rules) {
        const { pattern, text, isPerUser } = rule;
        if (!appliesToHost(rule, host) || pattern?.covers(plain) !== true) continue;
        texts += text;
        if (!isPerUser) break;
      }
      return texts;
    });
    if (one !== other) changed.push(queue);
    yield 1 + before.length + after.length;
  }
  return changed;
}

/** The users and permissions before or after the change. */
class Side {
  readonly users: ReadonlyMap<string, UserSettings>;
  /** Whether users with the same groups can have different permissions. */
  readonly isPerUser: boolean;
  readonly #hosts: HostPermissions;

  constructor({ users, permissions, virtualHosts }: SecuritySettings) {
    this.users = new Map(users.map((user) => [user.name, user]));
    this.isPerUser = permissions?.some(({ match }) => match.includes(USER_PLACEHOLDER)) === true;
    this.#hosts = new HostPermissions({ permissions, virtualHosts });
  }

  groupsOf(user: string | null): readonly string[] {
    return user === null ? [ANONYMOUS_GROUP] : (this.users.get(user)?.groups ?? []);
  }

  may(user: string | null, action: 'read' | 'write', destination: string): boolean {
    const [who, host] = [{ user, groups: this.groupsOf(user) }, hostOf(destination)];
    const missing =
      this.#hosts.rulesOf(host)?.missingPermission(who, action, plainName(destination), () => true) ?? null;
    return missing === null && this.#hosts.admits(who, host);
  }

  admits(user: string | null, host: string): boolean {
    const who = { user, groups: this.groupsOf(user) };
    return host === defaultHost ? this.#hosts.requiredHosts(who).length === 0 : this.#hosts.admits(who, host);
  }
}

/** Users that neither side lists, such as the local users of other nodes, are not counted. */
class AccessLoss {
  readonly #before: Side;
  readonly #after: Side;

  constructor(before: SecuritySettings, after: SecuritySettings) {
    this.#before = new Side(before);
    this.#after = new Side(after);
  }

  *count(
    connections: readonly ConnectionView[],
    subscriptions: readonly SubscriptionView[],
    queues: readonly string[],
    withOtherPermissions: readonly string[],
  ): Steps<number> {
    const known = connections.filter(({ user }) => user === null || this.#before.users.has(user));
    const userOf = new Map(known.map(({ id, user }) => [id, user]));
    const losing = new Set<string>();
    for (const { connection, destination } of subscriptions) {
      const user = userOf.get(connection);
      if (user !== undefined && this.#loses(user, 'read', destination)) losing.add(connection);
      yield 10;
    }
    const byGroups = new Map<string, boolean>();
    for (const { id, user, host = defaultHost } of known) {
      if (this.#before.admits(user, host) && !this.#after.admits(user, host)) losing.add(id);
      const [old, fresh] = [this.#before.groupsOf(user), this.#after.groupsOf(user)];
      const groups = JSON.stringify([old, fresh, this.#before.isPerUser || this.#after.isPerUser ? user : null]);
      if (!byGroups.has(groups))
        byGroups.set(
          groups,
          yield* this.#losesAny(user, isDeepStrictEqual(old, fresh) ? withOtherPermissions : queues),
        );
      if (byGroups.get(groups) === true || this.#isDisconnected(user)) losing.add(id);
      yield 10;
    }
    return losing.size;
  }

  #isDisconnected(user: string | null): boolean {
    return user !== null && this.#before.users.get(user)?.password !== this.#after.users.get(user)?.password;
  }

  *#losesAny(user: string | null, queues: readonly string[]): Steps<boolean> {
    for (const queue of queues) {
      if (this.#loses(user, 'read', queue) || this.#loses(user, 'write', queue)) return true;
      yield 20;
    }
    return false;
  }

  #loses(user: string | null, action: 'read' | 'write', destination: string): boolean {
    return this.#before.may(user, action, destination) && !this.#after.may(user, action, destination);
  }
}
