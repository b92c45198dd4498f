/** Small writes overwrite zeros that the journal has written ahead of its end (ADR 0002). */
import { silentLogger } from '@lockstep/kernel';
import type { SimDisk } from '@lockstep/testkit';
import t from 'tap';

import type { StorageOptions } from '../../../src/driver/storage-types.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import { surveyData } from '../../../src/offline/index.ts';
import { voteFor } from './crash-model.ts';
import {
  chunksOf,
  entries,
  newDisk,
  noLiveRecords,
  nothingKept,
  open,
  someIdentity,
  transfer,
  written,
} from './harness.ts';

const path = 'journal/0000000000000001-00000001.log';
/** With the headers of record and write, it touches three or four sectors. */
const payload = new Uint8Array(1472).fill(120);
const writeBytes = 32 + 32 + payload.length;
const endAfter = (writes: number): number => 64 + writes * writeBytes;
const roomy = { segmentBytes: 8 * 1024 * 1024, checksInvariants: false };

function lengthOf(disk: SimDisk): number {
  return disk.device.files.find((file) => file.path === path)!.length;
}

function writeOne(storage: Storage, bytes = payload): Promise<void> {
  const index = storage.lastIndex + 1;
  return written(storage, { entries: entries(index, index, 1, bytes) });
}

async function afterWrites(count: number, options: Partial<StorageOptions> = {}): Promise<[SimDisk, Storage]> {
  const disk = newDisk();
  const storage = await open(disk, { ...roomy, ...options });
  await storage.writeIdentity(someIdentity);
  await written(storage, { hardState: voteFor('a', 1) });
  for (let i = 0; i < count; i++) await writeOne(storage);
  return [disk, storage];
}

t.test('small writes rarely change the length of the file', async (t) => {
  const [disk, storage] = await afterWrites(200);
  const lengths = new Set<number>();
  let zerosMax = 0;
  for (let writes = 201; writes <= 700; writes++) {
    await writeOne(storage);
    lengths.add(lengthOf(disk));
    zerosMax = Math.max(zerosMax, lengthOf(disk) - endAfter(writes));
  }
  t.equal(lengths.size, 4);
  t.equal(zerosMax, 256 * 1024 - writeBytes);
});

t.test('large writes get no zeros, also with small ones between them', async (t) => {
  const [disk, storage] = await afterWrites(0);
  for (let i = 0; i < 60; i++) await writeOne(storage, i % 10 === 0 ? new Uint8Array(20_000) : payload);
  t.equal(lengthOf(disk), storage.diskBytes);
});

t.test('writes that are not synced get no zeros', async (t) => {
  const [disk] = await afterWrites(40, { fsync: 'interval' });
  t.equal(lengthOf(disk), endAfter(40));
});

t.test('a finished segment and a stopped journal end with their last write', async (t) => {
  const [disk, storage] = await afterWrites(20, { segmentBytes: 40_000 });
  t.equal(lengthOf(disk), 40_000, 'the zeros end with the segment');
  await writeOne(storage, new Uint8Array(10_000));
  t.equal(lengthOf(disk.crashClone(0)), endAfter(20));
  const [stopped, running] = await afterWrites(20);
  await running.close();
  t.equal(lengthOf(stopped.crashClone(0)), endAfter(20) + 32);
});

t.test('after a crash, the zeros count neither as damage nor as a torn write', async (t) => {
  const disk = (await afterWrites(20))[0].crashClone(0);
  t.ok(lengthOf(disk) > endAfter(20));
  t.same((await surveyData(disk, () => {})).damages, []);
  const warnings: string[] = [];
  const storage = await open(disk, { log: { ...silentLogger, warn: (line) => warnings.push(line) } });
  t.same([storage.lastIndex, lengthOf(disk), warnings], [20, endAfter(20), []]);
});

t.test('a last write before zeros is torn if any sectors are missing, and corrupt if a bit has flipped', async (t) => {
  const [disk] = await afterWrites(20);
  const [from, to] = [endAfter(19), endAfter(20)];
  const firstSector = from - (from % 512);
  for (let missing = 1; missing < 16; missing++) {
    const clone = disk.crashClone(0);
    const file = await clone.open(path, 'update');
    for (const sector of [0, 1, 2, 3].filter((bit) => missing & (1 << bit))) {
      const at = Math.max(from, firstSector + 512 * sector);
      await file.write([new Uint8Array(512 - (at % 512))], at);
    }
    await file.close();
    t.equal((await open(clone)).lastIndex, 19, `sectors ${missing.toString(2)}`);
  }
  const results = new Set<string>();
  for (let at = from; at < to; at += at < from + 64 ? 1 : 23) {
    const clone = disk.crashClone(0);
    clone.device.rot(path, at, 1 << (at % 8));
    results.add(
      await open(clone).then(
        () => `byte ${at} was accepted`,
        (error: Error) => error.name,
      ),
    );
  }
  t.same([...results], ['CorruptionError']);
});

t.test('a write succeeds if only the zeros do not fit on the disk', async (t) => {
  const [disk, storage] = await afterWrites(15);
  disk.device.capacityBytes = disk.device.usedBytes() + 8192;
  await writeOne(storage);
  t.equal(disk.device.refusedWrites, 1);
  t.equal((await open(disk.crashClone(0))).lastIndex, 16);
});

t.test('a member keeps its vote if the installation of a snapshot is interrupted', async (t) => {
  const leader = await open(newDisk());
  await written(leader, { entries: entries(1, 30, 1) });
  await leader.saveSnapshot(30, 1, chunksOf('state'), noLiveRecords);
  const [disk, storage] = await afterWrites(20, { refusesDamage: false });
  const receiver = await transfer(leader, storage);
  // The snapshot is in place, and the segment that follows it is not.
  disk.device.fail({ operation: 'rename', path: 'journal/' });
  await t.rejects(storage.installSnapshot(receiver, null, nothingKept), { code: 'EIO' });
  const { recovered, damages } = await open(disk.crashClone(0), { refusesDamage: false });
  t.same([recovered.snapshotIndex, recovered.hardState.standing, damages], [30, 'voter', []]);
});
