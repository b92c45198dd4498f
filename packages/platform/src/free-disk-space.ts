import { readdir, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';

import { reserveFileName } from '@lockstep/raft-log';
import { checkStoredFormats } from '@lockstep/raft-log/offline';

import { NodeDisk } from './node-disk.ts';

/** Enough for a few small files on any file system. */
const freedBytes = 256 * 1024;
const directories = ['.', 'journal', 'records', 'snapshot'] as const;

/**
 * Frees disk space by truncating an expendable file: an unfinished file or the node's reserve. No process may use the
 * directory. Returns false if there is no such file.
 * @throws NewerFormatError without changing anything
 */
export async function freeDiskSpace(directory: string): Promise<boolean> {
  await checkStoredFormats(new NodeDisk(directory), {});
  for (const path of await expendableFiles(directory)) {
    const { size } = await stat(path);
    if (size === 0) continue;
    await truncate(path, Math.max(0, size - freedBytes));
    return true;
  }
  return false;
}

/** Lists unfinished files first, because the next start removes them anyway. */
async function expendableFiles(directory: string): Promise<string[]> {
  const paths: string[] = [];
  for (const part of directories) {
    const names = await readdir(join(directory, part)).catch(() => []);
    for (const name of names) if (name.endsWith('.tmp')) paths.push(join(directory, part, name));
  }
  const hasReserve = (await readdir(directory)).includes(reserveFileName);
  return hasReserve ? [...paths, join(directory, reserveFileName)] : paths;
}
