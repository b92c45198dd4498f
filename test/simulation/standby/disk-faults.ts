import { Buffer } from 'node:buffer';

import { examineSurvey, findRepairObstacle, recoverDisk, repairDisk, writeExport } from '@lockstep/cli/offline';
import { CorruptionError, LogDamageError } from '@lockstep/raft-log';
import { SimDevice, SimDisk } from '@lockstep/testkit';
import type { SimRandom } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { dataDirectory } from './operator.ts';
import { PlainQueue } from './plain-queue.ts';
import { alarmsOf } from './site-faults.ts';
import type { StandbyRun } from './standby-run.ts';
import { roleOf } from './two-sites.ts';
import type { SiteNode } from './two-sites.ts';

const blockBytes = 4096;
/**
 * When a node starts, it does not trust the rest of a damaged write, and a standby member writes several entries at
 * once. So damage can cost this many adjacent messages.
 */
const neighboursMax = 12;

/** What an operator has got out of a disk. */
interface Rescue {
  /** A command, an alarm or a refused start has spoken of damage. */
  isReported: boolean;
  /** Null: the messages are in the broker. */
  exported: string | null;
}

/** The only disk that is left gets one fault. It belongs to a single node, or to the only standby member. */
export async function damageLastDisk(run: StandbyRun): Promise<void> {
  const { sites, random } = run;
  const [first] = sites.active as [SiteNode];
  const [last = first] = sites.standby;
  const queue = new PlainQueue(sites);
  let [written, neighbours] = [0, neighboursMax];
  // A standby member that has lagged writes more at once.
  last.host.device.onOperation = () => {
    const before = written;
    written = last === first ? 0 : queue.findIn(last.host.device).length;
    neighbours = Math.max(neighbours, written - before);
  };
  await queue.send(5 + random.below(55));
  await sites.pass(300);
  await sites.until('the last entries', () => last.node!.applied >= first.node!.applied);
  await sites.pass(60);
  last.host.device.onOperation = null;
  // A bit can flip at any time. Files and blocks get lost in a crash.
  const fault = random.pick(['bit', 'bit', 'bit of a running node', 'file', 'last block'] as const);
  if (last !== first) sites.kill(first);
  if (fault !== 'bit of a running node') sites.kill(last);
  [sites.active, sites.standby] = [[last], []];
  const path = await damage(last.host.device, fault, random);
  sites.log(last.id, `damaged: ${fault} in ${path}`);
  run.count(`damage: ${fault}`);
  const intact = queue.findIn(last.host.device);
  const { isReported, exported } = await rescue(run, last);
  if (exported !== null) {
    // If the snapshot is damaged, nothing tells the older live records from acknowledged ones, so the export promises
    // nothing.
    if (!path.startsWith('snapshot')) queue.requireAll(intact, queue.findInText(exported), neighbours);
    return foundAnew(run, last);
  }
  const found = await queue.drain();
  // The loss of the last block may go unreported on a standby member. Unlike a single node, it may apply entries before
  // it has written them, so it cannot notice that they are gone.
  const mayBeSilent = last !== first && fault === 'last block';
  queue.requireAll(intact, found, path.startsWith('journal') || path.startsWith('records') ? neighbours : 0);
  if (found.length < queue.confirmed && !isReported && !mayBeSilent)
    throw new InvariantViolation(
      'a loss is reported',
      `${found.length} of ${queue.confirmed} after ${fault} in ${path}`,
    );
  queue.requireNewIds();
}

/**
 * If the gap in a copy begins at a sector and is short, nothing tells it from the sectors that a faulty disk has lost:
 * see `isUnwritten`. The manual says that a copy may need a repair.
 */
function looksLikeLostSector(refusal: string): boolean {
  const offset = /is damaged at byte (\d+): a write header is damaged/.exec(refusal)?.[1];
  return offset !== undefined && Number(offset) % 512 === 0;
}

/** The files of a running single node are copied one by one, as `tar` does, and the copy replaces them. */
export async function restoreFileCopy(run: StandbyRun): Promise<void> {
  const { sites, random } = run;
  const [one] = sites.active as [SiteNode];
  const queue = new PlainQueue(sites);
  await queue.send(20 + random.below(100));
  const before = Array.from({ length: queue.confirmed }, (_, number) => number);
  const names = (): string => one.host.device.files.map(({ path }) => (path.includes('/') ? path : '')).join('');
  const namesBefore = names();
  const copy = await copyFiles(one.host.device, random, () => queue.send(1 + random.below(30)));
  const hasSameFiles = names() === namesBefore && !namesBefore.includes('snapshot');
  // The same copy can be restored twice.
  for (let round = random.chance(0.3) ? 2 : 1; round > 0; round--) {
    sites.kill(one);
    one.host.replaceDisk(copy.crashClone(1));
    if (hasSameFiles) await start(run, one);
    const refusal = sites.exits.get(one)?.message;
    if (refusal !== undefined && !looksLikeLostSector(refusal)) throw new InvariantViolation('a copy starts', refusal);
    const isNoticed = one.node?.logStatus().lostEnd !== undefined;
    if (isNoticed) await sites.until('the alarm', () => alarmsOf(one).includes('entries-lost'));
    const { exported, isReported } = await rescue(run, one);
    if (exported !== null) return foundAnew(run, one);
    // If the copy does not show that the original node has gone on, only `recover` keeps the broker from using message
    // ids again.
    if (!isNoticed) await recover(run, one);
    await start(run, one);
    const found = await queue.drain();
    // A file that has moved during the copy may be in neither folder.
    if (hasSameFiles || !isReported) queue.requireAll(before, found, 0);
    queue.requireNewIds();
    run.count(isNoticed ? 'copies that have lost their end' : 'other copies');
  }
}

async function damage(device: SimDevice, fault: string, random: SimRandom): Promise<string> {
  const files = device.files.filter(({ path, length }) => length > 0 && !path.startsWith('samples'));
  const journal = files.filter(({ path }) => path.startsWith('journal'));
  const { path } = fault === 'last block' ? journal.at(-1)! : random.pick(random.chance(0.4) ? journal : files);
  const content = device.contentOf(path);
  const end = content.findLastIndex((byte) => byte !== 0) + 1;
  const disk = new SimDisk(device);
  if (fault === 'file') await disk.remove(path);
  else if (fault !== 'last block') device.rot(path, random.below(end), 1 << random.below(8));
  else {
    const from = Math.floor((end - 1) / blockBytes) * blockBytes;
    const file = await disk.open(path, 'update');
    await (random.chance(0.5) ? file.truncate(from) : file.write([new Uint8Array(end - from)], from));
    await file.close();
  }
  return path;
}

/** Reads each file in pieces, up to the length that it had when it was opened. `stall` lets the node go on. */
async function copyFiles(device: SimDevice, random: SimRandom, stall: () => Promise<void>): Promise<SimDevice> {
  const copy = new SimDisk(new SimDevice(random.fork('copy')));
  const copyFolder = async (folder: string): Promise<void> => {
    await copy.makeDirectory(folder);
    const order = device.list(folder).map((name) => ({ name, rank: random.fraction() }));
    for (const { name } of order.toSorted((one, other) => one.rank - other.rank)) {
      const path = folder === '.' ? name : `${folder}/${name}`;
      if (random.chance(0.05)) await stall();
      if (['journal', 'records', 'snapshot'].includes(path)) await copyFolder(path);
      if (!device.files.some((file) => file.path === path)) continue;
      const source = device.file(path, 'read');
      const bytes = Buffer.alloc(source.current.length);
      const stallAt = folder === 'journal' ? 512 * random.below(Math.ceil(bytes.length / 512)) : bytes.length;
      source.current.read(bytes.subarray(0, stallAt), 0);
      if (stallAt < bytes.length) await stall();
      source.current.read(bytes.subarray(stallAt), stallAt);
      const file = await copy.open(path, 'create');
      await file.write([bytes], 0);
      await file.close();
    }
  };
  await copyFolder('.');
  return copy.device;
}

async function start({ sites }: StandbyRun, one: SiteNode): Promise<void> {
  sites.isExpected = (error) =>
    error instanceof CorruptionError || error instanceof LogDamageError || error.message.includes('but no identity');
  sites.start(one);
  await sites.until('the start or its refusal', () => one.node !== null || one.process === null);
}

/** Starts the node, and does what the program advises until it is a healthy broker or only an export is left. */
async function rescue(run: StandbyRun, one: SiteNode): Promise<Rescue> {
  const { sites, operator } = run;
  const result: Rescue = { isReported: false, exported: null };
  await start(run, one);
  result.isReported = one.node === null || one.node.logStatus().lostEnd !== undefined;
  const isMember = one.id !== 'a';
  if (isMember && !(await takeOver(run, one, result))) {
    sites.kill(one);
    const error = await recover(run, one);
    if (error !== null && !error.includes('lockstep export --partial'))
      throw new InvariantViolation('the advised commands work', error);
    if (error !== null) return { isReported: true, exported: await exportAll(run, one) };
  }
  // The record store is read only when it is needed, so the operator verifies the data.
  sites.kill(one);
  let obstacle: string | null = null;
  await operator.require('repair', one.host, async ({ survey }, process) => {
    const found = await examineSurvey(dataDirectory, await survey(dataDirectory, true), true);
    if (found.damages.every(({ kind }) => kind === 'torn')) return;
    result.isReported = true;
    obstacle = findRepairObstacle(found);
    if (obstacle === null) await repairDisk(process.disk, found, async () => {}, process);
  });
  if (obstacle !== null) return { isReported: true, exported: await exportAll(run, one) };
  await start(run, one);
  if (one.node === null) throw new InvariantViolation('repaired data starts', sites.exits.get(one)!.message);
  return result;
}

/** False: the node does not start, or the command advises `recover`. */
async function takeOver(run: StandbyRun, one: SiteNode, result: Rescue): Promise<boolean> {
  const { sites } = run;
  for (let tries = 0; one.node !== null; tries++) {
    const { node } = one;
    // A running member learns the users with its next tick.
    const knowsUsers = (): boolean => one.node !== node || node.appliedSettings.isKnown;
    if (node.log.raft?.status.standing === 'voter' && !knowsUsers())
      await sites.until('the standby member to know the users without a master', knowsUsers, 200);
    const asking = node.takeOver({ planned: false, confirmed: true, without: [] });
    const plan = await sites.settle('the takeover', asking, () => one.node === null);
    if (plan?.done === true) result.isReported ||= plan.lacking! > 0;
    if (roleOf(one) === 'master') return true;
    if (plan?.done === false && plan.reason.includes('`lockstep restore DATA --partial`')) break;
    if (tries > 10) throw new InvariantViolation('the advice saves the rest', JSON.stringify(plan));
    await sites.pass(300);
    if (one.node === null) await start(run, one);
  }
  result.isReported = true;
  return false;
}

/** Returns the error of `recover --partial`. */
async function recover({ sites, operator }: StandbyRun, one: SiteNode): Promise<string | null> {
  sites.kill(one);
  const { error } = await operator.run(one.host, ({ print }, { disk, clock, random, network }) =>
    recoverDisk(
      dataDirectory,
      { partial: true, yes: true },
      { disk, clock, random, network, print, keep: async () => {} },
    ),
  );
  return error;
}

async function exportAll({ operator }: StandbyRun, { host }: SiteNode): Promise<string> {
  let text = '';
  await operator.require('export', host, async ({ survey }) => {
    text = '';
    const data = { ...(await examineSurvey(dataDirectory, await survey(dataDirectory, true), true, 1)), fromEntry: 1 };
    await writeExport(data, async (block) => void (text += block), true);
  });
  return text;
}

/** Founds a new broker, because each run must end with a site that serves. */
async function foundAnew({ sites, seen }: StandbyRun, one: SiteNode): Promise<void> {
  seen['disks that only an export saves'] = 1;
  sites.kill(one);
  one.host.replaceDisk();
  sites.active = [{ ...one, configured: [one.id] }];
  sites.start(sites.active[0]!);
  await sites.until('a new broker', () => (sites.master?.log.level ?? 0) >= 6);
}
