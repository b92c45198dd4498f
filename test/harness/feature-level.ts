import type { ProcessCluster } from './process-cluster.ts';
import { until } from './until.ts';

/**
 * Resolves when all nodes of a new cluster use the feature level of their version. A cluster begins at level 1, and
 * serves clients before its master raises the level.
 */
export async function untilLevelRaised(cluster: ProcessCluster): Promise<void> {
  const [, entry] = await until('the master to raise the feature level', () =>
    /feature level \d+: it is in use from entry (\d+) on/.exec(cluster.nodes.map((node) => cluster.log(node)).join('')),
  );
  await until('all nodes to use the feature level', async () => {
    const statuses = await Promise.all(cluster.nodes.map(async (node) => cluster.status(node)));
    return statuses.every((status) => (status?.commitIndex ?? 0) >= Number(entry));
  });
}
