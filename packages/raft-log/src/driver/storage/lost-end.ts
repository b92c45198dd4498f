import { DiskError } from '@lockstep/kernel';
import type { Disk, Logger } from '@lockstep/kernel';
import { CorruptionError } from '../storage-types.ts';
import type { Identity } from '../storage-types.ts';
import { copyFile, directoryOf } from './files.ts';
import { readHardState } from './hard-state-file.ts';
import { historyPath, readHistory } from './history-file.ts';
import { writeIdentity } from './identity-file.ts';
import type { LogBase } from './log-index.ts';
import { truncateJournal } from './recover-journal.ts';
import type { ReplayedJournal } from './replay-journal.ts';
import { findNewestSnapshot } from './snapshot-store.ts';

/** Entries that the journal has held are missing at its end. */
export interface LostEnd {
  readonly damage: CorruptionError;
  /** The last entry that is left. */
  readonly lastIndex: number;
  /** More than zeros follow the offset of the damage. */
  readonly hasRest: boolean;
}

export function describeShortLog(lastIndex: number, committedIndex: number): string {
  return `the log ends at entry ${lastIndex}, but the file ${historyPath} shows that entries up to ${committedIndex} were confirmed`;
}

/**
 * For the only voter, after a crash. Null: the journal has lost nothing as far as known, or there is other damage, which
 * recovery reports. Changes nothing.
 *
 * A disk that has dropped writes leaves this state, and so does a copy of a running node's files, which are read at
 * different times. The content does not tell the two apart.
 */
export async function findLostEnd(disk: Disk, snapshot: LogBase, replayed: ReplayedJournal): Promise<LostEnd | null> {
  const { index, loss, tail, skippedDamages } = replayed;
  const { firstIndex, lastIndex } = index;
  const continuesSnapshot = firstIndex <= snapshot.index + 1 && lastIndex >= snapshot.index;
  if (tail === null || !continuesSnapshot || skippedDamages.length > 0 || loss?.isUnwritten === false) return null;
  const committedIndex = (await readHistory(disk)).last.index;
  if (loss === null && committedIndex <= lastIndex) return null;
  const stored = await readHardState(disk).catch(() => null);
  if (stored === null || stored.journalEnd > 0 || stored.newestSegment > index.active.sequence) return null;
  const detail =
    loss === null ? describeShortLog(lastIndex, committedIndex) : `the writes after entry ${lastIndex} are missing`;
  const damage = new CorruptionError(tail.path, loss?.damage.offset ?? tail.end, detail);
  return { damage, lastIndex, hasRest: loss !== null || tail.isTorn };
}

/**
 * Notes the loss in the identity, and ends the journal at the damage. Intact entries after it can't be applied without
 * the missing ones, so they are kept in a folder that `lockstep export` reads. After a crash, the next start repeats
 * these steps.
 */
export async function acceptLostEnd(
  { disk, log }: { readonly disk: Disk; readonly log: Logger },
  identity: Identity,
  segments: readonly string[],
  { damage, lastIndex, hasRest }: LostEnd,
): Promise<void> {
  const folder = `lost-end-${lastIndex}`;
  if (hasRest) await keepLog(disk, log, folder, segments).catch((error: unknown) => refuse(error, damage));
  const rest = hasRest
    ? `; \`lockstep export DATA/${folder} FILE --partial --from-entry ${lastIndex + 1}\` saves those that are still readable`
    : '';
  const lostEnd = `${damage.file} has lost its end at byte ${damage.offset}: ${damage.detail}. This is normal for a copy of a running node's files; otherwise the disk has lost writes. The node continues without the messages that were sent after entry ${lastIndex}${rest}`;
  await writeIdentity(disk, { ...identity, lostEnd });
  await truncateJournal(disk, [damage.file], damage.offset);
}

async function keepLog(disk: Disk, log: Logger, folder: string, segments: readonly string[]): Promise<void> {
  const snapshot = await findNewestSnapshot(disk);
  log.info(`copying the log to ${folder}`);
  for (const path of snapshot === null ? segments : [snapshot, ...segments]) {
    await disk.makeDirectory(`${folder}/${directoryOf(path)}`);
    await copyFile(disk, path, `${folder}/${path}`);
  }
  await disk.syncDirectory(folder);
  await disk.syncDirectory('.');
}

/**
 * Called when the damaged files could not be copied. Without a copy nothing is cut off, so the start fails with the
 * damage.
 */
function refuse(error: unknown, damage: CorruptionError): never {
  throw error instanceof DiskError ? damage : error;
}
