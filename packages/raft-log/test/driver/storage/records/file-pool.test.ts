import { SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { FilePool } from '../../../../src/driver/storage/records/file-pool.ts';

/** A disk that holds back reads until the test calls `go`, and counts how many files are opened and closed. */
async function heldDisk(
  names: readonly string[],
): Promise<{ disk: SimDisk; opened: () => number; closed: () => number; go: (count?: number) => void }> {
  const device = new SimDevice(new SimRandom(1));
  const making = new SimDisk(device);
  for (const name of names) {
    const file = await making.open(name, 'create');
    await file.write([new TextEncoder().encode(name)], 0);
    await file.close();
  }
  let held: (() => void)[] | null = [];
  const counts = { open: 0, close: 0 };
  const disk = new SimDisk(device, (operation, run) => {
    if (operation === 'open' || operation === 'close') counts[operation]++;
    if (held === null || operation !== 'read') queueMicrotask(run);
    else held.push(run);
  });
  /** Runs the oldest pending reads. Without a count, it runs all, and no later read is held back. */
  const go = (count?: number): void => {
    for (const run of held?.splice(0, count ?? held.length) ?? []) run();
    if (count === undefined) held = null;
  };
  return { disk, opened: () => counts.open, closed: () => counts.close, go };
}

async function read(pool: FilePool, path: string): Promise<string> {
  const bytes = new Uint8Array(10);
  return new TextDecoder().decode(bytes.subarray(0, await pool.read(path, bytes, 0)));
}

t.test('the pool keeps a limited number of files open, and closes the least recently used one first', async (t) => {
  const { disk, opened, closed, go } = await heldDisk(['a', 'b', 'c']);
  go();
  const pool = new FilePool(disk, 2);
  for (const path of ['a', 'b', 'a', 'b']) t.equal(await read(pool, path), path);
  t.equal(opened(), 2);
  t.equal(await read(pool, 'c'), 'c');
  t.equal(closed(), 1);
  await read(pool, 'b');
  t.equal(opened(), 3, 'b is still open');
  await read(pool, 'a');
  t.equal(opened(), 4, 'a was closed');
  await pool.close();
  t.equal(closed(), 4);
});

t.test('a file is not closed during a read, even if it is removed from the pool', async (t) => {
  const { disk, closed, go } = await heldDisk(['a', 'b', 'c']);
  const pool = new FilePool(disk, 1);
  const reads = ['a', 'b', 'c', 'a'].map((path) => read(pool, path));
  for (let i = 0; i < 10; i++) await Promise.resolve();
  const closing = pool.closeFile('a');
  for (let i = 0; i < 10; i++) await Promise.resolve();
  t.equal(closed(), 0);
  go();
  t.same(await Promise.all(reads), ['a', 'b', 'c', 'a']);
  await closing;
  await disk.remove('a');
  await t.rejects(read(pool, 'a'), { code: 'ENOENT' }, 'the next read does not find the file');
  await pool.close();
  t.equal(closed(), 3);
});

t.test('the next read tries again to open a file after an error', async (t) => {
  const { disk, go } = await heldDisk(['a']);
  go();
  disk.device.fail({ operation: 'open' });
  const pool = new FilePool(disk, 2);
  await t.rejects(read(pool, 'a'), { code: 'EIO' });
  t.equal(await read(pool, 'a'), 'a');
  await pool.close();
});

t.test('reads that end while others continue close each file once', async (t) => {
  const { disk, opened, closed, go } = await heldDisk(Array.from('abcdefg'));
  const pool = new FilePool(disk, 2);
  const runCallbacks = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) await Promise.resolve();
  };
  const idle = ['a', 'b'].map((path) => read(pool, path));
  await runCallbacks();
  go(2);
  t.same(await Promise.all(idle), ['a', 'b']);
  const reads = Array.from('cdefg', (path) => read(pool, path));
  await runCallbacks();
  go(2);
  await runCallbacks();
  go();
  // A second close is an error, and would be taken for damage to the file that was read.
  t.same(await Promise.all(reads), Array.from('cdefg'));
  t.equal(closed(), 5);
  await pool.close();
  t.equal(closed(), opened());
});
