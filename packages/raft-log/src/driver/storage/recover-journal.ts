import { DiskError, isOutOfSpace } from '@lockstep/kernel';
import type { Disk, Logger } from '@lockstep/kernel';
import { ReplayedJournal } from './replay-journal.ts';
import type { JournalTail } from './replay-journal.ts';
import type { ConfigurationAt } from '../../node/index.ts';
import { lacksEntriesBefore } from '../standby/takeover-notice.ts';
import { CorruptionError } from '../storage-types.ts';
import type { StoredHardState } from './hard-state-file.ts';
import { copyFile, directoryOf, removeTemporaries } from './files.ts';
import type { LogBase, LogIndex, LogBeforeDamage } from './log-index.ts';
import { createSegment, Journal } from './journal.ts';
import { journalDirectory, segmentSequence } from './segment-format.ts';
import type { SegmentHeader } from './segment-format.ts';
import type { RecordStore } from './records/record-store.ts';

const firstSegment: SegmentHeader = { sequence: 1, reset: false, previousIndex: 0, previousTerm: 0, previousBytes: 0 };

/**
 * The caller decides whether recovery may lose data. Each callback runs before anything is changed, and throws to
 * abort recovery.
 */
interface RecoveryPorts {
  readonly disk: Disk;
  readonly log: Logger;
  readonly records: RecordStore;
  readonly hardState: StoredHardState;
  /** Entries above the snapshot may be lost. When it resolves, the journal is truncated at the damage. */
  readonly beforeTruncation: (damage: CorruptionError) => Promise<void>;
  /** Only entries that the snapshot covers are lost. When it returns, the journal continues without them. */
  readonly beforeSkip: (damage: CorruptionError) => void;
  /**
   * The journal ends before the snapshot. When it resolves, the journal is deleted, with all records in it. `isTorn`:
   * its last file ends within a write.
   */
  readonly beforeReset: (damage: CorruptionError, isTorn: boolean) => Promise<void>;
}

/**
 * Truncates a torn write, and removes files that are no longer part of the journal. The recovered journal is entirely
 * on disk. A journal that ends before the snapshot or disagrees with it was left by an interrupted installation of that
 * snapshot, and is void. A node without other members gets no snapshot from a leader. It installs only the snapshots
 * with which a takeover, restore or repair skips positions (`skippedEntries`). If its journal ends before any other
 * snapshot, the journal has lost its end.
 *
 * `ReplayedJournal` defines the consequences of damage that no crash explains. Intact committed records before the damage
 * go to the record store. Damage below the snapshot changes nothing else: the damaged file stays as it is until it
 * leaves the log, so after a crash the next start finds the same state.
 * @throws CorruptionError from the callbacks, NewerFormatError
 */
export async function recoverJournal(
  ports: RecoveryPorts,
  segmentBytes: number,
  snapshot: LogBase,
  found: ReplayedJournal,
): Promise<{ readonly journal: Journal; readonly configurations: readonly ConfigurationAt[] }> {
  const { disk, log, records, beforeSkip } = ports;
  await removeTemporaries(disk, journalDirectory);
  for (const name of await disk.list(journalDirectory)) {
    if (segmentSequence(name) !== null) continue;
    log.warn('ignoring a file in the journal directory that is not a segment', { path: `${journalDirectory}/${name}` });
  }
  let replayed = found;
  while (replayed.loss !== null) {
    await ports.beforeTruncation(replayed.loss.damage);
    const paths = replayed.index.segments.map(({ path }) => path);
    const affected = paths.slice(paths.indexOf(replayed.loss.damage.file));
    await replayed.close();
    await copyDamagedFiles(disk, log, affected);
    await truncateJournal(disk, affected, replayed.loss.end);
    // The recovery continues with exactly what the next start would find.
    replayed = new ReplayedJournal(snapshot, null);
    await replayed.read(disk);
  }
  const wasTruncated = replayed !== found;
  const { index, configurations, detachedEntries, remnants, tail } = replayed;
  for (const damage of replayed.skippedDamages) beforeSkip(damage);
  if (lacksEntriesBefore(snapshot.index, index.lastIndex) && index.segments.length > 0 && !wasTruncated) {
    await ports.beforeReset(describeLostEnd(index, snapshot), tail !== null && tail.size > tail.end);
  }
  const lostEnd = tail === null || wasTruncated ? null : findCutEnd(ports.hardState, index.active.sequence, tail);
  if (lostEnd !== null) await ports.beforeTruncation(lostEnd);
  if (tail !== null) await makeTailDurable(log, tail);
  if (index.segments.length === 0) {
    index.segments.push(await createSegment(disk, firstSegment));
    index.restartAfter(0, 0);
  }
  const journal = new Journal(disk, segmentBytes, index);
  let voidReason = findVoidReason(index, snapshot);
  if (index.firstIndex > snapshot.index + 1) {
    const detail = `entries ${snapshot.index + 1} to ${index.firstIndex - 1} are in no segment before it and in no snapshot`;
    await ports.beforeTruncation(new CorruptionError(index.segments[0]!.path, 0, detail));
    await copyDamagedFiles(
      disk,
      log,
      index.segments.map(({ path }) => path),
    );
    voidReason = 'it starts too late';
  }
  const firstTerm = voidReason === null && index.firstIndex <= snapshot.index ? index.termAt(index.firstIndex) : null;
  if (voidReason !== null && (wasTruncated || index.lastIndex < snapshot.index))
    detachedEntries.push(index.detachEntries());
  await salvageCommitted(detachedEntries, firstTerm ?? snapshot.term, snapshot, records, log);
  if (voidReason !== null) {
    log.warn(`the journal is void: ${voidReason}`, {
      snapshotIndex: snapshot.index,
      journalLastIndex: index.lastIndex,
    });
    await journal.resetAt(snapshot.index, snapshot.term);
    configurations.clear();
  }
  // Remnants of a removal or a reset that a crash interrupted.
  for (const path of remnants) await disk.remove(path);
  await disk.syncDirectory(journalDirectory);
  return { journal, configurations: configurations.list };
}

/** Describes what is missing from the end of the journal since a clean stop. Null: nothing, as far as known. */
export function findCutEnd(
  { newestSegment: newest, journalEnd }: Pick<StoredHardState, 'newestSegment' | 'journalEnd'>,
  sequence: number,
  { path, end }: Pick<JournalTail, 'path' | 'end'>,
): CorruptionError | null {
  if (sequence !== newest || end >= journalEnd) return null;
  const detail = `intact data ends here, but the file had ${journalEnd} bytes when the node stopped`;
  return new CorruptionError(path, end, detail);
}

function describeLostEnd({ active: { path, end }, lastIndex }: LogIndex, { index }: LogBase): CorruptionError {
  const detail = `the log ends at entry ${lastIndex}, but the snapshot covers entries up to ${index}: the end of the file or a newer file is missing`;
  return new CorruptionError(path, end, detail);
}

/** Returns why the journal is void, or null when it reaches the snapshot and agrees with it. */
function findVoidReason(index: LogIndex, snapshot: LogBase): string | null {
  if (index.lastIndex < snapshot.index) return 'it ends before the snapshot';
  const term = index.termAt(snapshot.index);
  const differs = term !== null && term !== 0 && term !== snapshot.term;
  return differs ? 'the installation of a newer snapshot was interrupted' : null;
}

/**
 * Truncates a torn write or zeros at the end of the journal, then makes the rest durable, because recovery is about to
 * report it as being on disk. A killed process may have left it only in the page cache. If a sync had failed before, the system
 * marks the lost pages as clean, and another sync would not write them. So everything that is not known to have been
 * synced is written again.
 */
async function makeTailDurable(log: Logger, { path, file, size, end, isTorn, unsynced }: JournalTail): Promise<void> {
  if (isTorn) log.warn('truncating a write that a crash interrupted', { path, offset: end, bytes: size - end });
  if (size > end) await file.truncate(end);
  if (unsynced.length > 0) await file.write([unsynced], end - unsynced.length);
  await file.sync();
}

/**
 * Truncates the first of these segments at `end` and removes the others, durably when it resolves. A crash before that leaves the damage and possibly some later
 * segments; the next start truncates at the same place.
 */
export async function truncateJournal(disk: Disk, paths: readonly string[], end: number | null): Promise<void> {
  const path = paths[0]!;
  for (const later of paths.slice(1)) await disk.remove(later);
  if (end === null) await disk.remove(path);
  await disk.syncDirectory(journalDirectory);
  if (end === null) return;
  const file = await disk.open(path, 'update');
  await file.truncate(end);
  await file.sync();
  await file.close();
}

/**
 * Copies of journal files from which recovery has removed entries. The other members should have these entries. If no
 * member has them after all, they can be saved only from these copies.
 */
export const copiesDirectory = 'damaged';

async function copyDamagedFiles(disk: Disk, log: Logger, paths: readonly string[]): Promise<void> {
  try {
    await disk.makeDirectory(copiesDirectory);
    await disk.syncDirectory('.');
    const copied = await disk.list(copiesDirectory);
    for (const source of paths) {
      const name = source.slice(directoryOf(source).length + 1);
      // An earlier recovery has copied this file, for damage at a later offset. That copy has more entries, so it
      // stays.
      if (copied.includes(name)) continue;
      await copyFile(disk, source, `${copiesDirectory}/${name}`);
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.warn(`the damaged files could not be copied: ${error.message}`);
  }
}

/** Call this when the node has all data again. */
export async function removeDamagedCopies(disk: Disk): Promise<void> {
  for (const name of await disk.list(copiesDirectory)) await disk.remove(`${copiesDirectory}/${name}`);
}

/**
 * Copies those entries before damage that are certainly committed to the record store. It copies all of them, because
 * recovery does not know yet which records are live.
 *
 * Not every intact entry there is committed. The damaged part may have replaced some, and then other members have
 * different records at these positions. But all entries of a term T come from one leader, which never replaces its own
 * entries. So if the log after the damage (or the snapshot) has an entry of term T, an older entry of term T before the
 * damage belongs to the same log, and so does everything before that entry (Log Matching, Raft §5.3).
 *
 * @param detached oldest first.
 * @param term term of the first entry after all of them.
 */
async function salvageCommitted(
  detached: readonly LogBeforeDamage[],
  term: number,
  snapshot: LogBase,
  records: RecordStore,
  log: Logger,
): Promise<void> {
  let knownTerm = term;
  for (const { sources, terms, lastIndex } of detached.toReversed()) {
    const run = terms.findLastIndex((one) => one.term === knownTerm);
    if (run === -1) continue;
    const through = Math.min(terms[run + 1] === undefined ? lastIndex : terms[run + 1]!.index - 1, snapshot.index);
    knownTerm = terms[0]!.term;
    try {
      await records.copy(sources, (position) => position <= through && records.fileIndex.find(position) === null);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      log.warn(
        'not enough disk space to keep the records before the damage; live ones are fetched from the other members',
      );
      return;
    }
  }
}
