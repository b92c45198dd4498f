import { silentLogger } from '@lockstep/kernel';
import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import { entryKind, entryPayload, makeEntry, openStorage } from '@lockstep/raft-log/offline';
import type { Entry } from '@lockstep/raft-log/offline';
import { SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';
import type { Files } from './damage.ts';

export type Storage = Awaited<ReturnType<typeof openStorage>>;
type LivePositions = Parameters<Storage['saveSnapshot']>[3];

/** A data directory that was closed without a fault, and what was stored in it. */
export interface DataDirectory {
  readonly files: Files;
  /** Whether no other member holds the data. */
  readonly isAlone: boolean;
  /** `TERM PAYLOAD` of each entry; the first has position 1. */
  readonly entries: readonly string[];
  /** All text that a snapshot may hold, by the snapshot's index. */
  readonly snapshots: ReadonlyMap<number, string>;
}

/** A clock that never advances. */
const clock: Clock = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  setTimer: () => ({ cancel() {} }),
  atTurnEnd: (callback) => queueMicrotask(callback),
  atNextTurn: (callback) => queueMicrotask(callback),
};

export function openDirectory(disk: SimDisk, log: Logger, segmentBytes: number): Promise<Storage> {
  return openStorage({
    disk,
    log,
    clock,
    segmentBytes,
    fsync: 'always',
    retainBytes: 0,
    cacheBytes: 0,
    program: '1.0.0',
    checksInvariants: true,
  });
}

export function describeEntry(entry: Entry): string {
  return `${entry.term} ${Buffer.from(entryPayload(entry)).toString()}`;
}

export function writeEntries(storage: Storage, term: number, payloads: readonly string[]): Promise<void> {
  const first = storage.lastIndex + 1;
  const entries = payloads.map((text, i) => makeEntry(first + i, term, entryKind.command, Buffer.from(text)));
  return new Promise((resolve, reject) => {
    storage.onFailure(reject);
    storage.write({ hardState: null, entries }, resolve);
  });
}

function livePositions(positions: ReadonlySet<number>): LivePositions {
  const sorted = [...positions].sort((a, b) => a - b);
  return {
    size: positions.size,
    has: (position) => positions.has(position),
    countBetween: (from, to) => sorted.filter((one) => one >= from && one < to).length,
    next: (from) => sorted.find((one) => one >= from) ?? null,
  };
}

/** Reads the storage's files as they are on the device. */
function filesOf(device: SimDevice): Files {
  return new Map(device.files.map(({ path }) => [path, device.contentOf(path).slice()]));
}

export async function diskWith(files: Files): Promise<SimDisk> {
  const disk = new SimDisk(new SimDevice(new SimRandom('damaged')));
  const folders = new Set([...files.keys()].filter((path) => path.includes('/')).map((path) => path.split('/')[0]!));
  for (const folder of folders) await disk.makeDirectory(folder);
  for (const [path, bytes] of files) {
    const file = await disk.open(path, 'create');
    if (bytes.length > 0) await file.write([bytes], 0);
    await file.sync();
    await file.close();
  }
  for (const folder of ['.', ...folders]) await disk.syncDirectory(folder);
  return disk;
}

export function segmentBytesOf(random: SimRandom): number {
  return random.pick([600, 3000, 100_000]);
}

/** Writes entries, votes and snapshots through the product's own storage. */
export async function createDirectory(seed: number): Promise<DataDirectory> {
  const random = new SimRandom(`directory ${seed}`);
  const device = new SimDevice(random.fork('device'));
  const storage = await openDirectory(new SimDisk(device), silentLogger, segmentBytesOf(random));
  const isAlone = random.chance(0.5);
  const node = 'a' as NodeId;
  const members = isAlone ? [node] : [node, 'b' as NodeId, 'c' as NodeId];
  await storage.writeIdentity({
    formatVersion: 1,
    broker: 'paris',
    node,
    clusterId: 'c1',
    incarnation: 'i1',
    members,
    state: 'founded',
  });
  const entries: string[] = [];
  const snapshots = new Map<number, string>();
  const live = new Set<number>();
  let term = 0;
  for (let left = 2 + random.below(8); left > 0; left--) {
    if (term === 0 || random.chance(0.3)) {
      const hardState = { term: ++term, votedFor: node, standing: 'voter' } as const;
      await new Promise<void>((resolve) => storage.write({ hardState, entries: [] }, resolve));
    }
    const payloads = Array.from({ length: random.pick([1, 1, 3, 10]) }, (_, i) =>
      `message ${entries.length + i + 1} `.padEnd(random.pick([1, 40, 700]), String(random.below(10))),
    );
    await writeEntries(storage, term, payloads);
    entries.push(...payloads.map((text) => `${term} ${text}`));
    if (!random.chance(0.25)) continue;
    const index = entries.length - random.below(Math.min(3, entries.length));
    if (index <= (storage.snapshot?.index ?? 0)) continue;
    for (let position = 1; position <= index; position++) {
      if (position > (storage.snapshot?.index ?? 0) && random.chance(0.5)) live.add(position);
    }
    const text = `state at ${index} `.padEnd(random.pick([20, 3000]), 's');
    snapshots.set(index, text);
    const termAt = Number(entries[index - 1]!.split(' ')[0]);
    await storage.saveSnapshot(
      index,
      termAt,
      [Buffer.from(text.slice(0, 15)), Buffer.from(text.slice(15))],
      livePositions(live),
    );
  }
  await storage.close();
  return { files: filesOf(device), isAlone, entries, snapshots };
}
