/** Restores sources in particular orders, which the random runs of `chains.test.ts` reach too seldom for the gate. */
import t from 'tap';

import { durable, marked, sends } from '../standby/drill.ts';
import { RestoreDrill } from './restore-drill.ts';

interface TwoLosses {
  readonly drill: RestoreDrill;
  readonly firstDisk: string;
  readonly secondDisk: string;
  /** The file of `members rejoin` of the second site. It lacks the record of `shared` in the queue. */
  readonly secondFile: string;
}

/**
 * After a backup, a subscription is made, and `shared` reaches both sites. `late` reaches only the first site. The second
 * site takes over, restores the first one's disk, and is lost too. The broker then starts from the backup.
 */
async function loseBothSites(): Promise<TwoLosses> {
  const drill = new RestoreDrill({});
  const { sites } = drill;
  await sites.open();
  const backup = await drill.backUp();
  await drill.say(durable('s'));
  await drill.say(...sends('/queue/q', ['shared']), ...sends('/topic/news', ['shared']));
  sites.cutLine();
  await drill.say(...sends('/queue/q', ['late']));
  const firstDisk = await drill.keepDisk(drill.master);
  await drill.promoteStandby();
  await drill.restore(firstDisk);
  const { master } = drill;
  const { position } = master.node!.status().takeover!;
  const secondDisk = await drill.keepDisk(master);
  const secondFile = await drill.rejoin(master, position + 1);
  await drill.restoreEmptyNode(backup);
  return { drill, firstDisk, secondDisk, secondFile };
}

for (const order of [
  ['firstDisk', 'secondDisk'],
  ['secondDisk', 'firstDisk'],
] as const)
  t.test(`two lost sites bring each message and subscription once: ${order.join(', ')}`, async (t) => {
    const { drill, ...sources } = await loseBothSites();
    t.match((await drill.restore(sources[order[0]])).text, /^3 messages imported/);
    t.match((await drill.restore(sources[order[1]])).text, /^0 messages imported/);
    t.same(await drill.take('/queue/q'), marked(['shared', 'late']));
    t.same(await drill.say(durable('s')), marked(['shared']));
  });

t.test('a source that lacks records does not hide an older disk that has them', async (t) => {
  const { drill, firstDisk, secondFile } = await loseBothSites();
  t.match((await drill.restore(secondFile)).text, 'still missing: 1 message ');
  await drill.restore(firstDisk);
  t.same(new Set(await drill.take('/queue/q')), new Set(marked(['shared', 'late'])));
  t.same(await drill.say(durable('s')), marked(['shared']));
});

t.test('the witness of a restored cluster is compared once the broker knows that cluster', async (t) => {
  const drill = new RestoreDrill({ sizes: [1, 0] });
  await drill.sites.open();
  const backup = await drill.backUp();
  await drill.restoreEmptyNode(backup);
  await drill.addVoter();
  const witness = await drill.addVoter({ witness: true });
  const laterBackup = await drill.backUp();
  await drill.say(...sends('/queue/q', ['only on the disks']));
  const witnessDisk = await drill.keepDisk(witness);
  await drill.restoreEmptyNode(backup);
  t.match((await drill.restore(witnessDisk)).error, /is a witness.*or restore those first/);
  await drill.restore(laterBackup);
  t.match(await drill.restore(witnessDisk), { error: null, text: /^1 message imported/ });
  t.same(await drill.take('/queue/q'), marked(['only on the disks']));
});
