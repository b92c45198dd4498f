import type { ProcessCluster, ProcessNode } from './process-cluster.ts';
import { until } from './until.ts';

/** Makes `node` the master, by transfers of the mastership. */
export async function lead(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await until(`node ${node.id} to be the master`, async () => {
    const master = await cluster.settled();
    if (master === node) return true;
    await cluster.ask(master, '/api/v1/transfer', { method: 'POST', body: { to: node.id } });
    return false;
  });
}
