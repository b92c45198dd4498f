import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { supportedLevels } from '../../../src/driver/levels.ts';
import { Cluster } from '../cluster.ts';

async function found(seed: string, names: readonly string[]): Promise<[Cluster, string, ...string[]]> {
  const cluster = new Cluster(seed, { names }).startAll();
  const leader = await cluster.untilLed();
  await cluster.until(() =>
    names.every((name) => (cluster.member(name).log?.status.level ?? 0) >= supportedLevels.min),
  );
  await cluster.pass(1000);
  return [cluster, leader, ...names.filter((name) => name !== leader)];
}

async function runUntilDone<T>(cluster: Cluster, work: Promise<T>): Promise<T> {
  let isDone = false;
  void work.finally(() => (isDone = true));
  await cluster.until(() => isDone);
  return work;
}

async function remove(cluster: Cluster, leader: string, name: string): Promise<void> {
  await runUntilDone(cluster, cluster.member(leader).log!.members.change({ remove: [name as NodeId] }));
}

for (const afterMs of [0, 700, 2000, 4500, 8000]) {
  t.test(`a member that was removed while it was down learns of it when it returns after ${afterMs} ms`, async (t) => {
    const [cluster, leader, gone] = await found('returns', ['a', 'b', 'c']);
    cluster.kill(gone!);
    await remove(cluster, leader, gone!);
    await cluster.pass(afterMs);
    const returned = cluster.start(gone!);
    // The member must know within three seconds. After that, it would raise the alarm that it lacks a majority.
    t.ok(await cluster.until(() => returned.log?.status.removed === true, afterMs === 0 ? 10_000 : 2500));
    await cluster.pass(10_000);
    t.equal(returned.log?.status.removed, true);
  });
}

for (const fault of ['killed', 'without power', 'suspended'] as const) {
  t.test(`the view of the members does not call a member alive that was just ${fault}`, async (t) => {
    const [cluster, leader, dead, other] = await found(fault, ['a', 'b', 'c']);
    if (fault === 'killed') cluster.kill(dead!);
    else if (fault === 'suspended') cluster.member(dead!).process.pause();
    else cluster.world.host(dead!).crash({ silent: true });
    const views = [leader, other!].map((name) => cluster.member(name).log!.members.view());
    for (const { confirmed, members } of await runUntilDone(cluster, Promise.all(views))) {
      t.same([confirmed, members.filter(({ alive }) => !alive).map(({ id }) => id)], [true, [dead]]);
    }
  });
}
