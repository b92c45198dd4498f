import { encodeText } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Cluster } from './cluster.ts';

const node = (name: string): NodeId => name as NodeId;

async function foundCluster(seed: number, options: ConstructorParameters<typeof Cluster>[1] = {}): Promise<Cluster> {
  const cluster = new Cluster(seed, options).startAll();
  await cluster.untilLed();
  return cluster;
}

async function commitMany(cluster: Cluster, count: number, prefix: string): Promise<string[]> {
  const texts: string[] = [];
  for (let at = 0; at < count; at += 1) {
    const text = `${prefix}${at}`;
    if ((await cluster.commit(text)) === null) throw new Error(`${text} was not committed:\n${cluster.logText()}`);
    texts.push(text);
  }
  return texts;
}

function others(cluster: Cluster, name: string): string[] {
  return cluster.names.filter((other) => other !== name);
}

async function allHave(cluster: Cluster, texts: readonly string[]): Promise<boolean> {
  const { length } = texts;
  const arrived = await cluster.until(() =>
    cluster.names.every((name) => cluster.member(name).machine.applied.length >= length),
  );
  const wanted = JSON.stringify(texts);
  return arrived && cluster.names.every((name) => JSON.stringify(cluster.texts(name)) === wanted);
}

t.test('a single member founds a cluster, leads it, and keeps its commands after a restart', async (t) => {
  const cluster = await foundCluster(1, { names: ['a'] });
  t.type(await cluster.commit('one'), 'number');
  cluster.kill('a');
  cluster.start('a');
  await cluster.untilLed();
  t.same(cluster.texts('a'), ['one']);
});

t.test('a member takes no snapshot before it has applied the log that it found', async (t) => {
  const cluster = await foundCluster(2, { names: ['a'] });
  const texts = Array.from({ length: 9000 }, (_, i) => `command ${i}`);
  cluster.member('a').log!.propose(texts.map((text) => encodeText(text)));
  await cluster.until(() => cluster.texts('a').length === texts.length);
  cluster.kill('a');
  const { machine } = cluster.start('a', { settings: { snapshotBytes: 1000 } });
  const captured: number[] = [];
  const snapshot = machine.snapshot.bind(machine);
  machine.snapshot = () => {
    captured.push(machine.applied.length);
    return snapshot();
  };
  await cluster.until(() => captured.length > 0);
  t.equal(captured[0], texts.length);
});

t.test('three empty members found a cluster and apply the same commands', async (t) => {
  const cluster = await foundCluster(2);
  const texts = await commitMany(cluster, 20, 'x');
  t.ok(await allHave(cluster, texts));
  const ids = cluster.names.map((name) => cluster.member(name).log?.status.clusterId);
  t.equal(new Set(ids).size, 1);
  t.match(cluster.logText(), /node [abc] leads \(term \d+, [23] of 3 votes\)/);
});

t.test('no cluster is founded while a member is missing, and the log names the member', async (t) => {
  const cluster = new Cluster(3);
  cluster.start('a');
  cluster.start('b');
  await cluster.pass(60_000);
  t.equal(cluster.leader, null);
  t.same(cluster.member('a').log?.status.waitingFor, ['c']);
  const waiting = cluster.member('a').lines.filter((line) => line.includes('waiting for c'));
  t.ok(waiting.length >= 1 && waiting.length <= 3, waiting.join('\n'));
  cluster.start('c');
  await cluster.untilLed();
});

t.test('the payloads of one proposal get consecutive positions', async (t) => {
  const cluster = await foundCluster(4);
  const name = cluster.leader ?? '';
  const first = cluster.member(name).log?.propose(['p', 'q', 'r'].map(encodeText));
  t.ok(await allHave(cluster, ['p', 'q', 'r']));
  const { applied } = cluster.member(name).machine;
  t.same(
    applied.map(({ position }) => position),
    [0, 1, 2].map((step) => Number(first) + step),
  );
  const follower = others(cluster, name)[0] ?? '';
  t.same(cluster.member(follower).log?.propose([encodeText('z')]), { reason: 'not-leader', leader: name });
});

t.test('a proposal that can wait is applied within 70 ms, even if no other one follows', async (t) => {
  for (const names of [['a'], ['a', 'b', 'c']]) {
    const cluster = await foundCluster(5, { names });
    const { log } = cluster.member(cluster.leader ?? '');
    for (const text of ['p', 'q']) {
      const fromMs = cluster.world.simulation.nowMs;
      t.type(log?.propose([encodeText(text)], 50), 'number');
      t.ok(await cluster.until(() => cluster.texts(cluster.leader ?? '').includes(text)));
      t.ok(cluster.world.simulation.nowMs - fromMs < 70, `${names.length} members (simulated time)`);
    }
  }
});

t.test(
  'entries beyond the limit of a turn are sent in the next turns, without waiting for a tick or a reply',
  async (t) => {
    const cluster = await foundCluster(7, { settings: { turnEntriesMax: 1, inflightAppendsMax: 1000, tickMs: 200 } });
    const leader = cluster.leader ?? '';
    for (const name of others(cluster, leader)) {
      const link = cluster.world.wires.link(leader, name);
      link.latencyMinMs = 50;
      link.latencyMaxMs = 51;
      link.retransmissionChance = 0;
    }
    const fromMs = cluster.world.simulation.nowMs;
    const texts = Array.from({ length: 100 }, (_, i) => `${i}`);
    cluster.member(leader).log?.propose(texts.map((text) => encodeText(text)));
    const followers = others(cluster, leader).map((name) => cluster.member(name).log);
    const end = (cluster.member(leader).log?.status.raft?.lastIndex ?? 0) as number;
    await cluster.until(() => followers.every((log) => (log?.status.raft?.persistedIndex ?? 0) >= end));
    t.ok(cluster.world.simulation.nowMs - fromMs < 150, 'simulated time');
  },
);

t.test('after a kill of the leader, another member leads within a second and no command is lost', async (t) => {
  const took: number[] = [];
  for (let seed = 10; seed < (isShortRun ? 16 : 40); seed += 1) {
    const cluster = await foundCluster(seed);
    const before = await commitMany(cluster, 5, 'x');
    await cluster.pass(300);
    const old = cluster.leader ?? '';
    cluster.kill(old);
    const killedAt = cluster.world.simulation.nowMs;
    await cluster.untilLed();
    took.push(cluster.world.simulation.nowMs - killedAt);
    const after = await commitMany(cluster, 3, 'y');
    cluster.start(old);
    t.ok(await allHave(cluster, [...before, ...after]), `seed ${seed}`);
  }
  took.sort((one, other) => one - other);
  const median = took[Math.floor(took.length / 2)] ?? Infinity;
  const worst = took.at(-1) ?? Infinity;
  t.comment(`from kill to leading: median ${median.toFixed(1)} ms, worst ${worst.toFixed(1)} ms (simulated)`);
  t.ok(median < 100, `median ${median}`);
  t.ok(worst < 1000, `worst ${worst}`);
});

t.test('all members keep their commands after a simultaneous crash', async (t) => {
  const cluster = await foundCluster(41);
  const texts = await commitMany(cluster, 10, 'x');
  for (const name of cluster.names) cluster.world.host(name).crash();
  cluster.startAll();
  await cluster.untilLed();
  t.ok(await allHave(cluster, texts));
});

t.test('a member that lost its disk joins without a vote, catches up, and votes again', async (t) => {
  const cluster = await foundCluster(42);
  const texts = await commitMany(cluster, 10, 'x');
  const victim = others(cluster, cluster.leader ?? '')[0] ?? '';
  cluster.world.host(victim).crash();
  cluster.world.host(victim).replaceDisk();
  // The member cannot catch up yet, because the others have no majority.
  const leader = cluster.leader ?? '';
  const third = cluster.names.find((name) => name !== victim && name !== leader) ?? '';
  cluster.kill(third);
  cluster.start(victim);
  await cluster.pass(10_000);
  t.equal(cluster.member(victim).log?.status.raft?.standing, 'abstaining');
  t.equal(cluster.leader, null, 'the member does not count towards a majority');
  cluster.start(third);
  await cluster.untilLed();
  t.ok(await cluster.until(() => cluster.member(victim).log?.status.raft?.standing === 'voter'));
  t.ok(await allHave(cluster, texts));
  t.match(cluster.member(victim).lines.join('\n'), /joins cluster .* no vote until it has caught up/);
  cluster.kill(cluster.leader === victim ? third : (cluster.leader ?? ''));
  await cluster.untilLed();
  t.pass('the member counts towards a majority again');
});

t.test('a member that is far behind gets a snapshot', async (t) => {
  const settings = { snapshotBytes: 4096, segmentBytes: 4096, tailBytesMax: 2048 };
  const cluster = await foundCluster(43, { settings });
  const away = others(cluster, cluster.leader ?? '')[0] ?? '';
  cluster.kill(away);
  const texts = await commitMany(cluster, 400, 'a rather long text to fill the journal with '.repeat(3));
  cluster.start(away);
  t.ok(await allHave(cluster, texts), cluster.logText());
  t.ok(cluster.member(away).machine.restores > 0);
  t.match(cluster.member(away).lines.join('\n'), /receiving a snapshot/);
  // The installed state survives a restart.
  cluster.kill(away);
  cluster.start(away);
  const more = await commitMany(cluster, 3, 'more');
  t.ok(await allHave(cluster, [...texts, ...more]));
});

t.test('a snapshot transfer continues after a broken connection', async (t) => {
  const settings = { snapshotBytes: 4096, segmentBytes: 4096, tailBytesMax: 2048 };
  const cluster = await foundCluster(44, { settings });
  const leader = cluster.leader ?? '';
  const away = others(cluster, leader)[0] ?? '';
  cluster.kill(away);
  const texts = await commitMany(cluster, 300, `${'long '.repeat(1000)}`);
  cluster.start(away);
  const receiving = (): boolean => cluster.member(away).lines.some((line) => line.includes('receiving a snapshot'));
  t.ok(await cluster.until(receiving));
  await cluster.pass(5);
  t.equal(cluster.member(away).machine.restores, 0, 'the transfer is still in progress');
  cluster.world.wires.breakConnections(leader, away);
  t.ok(await allHave(cluster, texts));
  const transferLines = cluster.member(away).lines.filter((line) => line.includes('receiving a snapshot'));
  t.equal(transferLines.length, 1, 'the transfer did not start again');
});

t.test('a node with another secret or of another cluster cannot join', async (t) => {
  const cluster = await foundCluster(45);
  const texts = await commitMany(cluster, 3, 'x');
  const stranger = others(cluster, cluster.leader ?? '')[0] ?? '';
  cluster.kill(stranger);
  cluster.start(stranger, { secret: encodeText('guess') });
  await cluster.pass(30_000);
  t.same(cluster.texts(stranger), []);
  t.not(cluster.leader, null, 'the other members still have a leader');
  const warnings = cluster.member(stranger).lines.filter((line) => line.includes('WARN') && line.includes('secret'));
  t.ok(warnings.length > 0 && warnings.length <= 4, warnings.join('\n'));
  cluster.kill(stranger);

  // The node has the same id and secret, but has founded its own cluster before it is configured as one of three.
  cluster.world.host(stranger).replaceDisk();
  const alone = [{ id: node(stranger), address: { host: stranger, port: 7000 } }];
  cluster.start(stranger, { members: alone, listen: null });
  t.ok(await cluster.until(() => cluster.member(stranger).log?.leading === true));
  cluster.kill(stranger);
  cluster.start(stranger);
  await cluster.pass(30_000);
  t.match(cluster.logText(), /belongs to the cluster [0-9a-f]{32}, this node to [0-9a-f]{32}/);
  cluster.kill(stranger);
  cluster.world.host(stranger).replaceDisk();
  cluster.start(stranger);
  t.ok(await allHave(cluster, texts), 'the node can join with an empty disk');
});

t.test('a node refuses a data directory of another logical broker', async (t) => {
  const cluster = await foundCluster(46, { names: ['a'] });
  cluster.kill('a');
  const member = cluster.start('a', { broker: 'west' });
  t.ok(await cluster.until(() => member.failure !== null));
  t.match(member.failure, { message: /belongs to node a of the logical broker east/ });
});

t.test('a leader that was paused no longer serves when it resumes', async (t) => {
  for (let seed = 50; seed < 60; seed += 1) {
    const cluster = await foundCluster(seed);
    const before = await commitMany(cluster, 3, 'x');
    const old = cluster.leader ?? '';
    const member = cluster.member(old);
    member.process.pause();
    const pausedAt = cluster.world.simulation.nowMs;
    await cluster.until(() => cluster.leader !== null, 20_000);
    const successor = cluster.leader;
    t.ok(successor !== null && successor !== old, `seed ${seed}: another leads`);
    const took = cluster.world.simulation.nowMs - pausedAt;
    t.ok(took < 2500, `${took} ms from silence to a leader`);
    const after = await commitMany(cluster, 3, 'y');
    member.process.resume();
    // This holds before it has read any messages from the time of the pause.
    t.equal(member.log?.leading, false);
    t.not(typeof member.log?.propose([encodeText('late')]), 'number', 'the old leader accepts no proposals');
    t.ok(await allHave(cluster, [...before, ...after]), `seed ${seed}`);
    t.equal(member.machine.leadership?.leading, false);
  }
});

t.test('leadership is transferred without an election timeout', async (t) => {
  const cluster = await foundCluster(61);
  const texts = await commitMany(cluster, 5, 'x');
  const old = cluster.leader ?? '';
  const to = others(cluster, old)[1] ?? '';
  const startMs = cluster.world.simulation.nowMs;
  const result = cluster.member(old).log?.transferLeadership(node(to));
  await cluster.until(() => cluster.leader === to, 1000);
  t.equal(cluster.leader, to);
  t.ok(cluster.world.simulation.nowMs - startMs < 100, `${cluster.world.simulation.nowMs - startMs} ms`);
  t.equal(await cluster.world.simulation.run(() => result ?? Promise.resolve(false)), true);
  t.equal(cluster.member(old).machine.leadership?.leading, false);
  t.ok(await allHave(cluster, texts));
  await cluster.world.simulation.run(() => cluster.member(old).log?.close() ?? Promise.resolve());
  t.type(await cluster.commit('after the clean stop'), 'number');
  const toItself = await cluster.world.simulation.run(
    () => cluster.member(to).log?.transferLeadership(node(to)) ?? Promise.resolve(true),
  );
  t.equal(toItself, false, 'a leader cannot transfer leadership to itself');
});

t.test('a leadership transfer fails quickly if all other members are killed', async (t) => {
  const cluster = await foundCluster(63);
  const leader = cluster.leader ?? '';
  const { simulation } = cluster.world;
  const startMs = simulation.nowMs;
  const result = cluster.member(leader).log?.transferLeadership();
  for (const other of others(cluster, leader)) cluster.kill(other);
  t.equal(await simulation.run(() => result ?? Promise.resolve(true)), false);
  t.ok(simulation.nowMs - startMs < 500, `${simulation.nowMs - startMs} ms`);
});

t.test('a member can open a channel only to the leader', async (t) => {
  const cluster = await foundCluster(62);
  const leader = cluster.leader ?? '';
  const [one = '', two = ''] = others(cluster, leader);
  const seen: string[] = [];
  for (const name of cluster.names) {
    cluster.member(name).log?.onChannel((connection, from) => {
      seen.push(`${name} from ${from}`);
      connection.start({ data: (chunk) => connection.write(chunk), drain() {}, end() {}, close() {} });
    });
  }
  const dial = (to: string) => () =>
    cluster.member(one).log?.dialChannel(node(to)) ?? Promise.reject(new Error('not open'));
  await t.rejects(cluster.world.simulation.run(dial(two)), /does not lead/);
  let echoed = '';
  await cluster.world.simulation.run(() =>
    dial(leader)().then((tunnel) => {
      tunnel.start({ data: (chunk) => (echoed += Buffer.from(chunk).toString()), drain() {}, end() {}, close() {} });
      tunnel.write(encodeText('hello'));
    }),
  );
  t.ok(await cluster.until(() => echoed === 'hello', 1000));
  t.same(seen, [`${leader} from ${one}`]);
});

t.test('a leader with a failed disk stops, and another member takes over', async (t) => {
  const cluster = await foundCluster(63);
  const old = cluster.leader ?? '';
  cluster.world.host(old).device.fail({ operation: 'sync' });
  cluster.member(old).log?.propose([encodeText('x')]);
  t.ok(await cluster.until(() => cluster.member(old).failure !== null, 5000));
  t.equal(cluster.member(old).log?.leading, false);
  await cluster.untilLed();
  t.not(cluster.leader, old);
});
