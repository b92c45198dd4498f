/** Members move to other machines, while their host names still lead to the old ones. */
import { encodeText } from '@lockstep/kernel';
import type { Address, Network, NodeId } from '@lockstep/kernel';
import t from 'tap';
import type { Test } from 'tap';

import type { ReplicatedLogOptions } from '../../../src/driver/replicated-log-options.ts';
import { Cluster } from '../cluster.ts';

async function startCluster(seed: string, changes?: (name: string) => Partial<ReplicatedLogOptions>): Promise<Cluster> {
  const cluster = new Cluster(seed, changes && { changes }).startAll();
  await cluster.untilLed();
  await cluster.commit('first');
  await cluster.pass(2000);
  return cluster;
}

interface Move {
  /** The old machine keeps running, and so refuses connections. */
  readonly refuses?: boolean;
  readonly losesDisk?: boolean;
  readonly changes?: Partial<ReplicatedLogOptions>;
}

/** Starts the member on the machine `NAME2`. */
function move(cluster: Cluster, name: string, { refuses = false, losesDisk = false, changes = {} }: Move = {}): void {
  const old = cluster.member(name).process.host;
  cluster.kill(name);
  if (!refuses) old.crash({ survival: 1, silent: true });
  if (!losesDisk) cluster.world.host(`${name}2`).replaceDisk(old.device);
  cluster.start(name, changes, `${name}2`);
}

function slaveOf(cluster: Cluster): string {
  return cluster.names.find((name) => name !== cluster.leader)!;
}

function memberAt(cluster: Cluster, node: string, other: string) {
  return cluster.member(node).log?.status.members.find(({ id }) => id === other);
}

/** Whether all members connect with each other in both directions within 3 s of simulated time. */
function connectsSoon(cluster: Cluster): Promise<boolean> {
  const isConnected = (one: string, other: string): boolean => {
    const member = memberAt(cluster, one, other);
    return member?.reachable === true && member.connectionProblem === undefined;
  };
  const pairs = cluster.names.flatMap((one) => cluster.names.map((other) => [one, other] as const));
  return cluster.until(() => pairs.every(([one, other]) => isConnected(one, other)), 3000);
}

async function replicates(cluster: Cluster, text: string): Promise<boolean> {
  await cluster.untilLed();
  await cluster.commit(text);
  return cluster.until(() => cluster.names.every((name) => cluster.texts(name).includes(text)), 1000);
}

async function hasFile(cluster: Cluster, name: string): Promise<boolean> {
  let names: readonly string[] | null = null;
  void cluster
    .member(name)
    .process.disk.list('.')
    .then((listed) => (names = listed));
  await cluster.until(() => names !== null);
  return names!.includes('detours.json');
}

for (const how of [{}, { refuses: true }, { losesDisk: true }] satisfies Move[]) {
  t.test(`a member that has moved does not wait for its name: ${JSON.stringify(how)}`, async (t) => {
    const cluster = await startCluster('moved');
    const leader = cluster.leader!;
    const moved = slaveOf(cluster);
    move(cluster, moved, how);
    await cluster.pass(100);
    t.ok(await connectsSoon(cluster));
    t.ok(await replicates(cluster, 'second'));
    const lines = cluster.member(leader).lines.join('\n');
    t.match(lines, `has connected to it at ${moved}2:7000`);
    t.notMatch(lines, /is back[^]*is down/, 'a refusal at the stale name does not end the running member');
  });
}

t.test('members that are replaced one after the other find each other, and the new leader', async (t) => {
  const cluster = await startCluster('rolling');
  for (const name of cluster.names) {
    move(cluster, name);
    await cluster.pass(100);
    t.ok(await connectsSoon(cluster), name);
    t.ok(await replicates(cluster, `after ${name}`));
  }
  const leader = cluster.member(cluster.leader!).log!;
  leader.onChannel((connection) => connection.start({ data() {}, drain() {}, end() {}, close() {} }));
  const channel = cluster.member(slaveOf(cluster)).log!.dialChannel(cluster.leader as NodeId);
  await cluster.pass(100);
  t.equal((await channel).remote.host, `${cluster.leader}2`, 'a channel takes the detour too');
});

t.test('a detour ends when the name is right, and a death is then noticed at once', async (t) => {
  const cluster = await startCluster('refreshed');
  const leader = cluster.leader!;
  const moved = slaveOf(cluster);
  move(cluster, moved);
  await cluster.pass(70_000);
  t.ok(await hasFile(cluster, leader));
  t.match(memberAt(cluster, leader, moved), {
    alive: true,
    connectionProblem: { isConnected: true, text: `it does not answer at ${moved}:7000, but only at ${moved}2:7000` },
  });

  cluster.world.wires.aliases.set(moved, `${moved}2`);
  await cluster.pass(3000);
  t.equal(memberAt(cluster, leader, moved)?.connectionProblem, undefined);
  t.notOk(await hasFile(cluster, leader));
  cluster.kill(moved);
  await cluster.pass(200);
  t.match(cluster.member(leader).lines.at(-1), `node ${moved} is down`);
});

t.test('a refusal at a detour does not prove that the member has died', async (t) => {
  const cluster = await startCluster('refusal');
  const { lines } = cluster.member(cluster.leader!);
  const moved = slaveOf(cluster);
  move(cluster, moved);
  await cluster.pass(3000);
  const known = lines.length;
  cluster.kill(moved);
  await cluster.pass(10_000);
  t.notMatch(lines.slice(known).join('\n'), 'is down');
});

for (const losesDisk of [true, false]) {
  /** Replaces b, and repoints its name. Returns a function that starts the former machine with its outdated data. */
  const replace = async (t: Test, cluster: Cluster): Promise<() => void> => {
    move(cluster, 'b', { losesDisk });
    const former = cluster.world.host('b3');
    former.replaceDisk(cluster.world.host('b').device.crashClone(1, cluster.world.simulation.random.fork('copy')));
    cluster.world.wires.aliases.set('b', 'b2');
    await cluster.pass(100);
    t.ok(await connectsSoon(cluster), 'the connections to the vanished machine are replaced');
    await cluster.commit('after the copy');
    await cluster.pass(11_000);
    return () => {
      const real = cluster.member('b');
      cluster.start('b', {}, 'b3');
      cluster.members.set('b', real);
    };
  };
  const tookDetour = (cluster: Cluster): boolean => cluster.logText().includes('connected to it at b3');
  const withDisk = losesDisk ? 'a replaced disk' : 'the original of a copied disk';

  t.test(`a former machine with ${withDisk} stays out while the member is cut off or restarts`, async (t) => {
    const cluster = await startCluster('former');
    (await replace(t, cluster))();
    await cluster.pass(10_000);
    cluster.world.wires.isolate('b2');
    await cluster.pass(20_000);
    t.notOk(tookDetour(cluster), 'cut off');
    cluster.world.wires.healAll();
    await cluster.pass(5000);
    cluster.kill('b');
    await cluster.pass(10_000);
    t.notOk(tookDetour(cluster), 'stopped');
    cluster.kill('c');
    cluster.start('c');
    await cluster.pass(10_000);
    t.notOk(tookDetour(cluster), 'for a node that has restarted');
  });

  t.test(`a former machine with ${withDisk} stays out if it starts while the member is down`, async (t) => {
    const cluster = await startCluster('former');
    const startFormer = await replace(t, cluster);
    cluster.kill('b');
    await cluster.pass(1000);
    startFormer();
    await cluster.pass(10_000);
    t.notOk(tookDetour(cluster));
  });
}

t.test('a recent copy of a disk forms no majority with a node that has missed the same entries', async (t) => {
  const cluster = await startCluster('recent copy');
  const leader = cluster.leader!;
  const [copied, lagging] = cluster.names.filter((name) => name !== leader) as [string, string];
  const { device } = cluster.member(copied).process.host;
  cluster.world.host('copy').replaceDisk(device.crashClone(1, cluster.world.simulation.random.fork('copy')));
  cluster.world.wires.isolate(lagging);
  await cluster.commit('confirmed');
  cluster.kill(leader);
  cluster.kill(copied);
  cluster.world.wires.healAll();
  cluster.start(copied, {}, 'copy');
  await cluster.pass(20_000);
  t.equal(cluster.leader, null);
  cluster.start(leader);
  cluster.world.wires.aliases.set(copied, 'copy');
  t.ok(await replicates(cluster, 'later'));
  t.ok(cluster.texts(lagging).includes('confirmed'));
});

t.test('one of two members needs no leader to reach the other one after its move', async (t) => {
  const cluster = new Cluster('two', { names: ['a', 'b'] }).startAll();
  await cluster.untilLed();
  await cluster.pass(2000);
  move(cluster, cluster.leader!);
  await cluster.pass(100);
  t.ok(await connectsSoon(cluster));
  t.ok(await replicates(cluster, 'second'));
});

t.test('a member that has been away for a quarter of an hour waits for its name', async (t) => {
  const cluster = await startCluster('away');
  const moved = slaveOf(cluster);
  const { device } = cluster.member(moved).process.host;
  cluster.kill(moved);
  await cluster.pass(16 * 60_000);
  cluster.world.host('late').replaceDisk(device);
  cluster.start(moved, {}, 'late');
  t.notOk(await connectsSoon(cluster));
});

t.test('a member whose machine vanishes while entries are committed is still reached after its move', async (t) => {
  const cluster = await startCluster('busy');
  const moved = slaveOf(cluster);
  const old = cluster.member(moved).process.host;
  for (let second = 0; second < 30; second++) {
    if (second === 14) {
      cluster.kill(moved);
      old.crash({ survival: 1, silent: true });
    }
    await cluster.commit(`at ${second}`);
    await cluster.pass(1000);
  }
  cluster.world.host('new').replaceDisk(old.device);
  cluster.start(moved, {}, 'new');
  t.ok(await connectsSoon(cluster));
});

t.test('a member that has lost its disk can move again', async (t) => {
  const cluster = await startCluster('twice');
  move(cluster, 'b', { losesDisk: true });
  await cluster.pass(5000);
  const { host } = cluster.member('b').process;
  cluster.kill('b');
  cluster.world.host('b3').replaceDisk(host.device);
  cluster.start('b', {}, 'b3');
  await cluster.pass(100);
  t.ok(await connectsSoon(cluster));
});

t.test('a process without the secret is not called', async (t) => {
  const cluster = await startCluster('stranger');
  const leader = cluster.leader!;
  const moved = slaveOf(cluster);
  move(cluster, moved, { changes: { secret: encodeText('wrong') } });
  await cluster.pass(10_000);
  t.equal(memberAt(cluster, leader, moved)?.reachable, false);
  t.notMatch(cluster.member(moved).lines.join('\n'), 'refused a peer connection');
});

t.test('a copy of a data directory does not call the original members, once its detours are old', async (t) => {
  const cluster = await startCluster('copy');
  const [a, b] = cluster.names as [string, string];
  move(cluster, b);
  await cluster.pass(360_000);
  move(cluster, a);
  await cluster.pass(10_000);
  t.equal(memberAt(cluster, a, b)?.reachable, false);
});

t.test('behind a sidecar, whose calls come from the own machine, only the configured address counts', async (t) => {
  const cluster = new Cluster('sidecar');
  for (const name of cluster.names) {
    const local: Address = { host: '127.0.0.1', port: 1 };
    const network: Network = {
      connect: (address, timeoutMs) => cluster.member(name).process.network.connect(address, timeoutMs),
      listen: (address, onConnection) =>
        cluster
          .member(name)
          .process.network.listen(address, (connection) => onConnection(Object.assign(connection, { remote: local }))),
    };
    cluster.start(name, { network });
  }
  const leader = await cluster.untilLed();
  await cluster.pass(2000);
  const moved = slaveOf(cluster);
  const { lines } = cluster.member(leader);
  move(cluster, moved);
  await cluster.pass(10_000);
  t.equal(memberAt(cluster, leader, moved)?.reachable, false);
  t.notMatch(lines.join('\n'), 'WARN', 'the leader does not take itself for the member');
  cluster.world.wires.aliases.set(moved, `${moved}2`);
  t.ok(await connectsSoon(cluster));
});
