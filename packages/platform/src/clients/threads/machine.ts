/** What this machine and this version of Node.js offer for client threads. */
import { availableParallelism } from 'node:os';

import { controlGroupFolders, readIfPresent } from '../../control-group.ts';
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
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  return process.platform === 'linux' && (major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12));
}

/** Returns the cores of the machine, or fewer if a control group limits the CPU time, which Node.js 20 ignores. */
export function usableCores(read: ReadFile = readIfPresent): number {
  const limits = controlGroupFolders(read).map((folder) => read(`${folder}/cpu.max`));
  limits.push(`${read('/sys/fs/cgroup/cpu/cpu.cfs_quota_us')} ${read('/sys/fs/cgroup/cpu/cpu.cfs_period_us')}`);
  // A limit is the CPU time and the period in which it may be used.
  const shares = limits.map((limit) => limit.split(/\s+/).map(Number)).map(([time = 0, period = 0]) => time / period);
  return Math.min(availableParallelism(), ...shares.filter((share) => share > 0));
}
