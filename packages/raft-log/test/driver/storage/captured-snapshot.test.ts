import { SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { LiveSet } from '../../../src/driver/live-set.ts';
import { chunksOf, entries, entry, open, snapshotText, textOf, written } from './harness.ts';

type Fsync = 'always' | 'never';

const optionsWith = (fsync: Fsync): { fsync: Fsync; segmentBytes: number; retainBytes: number } => ({
  fsync,
  segmentBytes: 1000,
  retainBytes: 0,
});
const earlier = 5;
const last = 40;
const retained = [2, 17, last];

/** Crash clones of the disk after each operation, from the capture of the state on. */
async function crashClones(fsync: Fsync): Promise<{ readonly at: string; readonly device: SimDevice }[]> {
  const device = new SimDevice(new SimRandom('captured'));
  const found: { at: string; device: SimDevice }[] = [];
  let isCaptured = false;
  const disk = new SimDisk(device, (operation, run) => {
    queueMicrotask(() => {
      run();
      const at = `${operation} ${found.length}`;
      if (isCaptured) for (const share of [0, 0.5, 1]) found.push({ at, device: device.crashClone(share) });
    });
  });
  const storage = await open(disk, optionsWith(fsync));
  await written(storage, { entries: entries(1, earlier, 1) });
  isCaptured = true;
  // One write is in progress, others are queued, and the state of the last entry is captured before any of them is on
  // disk.
  const writes = [written(storage, { entries: entries(earlier + 1, 20, 1) })];
  await Promise.resolve();
  for (let index = 21; index <= last; index++) writes.push(written(storage, { entries: [entry(index, 1)] }));
  const live = new LiveSet();
  for (const position of retained) live.retain(position);
  await Promise.all([storage.saveSnapshot(last, 1, chunksOf('the', 'state'), live), ...writes]);
  return found;
}

for (const fsync of ['always', 'never'] as const) {
  t.test(`a snapshot is never durable before the journal entries that it contains, fsync: ${fsync}`, async (t) => {
    const found = { before: 0, after: 0 };
    for (const { at, device } of await crashClones(fsync)) {
      const storage = await open(new SimDisk(device), optionsWith(fsync));
      const { snapshotIndex, lastIndex } = storage.recovered;
      if (snapshotIndex === 0) {
        found.before += 1;
        if (fsync === 'always' && lastIndex < earlier)
          t.fail(`${at}: acknowledged entries are lost, the log ends at ${lastIndex}`);
        continue;
      }
      found.after += 1;
      const records = await storage.reader.read(retained);
      const texts = records.map((read) => (typeof read === 'object' && 'record' in read ? textOf(read) : 'lost'));
      t.same([snapshotIndex, lastIndex, await snapshotText(storage)], [last, last, 'the|state'], at);
      t.same(
        texts,
        retained.map((position) => textOf(entry(position, 1))),
        at,
      );
    }
    t.ok(found.before > 20 && found.after > 5, JSON.stringify(found));
  });
}
