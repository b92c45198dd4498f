import type { Disk } from '@lockstep/kernel';

import { parseCheckedJson, readFile, writeCheckedJson } from '../storage/files.ts';
import type { RejoinFile } from './takeover-notice.ts';

/** At the time `atMs` of the leader's wall clock, no entry above `index` was committed. */
export interface CommitMark {
  readonly index: number;
  readonly atMs: number;
}

interface Files {
  readonly rejoin: RejoinFile;
  /** The latest mark that a standby member has reached. */
  readonly standby: CommitMark;
}

/** Null: the file is missing or damaged. @throws DiskError */
export async function readStandbyFile<Name extends keyof Files>(disk: Disk, name: Name): Promise<Files[Name] | null> {
  if (!(await disk.list('.')).includes(`${name}.json`)) return null;
  return parseCheckedJson(await readFile(disk, `${name}.json`), name) as Files[Name] | null;
}

/** Replaces the file atomically. @throws DiskError */
export function writeStandbyFile<Name extends keyof Files>(
  disk: Disk,
  name: Name,
  content: Files[Name],
): Promise<void> {
  return writeCheckedJson(disk, `${name}.json`, name, content);
}
