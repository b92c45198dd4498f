/**
 * A restore makes the uncommitted entries of a cut-off master valid, and a producer's retry then confirms them.
 * Meanwhile, the next master of the original cluster has written different entries at the same positions. When the
 * restored broker is lost too, its disk must still bring the confirmed messages back, even to a broker that knows the
 * log of that next master. A broker that was itself restored from the cut-off master must not get them twice.
 */
import t from 'tap';

import { durable, marked, numbered, sends } from '../standby/drill.ts';
import type { SiteNode } from '../standby/two-sites.ts';
import { identifiedSend } from './chain-clients.ts';
import { RestoreDrill } from './restore-drill.ts';

interface CutOff {
  readonly drill: RestoreDrill;
  readonly cutOff: SiteNode;
  readonly cutOffDisk: string;
  readonly earlyBackup: string;
  /** `laterBackup` and `laterDisk` are of the master that was elected after the cut. */
  readonly laterBackup: string;
  readonly laterDisk: string;
}

/**
 * The master gets a SEND, a COMMIT and a subscription while it is cut off. The other nodes go on, and then all nodes
 * stop.
 */
async function cutMasterOff(): Promise<CutOff> {
  const drill = new RestoreDrill({ sizes: [3, 0] });
  const { sites } = drill;
  await sites.open();
  await drill.say(...sends('/queue/q', ['early']));
  const earlyBackup = await drill.backUp();
  const cutOff = drill.master;
  const { client, say } = await drill.connect(cutOff, [], 'producer');
  const subscriber = await drill.connect(cutOff);
  const part = identifiedSend('/queue/q', 'part', { transaction: 't' });
  await sites.until('the RECEIPT', say([['BEGIN', { transaction: 't' }], part]));
  await sites.pass(100);
  for (const { id } of sites.all) if (id !== cutOff.id) sites.world.wires.cut(cutOff.id, id);
  say([['COMMIT', { transaction: 't' }], identifiedSend('/queue/q', 'single')]);
  subscriber.say([durable('s')]);
  await sites.pass(50);
  const cutOffDisk = await drill.keepDisk(cutOff);
  client.stop();
  subscriber.client.stop();
  await drill.say(...sends('/queue/other', numbered('later', 20)));
  const laterBackup = await drill.backUp();
  const laterDisk = await drill.keepDisk(drill.master);
  for (const machine of sites.all) sites.kill(machine);
  sites.world.wires.healAll();
  return { drill, cutOff, cutOffDisk, earlyBackup, laterBackup, laterDisk };
}

type Step = (state: CutOff) => Promise<unknown>;

const firstRestores: Readonly<Record<string, Step>> = {
  'in place': ({ drill, cutOff }) => drill.restoreInPlace(cutOff),
  'into an empty node': ({ drill, cutOffDisk }) => drill.restoreEmptyNode(cutOffDisk),
  'into a running broker': async ({ drill, earlyBackup, cutOffDisk }) => {
    await drill.restoreEmptyNode(earlyBackup);
    await drill.restore(cutOffDisk);
  },
};

const secondRestores: Readonly<Record<string, Step>> = {
  'stems from a later log, and has compared the cut-off disk': async ({ drill, laterBackup, cutOffDisk }) => {
    await drill.restoreEmptyNode(laterBackup);
    await drill.restore(cutOffDisk);
  },
  'has compared a later log': async ({ drill, earlyBackup, laterDisk }) => {
    await drill.restoreEmptyNode(earlyBackup);
    await drill.restore(laterDisk);
  },
};

for (const [how, restoreFirst] of Object.entries(firstRestores))
  for (const [which, restoreAgain] of Object.entries(secondRestores))
    t.test(`a cut-off master is restored ${how}, and the next broker ${which}`, async (t) => {
      const state = await cutMasterOff();
      const { drill } = state;
      await restoreFirst(state);
      await drill.say(identifiedSend('/queue/q', 'part'), identifiedSend('/queue/q', 'single'));
      await drill.say(...sends('/topic/news', ['news']));
      const secondDisk = await drill.keepDisk(drill.master);
      await restoreAgain(state);
      t.equal((await drill.restore(secondDisk)).error, null);
      t.match((await drill.restore(secondDisk)).text, /^0 messages imported/);
      t.same(await drill.take('/queue/q'), marked(['early', 'part', 'single']));
      t.same(await drill.say(durable('s')), marked(['news']));
    });

for (const [how, restoreFirst] of Object.entries(firstRestores))
  t.test(`a cut-off master is restored ${how}, and the next broker begins with the same disk`, async (t) => {
    const state = await cutMasterOff();
    const { drill, cutOffDisk, laterDisk } = state;
    await restoreFirst(state);
    await drill.say(...sends('/queue/q', ['second']));
    const secondDisk = await drill.keepDisk(drill.master);
    await drill.restoreEmptyNode(cutOffDisk);
    await drill.restore(laterDisk);
    t.equal((await drill.restore(secondDisk)).error, null);
    t.same(await drill.take('/queue/q'), marked(['early', 'part', 'single', 'second']));
  });

t.test('a subscription gets its messages although a cut-off master has another entry at its position', async (t) => {
  const drill = new RestoreDrill({ sizes: [3, 0] });
  const { sites } = drill;
  await sites.open();
  await drill.say(...sends('/queue/q', ['early']));
  const cutOff = drill.master;
  const { client, say } = await drill.connect(cutOff);
  for (const { id } of sites.all) if (id !== cutOff.id) sites.world.wires.cut(cutOff.id, id);
  say(sends('/queue/q', numbered('unconfirmed', 30)));
  await sites.pass(50);
  sites.kill(cutOff);
  client.stop();
  await drill.say(durable('s'));
  await drill.say(...sends('/topic/news', ['in the backup']));
  const backup = await drill.backUp();
  await drill.say(...sends('/topic/news', ['on the disk']));
  const disk = await drill.keepDisk(drill.master);
  for (const machine of sites.all) sites.kill(machine);
  sites.world.wires.healAll();

  await drill.restoreInPlace(cutOff);
  // The backup makes the subscription. That must not look as if a client had ended it and made it again.
  for (const source of [backup, disk]) t.equal((await drill.restore(source)).error, null);
  t.same(await drill.say(durable('s')), marked(['in the backup', 'on the disk']));
});
