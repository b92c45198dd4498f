import { isDeepStrictEqual } from 'node:util';

import type { QueueStatus } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import { queuePages } from '@lockstep/node';
import type { RunningNode } from '@lockstep/node';
import { findWithOtherRules } from '@lockstep/security';

import type { NodeSettings } from '../load-config.ts';
import type { AccessChange, SettingsEffect } from './answers.ts';
import { formatAccessChange, formatLoss, summarizeEffect } from './effect-text.ts';
import { PolicyChanges } from './policy-changes.ts';

type Compared = Pick<NodeSettings, 'security' | 'destinations'>;

type EffectNode = Pick<RunningNode, 'services'>;

const listedPoliciesMax = 20;
const listedAccessMax = 50;
/** Those come first that are few and easy to overlook. */
const accessOrder: readonly AccessChange['kind'][] = [
  'link',
  'monitor',
  'full',
  'disconnected',
  'redirected',
  'refused',
];

/**
 * Describes what the nodes would do with the document, and which queues get other entries. `missing`: the nodes that have
 * not said it.
 */
export async function findEffect(
  node: EffectNode,
  clock: Clock,
  document: string,
  [before, after]: readonly [Compared, Compared],
): Promise<{ readonly effect: SettingsEffect; readonly missing: readonly string[] }> {
  const isPolicyChange = !isDeepStrictEqual(before.destinations, after.destinations);
  const isPermissionChange = !isDeepStrictEqual(before.security.permissions, after.security.permissions);
  const all = isPolicyChange || isPermissionChange ? await listQueues(node) : [];
  const names = all.map(({ name }) => name);
  const changes = new PolicyChanges(before.destinations, after.destinations);
  const policies = isPolicyChange ? await runInTurns(clock, changes.find(all)) : [];
  const withOtherPermissions = await runInTurns(
    clock,
    findWithOtherRules(names, before.security.permissions, after.security.permissions),
  );
  const queues = changes.queues.size + withOtherPermissions.filter((name) => !changes.queues.has(name)).length;
  const found = await node.services.effects.find(document, [before.destinations, after.destinations]);
  const { clients, disconnected, aliases, missing } = found;
  const { destroyed, deadLettered, isEstimate, losses, count } = found.losses;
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
    text: summarizeEffect(queues, clients, found.losses),
  };
  return { effect, missing };
}

/** Reads the list page by page, so that clients are served in between. */
async function listQueues({ services }: EffectNode): Promise<readonly Pick<QueueStatus, 'name' | 'topic'>[]> {
  const queues: Pick<QueueStatus, 'name' | 'topic'>[] = [];
  for await (const page of queuePages(services.queueAdmin))
    for (const { name, topic } of page) queues.push({ name, topic });
  return queues;
}
