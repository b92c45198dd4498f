import type { QueueAccount, QueueStatus } from '@lockstep/core';

import type { ProcessCluster, ProcessNode } from './process-cluster.ts';
import { lead } from './lead.ts';
import { until } from './until.ts';

/** A node's own counts of one queue. */
export interface QueueCounts {
  readonly node: string;
  readonly queue: string;
  readonly depth: number;
  /** Null below feature level 5, and if the node does not know the queue. */
  readonly account: QueueAccount | null;
}

/** Returns null if another node has answered. */
async function askOwn(cluster: ProcessCluster, node: ProcessNode, queue: string): Promise<QueueCounts | null> {
  const answer = await cluster.ask(node, `/api/v1/queues/${encodeURIComponent(queue)}`);
  if (answer.status === 404) return { node: node.id, queue, depth: 0, account: null };
  const { by, confirmed, depth, account = null } = (await answer.json()) as QueueStatus & Record<string, unknown>;
  return by === node.id && confirmed === true ? { node: node.id, queue, depth, account } : null;
}

/** Reads the counts from every node's replica. Only the master answers, so each node becomes the master in turn. */
export async function readQueueCounts(
  cluster: ProcessCluster,
  queues: readonly string[],
): Promise<readonly QueueCounts[]> {
  const all: QueueCounts[] = [];
  for (const node of cluster.fullNodes) {
    const own = await until(`the counts of node ${node.id}`, async () => {
      await lead(cluster, node);
      const answers = await Promise.all(queues.map(async (queue) => askOwn(cluster, node, queue)));
      return answers.every((answer) => answer !== null) ? answers : null;
    });
    all.push(...own);
  }
  return all;
}
