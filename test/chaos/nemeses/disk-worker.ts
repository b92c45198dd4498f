/**
 * Preloaded into a node (`node --import`): writes down what each write replaced until it is synced, so that a power
 * failure can be staged after SIGKILL (`loseUnsynced`), and delays syncs while there is a file `slow`. Both files are in
 * the directory `CHAOS_DISK`.
 */
import fs from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type { ReplacedBytes } from './power-loss.ts';

type Chunks = readonly NodeJS.ArrayBufferView[];

const directory = process.env['CHAOS_DISK']!;
const { writevSync, fdatasyncSync, readSync, fstatSync, writeSync, ftruncateSync, readFileSync } = fs;
const log = fs.openSync(join(directory, 'unsynced'), 'a');
/** Numbers of the writes that are not synced, by file. */
const unsynced = new Map<string, number[]>();
let writes = 0;

function fileOf(fd: number): { readonly file: string; readonly size: number } {
  const { ino, birthtimeMs, size } = fstatSync(fd);
  return { file: `${ino}/${birthtimeMs}`, size };
}

function note(entry: ReplacedBytes | { readonly synced: string; readonly through: number }): void {
  writeSync(log, `${JSON.stringify(entry)}\n`);
}

/**
 * Saves the bytes that a write replaces. Call it before anything in the file changes from `position` on. Returns the
 * number of the write.
 */
function keep(fd: number, position: number, length: number): number {
  const { file, size } = fileOf(fd);
  const old = Buffer.alloc(Math.max(0, Math.min(length, size - position)));
  if (old.length > 0) readSync(fd, old, 0, old.length, position);
  const number = ++writes;
  note({ number, file, position, size, bytes: old.toString('base64') });
  unsynced.getOrInsert(file, []).push(number);
  return number;
}

/** `through`: the last write before the sync began. */
function synced(file: string, through: number): void {
  const left = (unsynced.get(file) ?? []).filter((number) => number > through);
  if (left.length > 0) unsynced.set(file, left);
  else unsynced.delete(file);
  if (unsynced.size === 0) ftruncateSync(log, 0);
  else note({ synced: file, through });
}

function slowMs(): number {
  try {
    return Number(readFileSync(join(directory, 'slow'), 'utf8'));
  } catch {
    return 0;
  }
}

const lengthOf = (chunks: Chunks): number => chunks.reduce((sum, { byteLength }) => sum + byteLength, 0);

/** The files that were opened for synchronous writes, by their descriptors. Writes through these need no sync. */
const synchronous = new Map<number, FileHandle>();
/** A closed handle no longer has its descriptor. */
const isSynchronous = (fd: number): boolean => synchronous.get(fd)?.fd === fd;

/** The real call blocks the thread as well. */
function blockIfSlow(): void {
  const ms = slowMs();
  if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

fs.writevSync = (fd, chunks, position) => {
  const number = keep(fd, position ?? 0, lengthOf(chunks));
  if (!isSynchronous(fd)) return writevSync(fd, chunks, position);
  blockIfSlow();
  const written = writevSync(fd, chunks, position);
  synced(fileOf(fd).file, number);
  return written;
};
fs.fdatasyncSync = (fd) => {
  const through = writes;
  blockIfSlow();
  fdatasyncSync(fd);
  synced(fileOf(fd).file, through);
};
const { open } = fs.promises;
fs.promises.open = async (path, flags, mode) => {
  const handle = await open(path, flags, mode);
  if (typeof flags === 'number' && (flags & fs.constants.O_DSYNC) !== 0) synchronous.set(handle.fd, handle);
  return handle;
};
syncBuiltinESMExports();

const some = await fs.promises.open(join(directory, 'unsynced'));
const handles = Object.getPrototypeOf(some) as FileHandle;
await some.close();
const { writev, truncate, datasync } = handles;
handles.writev = async function (this: FileHandle, chunks: Chunks, position?: number) {
  const number = keep(this.fd, position ?? 0, lengthOf(chunks));
  if (!isSynchronous(this.fd)) return writev.call(this, chunks, position) as never;
  const { file } = fileOf(this.fd);
  await delay(slowMs());
  const result = await writev.call(this, chunks, position);
  synced(file, number);
  return result as never;
} as FileHandle['writev'];
handles.truncate = async function (this: FileHandle, length = 0) {
  keep(this.fd, length, Infinity);
  return truncate.call(this, length);
};
handles.datasync = async function (this: FileHandle) {
  const through = writes;
  const { file } = fileOf(this.fd);
  await delay(slowMs());
  await datasync.call(this);
  synced(file, through);
};
