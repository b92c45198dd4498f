import { readFileSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import type { NodeSettings } from '@lockstep/config';
import { DiskError, isOutOfSpace } from '@lockstep/kernel';
import type { Disk, Logger } from '@lockstep/kernel';
import { DataLockedError, lockDataDirectory, NodeDisk } from '@lockstep/platform';
import type { DataLock, OnLockWait } from '@lockstep/platform';
import { CommandError, exitCodes, printError } from '@lockstep/platform/program';

import type { SettingNames } from './failures.ts';

export const ownerName = 'owner.json';

/**
 * The disk must hold at least this many segments. The journal keeps a reserve of two segments, and uses up to four even
 * without messages.
 */
const segmentsPerDiskMin = 16;
const segmentStepBytes = 64 * 1024;

const USE_OTHER_DIRECTORY: Readonly<Record<SettingNames, string>> = {
  flags: 'name another directory with --data (or `data:`)',
  keys: 'name another directory with `data`',
};
const NO_ROOM = 'its disk or quota is full: free some space, or ';
/** By error code: why the directory cannot be used. `USE_OTHER_DIRECTORY` completes each text. */
const REASONS: ReadonlyMap<string | undefined, string> = new Map([
  ['EROFS', 'its file system is read-only: mount it for writing, or '],
  ['EACCES', 'this user has no write permission: grant it, or '],
  ['EEXIST', 'it is a file: '],
  ['ENOTDIR', 'a parent of it is a file: '],
]);

/** The node that a data directory belongs to. */
export interface DataOwner {
  readonly broker: string;
  readonly node: string;
}

/**
 * Returns null when the directory has no owner file.
 * @throws CommandError when the owner file is damaged, DiskError when it cannot be read
 */
export function readDataOwner(directory: string): DataOwner | null {
  const path = join(directory, ownerName);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    const { code = 'EIO' } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return null;
    throw new DiskError(code, 'read', path, error);
  }
  try {
    const { broker, node } = JSON.parse(text) as Partial<DataOwner>;
    if (typeof broker === 'string' && typeof node === 'string') return { broker, node };
  } catch {
    // The error below covers this case.
  }
  throw new CommandError(
    exitCodes.failed,
    `${path} is damaged: it must name the broker and node of this data, such as {"broker":"lockstep","node":"a"}; ` +
      'write that into it, or delete only this file: identity.json has the names too',
  );
}

/** Writes the file atomically, so that a crash cannot leave half of it. */
async function writeOwner(directory: string, owner: DataOwner): Promise<void> {
  const path = join(directory, ownerName);
  await writeFile(`${path}.new`, `${JSON.stringify(owner)}\n`, { mode: 0o600, flush: true });
  await rename(`${path}.new`, path);
  await new NodeDisk(directory).syncDirectory('.');
}

/**
 * Creates the directory if necessary, locks it for this process, and binds it to broker and node permanently: a node
 * with another node's journal could vote for entries that it never received.
 * @throws CommandError with exit code 2 when the directory is in use, belongs to another node, or cannot be created
 */
export async function claimDataDirectory(
  directory: string,
  owner: DataOwner,
  names: SettingNames = 'flags',
  onWait: OnLockWait = printError,
): Promise<DataLock> {
  const useOther = USE_OTHER_DIRECTORY[names];
  let lock: DataLock;
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    lock = await lockDataDirectory(directory, onWait);
  } catch (error) {
    if (error instanceof DataLockedError) {
      const hint = `stop that process first, or ${useOther}; if this is a copy of its data, repeat the copy while it is stopped`;
      throw new CommandError(exitCodes.usage, `data: ${error.message}: ${hint}`, error);
    }
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = isOutOfSpace(error) ? NO_ROOM : REASONS.get(code);
    const why = reason === undefined ? message : `${reason}${useOther}`;
    throw new CommandError(exitCodes.usage, `data: ${directory} cannot be used: ${why}`, error);
  }
  try {
    const found = readDataOwner(directory);
    if (found === null) {
      await writeOwner(directory, owner);
    } else if (found.broker !== owner.broker || found.node !== owner.node) {
      const actual = `node '${found.node}' of broker '${found.broker}'`;
      const expected = `node '${owner.node}' of broker '${owner.broker}'`;
      const hint = `${useOther}, or start the node with that name`;
      throw new CommandError(
        exitCodes.usage,
        `data: ${directory} belongs to ${actual}, but this is ${expected}: ${hint}`,
      );
    }
  } catch (error) {
    await lock.release();
    throw error;
  }
  return lock;
}

/** Makes the segments smaller if they would leave the disk no room for messages. */
export async function fitJournal(
  journal: NodeSettings['journal'],
  disk: Pick<Disk, 'space'>,
  log: Pick<Logger, 'info'>,
): Promise<NodeSettings['journal']> {
  const { totalBytes } = await disk.space();
  const segmentBytes = Math.max(1, Math.floor(totalBytes / segmentsPerDiskMin / segmentStepBytes)) * segmentStepBytes;
  if (segmentBytes >= journal.segmentBytes) return journal;
  log.info('the disk is small: using smaller journal files than journal.segmentBytes', { segmentBytes, totalBytes });
  return { ...journal, segmentBytes, snapshotBytes: Math.min(journal.snapshotBytes, segmentBytes) };
}
