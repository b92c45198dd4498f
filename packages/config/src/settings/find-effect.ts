import { isDeepStrictEqual } from 'node:util';

import type { AccessChange, SettingsEffect, SettingsLoss } from '@lockstep/api';
import type { QueueStatus } from '@lockstep/core';
import {
  defaultHost,
  isNamedQueue,
  qualifiedTopicOf,
  queueOfNamedSubscription,
  runInTurns,
  unqualifiedQueueOf,
} from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';
import { DestinationPolicies, lossOf, queuePages } from '@lockstep/node';
import type { RunningNode } from '@lockstep/node';
import { findWithOtherRules, HostPermissions } from '@lockstep/security';

import type { NodeSettings } from '../load-config.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { findUnusedInStream } from '../unused-policy-keys.ts';
import { findStrandedSubscriptions } from './access-warnings.ts';
import { entriesOf } from './differences.ts';
import { examinedAccess, formatAccessChange, formatLoss, summarizeEffect } from './effect-text.ts';
import { findPermissionSideEffects } from './permission-side-effects.ts';
import { PolicyChanges } from './policy-changes.ts';
import { formatSome } from './side-effects.ts';

type Compared = Pick<NodeSettings, 'security' | 'destinations'>;

type EffectNode = Pick<RunningNode, 'services'>;

interface ListedQueue extends Pick<QueueStatus, 'name' | 'topic'> {
  readonly isStream: boolean;
}

const listedPoliciesMax = 20;
const listedAccessMax = 50;
const listedSideEffectsMax = 50;
const listedFlowsMax = 20;
/** The order in the list. Kinds that are rare and easy to overlook come first. */
const accessOrder: readonly AccessChange['kind'][] = [
  'link',
  'monitor',
  'full',
  'filter',
  'disconnected',
  'redirected',
  'refused',
];

/**
 * Describes what the nodes would do with the document, and which queues get other entries. `missing`: the nodes that
 * have not answered. `flows`: warnings about stored messages that get or lose receivers, and about streams.
 */
export async function findEffect(
  node: EffectNode,
  clock: Clock,
  document: SettingsDocument,
  [before, after]: readonly [Compared, Compared],
): Promise<{
  readonly effect: SettingsEffect;
  readonly loss: SettingsLoss;
  readonly missing: readonly string[];
  readonly flows: readonly string[];
}> {
  const isPolicyChange = !isDeepStrictEqual(before.destinations, after.destinations);
  const isPermissionChange = !isDeepStrictEqual(before.security.permissions, after.security.permissions);
  const isAccessChange = !isDeepStrictEqual(before.security, after.security);
  const mayRestrict = isAccessChange && after.security.restricted !== undefined;
  const all = isPolicyChange || isPermissionChange || mayRestrict ? await listQueues(node) : [];
  const names = all.map(({ name }) => name);
  const changes = new PolicyChanges(before.destinations, after.destinations, entriesOf(document, 'destinations'));
  const hosts = listKeptHosts(before, after);
  const policies = isPolicyChange ? await runInTurns(clock, changes.find(all, hosts)) : [];
  const ofPermissions = isAccessChange
    ? await runInTurns(clock, findPermissionSideEffects([before.security, after.security], hosts, names))
    : [];
  const sideEffects = [...ofPermissions, ...changes.sideEffects];
  const withOtherPermissions = await runInTurns(
    clock,
    findWithOtherRules(names, before.security.permissions, after.security.permissions),
  );
  const found = await node.services.effects.find(JSON.stringify(document), [before.destinations, after.destinations]);
  const { clients, disconnected, aliases, missing } = found;
  const { destroyed, deadLettered, isEstimate, losses, count } = found.losses;
  const filtered = losses.filter(({ key }) => key === 'links').map(({ queue }) => queue);
  const others = new Set([...withOtherPermissions, ...filtered].filter((name) => !changes.queues.has(name)));
  const queues = changes.queues.size + others.size;
  const access = found.access
    .toSorted((one, other) => accessOrder.indexOf(one.kind) - accessOrder.indexOf(other.kind))
    .slice(0, listedAccessMax);
  const effect = {
    queues,
    clients,
    disconnected,
    destroyed,
    deadLettered,
    isEstimate,
    aliases,
    access: { items: access.map((one) => ({ ...one, text: formatAccessChange(one) })), count: found.access.length },
    policies: { items: policies.slice(0, listedPoliciesMax), count: policies.length },
    losses: { items: losses.map((loss) => ({ ...loss, text: formatLoss(loss) })), count },
    sideEffects: { items: sideEffects.slice(0, listedSideEffectsMax), count: sideEffects.length },
    takesAway: sideEffects.length + count > 0,
    text: summarizeEffect(queues, clients, found.losses),
    ...(isAccessChange && { examined: examinedAccess }),
  };
  const flows = isPermissionChange ? await runInTurns(clock, findChangedFlows(all, before, after)) : [];
  const ownerOf = (queue: string): string | null => node.services.effects.ownerOf(queue);
  const stranded = mayRestrict
    ? await runInTurns(clock, findStrandedSubscriptions(names, ownerOf, [before.security, after.security]))
    : [];
  const unused = isPolicyChange ? await runInTurns(clock, findUnusedByStreams(all, before, after)) : [];
  return { effect, loss: lossOf(found.losses), missing, flows: [...flows, ...stranded, ...unused] };
}

/**
 * Warns of new keys that the streams which clients have declared ignore. The document alone does not show which queues
 * these are.
 */
function* findUnusedByStreams(
  queues: readonly ListedQueue[],
  before: Compared,
  after: Compared,
): Steps<readonly string[]> {
  const old = new DestinationPolicies(before.destinations);
  const fresh = new DestinationPolicies(after.destinations);
  const streamsByText = new Map<string, string[]>();
  for (const { name, isStream } of queues) {
    yield 2;
    const rule = isStream && isNamedQueue(name) ? fresh.ruleOf(name) : undefined;
    const oldRule = rule && old.ruleOf(name);
    if (rule === undefined || rule.stream === true || oldRule?.stream === true) continue;
    for (const [key, hint] of findUnusedInStream(rule)) {
      if (oldRule?.[key] === rule[key]) continue;
      const text = `\`${key}\` of ${rule.match} has no effect on a stream (${hint})`;
      streamsByText.getOrInsert(text, []).push(name);
    }
  }
  return [...streamsByText].map(([text, streams]) => `${text}, and so none on ${formatSome(streams)}`);
}

/** The hosts that exist before and after a change. */
function listKeptHosts(before: Compared, after: Compared): readonly string[] {
  const old = new Set(before.security.virtualHosts?.map(({ name }) => name));
  return [defaultHost, ...(after.security.virtualHosts ?? []).map(({ name }) => name).filter((name) => old.has(name))];
}

/**
 * Returns warnings about messages that begin or stop to reach other consumers because the permissions change. Two flows
 * of messages exist only while they give no user more than the permissions do:
 *
 * - The messages that a queue `A::Q` has from the topic `A` reach the subscribers of `Q` (`passesTopicMessages`).
 * - The messages of a queue reach the durable subscription that has the queue's name (`mayJoin`).
 */
function* findChangedFlows(
  queues: readonly Pick<QueueStatus, 'name' | 'topic'>[],
  before: Compared,
  after: Compared,
): Steps<readonly string[]> {
  const [old, fresh] = [new HostPermissions(before.security), new HostPermissions(after.security)];
  const policies = new DestinationPolicies(after.destinations);
  const flows: string[] = [];
  for (const { name, topic } of queues) {
    yield 2;
    if (topic === null || policies.rulesNaming(name).some(({ topics = [] }) => topics.length > 0)) continue;
    const [address, named] = [qualifiedTopicOf(name), queueOfNamedSubscription(name, topic)];
    if (address !== null && old.passesTopicMessages(name) !== fresh.passesTopicMessages(name)) {
      const [messages, queue] = [`the messages that ${name} has from ${address}`, unqualifiedQueueOf(name)!];
      flows.push(
        fresh.passesTopicMessages(name)
          ? `${messages}, also stored ones, begin to reach the subscribers of ${queue}`
          : `${messages}, also stored ones, stop reaching the subscribers of ${queue}, because a writer of the topic may not write to that queue`,
      );
    }
    if (named === null || policies.policyOf(named).subscribedTopics !== null) continue;
    if (old.mayJoin(named, topic) !== fresh.mayJoin(named, topic))
      flows.push(
        `the messages in ${named}, also stored ones, ${fresh.mayJoin(named, topic) ? 'begin to reach' : 'stop reaching'} ${name}`,
      );
  }
  const more = flows.length - listedFlowsMax;
  return more > 0 ? [...flows.slice(0, listedFlowsMax), `the same happens to ${more} more queues`] : flows;
}

/** Reads the list page by page, so that clients are served in between. */
async function listQueues({ services }: EffectNode): Promise<readonly ListedQueue[]> {
  const queues: ListedQueue[] = [];
  for await (const page of queuePages(services.queueAdmin))
    for (const { name, topic, stream } of page) queues.push({ name, topic, isStream: stream !== undefined });
  return queues;
}
