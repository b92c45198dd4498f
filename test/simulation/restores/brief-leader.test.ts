/**
 * A node wins an election, and stops before another node has its first entry. The former master is elected again, and
 * commits a message of its earlier term at the position of that entry (Raft, figure 8). A broker that is restored from
 * the stopped node has a later term at this position, but has never had the message.
 */
import t from 'tap';

import { marked, sends } from '../standby/drill.ts';
import type { SiteNode } from '../standby/two-sites.ts';
import { RestoreDrill } from './restore-drill.ts';

interface LostCluster {
  readonly drill: RestoreDrill;
  readonly emptyBackup: string;
  /** Has the message `early`. */
  readonly laterBackup: string;
  readonly briefLeader: SiteNode;
  readonly briefLeaderDisk: string;
  readonly masterDisk: string;
}

async function loseCluster(): Promise<LostCluster> {
  const drill = new RestoreDrill({ sizes: [3, 0] });
  const { sites } = drill;
  const { wires, simulation } = sites.world;
  await sites.open();
  const emptyBackup = await drill.backUp();
  await drill.say(...sends('/queue/q', ['early']));
  const laterBackup = await drill.backUp();
  const { master } = drill;
  const slaves = sites.all.filter((one) => one !== master);
  const { client, say } = await drill.connect(master, [], 'producer');
  await sites.pass(100);
  for (const { id } of slaves) wires.cut(master.id, id);
  const isConfirmed = say(sends('/queue/q', ['contested']));
  const isLeader = ({ node }: SiteNode): boolean => node?.log.raft?.status.role === 'leader';
  await simulation.runSteps(() => slaves.some(isLeader));
  const briefLeader = slaves.find(isLeader)!;
  const voter = slaves.find((one) => one !== briefLeader)!;
  sites.kill(voter);
  await sites.pass(100);
  const briefLeaderDisk = await drill.keepDisk(briefLeader);
  wires.healAll();
  sites.start(voter);
  await sites.until('the RECEIPT', isConfirmed);
  client.stop();
  const masterDisk = await drill.keepDisk(master);
  sites.kill(voter);
  return { drill, emptyBackup, laterBackup, briefLeader, briefLeaderDisk, masterDisk };
}

const restores: Readonly<Record<string, (cluster: LostCluster) => Promise<void>>> = {
  'in place': ({ drill, briefLeader }) => drill.restoreInPlace(briefLeader),
  'into an empty node': ({ drill, briefLeaderDisk }) => drill.restoreEmptyNode(briefLeaderDisk),
};

for (const [how, restore] of Object.entries(restores))
  t.test(`a leader that has committed nothing is restored ${how}`, async (t) => {
    const cluster = await loseCluster();
    const { drill, masterDisk } = cluster;
    await restore(cluster);
    t.match((await drill.restore(masterDisk)).text, /^1 message imported/);
    t.match((await drill.restore(masterDisk)).text, /^0 messages imported/);
    t.same(await drill.take('/queue/q'), marked(['early', 'contested']));
  });

t.test('the disk of the restored leader does not hide the message from a third broker', async (t) => {
  const { drill, emptyBackup, briefLeaderDisk, masterDisk } = await loseCluster();
  await drill.restoreEmptyNode(briefLeaderDisk);
  const secondDisk = await drill.keepDisk(drill.master);
  await drill.restoreEmptyNode(emptyBackup);
  await drill.restore(secondDisk);
  await drill.restore(masterDisk);
  t.same(await drill.take('/queue/q'), marked(['early', 'contested']));
});

for (const source of ['laterBackup', 'briefLeaderDisk'] as const)
  t.test(`the restored leader gets no copies from a broker that has imported ${source}`, async (t) => {
    const cluster = await loseCluster();
    const { drill, emptyBackup, briefLeaderDisk } = cluster;
    await drill.restoreEmptyNode(emptyBackup);
    await drill.restore(cluster[source]);
    const secondDisk = await drill.keepDisk(drill.master);
    await drill.restoreEmptyNode(briefLeaderDisk);
    t.match((await drill.restore(secondDisk)).text, /^0 messages imported/);
  });
