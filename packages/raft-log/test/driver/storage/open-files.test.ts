import type { DiskFile } from '@lockstep/kernel';
import type { SimDisk } from '@lockstep/testkit';
import t from 'tap';

import type { Storage } from '../../../src/driver/storage/storage.ts';
import { entry, newDisk, open, written } from './harness.ts';

const segments = 100;
const options = { segmentBytes: 4096 };

/** Counts the files that are open, and the most that were. */
function countOpenFiles(disk: SimDisk): { now: number; most: number } {
  const count = { now: 0, most: 0 };
  const openFile = disk.open.bind(disk);
  disk.open = async (path, mode): Promise<DiskFile> => {
    const file = await openFile(path, mode);
    count.most = Math.max(count.most, ++count.now);
    const close = file.close.bind(file);
    let isOpen = true;
    file.close = () => {
      if (isOpen) count.now--;
      isOpen = false;
      return close();
    };
    return file;
  };
  return count;
}

async function fill(storage: Storage): Promise<void> {
  for (let index = 1; index <= segments; index++) {
    await written(storage, { entries: [entry(index, 1, new Uint8Array(3000))] });
  }
}

t.test('a journal of many segments keeps few files open while it is written, read and recovered', async (t) => {
  const disk = newDisk();
  const count = countOpenFiles(disk);
  const storage = await open(disk, options);
  await fill(storage);
  t.equal((await disk.list('journal')).length, segments);
  t.equal((await storage.read(1, segments, Infinity)).length, segments);
  await storage.close();
  t.equal(count.now, 0);
  for (const isIntact of [true, false]) {
    // A foreign file selects the recovery that looks for damage.
    if (!isIntact) await (await disk.open('journal/notes', 'create')).close();
    const again = await open(disk, options);
    t.equal((await again.read(1, segments, Infinity)).length, segments);
    await again.close();
  }
  t.ok(count.most <= 20, `at most ${count.most} files were open`);
  t.equal(count.now, 0);
});

t.test('a segment whose file has been deleted counts as damaged', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, options);
  await fill(storage);
  const [oldest] = (await disk.list('journal')).toSorted();
  await disk.remove(`journal/${oldest}`);
  await t.rejects(storage.read(1, 1, Infinity), { name: 'CorruptionError' });
  await storage.close();
});

t.test('a start that fails leaves no file open', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, options);
  await fill(storage);
  await storage.close();
  const withoutSegment = disk.crashClone(1);
  await withoutSegment.remove(`journal/${(await disk.list('journal')).toSorted()[1]}`);
  const withoutVote = disk.crashClone(1);
  const hardState = await withoutVote.open('hard-state', 'update');
  await hardState.write([new Uint8Array(await hardState.size()).fill(7)], 0);
  await hardState.close();
  for (const damaged of [withoutSegment, withoutVote]) {
    const count = countOpenFiles(damaged);
    await t.rejects(open(damaged, options), { name: 'CorruptionError' });
    t.equal(count.now, 0);
  }
});
