import { encodeText } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import type { SimDisk } from '@lockstep/testkit';
import t from 'tap';

import { SurveyedRecordReader, rewriteSegments, surveyData } from '../../src/offline/index.ts';
import type { Survey } from '../../src/offline/index.ts';
import {
  chunksOf,
  contents,
  entries,
  newDisk,
  open,
  someIdentity,
  written,
  noLiveRecords,
} from '../driver/storage/harness.ts';

const vote = { term: 1, votedFor: 'a' as never, standing: 'voter' } as const;
const small = { segmentBytes: 900, retainBytes: 0 };

/** Stores entries 1 to 33 in several segments, some of them replaced, with a snapshot at 22. */
async function someData(): Promise<SimDisk> {
  const disk = newDisk();
  const storage = await open(disk, small);
  await written(storage, { hardState: vote, entries: entries(1, 20, 1) });
  for (let i = 21; i <= 30; i++) await written(storage, { hardState: { ...vote, term: 2 }, entries: entries(i, i, 2) });
  await storage.writeIdentity(someIdentity);
  await storage.saveSnapshot(22, 2, chunksOf('the', 'state'), noLiveRecords);
  await written(storage, { hardState: { ...vote, term: 3 }, entries: entries(28, 33, 3) });
  return disk;
}

function survey(disk: SimDisk): Promise<Survey> {
  return surveyData(disk, () => {});
}

async function filesOf(disk: SimDisk): Promise<string[]> {
  const files = ['identity.json', 'hard-state'];
  for (const directory of ['journal', 'snapshot']) {
    for (const name of await disk.list(directory)) files.push(`${directory}/${name}`);
  }
  return files;
}

/** The surveyed log, in the format of `contents`. */
async function logOf(disk: SimDisk, found: Survey): Promise<string[]> {
  const reader = new SurveyedRecordReader(disk, found);
  const texts: string[] = [];
  for (let index = found.log.firstIndex; index <= found.log.lastIndex; index++) {
    const row = found.log.row(index);
    if (row === null) continue;
    const { term, record } = await reader.read(row);
    texts.push(`${index}/${term} ${new TextDecoder().decode(record.subarray(32))}`);
  }
  await reader.close();
  return texts;
}

t.test('a survey of intact data finds the same content as the storage', async (t) => {
  const disk = await someData();
  const found = await survey(disk);
  t.same(found.damages, []);
  t.match(found, { identity: someIdentity, hardState: { term: 3 }, snapshot: { index: 22, term: 2, intact: true } });
  t.same(await logOf(disk, found), await contents(await open(disk.crashClone(0), small), 23));
});

t.test('damage to the first record of the journal names its entry', async (t) => {
  const disk = newDisk();
  const storage = await open(disk, small);
  for (let i = 1; i <= 3; i++) await written(storage, { hardState: vote, entries: entries(i, i, 1) });
  await storage.writeIdentity(someIdentity);
  const { paths, records } = await survey(disk);
  disk.device.rot(paths[0]!, records.offset(0) + records.length(0) - 1, 1);
  t.match((await survey(disk)).damages, [{ kind: 'record', entries: { from: 1, to: 1 } }]);
});

t.test('without an intact snapshot, the surveyed log begins at its first segment', async (t) => {
  const disk = await someData();
  const [snapshot] = await disk.list('snapshot');
  const [oldest] = (await disk.list('journal')).toSorted();
  const firstIndex = Number(oldest!.slice(0, 16));
  t.ok(firstIndex > 1 && firstIndex <= 22, `entry ${firstIndex}`);
  disk.device.rot(`snapshot/${snapshot}`, 70);
  t.equal((await survey(disk)).log.firstIndex, firstIndex);
  await disk.remove(`snapshot/${snapshot}`);
  const { log, damages } = await survey(disk);
  t.equal(log.firstIndex, firstIndex);
  t.match(damages, [
    { kind: 'missing', detail: `entries 1 to ${firstIndex - 1} are in no file, and there is no snapshot of them` },
  ]);
});

t.test('a survey detects every flipped bit and names the file', async (t) => {
  const disk = await someData();
  const random = new SimRandom('bits');
  let flips = 0;
  for (const path of await filesOf(disk)) {
    const size = disk.device.contentOf(path).length;
    for (let offset = 0; offset < size; offset += 1 + random.below(3)) {
      // The bytes between the two slots are not used.
      if (path === 'hard-state' && offset >= 512 && offset < 4096) continue;
      const clone = disk.crashClone(1);
      clone.device.rot(path, offset, 1 << random.below(8));
      const { damages } = await survey(clone);
      flips++;
      if (damages.some(({ file }) => file === path)) continue;
      t.fail(`${path} at ${offset}: ${JSON.stringify(damages)}`);
      return;
    }
  }
  t.ok(flips > 1400, `${flips} bits`);
});

t.test('a rewritten segment can be opened, and lacks only the reported entries', async (t) => {
  const disk = await someData();
  const whole = await contents(await open(disk.crashClone(0), small), 23);
  const random = new SimRandom('rewrite');
  const journal = (await filesOf(disk)).filter((path) => path.startsWith('journal/'));
  for (let round = 0; round < 400; round++) {
    const clone = disk.crashClone(1);
    for (let flips = 1 + random.below(3); flips > 0; flips--) {
      const path = journal[random.below(journal.length)]!;
      clone.device.rot(path, random.below(clone.device.contentOf(path).length), 1 << random.below(8));
    }
    const found = await survey(clone);
    const left = await logOf(clone, found);
    await rewriteSegments(clone, found, new Map(), encodeText('lost'), async () => {});
    const after = await contents(await open(clone, small), 23);
    const kept = after.filter((text) => !text.endsWith(' lost'));
    const holes = [...found.log.holes()].reduce((sum, { from, to }) => sum + to - from + 1, 0);
    t.strictSame(kept, left, `round ${round}`);
    t.strictSame(
      left.filter((text) => !whole.includes(text)),
      [],
      `no entry is invented ${JSON.stringify(found.damages)}`,
    );
    t.ok(whole.length - left.length <= holes + found.damages.filter(({ kind }) => kind === 'record').length * 6);
    if (!t.passing()) return;
  }
});

t.test(
  'a survey identifies a damaged entry between intact ones, and does not report replaced entries as lost',
  async (t) => {
    const disk = await someData();
    const { paths, records } = await survey(disk);
    const named: unknown[] = [];
    for (let row = 1; row < records.count - 1; row++) {
      const clone = disk.crashClone(1);
      clone.device.rot(paths[records.file(row)]!, records.offset(row) + 33);
      const [damage, ...more] = (await survey(clone)).damages;
      t.same(more, []);
      t.match(damage, { kind: 'record', offset: records.offset(row) });
      if (damage?.entries !== null) named.push(damage?.entries);
    }
    // The first versions of entries 28 to 30 were replaced. The first version of 28 cannot be distinguished from a lost
    // 28.
    t.ok(named.length >= records.count - 2 - 4, `${named.length} of ${records.count - 2}`);
  },
);
