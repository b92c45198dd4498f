import { crc32 } from 'node:zlib';

import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import type { RemovedEntries } from '../../src/driver/history.ts';
import { DivergenceError } from '../../src/node/index.ts';
import { Cluster } from './cluster.ts';

const absences = ['killed', 'stopped', 'without power', 'cut off', 'suspended'] as const;
/** Elections that the member with the old copy has forgotten. After one, both sides use the same term. */
const forgottenElections = [0, 1, 3] as const;

interface Scenario {
  readonly cluster: Cluster;
  /** The only member with the entries from `firstLost` on. */
  readonly keeper: string;
  readonly others: readonly string[];
  readonly firstLost: number;
}

async function goAway(cluster: Cluster, name: string, absence: (typeof absences)[number]): Promise<void> {
  if (absence === 'cut off') return cluster.world.wires.isolate(name);
  if (absence === 'suspended') return cluster.member(name).process.pause();
  if (absence === 'stopped') void cluster.member(name).log!.close();
  await cluster.pass(absence === 'killed' ? 5 : 1500);
  if (absence === 'without power') cluster.world.host(name).crash({ survival: 0 });
  else cluster.kill(name);
}

/** Two members commit entries. One goes away, and the other returns with an old copy and meets the third. */
async function loseEntries(absence: (typeof absences)[number], elections: number, later: number): Promise<Scenario> {
  const settings = { segmentBytes: 4096, snapshotBytes: 8192, tailBytesMax: 1024 };
  const cluster = new Cluster(`${absence} ${elections}`, { settings }).startAll();
  const keeper = await cluster.untilLed();
  const others = cluster.names.filter((name) => name !== keeper) as [string, string];
  const [restored, lagging] = others;
  await cluster.pass(2000);
  const firstLost = (await cluster.commit('shared'))! + 1;
  await cluster.pass(500);
  const copy = cluster.world.host(restored).device.crashClone(1);
  cluster.kill(lagging);
  for (let i = 0; i < elections; i++) {
    cluster.kill(keeper);
    cluster.start(keeper);
    await cluster.pass(100);
    await cluster.untilLed();
  }
  for (let i = 0; i < 20; i++) await cluster.commit(`lost ${i}`);
  await goAway(cluster, keeper, absence);
  cluster.kill(restored);
  cluster.world.host(restored).replaceDisk(copy);
  await cluster.pass(2000);
  for (const name of others) cluster.start(name);
  await cluster.untilLed();
  for (let i = 0; i < later; i++) await cluster.commit(`later ${i}`, 1000);
  return { cluster, keeper, others, firstLost };
}

for (const absence of absences) {
  for (const elections of forgottenElections) {
    // With 40 entries, the others compact their logs.
    for (const later of absence === 'killed' ? [0, 40] : [0]) {
      t.test(`a member that was ${absence} keeps what the others lost (${elections}, ${later})`, async (t) => {
        const { cluster, keeper, others, firstLost } = await loseEntries(absence, elections, later);
        const journal = (): unknown => {
          const { device } = cluster.world.host(keeper);
          // A start removes the zeros after the last write.
          return device.files
            .filter(({ path }) => /journal|snapshot/.test(path))
            .map(({ path }) => device.contentOf(path))
            .map((bytes) => crc32(bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)));
        };
        await cluster.pass(200);
        t.equal(cluster.member(others[0]!).log!.raft!.termAt(firstLost) === null, later > 0);
        const before = journal();
        if (absence === 'cut off') cluster.world.wires.healAll();
        else if (absence === 'suspended') cluster.member(keeper).process.resume();
        else cluster.start(keeper);
        for (const attempt of ['at its return', 'after a restart']) {
          await cluster.until(() => cluster.member(keeper).failure !== null);
          const { failure } = cluster.member(keeper);
          t.equal(failure instanceof DivergenceError ? failure.fromIndex : failure, firstLost, attempt);
          cluster.kill(keeper);
          t.same(journal(), before);
          cluster.start(keeper);
        }

        await cluster.pass(1000);
        cluster.kill(keeper);
        cluster.world.host(keeper).replaceDisk();
        cluster.start(keeper);
        t.ok(await cluster.commit('again'), 'the others go on');
        t.ok(await cluster.until(() => cluster.texts(keeper).includes('again')), 'it returns with an empty disk');
        for (const name of others) t.equal(cluster.member(name).failure, null);
      });
    }
  }
}

/** Removes a member that is down, and starts it once the others refuse it. Returns what it finds. */
async function removeAndStart(cluster: Cluster, name: string): Promise<RemovedEntries | null> {
  const leader = await cluster.untilLed();
  await cluster.pass(2000);
  void cluster.member(leader).log!.members.change({ remove: [name as NodeId] });
  await cluster.pass(10_000);
  cluster.start(name);
  await cluster.until(() => cluster.member(name).log?.status.removed === true);
  return cluster.member(name).log!.removedEntries;
}

for (const elections of forgottenElections) {
  t.test(`a member that was removed while away finds the entries that the others lack (${elections})`, async (t) => {
    const { cluster, keeper, firstLost } = await loseEntries('killed', elections, 40);
    t.same(await removeAndStart(cluster, keeper), { kind: 'missing', fromIndex: firstLost });
  });
}

t.test('without a loss, the entries of a removed member are replicated', async (t) => {
  const cluster = new Cluster('removed').startAll();
  const leader = await cluster.untilLed();
  await cluster.commit('shared');
  await cluster.pass(2000);
  cluster.kill(leader);
  t.same(await removeAndStart(cluster, leader), { kind: 'replicated' });
});

t.test('when all members start together, the one outside the majority stops, although its term is later', async (t) => {
  const { cluster, keeper, others } = await loseEntries('killed', 3, 1);
  await cluster.pass(500);
  for (const name of others) cluster.kill(name);
  cluster.startAll();
  await cluster.untilLed();
  t.ok(await cluster.commit('again'));
  t.type(cluster.member(keeper).failure, DivergenceError);
  for (const name of others) t.equal(cluster.member(name).failure, null);
});

t.test('an old copy does no harm while the master has all entries', async (t) => {
  const cluster = new Cluster('harmless').startAll();
  const leader = await cluster.untilLed();
  const restored = cluster.names.find((name) => name !== leader)!;
  await cluster.commit('first');
  const copy = cluster.world.host(restored).device.crashClone(1);
  await cluster.commit('second');
  await cluster.pass(500);
  cluster.kill(restored);
  cluster.world.host(restored).replaceDisk(copy);
  cluster.start(restored);
  t.ok(await cluster.until(() => cluster.texts(restored).includes('second')));
  for (const name of cluster.names) t.equal(cluster.member(name).failure, null);
});
