// The law of recovery for prepared XA branches: no command loses their messages silently, or repeats them unmarked.
import { Buffer } from 'node:buffer';

import { examineSurvey, repairDisk } from '@lockstep/cli/offline';
import type { OfflineData } from '@lockstep/cli/offline';
import type { BranchStatus } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';
import { branchHeaders } from '@lockstep/stomp-server';
import type { BranchStep } from '@lockstep/stomp-server';
import t from 'tap';

import { RestoreDrill } from '../restores/restore-drill.ts';
import { sends } from './drill.ts';
import type { Frame } from './drill.ts';
import { dataDirectory } from './operator.ts';
import type { SitesOptions } from './two-sites.ts';

const invoices = '/queue/invoices';
const largeLog = { snapshotBytes: 1 << 20, segmentBytes: 1 << 20 };

function step(action: BranchStep, xid: string, more = {}): Frame {
  return ['COMMIT', { [branchHeaders.step]: action, [branchHeaders.xid]: xid, ...more }];
}

function prepare(xid: string, ...bodies: readonly string[]): readonly Frame[] {
  const transaction = { transaction: xid };
  return [['BEGIN', transaction], ...sends(invoices, bodies, transaction), step('prepare', xid, transaction)];
}

async function open(options: Partial<SitesOptions> = {}): Promise<RestoreDrill> {
  const drill = new RestoreDrill(options);
  await drill.sites.open();
  return drill;
}

function statusOf({ sites }: RestoreDrill, xid: string): BranchStatus {
  return sites.master!.broker.replica.branches.statusOf({ host: defaultHost, login: '', xid });
}

/** Stops the only node, damages the last record with that text, and repairs it. Returns what `verify` has found. */
async function damageAndRepair(drill: RestoreDrill, text: string): Promise<OfflineData> {
  const { sites, operator, master } = drill;
  const { device } = master.host;
  sites.kill(master);
  for (const { path } of device.files) {
    const at = Buffer.from(device.contentOf(path)).lastIndexOf(text);
    if (at !== -1) device.rot(path, at);
  }
  let found: OfflineData | undefined;
  await operator.require('repair', master.host, async ({ survey }, process) => {
    found = await examineSurvey(dataDirectory, await survey(dataDirectory, true), true);
    await repairDisk(process.disk, found, async () => {}, process);
  });
  sites.start(master);
  await sites.until('a master', () => sites.master !== null);
  return found!;
}

t.test('a planned takeover revives no branch', async (t) => {
  const drill = await open();
  const { sites } = drill;
  await drill.say(...prepare('x', 'one'));
  const request = { planned: true, confirmed: true, without: [] };
  await sites.settle('the takeover', sites.standby[0]!.node!.takeOver(request));
  sites.exchangeSites();
  await drill.say(step('catchUp', ''));
  t.equal(statusOf(drill, 'x'), 'prepared');
  await drill.say(step('commit', 'x'));
  t.same(await drill.take(invoices), ['one']);
});

t.test('a failback brings each committed message once, and names the branches that it leaves out', async (t) => {
  const drill = await open();
  await drill.say(...prepare('shared', 'shared'));
  drill.sites.cutLine();
  await drill.say(step('commit', 'shared'), ...prepare('late', 'late'), step('commit', 'late'));
  await drill.say(...prepare('undecided', 'undecided'));
  const { position } = drill.sites.master!.broker.replica.pendingBranches()[0]!;
  const files = await drill.takeOver();
  await drill.say(step('rollBack', 'shared'));
  t.equal(statusOf(drill, 'shared'), 'revived', 'the recovery of its manager does not roll it back');
  const { text } = await drill.reconcile(files);
  t.match(text, /^1 message imported/);
  t.match(text, `left out: the prepared XA branch ${position}, as if rolled back`);
  await drill.say(step('commit', 'shared'));
  t.same(await drill.take(invoices), ['late*', 'shared*']);
});

t.test('a backup keeps a branch, and the other ways to read it name the branch', async (t) => {
  const drill = await open({ sizes: [1, 0] });
  const before = await drill.backUp();
  await drill.say(...prepare('x', 'one'));
  const backup = await drill.backUp();
  await drill.say(step('commit', 'x'));
  const disk = await drill.keepDisk(drill.master);
  await drill.restoreEmptyNode(before);
  t.match((await drill.restore(backup)).text, /left out: the prepared XA branch \d+/);
  t.match((await drill.import(backup)).text, /lacks the messages that the prepared XA branch \d+ would send/);
  t.match((await drill.restore(disk)).text, /^1 message imported/, 'a later log still brings the message');
  await drill.restoreEmptyNode(backup);
  t.equal(statusOf(drill, 'x'), 'revived');
  await drill.say(step('commit', 'x'));
  t.same(await drill.take(invoices), ['one*']);
});

t.test('repair reports a prepared message whose record is damaged, and keeps the rest of its branch', async (t) => {
  const drill = await open({ sizes: [1, 0], logSizes: { segmentBytes: 4096 } });
  await drill.say(...prepare('x', 'the damaged body', 'intact'));
  const { position } = drill.sites.master!.broker.replica.branchMessages()[0]!;
  while (drill.sites.master!.log.raft!.snapshotIndex <= position + 2)
    await drill.say(...sends('/queue/filler', ['x'.repeat(20_000)]));
  const { damages } = await damageAndRepair(drill, 'the damaged body');
  t.match(damages, [{ severity: 'lost', messages: [{ id: `${position}`, queue: invoices }] }]);
  await drill.say(step('commit', 'x'));
  t.same(await drill.take(invoices), ['intact']);
  t.same(drill.sites.master!.broker.replica.pendingBranches(), []);
});

t.test('repair discards a branch that lacks an entry, with its end', async (t) => {
  const drill = await open({ sizes: [1, 0], logSizes: largeLog });
  await drill.say(...prepare('x', 'the damaged body', 'intact'));
  await drill.say(...sends('/queue/later', ['later']));
  const { state } = await damageAndRepair(drill, 'the damaged body');
  t.match(state.abandoned, [{ queue: invoices }, { queue: null }]);
  t.equal(statusOf(drill, 'x'), 'unknown');
});

t.test('a message whose entry of the commit is damaged comes again, marked', async (t) => {
  const drill = await open({ sizes: [1, 0], logSizes: largeLog });
  await drill.say(...prepare('x', 'the damaged body'));
  await drill.say(step('commit', 'x'));
  t.same(await drill.take(invoices), ['the damaged body']);
  await damageAndRepair(drill, 'the damaged body');
  t.same(await drill.take(invoices), ['the damaged body*']);
});
