import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';

import { usableMemory } from './control-group.ts';

export interface Usage {
  readonly used: number;
  readonly max: number;
}

/** What this process uses of the machine. Null: the operating system does not tell, or sets no limit. */
export interface ProcessUsage {
  /** Resident bytes, and the memory of the control group or the machine. */
  readonly memory: Usage;
  /** Bytes of this thread's JavaScript heap. */
  readonly heap: Usage;
  readonly files: Usage | null;
  readonly threads: Usage | null;
  readonly uptimeMs: number;
}

export async function readProcessUsage(): Promise<ProcessUsage> {
  const [files, threads, ofUser, ofSystem] = await Promise.all([
    countEntries('/proc/self/fd'),
    countEntries('/proc/self/task'),
    readLimit('/proc/self/limits', /^Max processes\s+(\d+)/m),
    readLimit('/proc/sys/kernel/threads-max', /^(\d+)/),
  ]);
  const { used_heap_size: used, heap_size_limit: max } = getHeapStatistics();
  return {
    heap: { used, max },
    memory: { used: process.memoryUsage.rss(), max: usableMemory() },
    files: usageOf(files, openFilesMax()),
    threads: usageOf(threads, Math.min(ofUser, ofSystem)),
    uptimeMs: Math.round(process.uptime() * 1000),
  };
}

function usageOf(used: number | null, max: number): Usage | null {
  return used === null || max === Infinity ? null : { used, max };
}

async function countEntries(directory: string): Promise<number | null> {
  return (await readdir(directory).catch(() => null))?.length ?? null;
}

/** Returns Infinity if the file names no limit. */
async function readLimit(path: string, pattern: RegExp): Promise<number> {
  return Number(pattern.exec(await readFile(path, 'latin1').catch(() => ''))?.[1] ?? Infinity);
}

/**
 * Returns how many files and sockets this process can open, or Infinity without a limit. Node.js raises the soft limit
 * to the hard limit when it starts.
 */
export function openFilesMax(): number {
  const limit = readLinuxLimit() ?? readReportedLimit();
  return typeof limit === 'number' ? limit : Infinity;
}

/** Returns undefined on systems other than Linux. */
function readLinuxLimit(): number | 'unlimited' | undefined {
  try {
    const soft = /^Max open files\s+(\w+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return soft === undefined || soft === 'unlimited' ? soft : Number(soft);
  } catch {
    return undefined;
  }
}

/** Takes a few milliseconds. Windows has no such limit. */
function readReportedLimit(): unknown {
  if (process.platform === 'win32') return undefined;
  const settings = process.report as typeof process.report & { excludeNetwork: boolean };
  const { excludeNetwork } = settings;
  // Otherwise the report looks up the name of every socket's address, and blocks the process meanwhile.
  settings.excludeNetwork = true;
  const report = settings.getReport() as { readonly userLimits?: { readonly open_files?: { soft?: unknown } } };
  settings.excludeNetwork = excludeNetwork;
  return report.userLimits?.open_files?.soft;
}
