import { patternBytes, SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

const sectorSize = 512;
const cloneCount = 200;

function newDisk(seed: string): SimDisk {
  return new SimDisk(new SimDevice(new SimRandom(seed)));
}

async function createSynced(disk: SimDisk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'create');
  await file.write([bytes], 0);
  await file.sync();
  await file.close();
  await disk.syncDirectory(path.split('/').slice(0, -1).join('/'));
}

function contentOf(disk: SimDisk, path: string): string | null {
  try {
    return Buffer.from(disk.device.contentOf(path)).toString('hex');
  } catch {
    return null;
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/** The different contents of the file after many crashes; null: it does not exist. */
function contentsAfterCrash(disk: SimDisk, path: string): Set<string | null> {
  const found = new Set<string | null>();
  for (let i = 0; i < cloneCount; i++) found.add(contentOf(disk.crashClone(), path));
  return found;
}

t.test('synced files survive every crash unchanged', async (t) => {
  const disk = newDisk('synced');
  await createSynced(disk, 'f', patternBytes(5000));
  t.same([...contentsAfterCrash(disk, 'f')], [hex(patternBytes(5000))]);
});

/** Counts the sectors that are as in `old` (with zeros after its end) and as in `wanted`. All others fail the test. */
function countSectors(
  t: Test,
  found: Uint8Array,
  old: Uint8Array,
  wanted: Uint8Array,
): { kept: number; written: number } {
  let [kept, written] = [0, 0];
  for (let at = 0; at < found.length; at += sectorSize) {
    const sector = hex(found.subarray(at, at + sectorSize));
    const before = new Uint8Array(sector.length / 2);
    before.set(old.subarray(at, at + before.length));
    if (sector === hex(wanted.subarray(at, at + before.length))) written++;
    else if (sector === hex(before)) kept++;
    else t.fail(`the sector at ${at} is neither old nor new`);
  }
  return { kept, written };
}

t.test('a crash keeps or loses each unsynced sector, in any combination', async (t) => {
  const disk = newDisk('torn');
  const old = patternBytes(4 * sectorSize, 1);
  const wanted = patternBytes(20 * sectorSize, 2);
  await createSynced(disk, 'f', old);
  const file = await disk.open('f', 'update');
  await file.write([wanted], 0);
  let [none, all, torn, shorter] = [0, 0, 0, 0];
  for (let i = 0; i < cloneCount; i++) {
    const found = disk.crashClone().device.contentOf('f');
    const { kept, written } = countSectors(t, found, old, wanted);
    if (written === 0) none++;
    else if (written === 20) all++;
    else if (kept > 0) torn++;
    if (found.length > old.length && found.length < wanted.length) shorter++;
  }
  t.ok(none > 20 && all > 20 && torn > 50 && shorter > 0, `none ${none} all ${all} torn ${torn} shorter ${shorter}`);
  t.equal(contentOf(disk, 'f'), hex(wanted), 'the original disk is unchanged');
  t.equal(contentOf(disk.crashClone(0), 'f'), hex(old));
  t.equal(contentOf(disk.crashClone(1), 'f'), hex(wanted));
});

t.test('a crash clone is independent of the original disk, and all of its data is durable', async (t) => {
  const disk = newDisk('own');
  await createSynced(disk, 'f', patternBytes(100));
  const file = await disk.open('f', 'update');
  await file.write([patternBytes(100, 1)], 0);
  const clone = disk.crashClone(1);
  t.equal(contentOf(clone.crashClone(0), 'f'), hex(patternBytes(100, 1)));
  const again = await clone.open('f', 'update');
  await again.write([patternBytes(100, 2)], 0);
  t.equal(contentOf(disk, 'f'), hex(patternBytes(100, 1)));
});

t.test('a crash can keep a part of a write in progress', async (t) => {
  const disk = newDisk('flying');
  await createSynced(disk, 'f', new Uint8Array(0));
  const file = await disk.open('f', 'update');
  const writing = file.write([patternBytes(10 * sectorSize, 3)], 0);
  const found = contentsAfterCrash(disk, 'f');
  await writing;
  t.ok(
    found.has('') && found.has(hex(patternBytes(10 * sectorSize, 3))) && found.size > 10,
    `${found.size} different contents`,
  );
});

t.test('a sync makes earlier writes durable, but not a write in progress', async (t) => {
  const disk = newDisk('covers');
  await createSynced(disk, 'f', new Uint8Array(2));
  const [one, other] = [await disk.open('f', 'update'), await disk.open('f', 'update')];
  await one.write([new Uint8Array([1])], 0);
  await Promise.all([other.write([new Uint8Array([1])], 1), one.sync()]);
  t.same(contentsAfterCrash(disk, 'f'), new Set(['0100', '0101']));
});

t.test('a crash can undo a truncation until the file is synced', async (t) => {
  const disk = newDisk('truncate');
  await createSynced(disk, 'f', patternBytes(1000));
  const file = await disk.open('f', 'update');
  await file.truncate(10);
  t.same(contentsAfterCrash(disk, 'f'), new Set([hex(patternBytes(1000)), hex(patternBytes(1000).subarray(0, 10))]));
  await file.sync();
  t.same([...contentsAfterCrash(disk, 'f')], [hex(patternBytes(1000).subarray(0, 10))]);
});

t.test('a crash can delete a new synced file until its directory is synced', async (t) => {
  const disk = newDisk('names');
  await disk.makeDirectory('d');
  await disk.syncDirectory('');
  const file = await disk.open('d/f', 'create');
  await file.write([patternBytes(10)], 0);
  await file.sync();
  t.same(contentsAfterCrash(disk, 'd/f'), new Set([null, hex(patternBytes(10))]));
  await disk.syncDirectory('');
  t.ok(contentsAfterCrash(disk, 'd/f').has(null), 'a sync of the root directory is not sufficient');
  await disk.syncDirectory('d');
  t.notOk(contentsAfterCrash(disk, 'd/f').has(null));
});

t.test('a crash can delete an unsynced directory with the synced files in it', async (t) => {
  const disk = newDisk('directories');
  await disk.makeDirectory('d');
  await createSynced(disk, 'd/f', patternBytes(10));
  t.ok(contentsAfterCrash(disk, 'd/f').has(null));
  await disk.syncDirectory('');
  t.notOk(contentsAfterCrash(disk, 'd/f').has(null));
});

t.test('a crash undoes an unsynced rename completely or not at all', async (t) => {
  const disk = newDisk('rename');
  await createSynced(disk, 'current', patternBytes(10, 1));
  await createSynced(disk, 'next', patternBytes(10, 2));
  await disk.rename('next', 'current');
  const found = new Set<string>();
  for (let i = 0; i < cloneCount; i++) {
    const clone = disk.crashClone();
    found.add(`${contentOf(clone, 'current')} ${contentOf(clone, 'next')}`);
  }
  const before = `${hex(patternBytes(10, 1))} ${hex(patternBytes(10, 2))}`;
  const after = `${hex(patternBytes(10, 2))} null`;
  t.same(found, new Set([before, after]));
  await disk.syncDirectory('');
  t.same(contentsAfterCrash(disk, 'next'), new Set([null]));
});

t.test('a crash can undo the removal of a file until its directory is synced', async (t) => {
  const disk = newDisk('remove');
  await createSynced(disk, 'f', patternBytes(10));
  await disk.remove('f');
  t.same(contentsAfterCrash(disk, 'f'), new Set([null, hex(patternBytes(10))]));
  await disk.syncDirectory('');
  t.same(contentsAfterCrash(disk, 'f'), new Set([null]));
});

t.test('a rename to another directory stays durable when the old directory is synced later', async (t) => {
  const disk = newDisk('across');
  await disk.makeDirectory('one');
  await disk.makeDirectory('two');
  await disk.syncDirectory('');
  const file = await disk.open('one/f', 'create');
  await file.close();
  await disk.rename('one/f', 'two/f');
  await disk.syncDirectory('two');
  await disk.syncDirectory('one');
  t.same([contentsAfterCrash(disk, 'one/f'), contentsAfterCrash(disk, 'two/f')], [new Set([null]), new Set([''])]);
});

t.test('crashes with the same seed lose the same data', async (t) => {
  const run = async (): Promise<string[]> => {
    const disk = newDisk('same');
    const file = await disk.open('f', 'create');
    await file.write([patternBytes(9000)], 0);
    return Array.from({ length: 20 }, () => String(contentOf(disk.crashClone(), 'f')));
  };
  t.same(await run(), await run());
});
