import { isShortRun, SimDisk, SimRandom } from '@lockstep/testkit';
import type { SimDevice } from '@lockstep/testkit';
import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { makeConfigurationEntry, openStorage } from '../../../src/driver/storage/index.ts';
import { CorruptionError } from '../../../src/driver/storage-types.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import { configurationOf } from '../../../src/node/index.ts';
import {
  addRecords,
  chunksOf,
  contents,
  entries,
  entry,
  ManualClock,
  hasRecord,
  newDisk,
  open,
  someIdentity,
  written,
  noLiveRecords,
} from './harness.ts';

/*
 * One of several members truncates its log at damage and fetches the rest from the others. It abstains from before the
 * truncation on, because it may have acknowledged the lost entries.
 */
const member = { refusesDamage: false, segmentBytes: 1000, retainBytes: 0 } as const;
const vote = { term: 7, votedFor: 'a' as never, standing: 'voter' } as const;

/** Stores 30 entries of term 1, each in its own write, in segments of nine. */
async function writeThirtyEntries(disk: SimDisk): Promise<Storage> {
  const storage = await open(disk, member);
  await written(storage, { hardState: { ...vote, term: 6 } });
  await written(storage, { hardState: vote });
  for (let i = 1; i <= 30; i++) await written(storage, { entries: [entry(i, 1)] });
  await storage.writeIdentity(someIdentity);
  return storage;
}

async function segmentsOf(disk: SimDisk): Promise<string[]> {
  return (await disk.list('journal')).toSorted().map((name) => `journal/${name}`);
}

async function overwrite(disk: SimDisk, path: string, offset: number, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'update');
  await file.write([bytes], offset);
  await file.sync();
  await file.close();
}

t.test('a member truncates its log at the first damage, and abstains', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  const segments = await segmentsOf(disk);
  t.equal(segments.length, 4);
  // The fourth write of the second segment.
  disk.device.rot(segments[1]!, 64 + 3 * 96 + 40);
  const storage = await open(disk, member);
  t.match(storage.recovered, { firstIndex: 1, lastIndex: 12, hardState: { ...vote, standing: 'abstaining' } });
  t.match(storage.damages, [
    { file: segments[1], offset: 64 + 3 * 96 + 32, detail: `a record's checksum does not match its bytes` },
  ]);
  t.same(await segmentsOf(disk), segments.slice(0, 2));
  await written(storage, { entries: [entry(13, 7)] });
  const again = await open(disk.crashClone(0), member);
  t.same((await contents(again)).slice(-2), ['12/1 payload of 12', '13/7 payload of 13']);
  t.same(again.damages, []);
  t.equal(again.recovered.hardState.standing, 'abstaining');
});

t.test('a member keeps copies of truncated files until it has a vote again', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  const segments = await segmentsOf(disk);
  disk.device.rot(segments[1]!, 64 + 3 * 96 + 40);
  const before = segments.slice(1).map((path) => disk.device.contentOf(path));
  await (await open(disk, member)).close();
  // More damage does not replace the first copies.
  disk.device.rot(segments[1]!, 64 + 40);
  const storage = await open(disk, member);
  const copies = segments.slice(1).map((path) => path.replace('journal', 'damaged'));
  t.same(
    copies.map((path) => disk.device.contentOf(path)),
    before,
  );
  await written(storage, { hardState: vote });
  await storage.close();
  await open(disk, member);
  t.same(await disk.list('damaged'), []);
});

t.test('a segment with a damaged header is removed with all later entries', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  const segments = await segmentsOf(disk);
  for (const [i, lastIndex] of [
    [2, 18],
    [0, 0],
  ] as const) {
    const clone = disk.crashClone(1);
    clone.device.rot(segments[i]!, 30);
    const storage = await open(clone, member);
    t.match(storage.recovered, { lastIndex, hardState: { standing: 'abstaining' } });
    await written(storage, { entries: [entry(lastIndex + 1, 7)] });
    t.equal((await open(clone.crashClone(0), member)).recovered.lastIndex, lastIndex + 1);
  }
});

t.test('a member without a segment or its hard state abstains', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  const segments = await segmentsOf(disk);
  const openWithout = async (...paths: string[]): Promise<Storage> => {
    const clone = disk.crashClone(1);
    for (const path of paths) await clone.remove(path);
    return open(clone, member);
  };
  const abstaining = { standing: 'abstaining' };
  t.match((await openWithout(segments[0]!)).recovered, { lastIndex: 0, firstIndex: 1, hardState: abstaining });
  t.match((await openWithout(segments[1]!)).recovered, { lastIndex: 9, hardState: abstaining });
  const withoutNewest = await openWithout(segments[3]!);
  t.match(withoutNewest.recovered, { lastIndex: 27, hardState: abstaining });
  t.match(withoutNewest.damages, [{ file: 'journal', detail: 'its newest file, number 4, is missing' }]);
  t.match((await openWithout(...segments)).recovered, { lastIndex: 0, hardState: abstaining });
  t.match(
    (await openWithout('hard-state')).recovered,
    { lastIndex: 30, hardState: { term: 1, votedFor: null, standing: 'abstaining' } },
    'the member may have voted in a term that it has forgotten',
  );
});

t.test('a member abstains if its log was cut off before the snapshot', async (t) => {
  const disk = newDisk();
  const storage = await writeThirtyEntries(disk);
  await storage.saveSnapshot(30, 1, chunksOf('state'), noLiveRecords);
  await storage.close();
  const path = (await segmentsOf(disk)).at(-1)!;
  for (const [cut, standing] of [
    [0, 'voter'],
    [150, 'abstaining'],
  ] as const) {
    const clone = disk.crashClone(1);
    const file = await clone.open(path, 'update');
    await file.truncate((await file.size()) - cut);
    await file.close();
    t.match((await open(clone, member)).recovered, { lastIndex: 30, hardState: { standing } });
  }
});

t.test('the length of the journal is known after a clean stop', async (t) => {
  const disk = newDisk();
  await (await writeThirtyEntries(disk)).close();
  const path = (await segmentsOf(disk)).at(-1)!;
  const size = disk.device.contentOf(path)!.length;
  // The end of each write of the last segment: what comes before looks intact.
  for (const end of [64, 160, 256, 352]) {
    for (const zeros of [0, size - end]) {
      const clone = disk.crashClone(1);
      const file = await clone.open(path, 'update');
      await file.truncate(end);
      if (zeros > 0) await file.write([new Uint8Array(zeros)], end);
      await file.close();
      const damage = {
        file: path,
        offset: end,
        detail: `intact data ends here, but the file had ${size} bytes when the node stopped`,
      };
      await t.rejects(
        open(clone.crashClone(1), { ...member, refusesDamage: true }),
        new CorruptionError(path, end, damage.detail),
      );
      const storage = await open(clone, member);
      t.match([storage.recovered.hardState.standing, storage.damages], ['abstaining', [damage]]);
      await storage.close();
      t.same((await open(clone, member)).damages, [], 'the next start knows what this one has left');
    }
  }
  const storage = await open(disk, member);
  await written(storage, { entries: [entry(28, 7)] });
  const crashed = await open(disk.crashClone(1), member);
  t.match([crashed.damages, crashed.recovered.lastIndex], [{ length: 0 }, 28], 'a running node may replace entries');
});

t.test('an unreadable segment counts as damaged', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  const segments = await segmentsOf(disk);
  // The start reads the file three times: as an intact journal, for its formats, and for the replay.
  disk.device.fail({ operation: 'size', path: segments[2]!, times: 3 });
  const storage = await open(disk, member);
  t.match(storage.recovered, { lastIndex: 18, hardState: { standing: 'abstaining' } });
  t.match(storage.damages, [{ file: segments[2], detail: 'the disk cannot read it' }]);
});

t.test('a member with a damaged snapshot discards it with the log after it', async (t) => {
  const disk = newDisk();
  const storage = await writeThirtyEntries(disk);
  await storage.saveSnapshot(20, 1, chunksOf('the', 'state'), noLiveRecords);
  await addRecords(storage, entries(3, 3, 1));
  const [name] = await disk.list('snapshot');
  // The damage is in the middle, so both ends are intact.
  disk.device.rot(`snapshot/${name}`, 32 + 16 + 1);
  const again = await open(disk, member);
  t.equal(again.snapshot, null);
  t.match(again.recovered, { snapshotIndex: 0, firstIndex: 1, lastIndex: 0, hardState: { standing: 'abstaining' } });
  t.equal(hasRecord(again, 3, 0), true, 'records that are known to be committed stay');
  t.same((await open(disk.crashClone(0), member)).damages, []);
});

t.test('an unreadable snapshot counts as damaged', async (t) => {
  const disk = newDisk();
  const storage = await writeThirtyEntries(disk);
  await storage.saveSnapshot(20, 1, chunksOf('the', 'state'), noLiveRecords);
  disk.device.fail({ operation: 'read', path: 'snapshot/', times: 10 });
  const again = await open(disk, member);
  t.equal(again.snapshot, null);
  t.match(again.damages, [{ detail: 'the disk cannot read it' }]);
  t.equal(again.recovered.hardState.standing, 'abstaining');
});

t.test('after any flipped bit, a member has a part of its log, and abstains if entries are lost', async (t) => {
  const random = new SimRandom('bits');
  const disk = newDisk();
  const storage = await writeThirtyEntries(disk);
  await storage.saveSnapshot(12, 1, chunksOf('the', 'state'), noLiveRecords);
  const truth = await contents(storage, storage.recovered.firstIndex + 9);
  const files = ['hard-state', ...(await segmentsOf(disk)), `snapshot/${(await disk.list('snapshot'))[0]}`];
  const counts = { whole: 0, less: 0 };
  for (const path of files) {
    const size = disk.device.contentOf(path).length;
    for (let offset = 0; offset < size; offset += 1 + random.below(24)) {
      const clone = disk.crashClone(1);
      clone.device.rot(path, offset, 1 << random.below(8));
      const found = await open(clone, member).catch((error: unknown) => error as Error);
      if (found instanceof Error) {
        t.fail(`${path} at ${offset}: ${found.stack}`);
        return;
      }
      const log = await contents(found, 13);
      const { snapshotIndex, lastIndex, hardState } = found.recovered;
      const isPrefix = log.every((text) => truth.includes(text));
      const whole = snapshotIndex === 12 && lastIndex === 30 && path !== 'hard-state';
      if (whole) counts.whole++;
      else counts.less++;
      const rightly =
        whole || hardState.standing === 'abstaining' || (path === 'hard-state' && found.damages.length === 0);
      if (isPrefix && rightly) continue;
      t.fail(`${path} at ${offset}: ${JSON.stringify(found.recovered)}`);
      return;
    }
  }
  t.ok(counts.less > 80, JSON.stringify(counts));
});

/** Damages a segment, and crashes at some step of the next start. */
async function crashDuringTruncation(seed: number): Promise<string | null> {
  const random = new SimRandom(seed);
  const disk = newDisk(seed);
  const storage = await writeThirtyEntries(disk);
  if (random.chance(0.5)) await storage.saveSnapshot(random.pick([5, 20]), 1, chunksOf('state'), noLiveRecords);
  const segments = await segmentsOf(disk);
  const path = random.pick(segments);
  await overwrite(disk, path, random.below(disk.device.contentOf(path).length - 4), new Uint8Array([1, 2, 3, 4]));
  const expected = await open(disk.crashClone(1), member);
  let operations = 0;
  const crashAt = 1 + random.below(80);
  const device = disk.device.crashClone(1);
  const crashed = new Promise<SimDevice>((resolve) => {
    const crashingDisk = new SimDisk(device, (_operation, run) => {
      queueMicrotask(() => {
        operations++;
        if (operations < crashAt) run();
        if (operations === crashAt) resolve(device.crashClone());
      });
    });
    void open(crashingDisk, member).then(() => resolve(device.crashClone()));
  });
  const found = await open(new SimDisk(await crashed), member);
  const { recovered } = found;
  if (recovered.lastIndex !== expected.recovered.lastIndex) return `${JSON.stringify(recovered)} at ${crashAt}`;
  const { standing } = expected.recovered.hardState;
  return recovered.hardState.standing === standing
    ? null
    : `${JSON.stringify(recovered)} at ${crashAt}, not ${standing}`;
}

t.test('a crash during the truncation of a damaged log does not change the result', async (t) => {
  for (let seed = 1; seed <= (isShortRun ? 25 : 120); seed++) {
    const complaint = await crashDuringTruncation(seed).catch((error: Error) => error.stack ?? error.message);
    if (complaint === null) continue;
    t.fail(`seed ${seed}: ${complaint}`);
    return;
  }
  t.pass('every crash');
});

t.test('a single member does not start with a damaged journal', async (t) => {
  const disk = newDisk();
  await writeThirtyEntries(disk);
  disk.device.rot((await segmentsOf(disk))[1]!, 64 + 3 * 96 + 40);
  await t.rejects(open(disk, { ...member, refusesDamage: true }), CorruptionError);
  t.equal((await segmentsOf(disk)).length, 4, 'no file is changed');
});

t.test('the newest configuration decides whether a node is a single member, or else its identity', async (t) => {
  const a = 'a' as NodeId;
  const others = ['a', 'b'] as NodeId[];
  const found = async (founders: NodeId[], later: NodeId[] | null): Promise<string> => {
    const disk = newDisk();
    const storage = await open(disk, member);
    await storage.writeIdentity({ ...someIdentity, node: a, members: founders });
    await written(storage, { entries: [entry(1, 1)] });
    if (later !== null) {
      await written(storage, { entries: [makeConfigurationEntry(2, 1, { ...configurationOf(later), level: 2 })] });
    }
    for (let i = storage.recovered.lastIndex + (later === null ? 2 : 3); i <= 9; i++) {
      await written(storage, { entries: [entry(i, 1)] });
    }
    const [path] = await segmentsOf(disk);
    disk.device.rot(path!, disk.device.contentOf(path!).length - 40);
    const options = {
      log: silentLogger,
      clock: new ManualClock(),
      segmentBytes: 1000,
      retainBytes: 0,
      fsync: 'always',
    } as const;
    return openStorage({ disk, ...options }).then(
      ({ recovered }) => recovered.hardState.standing,
      (error: Error) => error.name,
    );
  };
  t.equal(await found([a], null), 'CorruptionError');
  t.equal(await found(others, null), 'abstaining');
  t.equal(await found([], null), 'abstaining', 'the node has joined other members');
  t.equal(await found([a], others), 'abstaining', 'another member has joined');
  t.equal(await found(others, [a]), 'CorruptionError', 'the others have left');
});

t.test(
  'the last remaining member does not start with a damaged snapshot, hard state or journal, and keeps the files',
  async (t) => {
    const a = 'a' as NodeId;
    const left = { ...configurationOf([a]), level: 2 };
    const diskOfLastMember = async (configurationIndex: number): Promise<SimDisk> => {
      const disk = newDisk();
      const storage = await open(disk, member);
      await storage.writeIdentity({ ...someIdentity, node: a });
      await written(storage, { hardState: { ...vote, term: 6 } });
      await written(storage, { hardState: vote });
      for (let i = 1; i <= 30; i++) {
        const one = i === configurationIndex ? makeConfigurationEntry(i, 1, left) : entry(i, 1);
        await written(storage, { entries: [one] });
      }
      const configuration = configurationIndex > 20 ? null : { index: configurationIndex, configuration: left };
      await storage.saveSnapshot(20, 1, chunksOf('the', 'state'), noLiveRecords, configuration);
      return disk;
    };
    const startResult = async (disk: SimDisk): Promise<string> => {
      const settings = { segmentBytes: 1000, retainBytes: 0, fsync: 'always' } as const;
      try {
        const storage = await openStorage({ disk, log: silentLogger, clock: new ManualClock(), ...settings });
        // A start also loads the snapshot.
        await storage.snapshots.load(() => {});
        return storage.recovered.hardState.standing;
      } catch (error) {
        return (error as Error).name;
      }
    };
    // The configuration is in the log, or only in the snapshot.
    for (const configurationIndex of [25, 2]) {
      const disk = await diskOfLastMember(configurationIndex);
      t.equal(await startResult(disk.crashClone(1)), 'voter');
      const snapshot = `snapshot/${(await disk.list('snapshot'))[0]}`;
      for (const [path, offset] of [
        [snapshot, disk.device.contentOf(snapshot).length - 50],
        // Chunk 0 contains the configuration, which is no longer in the log.
        [snapshot, 40],
        ['hard-state', 20],
        // The second write, before the entry with the configuration.
        [(await segmentsOf(disk))[0]!, 64 + 96 + 40],
      ] as const) {
        if (path.startsWith('journal') && configurationIndex < 20) continue;
        const clone = disk.crashClone(1);
        clone.device.rot(path, offset);
        const damaged = Buffer.from(clone.device.contentOf(path));
        t.equal(await startResult(clone), 'CorruptionError', `${path}, ${configurationIndex}`);
        t.same(Buffer.from(clone.device.contentOf(path)), damaged, 'the damaged file is unchanged');
      }
    }
  },
);

t.test('a founder that was joined by another member starts with a damaged snapshot, and abstains', async (t) => {
  const a = 'a' as NodeId;
  const joined = { index: 2, configuration: { ...configurationOf([a, 'b' as NodeId]), level: 2 } };
  const disk = newDisk();
  const storage = await open(disk, member);
  await storage.writeIdentity({ ...someIdentity, node: a, members: [a] });
  for (let i = 1; i <= 30; i++) await written(storage, { entries: [entry(i, 1)] });
  await storage.saveSnapshot(20, 1, chunksOf('the', 'state'), noLiveRecords, joined);
  const path = `snapshot/${(await disk.list('snapshot'))[0]}`;
  disk.device.rot(path, disk.device.contentOf(path).length - 34);
  const again = await openStorage({
    disk,
    log: silentLogger,
    clock: new ManualClock(),
    segmentBytes: 1000,
    retainBytes: 0,
    fsync: 'always',
  });
  t.equal(again.snapshot, null);
  t.equal(again.recovered.hardState.standing, 'abstaining');
});

t.test('the identity determines the members if the entry with the configuration is damaged', async (t) => {
  const a = 'a' as NodeId;
  const disk = newDisk();
  const storage = await open(disk, member);
  await storage.writeIdentity({ ...someIdentity, node: a });
  for (let i = 1; i <= 6; i++) await written(storage, { entries: [entry(i, 1)] });
  const left = { index: 7, configuration: { ...configurationOf([a]), level: 2 } };
  await written(storage, { entries: [makeConfigurationEntry(7, 1, left.configuration)] });
  await storage.updateIdentityMembers(left);
  t.match(storage.identity, { members: [a], membersAt: 7 });
  await written(storage, { entries: [entry(8, 1)] });
  const [path] = await segmentsOf(disk);
  disk.device.rot(path!, 64 + 6 * 96 + 40);
  const options = { log: silentLogger, clock: new ManualClock(), segmentBytes: 1000, fsync: 'always' } as const;
  await t.rejects(openStorage({ disk, ...options }), CorruptionError);
});

t.test('a configuration in the log takes precedence over an older identity', async (t) => {
  const a = 'a' as NodeId;
  const disk = newDisk();
  const storage = await open(disk, member);
  await storage.writeIdentity({ ...someIdentity, node: a });
  const alone = { ...configurationOf([a]), level: 2 };
  await written(storage, { entries: [makeConfigurationEntry(1, 1, alone)] });
  await storage.updateIdentityMembers({ index: 1, configuration: alone });
  await written(storage, { entries: [makeConfigurationEntry(2, 1, { ...alone, learners: ['b' as NodeId] })] });
  for (let i = 3; i <= 6; i++) await written(storage, { entries: [entry(i, 1)] });
  const [path] = await segmentsOf(disk);
  disk.device.rot(path!, disk.device.contentOf(path!).length - 100);
  const options = { log: silentLogger, clock: new ManualClock(), segmentBytes: 1000, fsync: 'always' } as const;
  t.equal((await openStorage({ disk, ...options })).recovered.hardState.standing, 'abstaining');
});
