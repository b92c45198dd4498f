import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';

import { DataLockedError, lockDataDirectory } from '../src/data-lock.ts';
import { describeThisProcess, formatHolder } from '../src/lock-holder.ts';
import { NodeDisk } from '../src/node-disk.ts';
import t from 'tap';

// A process id that Linux never assigns (the maximum is 2^22).
const unusedPid = 4_999_999;
const thisProcess = await describeThisProcess();

/** Returns the lock of a process of this machine that has ended. */
function deadLock(unique: string): string {
  return formatHolder({ ...thisProcess, pid: unusedPid, unique, hasFlock: false });
}

t.test('a directory can be locked once, and again after the release', async (t) => {
  const directory = t.testdir();
  const lock = await lockDataDirectory(directory);
  const refusal = await lockDataDirectory(directory).catch((error: unknown) => error);
  t.ok(refusal instanceof DataLockedError);
  t.match(refusal, { path: directory, pid: process.pid, message: `${directory} is in use by process ${process.pid}` });
  t.same(readdirSync(directory), ['lock'], 'a refused lock leaves no file');
  await lock.release();
  await lock.release();
  t.same(readdirSync(directory), []);
  await (await lockDataDirectory(directory)).release();
});

t.test('only one of many simultaneous attempts gets the lock', async (t) => {
  const directory = t.testdir();
  const tries = await Promise.allSettled(Array.from({ length: 20 }, () => lockDataDirectory(directory)));
  t.equal(tries.filter((one) => one.status === 'fulfilled').length, 1);
  t.same(readdirSync(directory), ['lock']);
});

t.test('only one of many simultaneous attempts replaces the lock of a dead process', async (t) => {
  for (let round = 0; round < 10; round++) {
    const directory = t.testdir({ lock: deadLock(String(round)) });
    const tries = await Promise.allSettled(Array.from({ length: 8 }, () => lockDataDirectory(directory)));
    t.equal(tries.filter((one) => one.status === 'fulfilled').length, 1);
    t.match(readFileSync(`${directory}/lock`, 'utf8'), new RegExp(`^${process.pid}\n`));
    t.same(readdirSync(directory), ['lock']);
  }
});

t.test('a process that died while it replaced a dead lock does not block the next one', async (t) => {
  const dead = deadLock('x');
  const right = `lock.${createHash('sha256').update(dead).digest('hex').slice(0, 16)}`;
  const directory = t.testdir({ lock: dead, [right]: deadLock('y') });
  await lockDataDirectory(directory);
  t.same(readdirSync(directory), ['lock']);
});

t.test('a lock is replaced if another process has got the process id of its owner', async (t) => {
  t.match(thisProcess.started, /^\d+$/);
  const started = String(Number(thisProcess.started) - 1);
  const directory = t.testdir({ lock: formatHolder({ ...thisProcess, started, unique: 'x', hasFlock: false }) });
  const lock = await lockDataDirectory(directory);
  await lock.release();
});

t.test('a lock that was damaged by a power failure is replaced', async (t) => {
  for (const content of ['', '\0\0\0\0', 'x\ny\n', '-1\n\n\n']) {
    const directory = t.testdir({ lock: content });
    await (await lockDataDirectory(directory)).release();
    t.same(readdirSync(directory), []);
  }
});

t.test('lock files of failed starts are removed, but not that of a running process', async (t) => {
  const uuid = '2f1c0c5e-0000-4000-8000-000000000001';
  const holder = await lockDataDirectory(t.testdir({ other: {} }));
  const [pid, started] = readFileSync(`${t.testdirName}/lock`, 'utf8').split('\n');
  await holder.release();
  const alive = `lock.${pid}-${started}.${uuid}`;
  const directory = t.testdir({
    [`lock.${uuid}`]: '',
    [`lock.${uuid.replace('1c', '2d')}`]: deadLock('y'),
    [`lock.${unusedPid}-7.${uuid}`]: '',
    [`lock.${pid}-7.${uuid}`]: '',
    [alive]: '',
    'lock.of-somebody-else': '',
  });
  await lockDataDirectory(directory);
  t.same(readdirSync(directory).toSorted(), ['lock', alive, 'lock.of-somebody-else'].toSorted());
});

t.test('locking a missing directory fails', async (t) => {
  await t.rejects(lockDataDirectory(`${t.testdir()}/no`), { code: 'ENOENT' });
});

t.test('a lock that is not a file is reported', async (t) => {
  const directory = t.testdir({ folder: { lock: {} }, link: { lock: t.fixture('symlink', 'nowhere') } });
  for (const name of ['folder', 'link']) {
    const message = `${directory}/${name}/lock must be a regular file: move it away`;
    await t.rejects(lockDataDirectory(`${directory}/${name}`), { message });
  }
});

t.test('the lock that a killed node of version 0.2 has left is replaced without a wait', async (t) => {
  const directory = t.testdir({ lock: `${unusedPid}\n1\n${thisProcess.boot}\nx\n` });
  const waits: string[] = [];
  await (await lockDataDirectory(directory, (text) => waits.push(text))).release();
  t.same(waits, []);
});

t.test('the lock from before a restart of this machine is replaced without a wait', async (t) => {
  const directory = t.testdir({ lock: `${process.pid}\n1\nearlier-boot\nx\n${hostname()}\npid:[1]\nflock\n` });
  utimesSync(`${directory}/lock`, 1, 1);
  const waits: string[] = [];
  await (await lockDataDirectory(directory, (text) => waits.push(text))).release();
  t.same(waits, []);
});

t.test('a process that has lost its lock changes nothing, and leaves the lock of its successor', async (t) => {
  const directory = t.testdir({ journal: 'old' });
  const lock = await lockDataDirectory(directory);
  writeFileSync(`${directory}/lock`, 'successor');
  await t.rejects(lock.protect(new NodeDisk(directory)).remove('journal'), { code: 'ELOCKED' });
  await lock.release();
  t.same(readdirSync(directory), ['journal', 'lock']);
});

t.test('a process that has lost its lock can only read the files that it has open', async (t) => {
  const directory = t.testdir({ journal: 'old' });
  const lock = await lockDataDirectory(directory);
  const disk = new NodeDisk(directory);
  const file = await disk.open('journal', 'update');
  writeFileSync(`${directory}/lock`, 'successor');
  lock.protect(disk);
  for (const bytes of [1, 100_000]) {
    const chunks = [new Uint8Array(bytes)];
    await t.rejects(file.write(chunks, 0), { code: 'ELOCKED' });
    await t.rejects(file.writeSynced?.(chunks, 0) ?? file.write(chunks, 0), { code: 'ELOCKED' });
  }
  await t.rejects(file.truncate(0), { code: 'ELOCKED' });
  await t.rejects(disk.open('journal', 'update'), { code: 'ELOCKED' });
  t.equal(await file.read(new Uint8Array(10), 0), 3);
  await file.close();
  await lock.release();
  t.equal(readFileSync(`${directory}/journal`, 'utf8'), 'old');
});
