import type { Disk } from '@lockstep/kernel';
import { CorruptionError } from '../storage-types.ts';
import { parseCheckedJson, readFile, writeCheckedJson } from './files.ts';
import type { ReadableDisk } from './files.ts';

/** Exists from the first change of an offline repair to its end, and holds what the repair must not forget. */
export const repairPath = 'repair.json';

/** The log may look intact, but lacks the effects of what it has lost. */
export class InterruptedRepairError extends CorruptionError {
  constructor() {
    super(repairPath, 0, 'a repair was interrupted');
    this.message = 'a repair of this data directory was interrupted: finish it with "lockstep repair --yes"';
  }
}

/** Null: the file is damaged. */
export async function readRepairFile(disk: ReadableDisk): Promise<object | null> {
  return parseCheckedJson(await readFile(disk, repairPath), 'repair');
}

export function writeRepairFile(disk: Disk, plan: object): Promise<void> {
  return writeCheckedJson(disk, repairPath, 'repair', plan);
}

export async function removeRepairFile(disk: Disk): Promise<void> {
  await disk.remove(repairPath);
  await disk.syncDirectory('.');
}

/** Exists from the first change of a restore into an empty directory to its end. */
export const restorePath = 'restore.unfinished';

export class InterruptedRestoreError extends CorruptionError {
  constructor() {
    super(restorePath, 0, 'a restore was interrupted');
    this.message = 'a restore into this data directory was interrupted: repeat "lockstep restore"';
  }
}
