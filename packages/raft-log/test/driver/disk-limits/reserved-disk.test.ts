import { deflateSync } from 'node:zlib';

import { silentLogger } from '@lockstep/kernel';
import type { DiskFile } from '@lockstep/kernel';
import { patternBytes, SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { ReservedDisk } from '../../../src/driver/disk-limits/reserved-disk.ts';

const block = 4096;
const reserveBytes = 4 * block;
const noPace = (): Promise<void> => Promise.resolve();

async function fullDisk(): Promise<{ disk: ReservedDisk; sim: SimDisk; file: DiskFile; warnings: string[] }> {
  const sim = new SimDisk(new SimDevice(new SimRandom('reserve')));
  sim.device.capacityBytes = 10 * block;
  const warnings: string[] = [];
  const log = { ...silentLogger, warn: (text: string) => warnings.push(text) };
  const disk = await ReservedDisk.open(sim, log, reserveBytes);
  if (!(await disk.allocate(noPace))) throw new Error('there is room for the reserve');
  const file = await disk.open('f', 'create');
  await file.write([patternBytes(6 * block)], 0);
  return { disk, sim, file, warnings };
}

t.test('a file system cannot compress the reserve, and one of zeros is replaced', async (t) => {
  const sim = new SimDisk(new SimDevice(new SimRandom('reserve')));
  const old = await sim.open('reserve', 'create');
  await old.write([new Uint8Array(reserveBytes)], 0);
  await old.close();
  const bytes = 1024 * 1024 + block;
  const disk = await ReservedDisk.open(sim, silentLogger, bytes);
  t.same([disk.isAllocated, disk.isCompressible], [true, true]);
  t.ok(await disk.allocate(noPace));
  const content = new Uint8Array(bytes);
  await (await sim.open('reserve', 'read')).read(content, 0);
  t.ok(deflateSync(content).length >= bytes);
  t.notSame(content.subarray(0, 16), content.subarray(-block, 16 - block), 'nor share its blocks');
  t.notOk((await ReservedDisk.open(sim, silentLogger, bytes)).isCompressible);
});

t.test('a write to a full disk releases the reserve and is repeated', async (t) => {
  const { disk, sim, file, warnings } = await fullDisk();
  let releases = 0;
  disk.onReleased(() => (releases += 1));
  t.ok(disk.isAllocated);
  await file.write([patternBytes(2 * block, 7)], 6 * block);
  t.notOk(disk.isAllocated);
  t.same([releases, warnings], [1, ['the disk is full: released the disk space reserve']]);
  t.same(sim.device.contentOf('f').subarray(6 * block), patternBytes(2 * block, 7), 'the whole write is repeated');
  await file.write([patternBytes(2 * block)], 8 * block);
  await t.rejects(file.write([patternBytes(1)], 10 * block), { code: 'ENOSPC' }, 'there is only one reserve');
  t.equal(releases, 1);
});

t.test('concurrent writes to a full disk all succeed', async (t) => {
  const { disk, file } = await fullDisk();
  const other = await disk.open('g', 'create');
  await Promise.all([file.write([patternBytes(block)], 6 * block), other.write([patternBytes(block)], 0)]);
  t.notOk(disk.isAllocated);
});

t.test('a failed sync is not repeated, even after ENOSPC', async (t) => {
  const { disk, sim, file } = await fullDisk();
  sim.device.fail({ operation: 'sync', code: 'ENOSPC' });
  await t.rejects(file.sync(), { code: 'ENOSPC' });
  t.ok(disk.isAllocated);
});

t.test('a write error other than a full disk keeps the reserve', async (t) => {
  const { disk, sim, file } = await fullDisk();
  sim.device.fail({ operation: 'write', code: 'EIO' });
  await t.rejects(file.write([patternBytes(1)], 0), { code: 'EIO' });
  t.ok(disk.isAllocated);
});

t.test('a restarted node finds its reserve, but not one with an incomplete allocation', async (t) => {
  const { sim } = await fullDisk();
  t.ok((await ReservedDisk.open(sim, silentLogger, reserveBytes)).isAllocated);
  await sim.rename('reserve', 'reserve.tmp');
  t.notOk((await ReservedDisk.open(sim, silentLogger, reserveBytes)).isAllocated);
});

t.test('a reserve that does not fit leaves no file', async (t) => {
  const { disk, sim, file } = await fullDisk();
  await file.write([patternBytes(2 * block)], 6 * block);
  t.notOk(await disk.allocate(noPace));
  t.same(await sim.list('.'), ['f']);
});

t.test('a write that needs the space cancels the allocation of the reserve', async (t) => {
  const { disk, sim, file } = await fullDisk();
  await file.write([patternBytes(block)], 6 * block);
  await sim.remove('f');
  t.notOk(disk.isAllocated, 'that write released the reserve');
  const other = await disk.open('g', 'create');
  let write: Promise<void> = Promise.resolve();
  const wasAllocated = await disk.allocate(() => {
    write = other.write([patternBytes(8 * block)], 0);
    return new Promise((resolve) => setImmediate(resolve));
  });
  await write;
  t.notOk(wasAllocated);
  t.same(await sim.list('.'), ['g']);
});
