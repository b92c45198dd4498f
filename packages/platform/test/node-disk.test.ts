/** Other systems and file systems, imitated by the answers and errors that they give. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
// oxlint-disable-next-line import/no-nodejs-modules -- one turn of the event loop is not a sleep
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import t from 'tap';
import type { Test } from 'tap';

import { NodeDisk } from '../src/node-disk.ts';

function imitate(t: Test, functions: Readonly<Record<string, unknown>>): void {
  const before = { ...fs.promises };
  Object.assign(fs.promises, functions);
  syncBuiltinESMExports();
  t.teardown(() => {
    Object.assign(fs.promises, before);
    syncBuiltinESMExports();
  });
}

const failWith = (code: string) => (): Promise<never> => Promise.reject(Object.assign(new Error(code), { code }));

function failDirectorySyncs(t: Test, code: string): void {
  const { open } = fs.promises;
  const openFailing: typeof open = async (...args) => {
    const handle = await open(...args);
    if ((await handle.stat()).isDirectory()) handle.sync = failWith(code);
    return handle;
  };
  imitate(t, { open: openFailing });
}

t.test('a system that cannot sync directories reports no error', async (t) => {
  failDirectorySyncs(t, 'EPERM');
  await t.resolves(new NodeDisk(t.testdir({})).syncDirectory('.'));
});

t.test('a sync of a directory that fails is an error', async (t) => {
  failDirectorySyncs(t, 'EIO');
  await t.rejects(new NodeDisk(t.testdir({})).syncDirectory('.'), { code: 'EIO' });
});

for (const platform of ['linux', 'darwin', 'win32']) {
  t.test(`only Linux syncs as part of a write: ${platform}`, async (t) => {
    const disk = new NodeDisk(t.testdir({}));
    t.intercept(process, 'platform', { value: platform });
    const file = await disk.open('f', 'create');
    t.equal(file.writeSynced !== undefined, platform === 'linux');
    await file.close();
  });
}

const unknown = { totalBytes: Infinity, freeBytes: Infinity };
const blocks = { blocks: 100, bfree: 50, bavail: 50 };

for (const [name, statfs, expected] of [
  ['no blocks', async () => ({ frsize: 512, blocks: 0, bfree: 0, bavail: 0 }), unknown],
  ['nothing', failWith('ENOSYS'), unknown],
  ['no free blocks', async () => ({ frsize: 10, blocks: 9, bfree: 0, bavail: 0 }), { totalBytes: 90, freeBytes: 0 }],
  ['two sizes of blocks', async () => ({ ...blocks, bsize: 1000, frsize: 10 }), { totalBytes: 1000, freeBytes: 500 }],
] as const) {
  t.test(`the space of a file system that reports ${name}`, async (t) => {
    imitate(t, { statfs });
    t.same(await new NodeDisk(t.testdir({})).space(), expected);
  });
}

t.test('a file that its user has dropped is closed, and not by the garbage collector', async (t) => {
  const { open } = fs.promises;
  let state = 'open';
  const collected = new FinalizationRegistry(() => (state = state === 'open' ? 'collected' : state));
  const openWatched: typeof open = async (...args) => {
    const handle = await open(...args);
    const close = handle.close.bind(handle);
    handle.close = () => close().then(() => void (state = 'closed'));
    collected.register(handle, null);
    return handle;
  };
  imitate(t, { open: openWatched });
  await new NodeDisk(t.testdir()).open('dropped', 'create').then(() => {});
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const isOpen = (): boolean => state === 'open';
  while (isOpen()) await setImmediate(collect());
  t.equal(state, 'closed');
});
