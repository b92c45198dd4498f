import { DiskError } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { DiskFault, SimDevice } from '@lockstep/testkit';
import t from 'tap';

import { Cluster } from '../cluster.ts';

const segmentBytes = 16 * 1024;
const settings = { segmentBytes, snapshotBytes: segmentBytes, tailBytesMax: 1024 };
const blanks = 1000;

function deviceOf(cluster: Cluster, name: string): SimDevice {
  return cluster.member(name).process.disk.device;
}

/** Commits up to `count` commands while the leader runs. Returns the committed ones. */
async function commitMany(cluster: Cluster, leader: string, count: number): Promise<string[]> {
  const committed: string[] = [];
  for (let i = 0; i < count && cluster.member(leader).failure === null; i++) {
    if ((await cluster.commit(`keep ${i}`, blanks)) !== null) committed.push(`keep ${i}`);
  }
  return committed;
}

interface FatalFault {
  readonly fault: DiskFault;
  /** Matches the error that stops the node. */
  readonly expectedError: RegExp;
}

const fatalFaults: readonly FatalFault[] = [
  { fault: { operation: 'write', path: 'journal/' }, expectedError: /^write journal\/\S+\.log: EIO$/ },
  { fault: { operation: 'sync', path: 'journal/' }, expectedError: /^sync journal\/\S+: EIO$/ },
  { fault: { operation: 'sync', path: 'journal/', code: 'ENOSPC' }, expectedError: /^sync journal\/\S+: ENOSPC$/ },
  { fault: { operation: 'rename', path: 'journal/' }, expectedError: /^rename journal\/\S+\.tmp: EIO$/ },
  { fault: { operation: 'syncDirectory', path: 'journal' }, expectedError: /^syncDirectory journal: EIO$/ },
  { fault: { operation: 'write', path: 'snapshot/' }, expectedError: /^write snapshot\/\S+\.tmp: EIO$/ },
  { fault: { operation: 'sync', path: 'snapshot/' }, expectedError: /^sync snapshot\/\S+\.tmp: EIO$/ },
];

for (const { fault, expectedError } of fatalFaults) {
  const code = fault.code ?? 'EIO';
  t.test(
    `${code} on ${fault.operation} of ${fault.path} stops the node with an error that names the file and the operation`,
    async (t) => {
      const cluster = new Cluster(`${code} ${fault.operation} ${fault.path}`, { settings }).startAll();
      const leader = await cluster.untilLed();
      const before = await commitMany(cluster, leader, 5);
      deviceOf(cluster, leader).fail(fault);
      before.push(...(await commitMany(cluster, leader, 40)));
      // The other members can commit without this disk, so the failure may come later.
      await cluster.until(() => cluster.member(leader).failure !== null);
      const { failure, process } = cluster.member(leader);
      t.ok(failure instanceof DiskError);
      t.match(failure?.message, expectedError);
      t.ok(cluster.member(leader).lines.some((line) => line.includes(`this node can't continue: ${failure!.message}`)));
      // The program ends its process after such an error.
      cluster.world.host(leader).kill(process);
      await cluster.until(() => cluster.leader !== null && cluster.leader !== leader);
      t.type(await cluster.commit('after'), 'number', 'the other members can still commit');
      cluster.start(leader);
      const whole = [...before, 'after'];
      const has = (name: string): boolean => whole.every((text) => cluster.texts(name).includes(text));
      t.ok(await cluster.until(() => cluster.names.every(has)), 'no member lacks an acknowledged command');
    },
  );
}

t.test('after EIO on a read of a record, the node fetches it from another member', async (t) => {
  const cluster = new Cluster('EIO on read', { settings: { ...settings, cacheBytes: 1 } }).startAll();
  const leader = await cluster.untilLed();
  await commitMany(cluster, leader, 60);
  const member = cluster.member(leader);
  const [oldest] = [...member.machine.live] as LogPosition[];
  t.equal(member.log!.payload(oldest!), null, 'not in memory');
  deviceOf(cluster, leader).fail({ operation: 'read', path: 'records/', times: Infinity });
  let found: unknown = null;
  void member.log!.readPayloads([oldest!]).then(([one]) => (found = one));
  await cluster.until(() => found !== null || member.failure !== null);
  deviceOf(cluster, leader).clearFaults();
  if (found === 'lost') {
    // The fetched copy could not be read either.
    t.ok(member.lines.some((line) => line.includes('ERROR records/') && line.includes('is damaged at byte')));
    void member.log!.readPayloads([oldest!]).then(([one]) => (found = one));
    await cluster.until(() => found !== 'lost');
  }
  t.type(found, Uint8Array);
  t.equal(member.failure, null, 'the node keeps running');
});

t.test('a leader with a full disk releases its space reserve and keeps running', async (t) => {
  const cluster = new Cluster('full disk', { settings });
  for (const name of cluster.names) cluster.world.host(name).device.capacityBytes = 64 * segmentBytes;
  cluster.startAll();
  const leader = await cluster.untilLed();
  await cluster.pass(2000);
  const { log, lines } = cluster.member(leader);
  t.equal(log!.disk.state.pressure, 'none');
  const device = deviceOf(cluster, leader);
  device.capacityBytes = device.usedBytes() + 1024;
  await commitMany(cluster, leader, 10);
  t.same(log!.disk.state, { pressure: 'hard', reason: 'the disk is full' });
  t.ok(lines.some((line) => line.includes('released the disk space reserve')));
  t.equal(cluster.member(leader).failure, null);
  t.equal(cluster.leader, leader);
  device.capacityBytes = 64 * segmentBytes;
  t.ok(await cluster.until(() => log!.disk.state.pressure === 'none'), 'the limit ends when there is space again');
  t.ok(device.list('.').includes('reserve'), 'the reserve is allocated again');
});

t.test('a disk that stays full stops the node with an error that names the file and the operation', async (t) => {
  const cluster = new Cluster('fuller disk', { settings });
  for (const name of cluster.names) cluster.world.host(name).device.capacityBytes = 64 * segmentBytes;
  cluster.startAll();
  const leader = await cluster.untilLed();
  await cluster.pass(2000);
  const device = deviceOf(cluster, leader);
  device.capacityBytes = device.usedBytes() + 1024;
  const committed = await commitMany(cluster, leader, 200);
  const { failure, process } = cluster.member(leader);
  t.match(failure, { code: 'ENOSPC', message: /^write journal\/\S+: ENOSPC$/ });
  cluster.world.host(leader).kill(process);
  await cluster.until(() => cluster.leader !== null && cluster.leader !== leader);
  device.capacityBytes = 64 * segmentBytes;
  cluster.start(leader);
  const has = (name: string): boolean => committed.every((text) => cluster.texts(name).includes(text));
  t.ok(await cluster.until(() => cluster.names.every(has)), 'no acknowledged command is lost');
});

t.test('dropped messages free disk space, even if the log hardly grows', async (t) => {
  const limits = { softLimitBytes: 8 * segmentBytes, hardLimitBytes: 10 * segmentBytes };
  // Only the dropped messages make a snapshot due.
  const cluster = new Cluster('released', { settings: { ...settings, ...limits, snapshotBytes: 1e9 } }).startAll();
  const leader = await cluster.untilLed();
  const { disk } = cluster.member(leader).log!;
  const positions: number[] = [];
  while (disk.state.pressure !== 'hard') positions.push((await cluster.commit('keep', blanks))!);
  for (const position of positions) await cluster.commit(`drop ${position}`);
  t.ok(await cluster.until(() => disk.state.pressure === 'none'));
});
