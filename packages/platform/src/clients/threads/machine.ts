/** What this machine offers for client threads. */
import { availableParallelism } from 'node:os';

import { readIfPresent } from '../../control-group.ts';
import type { ReadFile } from '../../control-group.ts';

/** Below this number of cores, the threads would take CPU time from the main thread. */
const coresMin = 4;
/** More threads do not help, because the main thread is then the bottleneck. */
const autoThreadsMax = 4;
/**
 * The node's memory gauge does not see the heap of a thread, so `auto` starts at most one thread for this much of the
 * process's memory budget.
 */
const budgetBytesPerThread = 512 * 1024 * 1024;

/** Returns the number of threads for the value of `clientThreads`. */
export function countClientThreads(
  setting: number | 'auto',
  cores: () => number = usableCores,
  processBytes: number = Infinity,
): number {
  if (setting !== 'auto') return setting;
  const usable = cores();
  return usable < coresMin
    ? 0
    : Math.min(autoThreadsMax, Math.floor(usable / 2), Math.floor(processBytes / budgetBytesPerThread));
}

/** Whether the operating system distributes the clients of a port among the threads that listen on it. */
export function canSharePorts(): boolean {
  return process.platform === 'linux';
}

/**
 * Returns the cores of the machine, or fewer if a control group limits the CPU time. Node.js obeys the limits of
 * cgroup v2, but overlooks that of a container with cgroup v1.
 */
export function usableCores(read: ReadFile = readIfPresent): number {
  const folder = '/sys/fs/cgroup/cpu';
  // The CPU time that may be used in each period. It is -1 without a limit.
  const share = Number(read(`${folder}/cpu.cfs_quota_us`)) / Number(read(`${folder}/cpu.cfs_period_us`));
  return Math.min(availableParallelism(), share > 0 ? share : Infinity);
}
