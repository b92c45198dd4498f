import { setTimeout as pause } from 'node:timers/promises';

import type { ProcessCluster, ProcessNode } from '../process-cluster.ts';
import { until } from '../until.ts';
import type { SurvivingClients } from './surviving-clients.ts';

/** Disruptions of one node of three, of which clients of the others must notice nothing but a pause. */
export const disruptions = ['kill', 'stop', 'partition', 'rolling', 'transfer'] as const;
export type Disruption = (typeof disruptions)[number];

/** Partitions of the master or a slave: in both directions, or only from it (unheard) or to it (deaf). */
export const partitions = [
  'master alone',
  'slave alone',
  'master unheard',
  'master deaf',
  'slave unheard',
  'slave deaf',
] as const;
export type Partition = (typeof partitions)[number];

/** Longer than an election, and far shorter than a lease. */
const partitionMs = 3000;
/** The others dial a node that has just started with growing waits. Its end would be noticed late, and the pause would show that instead. */
const restMs = 1500;
/** Number of receipts for each producer that prove normal operation. */
const enough = 10;

/** Makes that node the master. */
export async function lead(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await until(`node ${node.id} to be the master`, async () => {
    const master = await cluster.settled();
    if (master === node) return true;
    await cluster.ask(master, '/api/v1/transfer', { method: 'POST', body: { to: node.id } });
    return false;
  });
}

/** Returns the longest pause of a producer on the undisturbed nodes, in milliseconds. */
type Round = (cluster: ProcessCluster, staying: SurvivingClients, victim: ProcessNode) => Promise<number>;

/** Holds a transaction open on every node during the disruption, and commits it afterwards. */
async function disrupt(staying: SurvivingClients, disruption: () => Promise<void>): Promise<number> {
  await staying.hold();
  staying.checker.beginPause();
  await disruption();
  await staying.progress(enough);
  const pauseMs = staying.checker.longestPauseMs();
  staying.release();
  await staying.commits(2 * staying.nodes.length);
  return pauseMs;
}

/** Kills the master with SIGKILL, and revives it. */
export const killRound: Round = async (cluster, staying, victim) => {
  await lead(cluster, victim);
  await pause(restMs);
  await staying.progress(enough);
  const pauseMs = await disrupt(staying, async () => cluster.kill(victim));
  cluster.revive(victim);
  await cluster.settled();
  return pauseMs;
};

/** Stops the master with SIGSTOP until there is another one. */
export const stopRound: Round = async (cluster, staying, victim) => {
  await lead(cluster, victim);
  await staying.progress(enough);
  const pauseMs = await disrupt(staying, async () => cluster.signal(victim, 'SIGSTOP'));
  cluster.signal(victim, 'SIGCONT');
  await cluster.settled();
  return pauseMs;
};

/** Restarts the node cleanly. */
export const restartRound: Round = async (cluster, staying, victim) => {
  await staying.progress(enough);
  const pauseMs = await disrupt(staying, async () => cluster.kill(victim, 'SIGTERM'));
  cluster.revive(victim);
  await cluster.settled();
  await staying.progress(enough);
  return pauseMs;
};

/** Transfers mastership to the node. All nodes have clients. */
export const transferRound: Round = async (cluster, staying, victim) => {
  await staying.progress(enough);
  return disrupt(staying, async () => lead(cluster, victim));
};

/**
 * Isolates the node for less than the lease. The clients in `staying` are on the other nodes, and those in `beside` on all three. Both
 * notice nothing but a pause.
 */
export function partitionRound(how: Partition, beside: SurvivingClients): Round {
  return async (cluster, staying, victim) => {
    const { wires } = cluster;
    if (wires === null) throw new Error('the cluster has no wires');
    const others = cluster.nodes.filter((node) => node !== victim);
    await lead(cluster, how.startsWith('master') ? victim : others[0]!);
    await staying.progress(enough);
    await Promise.all([staying.hold(), beside.hold()]);
    staying.checker.beginPause();
    for (const { id } of others) {
      if (!how.endsWith('deaf')) wires.cut(victim.id, id);
      if (!how.endsWith('unheard')) wires.cut(id, victim.id);
    }
    const over = pause(partitionMs);
    await staying.progress(enough);
    const pauseMs = staying.checker.longestPauseMs();
    await over;
    wires.healAll();
    await Promise.all([staying.progress(enough), beside.progress(enough)]);
    for (const clients of [staying, beside]) {
      clients.release();
      await clients.commits(2 * clients.nodes.length);
    }
    await cluster.settled();
    return pauseMs;
  };
}
