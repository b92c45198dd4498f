import { isShortRun } from '@lockstep/testkit';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { Cluster } from './cluster.ts';

/** Each seed is another moment of the fault, so a short run takes every fifth one. */
const stride = isShortRun ? 5 : 1;

async function allAgree(cluster: Cluster): Promise<boolean> {
  const texts = (name: string): string => JSON.stringify(cluster.texts(name));
  return cluster.until(() => cluster.names.every((name) => texts(name) === texts('a') && texts(name) !== '[]'), 60_000);
}

t.test('a cluster can be founded despite a crash of any member at any moment', async (t) => {
  for (let seed = 0; seed < 45; seed += stride) {
    const cluster = new Cluster(`founding ${seed}`).startAll();
    const victim = cluster.names[seed % 3] ?? 'a';
    await cluster.pass(1 + seed);
    cluster.world.host(victim).crash();
    await cluster.pass((seed * 37) % 500);
    cluster.start(victim);
    await cluster.untilLed(60_000);
    t.type(await cluster.commit('first'), 'number', `seed ${seed}`);
    t.ok(await allAgree(cluster), `seed ${seed}`);
    const ids = new Set(cluster.names.map((name) => cluster.member(name).log?.status.clusterId));
    t.equal(ids.size, 1, `seed ${seed}: all members are in the same cluster`);
  }
});

t.test('a cluster can be founded despite the loss of any one disk at any moment', async (t) => {
  let abstained = 0;
  for (let seed = 0; seed < 60; seed += stride) {
    const cluster = new Cluster(`disk ${seed}`).startAll();
    const victim = cluster.names[seed % 3] ?? 'a';
    await cluster.pass(1 + seed);
    cluster.world.host(victim).crash();
    cluster.world.host(victim).replaceDisk();
    cluster.start(victim);
    await cluster.untilLed(60_000);
    t.type(await cluster.commit('first'), 'number', `seed ${seed}`);
    t.ok(await allAgree(cluster), `seed ${seed}`);
    if (cluster.member(victim).lines.some((line) => line.includes('no vote'))) abstained += 1;
  }
  t.ok(
    abstained > 5 / stride && abstained < 55 / stride,
    `the disk was lost before and after the founding: ${abstained} members abstained`,
  );
});

t.test('a member that loses its disk after the founding has no vote, even if nothing was written yet', async (t) => {
  const cluster = new Cluster(5).startAll();
  await cluster.until(() => cluster.names.every((name) => cluster.member(name).log?.status.state === 'founded'));
  cluster.world.host('b').crash();
  cluster.world.host('b').replaceDisk();
  cluster.start('b');
  t.ok(await cluster.until(() => cluster.member('b').log?.status.state === 'founded'));
  t.match(cluster.member('b').lines.join('\n'), /joins cluster/);
  // It still has no vote after a restart, because no leader has admitted it.
  cluster.kill('c');
  cluster.kill('b');
  cluster.start('b');
  await cluster.pass(5000);
  t.equal(cluster.member('b').log?.status.raft?.standing, 'abstaining');
  cluster.start('c');
  await cluster.untilLed();
  t.ok(await cluster.until(() => cluster.member('b').log?.status.raft?.standing === 'voter'));
});

t.test('every leader hears all other members, even if some of them connected late', async (t) => {
  for (let seed = 0; seed < 60; seed += stride) {
    const cluster = new Cluster(`late connections ${seed}`);
    // The founding does not wait for a connection between these two.
    const { wires } = cluster.world;
    wires.link('b', 'c').latencyMaxMs = 30;
    wires.link('c', 'b').latencyMaxMs = 30;
    cluster.startAll();
    // Every member leads once, because only the leader reports which members it hears.
    for (const to of cluster.names) {
      for (let tries = 0; cluster.leader !== to && tries < 10; tries += 1) {
        const leader = await cluster.untilLed();
        void cluster.member(leader).log?.transferLeadership(to as NodeId);
        await cluster.until(() => cluster.leader === to, 1500);
      }
      t.ok(await cluster.until(() => heardByAll(cluster), 5000), `seed ${seed}: led by ${to}`);
    }
  }
});

function heardByAll(cluster: Cluster): boolean {
  const leading = cluster.names
    .map((name) => cluster.member(name).log?.status.raft)
    .find((raft) => raft?.role === 'leader');
  return leading?.peers.every(({ alive, matchIndex }) => alive && matchIndex === leading.lastIndex) ?? false;
}
