/** A follower whose disk is smaller than the backlog. */
import type { NodeId } from '@lockstep/kernel';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Cluster } from '../cluster.ts';

const segmentBytes = 32 * 1024;
const recordBytes = 4000;
const capacityBytes = 16 * segmentBytes;

for (let seed = 1; seed <= (isShortRun ? 1 : 15); seed++) {
  t.test(`it pauses, starts again, and returns when most records have died (seed ${seed})`, async (t) => {
    // The others take their snapshots so seldom that the follower has to ask for one.
    const changes = (name: string) => ({
      settings: { segmentBytes, snapshotBytes: (name === 'c' ? 1 : 64) * segmentBytes, slowDiskMs: 60_000 },
    });
    const cluster = new Cluster(`paused ${seed}`, { changes });
    cluster.world.host('c').device.capacityBytes = capacityBytes;
    cluster.startAll();
    if ((await cluster.untilLed()) === 'c') {
      void cluster.member('c').log!.transferLeadership();
      await cluster.pass(2000);
    }
    const random = cluster.world.simulation.random.fork('test');
    const positions: number[] = [];
    while (positions.length * recordBytes < 1.5 * capacityBytes)
      positions.push((await cluster.commit('keep', recordBytes))!);

    const isPaused = (): boolean => cluster.member('c').log?.isPaused === true;
    for (let restarts = 0; restarts < 3; restarts++) {
      t.ok(await cluster.until(isPaused), 'c pauses');
      await cluster.pass(random.pick([100, 6000]));
      t.equal(cluster.member('c').failure, null);
      t.equal(cluster.member('c').machine.leadership?.leader, null, 'its clients have no master');
      cluster.world.host('c').crash();
      cluster.start('c');
    }

    const leader = cluster.member(await cluster.untilLed()).log!;
    const isBehind = (): boolean => leader.status.members.some(({ id, isBehind }) => id === 'c' && isBehind === true);
    t.ok(await cluster.until(isBehind), 'the leader knows that c is behind');
    const other = (leader.status.node === 'a' ? 'b' : 'a') as NodeId;
    t.match(await leader.members.transfer('c' as NodeId), { why: 'refused', reason: /paused/ });
    t.match(await leader.members.change({ remove: [other] }), { why: 'refused', reason: /would need node c/ });

    // Survivors in most files make compaction necessary.
    for (const position of positions) if (!random.chance(0.15)) await cluster.commit(`drop ${position}`);
    await cluster.commit('last');
    t.ok(await cluster.until(() => cluster.texts('c').includes('last') && !isPaused(), 120_000), 'c returns');
    t.ok(await cluster.until(() => !isBehind() && !cluster.member('c').log!.isBehind), 'c has caught up');
    t.equal(cluster.member('c').log?.status.raft?.standing, 'voter');
  });
}
