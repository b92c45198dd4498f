import { readdir, readFile } from 'node:fs/promises';
import { totalmem } from 'node:os';

import { openFilesMax } from './open-files.ts';

export interface Usage {
  readonly used: number;
  readonly max: number;
}

/** What this process uses of the machine. Null: the operating system does not tell, or sets no limit. */
export interface ProcessUsage {
  /** Resident bytes, and the memory of the control group or the machine. */
  readonly memory: Usage;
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
  return {
    memory: { used: process.memoryUsage.rss(), max: Math.min(totalmem(), process.constrainedMemory() || Infinity) },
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
