import { silentLogger } from '@lockstep/kernel';
import { SimDisk } from '@lockstep/testkit';
import t from 'tap';

import { SpoolFiles } from '../src/runner/spool-files.ts';

const blocks = [Uint8Array.of(1, 2, 3), Uint8Array.of(4, 5)];

function createFiles(disk: SimDisk, clock = { monotonicMs: () => 0 }): SpoolFiles {
  const limits = { bytesMax: 1000, memoryBytes: 0, freeRoom: () => null };
  const node = {
    isOpenTo: () => true,
    wake: () => {},
  };
  return new SpoolFiles({ clock, logger: silentLogger, disk, ...limits, ...node });
}

const write = (files: SpoolFiles): Promise<boolean> => new Promise((resolve) => files.write(1, blocks, resolve));
const read = (files: SpoolFiles, index: number): Promise<unknown> =>
  new Promise((resolve) => files.read(1, index, resolve));

t.test('a damaged block is not passed on', async (t) => {
  const disk = new SimDisk();
  const files = createFiles(disk);
  await write(files);
  await (await disk.open('spool/1', 'update')).write([Uint8Array.of(9)], 1);
  t.same([await read(files, 0), await read(files, 1)], [null, blocks[1]]);
});

t.test('no file stays behind, whether it is removed during its write or left by an earlier process', async (t) => {
  const disk = new SimDisk();
  const files = createFiles(disk);
  void write(files);
  files.remove(1);
  await files.settled();
  t.same(await disk.list('spool'), []);
  await write(files);
  await createFiles(disk).clear();
  t.same(await disk.list('spool'), []);
});

t.test('a failed write closes the spool for a while', async (t) => {
  const disk = new SimDisk();
  let nowMs = 0;
  await write(createFiles(disk));
  const files = createFiles(disk, { monotonicMs: () => nowMs });
  t.same([await write(files), files.capacityBytes()], [false, 0]);
  nowMs = 10_000;
  t.equal(files.capacityBytes(), 1000);
});
