/**
 * Imitates a disk that hangs, in a node that loads this module (`node --import`). SIGUSR2 makes the writes on worker
 * threads wait, and the next SIGUSR2 lets them go on. The event loop does small writes itself, so a test needs a large one.
 */
import { open } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';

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
