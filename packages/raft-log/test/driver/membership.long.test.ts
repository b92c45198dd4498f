import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { supportedLevels } from '../../src/driver/levels.ts';
import type { MemberChangeResult } from '../../src/driver/membership/operator-requests.ts';
import type { MemberQuestions } from '../../src/driver/membership/application-questions.ts';
import type { ReplicatedLogOptions } from '../../src/driver/replicated-log-options.ts';
import type { MembershipChange } from '../../src/node/index.ts';
import { Cluster } from './cluster.ts';

const nodeId = (name: string): NodeId => name as NodeId;
const port = 7000;
const membersAt = (...names: string[]) => names.map((name) => ({ id: nodeId(name), address: { host: name, port } }));
const listen = { host: '0.0.0.0', port };

/** A cluster that a, b and c found. The test starts and configures the other nodes. */
function foundedByThree(seed: string, others: readonly string[], changes: Partial<ReplicatedLogOptions> = {}): Cluster {
  const cluster = new Cluster(seed, {
    names: ['a', 'b', 'c', ...others],
    changes: () => ({ members: membersAt('a', 'b', 'c'), ...changes }),
  });
  for (const name of ['a', 'b', 'c']) cluster.start(name);
  return cluster;
}

async function change(cluster: Cluster, on: string, what: MembershipChange): Promise<MemberChangeResult> {
  let outcome: MemberChangeResult | null = null;
  void cluster
    .member(on)
    .log!.members.change(what)
    .then((found) => (outcome = found));
  await cluster.until(() => outcome !== null, 20_000);
  if (outcome === null) throw new Error(`no outcome:\n${cluster.logText()}`);
  return outcome;
}

const add = (name: string, more: { witness?: boolean } = {}): MembershipChange => ({
  add: [{ id: nodeId(name), role: 'voter', witness: more.witness ?? false, address: `${name}:${port}` }],
});

const partOf = (cluster: Cluster, of: string, seenBy: string): string => {
  const member = cluster.member(seenBy).log?.status.members.find((one) => one.id === nodeId(of));
  return member?.standing === 'abstaining' ? 'abstaining' : (member?.part ?? 'none');
};
const votersSeenBy = (cluster: Cluster, name: string): readonly string[] =>
  cluster.member(name).log?.raft?.configuration.voters.toSorted() ?? [];
/** Waits until a change is complete and all its members know it. */
async function waitForMembers(cluster: Cluster, names: readonly string[]): Promise<boolean> {
  const hasMembers = (name: string): boolean => {
    const { configuration, configurationCommitted } = cluster.member(name).log!.raft!.status;
    const { voters, votersOutgoing, learners } = configuration.configuration;
    return configurationCommitted && voters.length === names.length && votersOutgoing.length + learners.length === 0;
  };
  return cluster.until(() => names.every(hasMembers), 30_000);
}

const level = (cluster: Cluster, name: string): number => cluster.member(name).log?.status.level ?? 0;

async function untilLevel(cluster: Cluster, wanted: number, names: readonly string[]): Promise<boolean> {
  return cluster.until(() => names.every((name) => level(cluster, name) === wanted), 20_000);
}

async function allHave(cluster: Cluster, names: readonly string[]): Promise<boolean> {
  const applied = (name: string) => cluster.member(name).machine.applied;
  const most = (): number => Math.max(...names.map((name) => applied(name).length));
  const found = await cluster.until(() => names.every((name) => applied(name).length === most()), 30_000);
  const first = JSON.stringify(applied(names[0]!));
  return found && names.every((name) => JSON.stringify(applied(name)) === first);
}

t.test('an added node catches up and votes, whichever member processes the command', async (t) => {
  const cluster = foundedByThree('add', ['d', 'e']);
  await cluster.untilLed();
  for (let i = 0; i < 20; i += 1) await cluster.commit(`before ${i}`);
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const follower = ['a', 'b', 'c'].find((name) => name !== cluster.leader)!;
  cluster.start('d', { members: membersAt('d', follower) });
  await cluster.pass(3000);
  t.equal(cluster.member('d').log?.status.state, 'blank', 'the node does not join before it is added');
  t.match(
    cluster.member(follower).lines.join('\n'),
    /d is not a member of the cluster: add it with `lockstep members add d=HOST:PORT`/,
  );

  t.same(await change(cluster, follower, add('d')), { done: true });
  t.ok(await cluster.until(() => partOf(cluster, 'd', cluster.leader ?? 'a') === 'voter', 30_000), cluster.logText());
  t.match(cluster.member('d').lines.join('\n'), /joins cluster/);
  t.same(await change(cluster, cluster.leader!, add('e')), { done: true });
  cluster.start('e', { members: membersAt('e', 'a') });
  t.ok(await cluster.until(() => votersSeenBy(cluster, 'e').length === 5, 30_000), cluster.logText());
  t.ok(await cluster.until(() => partOf(cluster, 'e', 'e') === 'voter'));
  await cluster.commit('with five');
  t.ok(await allHave(cluster, cluster.names));

  // Five members tolerate the loss of two.
  for (const name of [cluster.leader!, follower]) cluster.kill(name);
  await cluster.until(() => cluster.leader !== null && cluster.member(cluster.leader).process.state === 'running');
  t.type(await cluster.commit('without two'), 'number');
});

t.test('a removed leader transfers leadership to another member and reports its own removal', async (t) => {
  const cluster = foundedByThree('remove', []);
  const master = await cluster.untilLed();
  await cluster.commit('before');
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const removals: boolean[] = [];
  cluster.member(master).log?.onRemoved((removed) => removals.push(removed));
  t.same(await change(cluster, master, { remove: [nodeId(master)] }), { done: true });
  t.ok(await cluster.until(() => removals.length > 0, 30_000), cluster.logText());
  t.same(removals, [true]);
  t.equal(cluster.member(master).log?.status.removed, true);
  const says = /is no longer a member of the cluster/;
  t.ok(await cluster.until(() => cluster.member(master).lines.some((line) => says.test(line))), cluster.logText());
  const next = await cluster.untilLed();
  t.not(next, master);
  t.same(
    votersSeenBy(cluster, next),
    cluster.names.filter((name) => name !== master),
  );
  t.type(await cluster.commit('after'), 'number');
  t.notOk(cluster.texts(master).includes('after'));

  // After a restart it is still removed, and does not start an election.
  const term = cluster.member(next).log?.status.raft?.term;
  cluster.kill(master);
  cluster.start(master);
  await cluster.pass(10_000);
  t.equal(cluster.member(master).log?.status.removed, true);
  t.equal(cluster.member(next).log?.status.raft?.term, term);
  const last = cluster.names.find((name) => name !== master && name !== next)!;
  t.same(await change(cluster, next, { remove: [nodeId(last), nodeId(next)] }), {
    done: false,
    why: 'refused',
    reason: 'the cluster would have no voters',
  });
});

t.test('a member that was removed while it was down learns of its removal from the others', async (t) => {
  const cluster = foundedByThree('removed while down', []);
  const master = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const removedMember = cluster.names.find((name) => name !== master)!;
  cluster.kill(removedMember);
  t.same(await change(cluster, master, { remove: [nodeId(removedMember)] }), { done: true });
  t.ok(await cluster.until(() => votersSeenBy(cluster, master).length === 2, 20_000));
  await cluster.pass(10_000);
  cluster.start(removedMember);
  t.ok(await cluster.until(() => cluster.member(removedMember).log !== null));
  const removals: boolean[] = [];
  cluster.member(removedMember).log?.onRemoved((removed) => removals.push(removed));
  t.ok(await cluster.until(() => removals.at(-1) === true, 20_000), cluster.logText());
  t.equal(cluster.member(removedMember).log?.status.removed, true);
  t.match(
    cluster.member(removedMember).lines.join('\n'),
    new RegExp(`refuses this node: node ${removedMember} is no longer a member of the cluster`),
  );
});

/** Each entry takes a round trip of its own. */
const slowAppends = { settings: { appendBytesMax: 300, inflightAppendsMax: 1 } };

/** Commits entries for which a node behind `slowDown` needs ten seconds. */
async function fillLog(cluster: Cluster): Promise<void> {
  for (let i = 0; i < 100; i += 1) await cluster.commit('x'.repeat(300));
}

function slowDown(cluster: Cluster, name: string): void {
  for (const other of cluster.names)
    Object.assign(cluster.world.wires.link(other, name), { latencyMinMs: 100, latencyMaxMs: 100 });
}

function restartEmpty(cluster: Cluster, name: string): void {
  cluster.world.host(name).crash();
  cluster.world.host(name).replaceDisk();
  cluster.start(name);
}

for (const whose of ['its own', "the leader's"])
  t.test(`a node that catches up passes ${whose} earlier removal`, async (t) => {
    const cluster = foundedByThree('added again', [], slowAppends);
    const first = await cluster.untilLed();
    t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
    const [again, other] = cluster.names.filter((name) => name !== first) as [string, string];
    await fillLog(cluster);
    t.same(await change(cluster, first, { remove: [nodeId(again)] }), { done: true });
    t.ok(await waitForMembers(cluster, [first, other]));
    await fillLog(cluster);
    if (whose === 'its own') slowDown(cluster, again);
    restartEmpty(cluster, again);
    t.same(await change(cluster, first, add(again)), { done: true });
    t.ok(await cluster.until(() => partOf(cluster, again, first) === 'voter', 60_000), 'it votes');
    if (whose === "the leader's") {
      t.ok(await waitForMembers(cluster, cluster.names));
      void cluster.member(first).log!.transferLeadership(nodeId(again));
      t.ok(await cluster.until(() => cluster.leader === again));
      slowDown(cluster, other);
      restartEmpty(cluster, other);
    }
    await cluster.commit('after');
    t.ok(await allHave(cluster, cluster.names));
  });

t.test('a learner that was down keeps its connection to a leader that was removed and added meanwhile', async (t) => {
  const cluster = foundedByThree('was down', ['d'], slowAppends);
  const first = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const again = cluster.names.find((name) => name !== first)!;
  await change(cluster, first, { add: [{ ...add('d').add![0]!, role: 'learner' }] });
  cluster.start('d', { members: membersAt('d', first) });
  t.ok(await cluster.until(() => cluster.member('d').log?.raft?.status.standing === 'voter'));
  await cluster.pass(1000);
  cluster.kill('d');
  t.same(await change(cluster, first, { remove: [nodeId(again)] }), { done: true });
  await fillLog(cluster);
  restartEmpty(cluster, again);
  t.same(await change(cluster, first, add(again)), { done: true });
  await cluster.pass(10_000);
  void cluster.member(first).log!.transferLeadership(nodeId(again));
  t.ok(await cluster.until(() => cluster.leader === again));
  slowDown(cluster, 'd');
  cluster.start('d', { members: membersAt('d', first) });
  t.ok(await allHave(cluster, cluster.names));
});

t.test('a node that is removed while it catches up learns of its removal', async (t) => {
  const cluster = foundedByThree('removed early', [], slowAppends);
  const leader = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  await fillLog(cluster);
  const name = cluster.names.find((one) => one !== leader)!;
  slowDown(cluster, name);
  restartEmpty(cluster, name);
  t.ok(await cluster.until(() => partOf(cluster, name, leader) === 'abstaining'));
  t.same(await change(cluster, leader, { remove: [nodeId(name)] }), { done: true });
  t.ok(await cluster.until(() => cluster.member(name).log?.status.removed === true, 30_000));
});

t.test('a membership change replaces a dead node', async (t) => {
  const cluster = foundedByThree('replace', ['d']);
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const dead = ['a', 'b', 'c'].find((name) => name !== cluster.leader)!;
  cluster.world.host(dead).crash();
  await cluster.commit('one is dead');
  cluster.start('d', { members: membersAt('d', ...['a', 'b', 'c'].filter((name) => name !== dead)) });
  t.same(await change(cluster, cluster.leader!, { ...add('d'), remove: [nodeId(dead)] }), { done: true });
  const wanted = ['a', 'b', 'c', 'd'].filter((name) => name !== dead);
  t.ok(await cluster.until(() => votersSeenBy(cluster, 'd').join() === wanted.join(), 30_000), cluster.logText());
  t.ok(await cluster.until(() => partOf(cluster, 'd', 'd') === 'voter'));
  await cluster.commit('whole again');
  t.ok(await allHave(cluster, wanted));
  const master = cluster.leader!;
  cluster.kill(wanted.find((name) => name !== master && name !== 'd')!);
  t.type(await cluster.commit('one more may die'), 'number');
});

t.test('the leader reaches a member at its changed address', async (t) => {
  const cluster = foundedByThree('move', ['elsewhere']);
  const master = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const mover = ['a', 'b', 'c'].find((name) => name !== master)!;
  cluster.world.host(mover).crash();
  t.same(await change(cluster, master, { addresses: { [mover]: `elsewhere:${port}` } }), { done: true });
  cluster.start('elsewhere', { node: nodeId(mover), members: membersAt(master, mover) });
  t.ok(
    await cluster.until(
      () => cluster.member(master).log?.raft?.status.peers.find((peer) => peer.id === nodeId(mover))?.alive === true,
      20_000,
    ),
    cluster.logText(),
  );
});

t.test('in a rolling upgrade, the new feature level is used only when all members support it', async (t) => {
  const cluster = foundedByThree('upgrade', ['d'], { levelMax: supportedLevels.min });
  await cluster.untilLed();
  await cluster.commit('old');
  for (const [upgraded, name] of ['a', 'b', 'c'].entries()) {
    t.ok(await untilLevel(cluster, supportedLevels.min, ['a', 'b', 'c']), `${upgraded} of 3 members are upgraded`);
    cluster.kill(name);
    cluster.start(name, { levelMax: null });
    await cluster.untilLed();
    t.type(await cluster.commit(`with ${upgraded + 1} new`), 'number');
    // The upgraded member must keep to the old level when it leads, too.
    for (let tries = 0; cluster.leader !== name && tries < 20; tries += 1) {
      const leader = await cluster.untilLed();
      void cluster.member(leader).log?.transferLeadership(nodeId(name));
      await cluster.until(() => cluster.leader === name, 1500);
    }
    t.equal(cluster.leader, name);
    await cluster.pass(3000);
  }
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']), cluster.logText());
  t.same(await change(cluster, cluster.leader!, add('d')), { done: true });
  cluster.start('d', { members: membersAt('d', 'a'), levelMax: null });
  t.ok(await cluster.until(() => votersSeenBy(cluster, 'd').length === 4, 30_000), cluster.logText());
  t.ok(await allHave(cluster, cluster.names));

  // A downgrade is refused.
  const name = ['a', 'b', 'c'].find((one) => one !== cluster.leader)!;
  cluster.kill(name);
  const old = cluster.start(name, { levelMax: supportedLevels.min });
  t.ok(await cluster.until(() => old.failure !== null));
  t.match(old.failure?.message, /level/);
  cluster.world.host(name).crash();
  cluster.world.host(name).replaceDisk();
  cluster.start(name, { levelMax: supportedLevels.min });
  await cluster.pass(5000);
  t.equal(cluster.member(name).log?.status.state, 'blank');
  t.match(cluster.member(name).lines.join('\n'), /level \d+ is in use: it needs a newer program/);
});

t.test('the membership survives snapshots and a restart of all members', async (t) => {
  const settings = { snapshotBytes: 20_000, segmentBytes: 64 * 1024 };
  const cluster = foundedByThree('restarts', ['d'], { settings });
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  t.same(await change(cluster, cluster.leader!, add('d')), { done: true });
  cluster.start('d', { members: membersAt('d', 'b'), settings });
  t.ok(await cluster.until(() => votersSeenBy(cluster, 'd').length === 4, 30_000));
  for (let i = 0; i < 60; i += 1) await cluster.commit(`${i} ${'x'.repeat(2000)}`);
  t.ok(
    await cluster.until(() => cluster.names.every((name) => (cluster.member(name).log?.raft?.snapshotIndex ?? 0) > 10)),
  );
  for (const name of cluster.names) cluster.kill(name);
  for (const name of cluster.names) cluster.start(name, name === 'd' ? { members: membersAt('d'), settings } : {});
  await cluster.untilLed();
  t.same(
    cluster.names.map((name) => cluster.member(name).failure),
    [null, null, null, null],
  );
  t.type(await cluster.commit('again'), 'number');
  t.ok(await allHave(cluster, cluster.names));
  for (const name of cluster.names) t.equal(votersSeenBy(cluster, name).length, 4, name);
  t.match(
    cluster.member('a').lines.join('\n'),
    /configuration lists the members a, b, c, but the cluster has a, b, c, d: the/,
  );
});

t.test('a cluster of leader, follower and witness tolerates the loss of any one member', async (t) => {
  for (const victim of ['master', 'slave', 'witness']) {
    const cluster = new Cluster(`witness, without the ${victim}`, { changes: (name) => ({ witness: name === 'c' }) });
    cluster.startAll();
    await cluster.untilLed();
    t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names), cluster.logText());
    for (let i = 0; i < 10; i += 1) await cluster.commit(`${i}`);
    const master = cluster.leader!;
    t.not(master, 'c');
    t.equal(partOf(cluster, 'c', 'c'), 'witness');
    t.same(cluster.texts('c'), [], 'a witness has no state');
    const slave = master === 'a' ? 'b' : 'a';
    const dead = { master, slave, witness: 'c' }[victim] ?? '';
    cluster.kill(dead);
    await cluster.untilLed();
    t.type(await cluster.commit('after'), 'number', victim);
    t.not(cluster.leader, 'c');
    for (let i = 0; i < 5; i += 1) await cluster.commit(`then ${i}`);
    cluster.start(dead);
    t.ok(await allHave(cluster, ['a', 'b']), cluster.logText());
    t.same(cluster.texts('c'), []);
  }
});

t.test('a witness sends a follower the entries that only the witness and the dead leader had', async (t) => {
  const cluster = new Cluster('witness hands on', { changes: (name) => ({ witness: name === 'c' }) }).startAll();
  const master = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const slave = master === 'a' ? 'b' : 'a';
  cluster.kill(slave);
  const position = await cluster.commit('on the master and the witness');
  t.type(position, 'number');
  cluster.kill(master);
  cluster.start(slave);
  t.equal(await cluster.untilLed(), slave, cluster.logText());
  t.ok(cluster.texts(slave).includes('on the master and the witness'));
});

t.test('a witness keeps only the log entries that another member lacks', async (t) => {
  const settings = { segmentBytes: 64 * 1024, snapshotBytes: 256 * 1024 };
  const cluster = new Cluster('witness lets go', { settings, changes: (name) => ({ witness: name === 'c' }) });
  cluster.startAll();
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const body = 'x'.repeat(25_000);
  for (let i = 0; i < 90; i += 1) await cluster.commit(`${i} ${body}`);
  const shape = (): number => cluster.member('c').log?.raft?.snapshotIndex ?? 0;
  t.ok(await cluster.until(() => shape() > 30), 'the witness drops the entries that all members have');
  const slave = cluster.leader === 'a' ? 'b' : 'a';
  cluster.kill(slave);
  const held = cluster.member(cluster.leader!).log!.raft!.lastIndex;
  for (let i = 0; i < 40; i += 1) await cluster.commit(`without ${i} ${body}`);
  t.ok(shape() <= held, 'the witness keeps the entries that the dead follower lacks');
  cluster.kill('c');
  cluster.start('c');
  cluster.start(slave);
  t.ok(await allHave(cluster, ['a', 'b']), 'all members have caught up');
  for (let i = 0; i < 30; i += 1) await cluster.commit(`${i} ${body}`);
  t.ok(await cluster.until(() => shape() > held));

  // A witness that is too far behind for the log gets only the shape of the snapshot.
  cluster.kill('c');
  const leader = cluster.leader!;
  const { raft } = cluster.member(leader).log!;
  const away = raft!.lastIndex + 10;
  for (let i = 0; i < 400 && raft!.snapshotIndex < away; i += 1) await cluster.commit(`away ${i} ${body}`);
  t.ok(raft!.snapshotIndex >= away, 'the leader has dropped the entries that the witness needs');
  cluster.start('c');
  t.ok(
    await cluster.until(() => cluster.member('c').log?.raft?.lastIndex === cluster.member(leader).log?.raft?.lastIndex),
    cluster.logText(),
  );
  cluster.kill(slave);
  t.type(await cluster.commit('with the witness'), 'number');
});

t.test('no cluster is founded if half of its members or more are witnesses', async (t) => {
  const cluster = new Cluster('too many witnesses', { changes: (name) => ({ witness: name !== 'a' }) }).startAll();
  await cluster.pass(40_000);
  t.equal(cluster.leader, null);
  t.match(cluster.member('a').lines.join('\n'), /of 3 members b, c would be witnesses: they must be fewer than half/);
});

t.test('an added witness votes, and has no state', async (t) => {
  const cluster = new Cluster('add a witness', {
    names: ['a', 'b', 'w'],
    changes: () => ({ members: membersAt('a', 'b'), listen }),
  });
  cluster.start('a');
  cluster.start('b');
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b']));
  await cluster.commit('before');
  t.same(await change(cluster, cluster.leader!, add('w', { witness: true })), { done: true });
  cluster.start('w', { members: membersAt('w', 'a'), witness: true });
  t.ok(
    await cluster.until(() => cluster.member('w').log?.raft !== undefined && cluster.member('w').log?.raft !== null),
  );
  t.ok(await waitForMembers(cluster, ['a', 'b', 'w']), cluster.logText());
  t.equal(partOf(cluster, 'w', 'w'), 'witness');
  t.same(cluster.texts('w'), []);
  const master = cluster.leader!;
  cluster.kill(master);
  await cluster.untilLed();
  t.type(await cluster.commit('one of two is dead'), 'number');
});

t.test('a removed witness can be added again with its disk, and is still a witness', async (t) => {
  const settings = { segmentBytes: 64 * 1024, snapshotBytes: 256 * 1024 };
  const cluster = new Cluster('witness leaves', { settings, changes: (name) => ({ witness: name === 'c' }) });
  cluster.startAll();
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const body = 'x'.repeat(25_000);
  for (let i = 0; i < 90; i += 1) await cluster.commit(`${i} ${body}`);
  t.ok(
    await cluster.until(() => (cluster.member('c').log?.raft?.snapshotIndex ?? 0) > 30),
    'the witness has a shape on its disk',
  );
  t.same(await change(cluster, cluster.leader!, { remove: [nodeId('c')] }), { done: true });
  t.ok(await cluster.until(() => cluster.member('c').log?.status.removed === true, 30_000), cluster.logText());
  await cluster.pass(10_000);
  cluster.kill('c');
  cluster.start('c');
  t.ok(await cluster.until(() => cluster.member('c').log?.status.removed === true), cluster.logText());
  t.equal(cluster.member('c').machine.restores, 0, 'there is no state on its disk');
  t.same(await change(cluster, cluster.leader!, add('c', { witness: true })), { done: true });
  t.ok(await waitForMembers(cluster, cluster.names), cluster.logText());
  t.equal(partOf(cluster, 'c', 'c'), 'witness');
  t.same(cluster.texts('c'), []);
});

t.test('a single member can be extended to a cluster of three', async (t) => {
  const cluster = new Cluster('grow', { names: ['a', 'b', 'c'], changes: () => ({ members: membersAt('a'), listen }) });
  cluster.start('a');
  await cluster.untilLed();
  await cluster.commit('alone');
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a']));
  for (const name of ['b', 'c']) {
    cluster.start(name, { members: membersAt('a', name) });
    t.same(await change(cluster, 'a', add(name)), { done: true });
    t.ok(await cluster.until(() => partOf(cluster, name, 'a') === 'voter', 30_000), cluster.logText());
  }
  t.ok(await waitForMembers(cluster, cluster.names));
  cluster.kill('a');
  await cluster.untilLed();
  t.type(await cluster.commit('without the first'), 'number');
});

t.test('an invalid membership change is refused with a reason', async (t) => {
  const cluster = foundedByThree('refusals', []);
  await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const cases: [MembershipChange, string][] = [
    [add('a'), 'a is already a member'],
    [{ remove: [nodeId('x')] }, 'x is not a member'],
    [{ promote: [nodeId('b')] }, 'b is not a learner'],
  ];
  for (const [what, reason] of cases) {
    for (const name of cluster.names)
      t.same(await change(cluster, name, what), { done: false, why: 'refused', reason });
  }
});

t.test('every member returns the same list of members, confirmed by the leader', async (t) => {
  const cluster = foundedByThree('views', []);
  const master = await cluster.untilLed();
  const dead = cluster.names.find((name) => name !== master)!;
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  cluster.kill(dead);
  await cluster.pass(3000);
  const other = cluster.names.find((name) => name !== master && name !== dead)!;
  for (const name of [master, other]) {
    const view = await cluster.world.simulation.run(() => cluster.member(name).log!.members.view());
    t.match(view, { by: master, confirmed: true });
    const seen = Object.fromEntries(view.members.map((member) => [member.id, member.alive]));
    t.same(seen, { [master]: true, [other]: true, [dead]: false });
    t.ok(view.members.every(({ matchIndex }) => typeof matchIndex === 'number'));
  }
  cluster.kill(master);
  await cluster.pass(3000);
  const view = await cluster.world.simulation.run(() => cluster.member(other).log!.members.view());
  t.match(view, { by: other, confirmed: false });
});

t.test('application questions reach the leader, or a given member, from any member', async (t) => {
  const cluster = foundedByThree('questions', []);
  const master = await cluster.untilLed();
  const [by, dead] = cluster.names.filter((name) => name !== master) as [string, string];
  const questionsOf = (name: string): MemberQuestions => cluster.member(name).log!.members.questions;
  const within = <T>(work: () => Promise<T>): Promise<T> => cluster.world.simulation.run(work);
  t.equal(await within(() => questionsOf(by).askLeader('why')), 'declined', 'no member answers questions yet');
  for (const name of cluster.names) {
    questionsOf(name).onQuestion(async (question, asLeader) => ({ question, asLeader, by: name }));
  }
  for (const name of [master, by]) {
    const answer = { question: { why: 1 }, asLeader: true, by: master };
    t.same(await within(() => questionsOf(name).askLeader({ why: 1 })), { answer });
  }
  t.same(await within(() => questionsOf(master).ask(nodeId(by), 'here')), {
    answer: { question: 'here', asLeader: false, by },
  });
  cluster.kill(dead);
  t.equal(await within(() => questionsOf(master).ask(nodeId(dead), 'here')), 'silent', 'a dead member does not answer');
  cluster.kill(by);
  t.equal(await within(() => questionsOf(master).askLeader('why')), 'declined', 'the leader has lost its majority');
  t.equal(await within(() => questionsOf(master).askLeader('why')), 'no-leader', 'there is no leader');
});

t.test('a restarted member does not take the late answer to a question of its earlier process', async (t) => {
  const cluster = foundedByThree('late answers', []);
  const master = await cluster.untilLed();
  const by = cluster.names.find((name) => name !== master)!;
  const waiting: (() => void)[] = [];
  cluster
    .member(master)
    .log!.members.questions.onQuestion((question) => new Promise((resolve) => waiting.push(() => resolve(question))));
  const ask = async (question: string) => {
    cluster.kill(by);
    cluster.start(by);
    await cluster.pass(2000);
    const answer = cluster.member(by).log!.members.questions.ask(nodeId(master), question);
    await cluster.pass(100);
    return { answer };
  };
  await ask('old');
  const { answer } = await ask('new');
  t.equal(waiting.length, 2);
  for (const release of waiting) release();
  t.same(await cluster.world.simulation.run(() => answer), { answer: 'new' });
});

t.test('the leader refuses malformed requests of another member, and goes on', async (t) => {
  const cluster = foundedByThree('malformed', []);
  const master = await cluster.untilLed();
  const { members } = cluster.member(cluster.names.find((name) => name !== master)!).log!;
  const within = <T>(work: () => Promise<T>): Promise<T> => cluster.world.simulation.run(work);
  const added = { id: 'x', role: 'voter', witness: false, address: 5 };
  const changes = [{ remove: 5 }, { promote: null }, { addresses: { [master]: 5 } }, { add: [added] }, { level: 999 }];
  const refused = { why: 'refused', reason: 'this node does not know this request' };
  for (const change of changes) t.match(await within(() => members.change(change as never)), refused);
  t.match(await within(() => members.transfer({} as never)), refused);
  t.match(await within(() => members.view()), { by: master, confirmed: true });
});

t.test('any member accepts a request to transfer leadership', async (t) => {
  const cluster = foundedByThree('transfers', []);
  const master = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const [to, by] = cluster.names.filter((name) => name !== master) as [string, string];
  const asked = await cluster.world.simulation.run(() => cluster.member(by).log!.members.transfer(nodeId(to)));
  t.same(asked, { done: true });
  t.equal(await cluster.untilLed(), to);
  const refused = await cluster.world.simulation.run(() => cluster.member(by).log!.members.transfer(nodeId('x')));
  t.match(refused, { done: false, why: 'refused', reason: 'x is not a member' });
});

t.test('the identity on the disk lists the current members after removals and additions', async (t) => {
  const cluster = foundedByThree('identity', ['d']);
  const master = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const onDisk = (name: string): readonly string[] => {
    const text = Buffer.from(cluster.world.host(name).device.contentOf('identity.json')).toString();
    return (JSON.parse(text) as { identity: { members: string[] } }).identity.members;
  };
  t.same(onDisk(master), ['a', 'b', 'c']);
  const others = ['a', 'b', 'c'].filter((name) => name !== master);
  t.same(await change(cluster, master, { remove: others.map(nodeId) }), { done: true });
  t.ok(await cluster.until(() => onDisk(master).length === 1), cluster.logText());
  t.same(onDisk(master), [master]);
  t.same(await change(cluster, master, add('d')), { done: true });
  cluster.start('d', { members: membersAt('d', master) });
  t.ok(await cluster.until(() => votersSeenBy(cluster, 'd').length === 2, 30_000), cluster.logText());
  const both = [master, 'd'].toSorted();
  t.ok(
    await cluster.until(() => [master, 'd'].every((name) => onDisk(name).join() === both.join())),
    cluster.logText(),
  );
});

t.test('a node that was down forms a majority with a listed member that was added meanwhile', async (t) => {
  const cluster = foundedByThree('missed addition', ['d']);
  const leader = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, ['a', 'b', 'c']));
  const [away, replaced] = ['a', 'b', 'c'].filter((name) => name !== leader) as [string, string];
  await cluster.commit('before');
  cluster.kill(away);
  cluster.start('d', { members: membersAt('d', leader) });
  await change(cluster, leader, add('d'));
  t.ok(await cluster.until(() => partOf(cluster, 'd', leader) === 'voter', 60_000));
  t.same(await change(cluster, leader, { remove: [nodeId(replaced)] }), { done: true });
  await cluster.pass(1000);
  cluster.kill(replaced);
  await cluster.commit('meanwhile');
  cluster.kill(leader);
  cluster.start(away, { members: membersAt(away, leader, 'd') });
  t.ok(await cluster.until(() => cluster.leader === 'd', 60_000));
  t.ok(await allHave(cluster, [away, 'd']));
});

t.test('a node without a leader still refuses a listed member that was removed', async (t) => {
  const cluster = foundedByThree('stale list', []);
  const leader = await cluster.untilLed();
  t.ok(await untilLevel(cluster, supportedLevels.max, cluster.names));
  const [left, removed] = cluster.names.filter((name) => name !== leader) as [string, string];
  cluster.kill(removed);
  t.same(await change(cluster, leader, { remove: [nodeId(removed)] }), { done: true });
  await cluster.pass(10_000);
  cluster.kill(leader);
  cluster.start(removed);
  await cluster.pass(60_000);
  t.same(
    [removed, left].map((name) => cluster.member(name).log!.status.removed),
    [true, false],
  );
});
