/** Takeovers that are interrupted or incomplete, and disks that are damaged, lost or copied. */
import { Buffer } from 'node:buffer';

import { recoverDisk } from '@lockstep/cli/offline';
import type { TakeoverResult } from '@lockstep/raft-log';
import { surveyData } from '@lockstep/raft-log/offline';
import { isShortRun, SimDisk } from '@lockstep/testkit';
import type { SimDevice } from '@lockstep/testkit';
import t from 'tap';

import { PlainQueue } from './plain-queue.ts';
import { alarmsOf } from './site-faults.ts';
import { roleOf, TwoSites } from './two-sites.ts';
import type { SiteNode, SitesOptions } from './two-sites.ts';

const firstSegment = 'journal/0000000000000001-00000001.log';
const upTo = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

/** Nodes may exit: each test checks which do. */
async function open(sizes: SitesOptions['sizes'], logBytes = 1 << 20) {
  const logSizes = { segmentBytes: logBytes, snapshotBytes: logBytes, tailBytesMax: 4096, scrubPauseMs: 600_000 };
  const sites = new TwoSites({ seed: 'faults', sizes, latencyMs: 10, logSizes });
  sites.isExpected = ({ name }) => name !== 'AssertionError';
  await sites.open();
  const [a, d, e] = sites.all as [SiteNode, SiteNode, SiteNode];
  return { sites, a, d, e, queue: new PlainQueue(sites) };
}

async function start(sites: TwoSites, one: SiteNode): Promise<void> {
  sites.start(one);
  await sites.until('the start', () => one.node !== null || one.process === null);
}

function takeOver(sites: TwoSites, one: SiteNode, confirmed = true): Promise<TakeoverResult | null> {
  const asking = one.node!.takeOver({ confirmed, planned: false, without: [] });
  return sites.settle('the takeover', asking, () => one.node === null);
}

/** Kills the node when its takeover begins the snapshot, long after the write that decides. */
async function interruptTakeover(sites: TwoSites, one: SiteNode): Promise<void> {
  one.host.device.onOperation = (_operation, path) => {
    if (path.startsWith('snapshot/0000001')) sites.world.simulation.schedule(0, 'kill', null, () => sites.kill(one));
  };
  await takeOver(sites, one);
  one.host.device.onOperation = null;
}

async function recover(sites: TwoSites, { host }: SiteNode): Promise<string> {
  const process = host.start();
  const { disk, clock, random, network } = process;
  const lines: string[] = [];
  const ports = { disk, clock, random, network, print: (line: string) => void lines.push(line), keep: async () => {} };
  await sites.settle('recover', recoverDisk('data', { partial: true, yes: true }, ports));
  host.kill(process);
  return lines.join('\n');
}

function offsetOf(device: SimDevice, path: string, text: string): number {
  return Buffer.from(device.contentOf(path)).indexOf(text);
}

async function overwrite(device: SimDevice, from: number, to: number): Promise<void> {
  const file = await new SimDisk(device).open(firstSegment, 'update');
  await file.write([new Uint8Array(to - from)], from);
  await file.sync();
  await file.close();
}

t.test('an interrupted takeover raises an alarm, and is abandoned for good if the first site runs', async (t) => {
  const { sites, a, d, e } = await open([1, 2]);
  await sites.pass(300);
  sites.kill(a);
  await interruptTakeover(sites, d);
  await start(sites, a);
  await sites.until('the alarm', () => alarmsOf(e).includes('takeover-unfinished'));
  await start(sites, d);
  t.match(sites.exits.get(d), { message: /does not finish it, because node a of the former members runs again/ });
  t.equal(roleOf(a), 'master');
  await sites.settle('the removal', a.node!.changeMembers({ type: 'remove', id: d.id }));
  await sites.until('the end of the alarm', () => !alarmsOf(e).includes('takeover-unfinished'), 3000);
  sites.kill(a);
  await start(sites, d);
  await sites.until('the alarm about its folder', () => alarmsOf(d).includes('replaced'));
  t.same([roleOf(d), d.node!.logStatus().clusterId], ['standby', null], 'also while that site is down');
  await start(sites, a);
  await sites.addStandby([d]);
});

t.test('the data of an abandoned takeover makes a broker if nothing else is left', async (t) => {
  const { sites, a, d } = await open([1, 1]);
  await sites.pass(300);
  sites.kill(a);
  await interruptTakeover(sites, d);
  for (const one of [a, d]) await start(sites, one);
  sites.kill(a);
  t.match(await recover(sites, d), /has not finished a takeover/);
  await start(sites, d);
  await sites.until('the broker that `recover` has made', () => roleOf(d) === 'master');
});

t.test('a removed member replaces nobody, also through a member that follows it', async (t) => {
  const { sites, a, d, e } = await open([1, 2]);
  await sites.pass(300);
  sites.kill(a);
  await interruptTakeover(sites, d);
  sites.cutLine();
  await start(sites, a);
  await sites.until('the first site', () => roleOf(a) === 'master');
  await sites.settle('the removal', a.node!.changeMembers({ type: 'remove', id: d.id }));
  await start(sites, d);
  await sites.until('the second broker', () => roleOf(e) === 'slave');
  sites.world.wires.heal('a', 'e');
  await sites.until('the alarm at the first site', () => alarmsOf(a).includes('two-takeovers'), 10_000);
  sites.world.wires.healAll();
  await sites.until('the alarm at the second', () => alarmsOf(d).includes('two-takeovers'));
  t.equal(roleOf(a), 'master');
});

t.test('a takeover counts the messages that a snapshot has left out, unless its log removes them', async (t) => {
  for (const hasEntries of [false, true]) {
    const { sites, a, d, queue } = await open([1, 1], 16_384);
    sites.kill(d);
    while (!a.host.device.list('records').some((name) => name.endsWith('.log'))) await queue.send(10);
    // The snapshot stays the newest one, although its messages are consumed.
    a.host.device.fail({ operation: 'write', path: 'snapshot/', code: 'ENOSPC', times: 100 });
    await queue.drain();
    d.host.device.onOperation = (operation, path) => {
      if (!hasEntries && operation === 'rename' && path.startsWith('snapshot/')) sites.kill(a, true);
    };
    await start(sites, d);
    await sites.until('the snapshot', () => (hasEntries ? d.node!.applied === a.node!.applied : a.node === null));
    await sites.pass(100);
    sites.kill(a);
    sites.kill(d);
    await start(sites, d);
    const [preview, result] = [await takeOver(sites, d, false), await takeOver(sites, d)];
    const lacking = d.node!.broker.replica.state.accounts.total.left.lost;
    t.equal(lacking > 50, !hasEntries);
    t.match([preview, result], [{ lacking }, { lacking }]);
  }
});

t.test(
  'a replaced node with an empty disk waits to be added, also after a restart without the other site',
  async (t) => {
    const { sites, a, d } = await open([1, 1]);
    sites.kill(a);
    sites.exchangeSites();
    await takeOver(sites, d);
    a.host.replaceDisk();
    for (const isCutOff of [false, true]) {
      if (isCutOff) sites.cutLine();
      sites.kill(a);
      await start(sites, a);
      await sites.pass(2000);
      t.same([roleOf(a), a.node!.logStatus().clusterId], ['standby', null]);
    }
    sites.world.wires.healAll();
    await sites.addStandby();

    await sites.settle('the removal', d.node!.changeMembers({ type: 'remove', id: a.id }));
    sites.kill(a);
    sites.cutLine();
    a.host.replaceDisk();
    await start(sites, a);
    await sites.until('a broker that was founded in isolation', () => roleOf(a) === 'master');
    sites.world.wires.healAll();
    await sites.until('both alarms', () => [a, d].every((one) => alarmsOf(one).includes('two-takeovers')));
  },
);

t.test('a standby member knows the users if the first site is lost as soon as it has admitted it', async (t) => {
  const sites = new TwoSites({ seed: 'faults', sizes: [1, 1], latencyMs: 1 });
  await sites.open();
  const [a, d] = sites.all as [SiteNode, SiteNode];
  sites.kill(a, true);
  await sites.pass(1000);
  t.ok(d.node!.appliedSettings.isKnown);
});

t.test('the only standby member saves all but the damaged message', async (t) => {
  for (const place of ['log', 'log below the snapshot', 'snapshot of a running node', 'settings.json']) {
    const { sites, a, d, queue } = await open([1, 1], place.includes('snapshot') ? 8192 : 1 << 20);
    for (let i = 0; i < 45; i++) await queue.send(1);
    await sites.pass(200);
    sites.kill(a);
    sites.active = [d];
    const { device } = d.host;
    if (place === 'snapshot of a running node') device.rot(`snapshot/${device.list('snapshot')[0]}`, 100);
    else {
      sites.kill(d);
      if (place === 'settings.json') device.remove(place);
      else device.rot(firstSegment, offsetOf(device, firstSegment, '<5>'));
      await start(sites, d);
      t.ok(d.node!.appliedSettings.isKnown);
    }
    const result = await takeOver(sites, d);
    if (place !== 'log') t.match(result, { done: true, lacking: place.startsWith('log') ? 1 : 0 }, place);
    else {
      t.match(result, { reason: /`lockstep restore DATA --partial`/ });
      sites.kill(d);
      t.match(await recover(sites, d), /at most 1 message lost/);
      await start(sites, d);
    }
    const expected = upTo(45).filter((number) => number !== 5 || !place.startsWith('log'));
    t.same(await queue.drain(), expected, place);
  }
});

t.test('a single node continues after a lost end, wherever its start is interrupted', async (t) => {
  for (const fault of ['the last block is lost', 'a copy has read zeros']) {
    const { sites, a, queue } = await open([1, 0]);
    await queue.send(60);
    await sites.pass(50);
    sites.kill(a);
    const { device } = a.host;
    // A write ends at the next multiple of 32 bytes.
    const from = Math.ceil((offsetOf(device, firstSegment, '</39>') + 5) / 32) * 32;
    if (fault.includes('copy')) device.remove('committed');
    // From the start of a sector, zeros must exceed a block, or they look like the damage of a disk.
    const zeros = from % 512 === 0 ? 4096 + 512 : 1000;
    await overwrite(device, from, fault.includes('copy') ? from + zeros : device.contentOf(firstSegment).length);
    t.match((await surveyData(new SimDisk(device), () => {})).damages, [{ kind: /record|frame/ }], fault);
    const disks: SimDevice[] = [];
    device.onOperation = (operation) => {
      if (operation.startsWith('sync')) disks.push(device.crashClone(0.5));
    };
    await start(sites, a);
    device.onOperation = null;
    await sites.until('the alarm', () => alarmsOf(a).includes('entries-lost'), 5000);
    for (const disk of [device.crashClone(1), ...disks.filter((_, i) => !isShortRun || i % 5 === 0)]) {
      sites.kill(a);
      a.host.replaceDisk(disk);
      await start(sites, a);
      t.same([await queue.drain(), queue.marked], [upTo(40), 40]);
      t.ok(a.node!.applied > 1e9, 'no id is used twice');
      if (fault.includes('copy')) t.ok(disk.files.some(({ path }) => /^lost-end-\d+\/journal\/.*\.log$/.test(path)));
    }
  }
});

t.test(
  'a lost block among the writes, and the lost end of a voter with a standby member, need an operator',
  async (t) => {
    const single = await open([1, 0]);
    await single.queue.send(60);
    single.sites.kill(single.a);
    await overwrite(single.a.host.device, 4096, 8192);
    await start(single.sites, single.a);
    t.match(single.sites.exits.get(single.a), { name: 'CorruptionError' });

    const { sites, a, d, queue } = await open([1, 1]);
    await queue.send(60);
    await sites.pass(200);
    sites.kill(a);
    await overwrite(a.host.device, 8192, a.host.device.contentOf(firstSegment).length);
    await start(sites, a);
    await sites.pass(2000);
    t.match(a.node!.log.raft!.status, { standing: 'abstaining', leader: null });
    sites.kill(a);
    sites.exchangeSites();
    await takeOver(sites, d);
    t.same(await queue.drain(), upTo(60));
  },
);

t.test('two recoveries of one copy share no ids', async (t) => {
  const { sites, a, queue } = await open([1, 0]);
  await queue.send(3);
  const copy = a.host.device.crashClone(1);
  for (let round = 0; round < 2; round++) {
    sites.kill(a);
    a.host.replaceDisk(copy.crashClone(1));
    await recover(sites, a);
    await start(sites, a);
    t.same(await queue.drain(), upTo(3));
    t.doesNotThrow(() => queue.requireNewIds());
  }
});
