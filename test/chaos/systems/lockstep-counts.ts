import { readFileSync } from 'node:fs';

import type { QueueStatus } from '@lockstep/core';
import { readQueueCounts, until } from '../../harness/index.ts';
import type { Network, ProcessCluster } from '../../harness/index.ts';

import type { History, QueueRole } from '../../history/history.ts';
import type { Counts } from './system.ts';

const logsOf = ({ nodes }: ProcessCluster): readonly string[] =>
  nodes.map(({ data }) => readFileSync(`${data}.log`, 'utf8'));

async function listQueues(network: Network, broker: string): Promise<readonly QueueStatus[] | null> {
  return (await network.ask(broker, '/api/v1/queues')) as readonly QueueStatus[] | null;
}

async function record(network: Network, broker: string, roles: readonly QueueRole[], history: History): Promise<void> {
  const cluster = network.broker(broker);
  const listed = await until(`the queues of ${broker}`, async () => listQueues(network, broker));
  // A durable subscription is a queue that is bound to its topic.
  const names = roles.map(({ destination }) => listed.find(({ topic }) => topic === destination)?.name ?? destination);
  const counts = await readQueueCounts(cluster, names);
  for (const [i, role] of roles.entries())
    history.add({ type: 'counted', role, nodes: counts.filter(({ queue }) => queue === names[i]) });
  for (const log of logsOf(cluster))
    for (const [line] of log.matchAll(/^.*"alarm":"counts-differ".*$/gm)) history.add({ type: 'imbalance', line });
}

/** The counts of the brokers `near` and `far`. `isUpgraded`: `near` begins with a version that counts nothing. */
export async function openCounts(network: Network, isUpgraded: boolean): Promise<Counts> {
  const hasLevel = (name: string): boolean =>
    logsOf(network.broker(name)).some((log) => /all members support feature level (?:[5-9]|\d\d)/.test(log));
  return {
    haveBegun: async () =>
      !isUpgraded ||
      (hasLevel('near') &&
        ((await listQueues(network, 'near'))?.some(({ account = null }) => account !== null) ?? false)),
    record: async (roles, history) => {
      for (const broker of ['near', 'far']) {
        const own = roles.filter(({ isBeyondLink = false }) => isBeyondLink === (broker === 'far'));
        await record(network, broker, own, history);
      }
    },
  };
}
