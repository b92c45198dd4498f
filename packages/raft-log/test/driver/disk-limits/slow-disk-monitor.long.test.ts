import t from 'tap';

import { Cluster } from '../cluster.ts';

const settings = { electionMs: 500, heartbeatMs: 100 };

/** Slows down the leader's disk by a factor under constant load, until another member leads or the time is over. */
async function slowLeader(slowness: number, forMs: number): Promise<{ cluster: Cluster; first: string }> {
  const cluster = new Cluster('slow disk', { settings }).startAll();
  const first = await cluster.untilLed();
  cluster.member(first).process.disk.device.delayFactor = slowness;
  for (let i = 0; i * 20 < forMs && cluster.leader === first; i++) {
    await cluster.commit(`command ${i}`);
    await cluster.pass(20);
  }
  return { cluster, first };
}

t.test('a leader with a slow disk transfers leadership and logs a warning', async (t) => {
  const { cluster, first } = await slowLeader(500, 20_000);
  await cluster.until(() => cluster.leader !== null && cluster.leader !== first);
  t.not(cluster.leader, first);
  const warnings = cluster.member(first).lines.filter((line) => line.includes('WARN'));
  t.match(warnings, [/writes to this node's disk take \d{3,} ms: transferring leadership to node [abc]$/]);
  t.equal(cluster.member(first).failure, null, 'the former leader keeps running as a follower');
  await cluster.commit('after');
  const has = (name: string): boolean => cluster.texts(name).includes('after');
  t.ok(await cluster.until(() => cluster.names.every(has)));
});

t.test('a leader with a constantly slow disk transfers leadership, even if no single write takes long', async (t) => {
  const cluster = new Cluster('steadily slow', { settings }).startAll();
  const first = await cluster.untilLed();
  cluster.member(first).process.disk.device.syncMs = 300;
  for (let i = 0; i < 1000 && cluster.leader === first; i++) {
    cluster.member(first).log!.propose([new Uint8Array(10)]);
    await cluster.pass(5);
  }
  t.ok(await cluster.until(() => cluster.leader !== null && cluster.leader !== first, 5000));
  const warnings = cluster.member(first).lines.filter((line) => line.includes('WARN'));
  t.match(warnings, [/writes to this node's disk take \d{3} ms: transferring leadership to node [abc]$/]);
});

t.test('a leader with a slightly slow disk stays leader', async (t) => {
  const { cluster, first } = await slowLeader(40, 5000);
  t.equal(cluster.leader, first);
  t.notMatch(cluster.logText(), /this node's disk/);
});

t.test('a leader with a slow disk stays leader if no other member can take over, and logs one warning', async (t) => {
  const cluster = new Cluster('slow disks', { settings }).startAll();
  const first = await cluster.untilLed();
  const others = cluster.names.filter((name) => name !== first);
  cluster.kill(others[0]!);
  cluster.member(others[1]!).process.disk.device.delayFactor = 20_000;
  for (let i = 0; i < 350; i++) {
    // By now the other member is far behind.
    if (i === 50) cluster.member(first).process.disk.device.delayFactor = 500;
    cluster.member(first).log!.propose([new Uint8Array(10)]);
    await cluster.pass(20);
  }
  const warnings = cluster.member(first).lines.filter((line) => line.includes("this node's disk"));
  t.match(warnings, [/no other member can take over: this node stays leader$/]);
});

t.test('constant writes alone do not make the disk of a single member count as slow', async (t) => {
  const cluster = new Cluster('alone', { names: ['a'], settings: { ...settings, slowDiskMs: 150 } }).startAll();
  await cluster.untilLed();
  const { process } = cluster.member('a');
  // This replaces the disk's random delays.
  process.disk.device.syncMs = 10;
  let waited = 0;
  for (let i = 0; i < 3000; i++) {
    cluster.member('a').log!.propose([new Uint8Array(10)]);
    await cluster.pass(1);
    const { persistedIndex, lastIndex } = cluster.member('a').log!.status.raft!;
    if (persistedIndex < lastIndex) waited++;
  }
  t.ok(waited > 1500, `${waited} of 3000 samples during a write`);
  t.notMatch(cluster.logText(), /this node's disk/);
});
