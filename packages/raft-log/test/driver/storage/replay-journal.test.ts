import { Buffer } from 'node:buffer';

import type { DiskFile } from '@lockstep/kernel';
import type { SimDisk } from '@lockstep/testkit';
import { contents, entries, entry, newDisk, open, textOf, written } from './harness.ts';

import t from 'tap';

/** Counts the bytes that are read from the journal's files from now on. */
function countReads(disk: SimDisk): () => number {
  let bytes = 0;
  const openFile = disk.open.bind(disk);
  disk.open = async (path, mode): Promise<DiskFile> => {
    const file = await openFile(path, mode);
    const read = file.read.bind(file);
    file.read = async (into, position) => {
      const length = await read(into, position);
      if (path.startsWith('journal/')) bytes += length;
      return length;
    };
    return file;
  };
  return () => bytes;
}

function journalBytes(disk: SimDisk): number {
  const lengths = disk.device.files.map(({ path, length }) => (path.startsWith('journal/') ? length : 0));
  return lengths.reduce((sum, length) => sum + length, 0);
}

t.test('a start reads an intact journal once, with writes of any size', async (t) => {
  for (const fsync of ['always', 'never'] as const) {
    const disk = newDisk();
    const options = { fsync, segmentBytes: 8_000_000 };
    const storage = await open(disk, options);
    const texts: string[] = [];
    for (const bytes of [10, 3_000_000, 0, 700_000, 700_000, 2_500_000, 2_500_000, 1, 40]) {
      const added = entry(texts.length + 1, 1, new Uint8Array(bytes).fill(97));
      await written(storage, { entries: [added] });
      texts.push(textOf(added));
    }
    const clone = disk.crashClone(1);
    const bytesRead = countReads(clone);
    const again = await open(clone, options);
    t.equal(bytesRead(), journalBytes(clone), fsync);
    t.ok(String(await contents(again)) === String(texts), 'every entry is there');
  }
});

t.test('a start reads a journal once when a crash has torn its last write', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, { segmentBytes: 1000 });
  for (let index = 1; index <= 40; index += 2) await written(storage, { entries: entries(index, index + 1, 1) });
  const clone = disk.crashClone(1);
  const path = `journal/${(await clone.list('journal')).toSorted().at(-1)}`;
  const file = await clone.open(path, 'update');
  await file.truncate(Buffer.from(clone.device.contentOf(path)).lastIndexOf('payload of 40'));
  await file.close();
  const size = journalBytes(clone);
  const bytesRead = countReads(clone);
  const again = await open(clone, { segmentBytes: 1000 });
  t.equal(again.recovered.lastIndex, 38);
  t.equal(bytesRead(), size);
});

t.test('a start reads a damaged journal once before it refuses it', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, { segmentBytes: 1000 });
  for (let index = 1; index <= 40; index += 2) await written(storage, { entries: entries(index, index + 1, 1) });
  disk.device.rot('journal/0000000000000001-00000001.log', 300);
  const bytesRead = countReads(disk);
  await t.rejects(open(disk), { name: 'CorruptionError' });
  t.equal(bytesRead(), journalBytes(disk));
});
