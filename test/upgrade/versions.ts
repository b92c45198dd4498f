/** Steps that the tests of feature levels share. */
import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';

export const holding: Launch = { variables: { LOCKSTEP_HOLD_FEATURE_LEVEL: 'true' } };

/** Stops the node if it runs, and starts it in another way. Does not wait until it serves. */
export async function relaunch(cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  await cluster.kill(node, 'SIGTERM');
  node.launch = launch;
  cluster.revive(node);
}

export async function levelAt(cluster: ProcessCluster, node: ProcessNode): Promise<number | undefined> {
  return (await cluster.status(node))?.featureLevel?.inUse;
}

/** Resolves when this level is in use at all nodes. */
export async function untilLevel(cluster: ProcessCluster, level: number): Promise<void> {
  for (const node of cluster.nodes)
    await until(`level ${level} at node ${node.id}`, async () => (await levelAt(cluster, node)) === level);
}
