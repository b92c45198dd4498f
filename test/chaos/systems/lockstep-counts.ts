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

/** The counts of the brokers `near` and `far`. */
export function openCounts(network: Network): Counts {
  return {
    record: async (roles, history) => {
      for (const broker of ['near', 'far']) {
        const own = roles.filter(({ isBeyondLink = false }) => isBeyondLink === (broker === 'far'));
        await record(network, broker, own, history);
      }
    },
  };
}
