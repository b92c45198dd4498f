import { failOverSettings, ProcessCluster } from '../../harness/index.ts';
import type { ProcessClusterOptions, ProcessNode } from '../../harness/index.ts';
import type { Scenario } from '../conductor.ts';
import type { Run } from '../run.ts';
import { clusterSystem } from '../systems/cluster.ts';
import type { LockstepSystem } from '../systems/cluster.ts';

/** What a script of faults can use. */
export interface LoadedCluster {
  readonly cluster: ProcessCluster;
  /** Resolves after this many further receipts. */
  readonly progress: (count: number) => Promise<void>;
  /** Ends a node while messages are on their way. */
  readonly kill: (node: ProcessNode, signal?: 'SIGKILL' | 'SIGTERM') => Promise<void>;
  readonly run: Run;
}

export type FaultScript = (loaded: LoadedCluster) => Promise<void>;

const queue = { destination: '/queue/nothing-lost', channel: 'queue' };

/** Three producers and three consumers share a queue, and go to the next node when theirs fails. */
export function failOver(script: FaultScript, options: ProcessClusterOptions = {}): Scenario<LockstepSystem> {
  const config = JSON.stringify(failOverSettings);
  return {
    name: 'fail-over',
    start: async () => clusterSystem(await ProcessCluster.start({ config, ...options })),
    acts: ({ cluster }) => [
      {
        workload: (clients) => {
          for (const name of ['c1', 'c2', 'c3']) clients.consume({ name, ...queue, keeps: 10 });
          for (const name of ['p1', 'p2', 'p3']) clients.produce({ name, ...queue, paceMs: 20, burst: 8 });
        },
        faults: async (run) => {
          await run.progress(200);
          await script({
            cluster,
            run,
            progress: async (count) => run.progress(count),
            kill: async (node, signal = 'SIGKILL') =>
              run.fault(signal === 'SIGKILL' ? 'kill' : 'restart', `${signal} of ${node.id}`, async () =>
                cluster.kill(node, signal),
              ),
          });
        },
      },
    ],
  };
}

/** Kills the master twice, suspends it until there is another one, and kills all nodes at once. */
export const loseMasters: FaultScript = async ({ cluster, progress, kill, run }) => {
  for (let round = 0; round < 2; round++) {
    const master = await cluster.settled();
    await kill(master);
    await progress(200);
    cluster.revive(master);
  }
  const master = await cluster.settled();
  await run.fault('stop', `SIGSTOP of ${master.id}`, () => cluster.signal(master, 'SIGSTOP'));
  await cluster.master(master);
  await progress(100);
  cluster.signal(master, 'SIGCONT');
  await cluster.settled();
  await run.fault('all', 'SIGKILL of all nodes', async () =>
    Promise.all(cluster.nodes.map(async (node) => cluster.kill(node))),
  );
  for (const node of cluster.nodes) cluster.revive(node);
  await progress(200);
};
