import t from 'tap';

import { supportedLevels } from '../../../src/driver/levels.ts';
import { isOlderProgram, olderProgramText } from '../../../src/driver/upgrade/old-levels.ts';
import { Cluster } from '../cluster.ts';

const floor = supportedLevels.min;
const old = { levelMax: 6 };
const levelOf = (cluster: Cluster, name: string): number => cluster.member(name).log?.status.level ?? 0;

/** Three members at level 6, which have all crashed. The first of the returned ones lacks the entry `two`. */
async function crashOldCluster(seed: string): Promise<[Cluster, string, string, string]> {
  const cluster = new Cluster(seed);
  for (const name of cluster.names) cluster.start(name, old);
  const leader = await cluster.untilLed();
  const [behind, other] = cluster.names.filter((name) => name !== leader) as [string, string];
  await cluster.commit('three');
  await cluster.pass(500);
  cluster.world.host(behind).crash();
  await cluster.commit('two');
  for (const name of [leader, other]) cluster.world.host(name).crash();
  return [cluster, behind, other, leader];
}

t.test('a majority raises an old level before it leads, wherever it crashes', async (t) => {
  for (let crashAtMs = 0; crashAtMs < 12; crashAtMs++) {
    const [cluster, behind, other, late] = await crashOldCluster(`old level ${crashAtMs}`);
    const pair = [behind, other];
    let ledAtOldLevel = false;
    const hasRisen = (): boolean => {
      ledAtOldLevel ||= pair.some(
        (name) => cluster.member(name).log?.leading === true && levelOf(cluster, name) < floor,
      );
      return pair.some((name) => levelOf(cluster, name) === floor);
    };
    for (const name of pair) cluster.start(name);
    t.ok(await cluster.until(hasRisen));
    await cluster.pass(crashAtMs);
    for (const name of pair) cluster.world.host(name).crash();

    // The leader may be the only one that has the new level, and is now absent.
    const next = crashAtMs % 2 === 0 ? pair : [behind, late];
    for (const name of next) cluster.start(name);
    t.equal(levelOf(cluster, await cluster.untilLed()), floor);
    await cluster.commit('new');
    cluster.start(cluster.names.find((name) => !next.includes(name))!);
    const isComplete = (name: string): boolean =>
      levelOf(cluster, name) === supportedLevels.max && cluster.texts(name).join() === 'three,two,new';
    t.ok(await cluster.until(() => cluster.names.every(isComplete)), cluster.logText());
    t.notOk(ledAtOldLevel);
  }
});

t.test('a new majority waits for an old member that holds the level', async (t) => {
  const [cluster, holder, ...pair] = await crashOldCluster('held level');
  cluster.start(holder, { ...old, holdsLevel: true });
  for (const name of pair) cluster.start(name);
  await cluster.pass(10_000);
  t.same([cluster.leader, ...pair.map((name) => levelOf(cluster, name))], [null, 6, 6]);
  t.match(cluster.logText(), new RegExp(`node ${holder} holds feature level 6 .* needs level ${floor}`));

  cluster.kill(holder);
  const held = cluster.start(holder, { holdsLevel: true });
  t.ok(await cluster.until(() => held.failure !== null));
  t.match(held.failure, { message: /this node holds feature level 6 .*end any hold/ });
  cluster.world.host(holder).crash();
  cluster.start(holder);
  t.ok(levelOf(cluster, await cluster.untilLed()) >= floor);
});

t.test(
  'the last release is refused only below the floor, and not by a node that founds a cluster with it',
  async (t) => {
    const below = floor - 1;
    const isRefused = (theirs: number, ours: number, state: 'founded' | 'blank' = 'founded'): boolean =>
      isOlderProgram(
        { levels: { min: below, max: floor }, level: theirs, state },
        { levels: supportedLevels, level: ours, state },
      );
    t.same(
      [isRefused(below, below), isRefused(floor, below), isRefused(below, floor), isRefused(1, 1, 'blank')],
      [true, false, false, false],
    );
  },
);

t.test('an earlier release is refused even by a node that founds a cluster', async (t) => {
  const empty = { level: 1, state: 'blank' } as const;
  t.ok(isOlderProgram({ ...empty, levels: { min: 1, max: floor - 1 } }, { ...empty, levels: supportedLevels }));
});

t.test('the refusal of an older program is not cut short', async (t) => {
  t.ok(Buffer.byteLength(olderProgramText) <= 255);
});
