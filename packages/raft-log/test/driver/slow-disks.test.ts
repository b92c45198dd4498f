import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { Cluster } from './cluster.ts';

/** Median time of 100 commits, one after the other. */
async function medianCommitMs(cluster: Cluster): Promise<number> {
  const { simulation } = cluster.world;
  const times: number[] = [];
  for (let i = 0; i < 100; i++) {
    const startMs = simulation.nowMs;
    await cluster.commit(`command ${i}`);
    times.push(simulation.nowMs - startMs);
    await cluster.pass(5);
  }
  return times.toSorted((a, b) => a - b)[50]!;
}

/** A cluster with an even network, in which `slow` selects a member whose disk takes 20 ms instead of 1 ms. */
async function startWithSlowDisk(
  slow: (leader: string, followers: readonly string[]) => string,
  witness: string | null = null,
): Promise<{ cluster: Cluster; leader: string; slowOne: string }> {
  const changes = (name: string): { witness: boolean } => ({ witness: name === witness });
  const cluster = new Cluster('slow disks', { changes }).startAll();
  const leader = await cluster.untilLed();
  const followers = cluster.names.filter((name) => name !== leader);
  const slowOne = slow(leader, followers);
  for (const name of cluster.names) {
    cluster.world.host(name).device.syncMs = name === slowOne ? 20 : 1;
    for (const other of cluster.names)
      if (other !== name) cluster.world.wires.link(name, other).retransmissionChance = 0;
  }
  return { cluster, leader, slowOne };
}

t.test('clients do not wait for the slow disk of the leader', async (t) => {
  const { cluster } = await startWithSlowDisk((leader) => leader);
  const tookMs = await medianCommitMs(cluster);
  t.ok(tookMs < 5, `${tookMs} ms`);
});

t.test('clients do not wait for a slow follower that has clients', async (t) => {
  const { cluster, leader, slowOne } = await startWithSlowDisk((_, [first]) => first!);
  cluster.member(leader).log!.notifyCommits(new Set([slowOne as NodeId]));
  const tookMs = await medianCommitMs(cluster);
  t.ok(tookMs < 5, `${tookMs} ms`);
});

t.test('clients do not wait for a slow follower when a witness is fast', async (t) => {
  const { cluster } = await startWithSlowDisk((_, followers) => followers.find((name) => name !== 'c')!, 'c');
  const tookMs = await medianCommitMs(cluster);
  t.ok(tookMs < 5, `${tookMs} ms`);
});
