// Versions up to 0.2 neither renew their lock nor ask the kernel for one. Their data still opens, so a node must not take
// the directory while such a process writes to it.
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { isRunning, readOrEmpty, readStartTime } from '../running-processes.ts';

const journalWatchMs = 1000;

/**
 * Looks for the holder among the processes of other containers. They are visible if this process runs on the
 * containers' host.
 */
async function isRunningInContainer(pid: number, started: string): Promise<boolean> {
  for (const name of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(name) || (await readStartTime(name)) !== started) continue;
    if (new RegExp(`^NSpid:.*\\t${pid}$`, 'm').test(await readOrEmpty(`/proc/${name}/status`))) return true;
  }
  return false;
}

/**
 * Whether the journal's files grow. This is the only sign of life of a holder in a container that is not visible from
 * here.
 */
async function isJournalGrowing(directory: string): Promise<boolean> {
  const journal = join(directory, 'journal');
  const measure = async (): Promise<string> => {
    const names = await readdir(journal).catch(() => []);
    const files = await Promise.all(names.map((name) => lstat(join(journal, name)).catch(() => null)));
    return files.map((file) => file?.size).join();
  };
  const before = await measure();
  if (before === '') return false;
  await delay(journalWatchMs);
  return (await measure()) !== before;
}

/** Whether the holder of such a lock, which is from this boot of the machine, still runs. */
export async function isOldHolderRunning(directory: string, pid: number, started: string): Promise<boolean> {
  return (await isRunning(pid, started)) || (await isRunningInContainer(pid, started)) || isJournalGrowing(directory);
}
