/**
 * Imitates a disk that hangs, in a node that loads this module (`node --import`). SIGUSR2 makes the writes on worker
 * threads wait, and the next SIGUSR2 lets them go on. The event loop does small writes itself, so a test needs a large one.
 * After SIGURG, the next write blocks the event loop for ever.
 */
import fs from 'node:fs';
import { open } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

/** The writes that wait; null: the disk works. */
let waiting: (() => void)[] | null = null;

process.on('SIGUSR2', () => {
  for (const resume of waiting ?? []) resume();
  waiting = waiting === null ? [] : null;
  console.error(waiting === null ? 'the disk works' : 'the disk hangs');
});

const handle = await open(process.execPath);
const prototype = Object.getPrototypeOf(handle) as { writev: (...args: unknown[]) => Promise<unknown> };
await handle.close();

const { writev } = prototype;
prototype.writev = async function (this: FileHandle, ...args) {
  if (waiting !== null) await new Promise<void>((resume) => waiting!.push(resume));
  return writev.apply(this, args);
};

function blockForEver(): never {
  fs.writeSync(2, 'a write blocks the process\n');
  // oxlint-disable-next-line no-restricted-properties -- imitates a system call that never returns
  for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}

process.on('SIGURG', () => {
  // On a loaded machine, the node leaves even small writes to worker threads.
  fs.writevSync = prototype.writev = blockForEver;
  syncBuiltinESMExports();
});
