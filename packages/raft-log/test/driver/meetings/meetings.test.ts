/** Meetings that the episodes do not reach. */
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { readIdentity, writeIdentity } from '../../../src/driver/storage/identity-file.ts';
import { growFromOne } from './episodes.ts';
import { Fleet, machines } from './fleet.ts';

async function startFleet(): Promise<Fleet> {
  const fleet = new Fleet(1);
  for (const name of fleet.members) fleet.start(name);
  await fleet.requireOneBroker();
  return fleet;
}

/** Returns a broker that `a` was restored to, and that the others have joined with new disks. */
async function startRestored(): Promise<Fleet> {
  const fleet = await startFleet();
  const { world } = fleet.cluster;
  // The machine d keeps an old disk.
  world.host('d').replaceDisk(world.host('b').device.crashClone(1));
  for (const name of ['b', 'c']) fleet.wipe(name);
  await fleet.restore('a');
  for (const name of fleet.members) fleet.start(name);
  await fleet.requireOneBroker();
  return fleet;
}

t.test('a node that has joined a restored one closes a later restore, also after offline commands', async (t) => {
  const fleet = await startRestored();
  const { world } = fleet.cluster;
  for (const name of ['a', 'b']) fleet.stop(name);
  world.host('b').replaceDisk(world.host('d').device.crashClone(1));
  await fleet.restore('b');
  for (const phase of ['waiting', 'closed']) {
    fleet.start('b', ['b'], { isOffline: true, listen: null });
    t.ok(await fleet.cluster.until(() => fleet.leaders.includes('b')), `a command writes to a ${phase} node`);
    await fleet.cluster.pass(2000);
    fleet.stop('b');
    fleet.start('b');
    await fleet.pass(10_000);
    t.match(fleet.status('b'), { gate: { closedBy: 'c' }, leading: false, awaited: ['a', 'c'] });
    for (const name of ['b', 'c']) fleet.stop(name);
  }
  await fleet.restore('b');
  for (const name of ['a', 'c']) fleet.wipe(name);
  for (const name of fleet.members) fleet.start(name);
  fleet.confirmed.pop();
  await t.resolves(fleet.requireOneBroker(), 'another restore opens it');
});

t.test('a restored broker that awaits nobody reports a former majority', async (t) => {
  const fleet = await startFleet();
  for (const name of fleet.members) fleet.stop(name);
  await fleet.restore('a');
  fleet.start('a', ['a']);
  for (const name of ['b', 'c']) fleet.start(name);
  await fleet.pass(10_000);
  for (const name of fleet.members) t.match(fleet.status(name), { site: { rival: { cause: 'founded' } } });
});

t.test('a node that has only heard a cluster id starts empty', async (t) => {
  const fleet = await startFleet();
  fleet.wipe('b');
  fleet.start('b');
  await fleet.cluster.until(() => fleet.status('b')?.state === 'founded');
  for (const name of ['a', 'c']) fleet.wipe(name);
  await fleet.pass(1000);
  t.match(fleet.status('b'), { raft: { lastIndex: 0 } });
  fleet.stop('b');
  for (const name of fleet.members) fleet.start(name);
  fleet.confirmed = [];
  await t.resolves(fleet.requireOneBroker());
});

t.test('a new member does not believe one that has missed its addition', async (t) => {
  const fleet = await startFleet();
  fleet.stop('b');
  fleet.start('d', machines);
  await fleet.retry('d is added', () => fleet.add('d'));
  fleet.members = [...fleet.members, 'd'];
  await fleet.pass(5000);
  for (const name of ['a', 'c']) fleet.stop(name);
  fleet.start('b', ['a', 'b', 'c']);
  await fleet.pass(10_000);
  t.match(fleet.cluster.member('d').lines.join(), /node b at \S+ refuses this node/);
  for (const name of fleet.members) fleet.start(name);
  await t.resolves(fleet.requireOneBroker());
});

t.test('a node that has grown from one rejoins with an empty disk, although its file lists only itself', async (t) => {
  const fleet = new Fleet(1);
  await growFromOne(fleet);
  const { clusterId } = fleet.status('a')!;
  fleet.cluster.kill('a');
  await fleet.pass(5000);
  fleet.wipe('a');
  fleet.start('a', ['a']);
  await fleet.requireOneBroker();
  t.equal(fleet.status('a')!.clusterId, clusterId);
});

for (const isDamaged of [false, true]) {
  t.test(
    `a node that has grown from one rejoins after a restart in its first configuration${isDamaged ? ', with damage' : ''}`,
    async (t) => {
      const fleet = new Fleet(1);
      await growFromOne(fleet);
      fleet.wipe('a');
      fleet.start('a');
      await fleet.cluster.until(() => (fleet.status('a')?.raft?.persistedIndex ?? 0) > 2);
      t.match(fleet.status('a'), { members: { length: 1 } });
      await fleet.offline('a', async ({ disk }) => {
        if (!isDamaged) return;
        // With the first configuration in the identity, only the standing shows that the node is not alone.
        await writeIdentity(disk, { ...(await readIdentity(disk))!, members: ['a' as NodeId] });
        for (const name of await disk.list('journal')) await disk.remove(`journal/${name}`);
      });
      fleet.start('a');
      await t.resolves(fleet.requireOneBroker());
    },
  );
}
