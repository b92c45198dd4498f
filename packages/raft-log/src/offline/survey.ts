import { membersOf } from '../node/index.ts';
import type { ConfigurationAt, HardState } from '../node/index.ts';
import { CorruptionError } from '../driver/storage-types.ts';
import type { Identity } from '../driver/storage-types.ts';
import { readHardState } from '../driver/storage/hard-state-file.ts';
import { readHistory } from '../driver/storage/history-file.ts';
import { isOnlyVoterIn } from '../driver/storage/own-place.ts';
import { readIdentity } from '../driver/storage/identity-file.ts';
import { NewerFormatError } from '../driver/storage/newer-format-error.ts';
import { recordHeaderBytes } from '../driver/storage/record.ts';
import { repairPath } from '../driver/storage/repair-file.ts';
import { scanSnapshot } from '../driver/storage/snapshot-format.ts';
import { findNewestSnapshot } from '../driver/storage/snapshot-store.ts';
import { LogRows } from './record-table.ts';
import type { RecordTable } from './record-table.ts';
import { reportMissingFiles, reportMissingSegments, withLostEnd } from './missing-files.ts';
import { indexBeforeLog, JournalSurvey } from './survey-journal.ts';
import { damageAt } from './damage.ts';
import type { FoundDamage, Damage, OnProgress } from './damage.ts';
import { segmentHeaderBytes, listSegments } from '../driver/storage/segment-format.ts';
import type { SegmentFile } from '../driver/storage/segment-format.ts';
import { withFile } from '../driver/storage/files.ts';
import type { ReadableDisk } from '../driver/storage/files.ts';
import { listRecordFiles, surveyRecordFile } from './survey-records.ts';
import type { RecordStoreFile } from './survey-records.ts';
import type { LogConfigurations } from '../driver/storage/scan-segment.ts';

export interface SurveyedSnapshot {
  readonly path: string;
  readonly index: number;
  readonly term: number;
  /** Whether every checksum in it matches. */
  readonly intact: boolean;
  readonly configuration: ConfigurationAt | null;
}

/** The content of a data directory. */
export interface Survey {
  readonly identity: Identity | null;
  /** All members, including learners, in the newest configuration that this node knows. */
  readonly members: readonly string[];
  /** That configuration; null: the log holds none. */
  readonly configuration: ConfigurationAt | null;
  /** Whether no other member holds this node's data. */
  readonly isOnlyMember: boolean;
  /** Whether this node is the only voter. No other member can then become the leader and restore this node's data. */
  readonly isOnlyVoter: boolean;
  /** The journal is shown as it was before a start cut it at damage: see `surveyWithCutOffFiles`. */
  readonly isUncut: boolean;
  readonly hardState: HardState | null;
  /** The newest snapshot, if there is one. */
  readonly snapshot: SurveyedSnapshot | null;
  /** The files of the record store. */
  readonly stored: readonly RecordStoreFile[];
  readonly damages: readonly Damage[];
  /** Number and total size of the examined files. */
  readonly files: number;
  readonly bytes: number;
  readonly records: RecordTable;
  /** Paths of the files by the number that the rows of `records` use. */
  readonly paths: readonly string[];
  readonly segments: readonly SegmentFile[];
  /** End of the last write in each segment. */
  readonly ends: readonly number[];
  /** The log above the snapshot; all of it if there is no intact snapshot. */
  readonly log: LogRows;
}

/**
 * Checks every byte of the files in a data directory, and changes nothing. Reports damage and never throws it.
 * @param isUncut see `Survey`.
 * @throws DiskError when a file cannot be read at all; NewerFormatError for a journal of a newer program.
 */
export async function surveyData(disk: ReadableDisk, onProgress: OnProgress, isUncut = false): Promise<Survey> {
  const found: FoundDamage[] = [];
  const identity = await readOrReport(() => readIdentity(disk), 'identity', found);
  const written = await readOrReport(() => readHardState(disk), 'votes', found);
  const votes = written !== null && isUncut ? { ...written, newestSegment: 0, journalEnd: 0 } : written;
  const hardState = votes?.state ?? null;
  const segments = await listSegments(disk);
  reportSegmentHeaders(segments, found);
  const snapshotPath = await findNewestSnapshot(disk);
  const committedIndex = (await readHistory(disk)).last.index;
  // After a clean stop, the hard state records where the journal ends. That is more exact than the last committed
  // entry, which is then not used.
  const leastIndex = findLeastIndex(identity, snapshotPath, (votes?.journalEnd ?? 0) > 0 ? 0 : committedIndex);
  const recordFiles = await listRecordFiles(disk);
  const snapshotPaths = snapshotPath === null ? [] : [snapshotPath];
  const sizes = await sizesOf(disk, [...segments.map(({ path }) => path), ...recordFiles, ...snapshotPaths]);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  let done = 0;
  const journal = new JournalSurvey(found, leastIndex);
  const { records: table, configurations, ends } = journal;
  let logFrom = 0;
  for (const [i, segment] of segments.entries()) {
    // As at a node's start, the segments before a reset do not count: an installed snapshot has replaced their log.
    if (segment.header?.reset === true) logFrom = table.count;
    await journal.addSegment(disk, segment, segments[i + 1] ?? null);
    done += sizes[i]!;
    onProgress(done, total);
  }
  const stored: RecordStoreFile[] = [];
  for (const [i, path] of recordFiles.entries()) {
    stored.push(await surveyRecordFile(disk, path, found));
    done += sizes[segments.length + i]!;
    onProgress(done, total);
  }
  const snapshot = snapshotPath === null ? null : await surveySnapshot(disk, snapshotPath, found);
  onProgress(total, total);
  const above = snapshot?.intact === true ? snapshot.index : indexBeforeLog(segments);
  const log = new LogRows(table, above, logFrom, findVoidings(found, table));
  const members = knownMembers(identity, snapshot, configurations);
  const isOnlyMember = identity === null ? members.length <= 1 : members.length === 1 && members[0] === identity.node;
  reportMissingFiles({ identity, votes, snapshot, segments, records: table, ends, isOnlyMember }, found);
  reportMissingSegments({ segments, records: table, snapshot }, found);
  reportHoles(log, segments, found);
  if ((await disk.list('.')).includes(repairPath))
    found.push(damageAt(repairPath, 0, 0, 'repair', 'a repair was interrupted'));
  const configuration = configurations.list.at(-1) ?? snapshot?.configuration ?? null;
  const isOnlyVoter = identity !== null && isOnlyVoterIn(identity, configuration);
  const damages = found.map((one) => addEntryRange(one, table, log));
  return {
    identity,
    members,
    configuration,
    isOnlyMember,
    isOnlyVoter,
    isUncut,
    hardState,
    snapshot,
    stored,
    damages: isOnlyVoter ? withLostEnd(damages, committedIndex, { segments, ends, log, snapshot }) : damages,
    files: sizes.length + (identity === null ? 0 : 1) + (hardState === null ? 0 : 1),
    bytes: total,
    records: table,
    paths: segments.map(({ path }) => path),
    segments,
    ends,
    log,
  };
}

/**
 * The members in the newest configuration, or those that founded the cluster. Empty for a node that joined a cluster
 * and does not know its members yet.
 */
function knownMembers(
  identity: Identity | null,
  snapshot: SurveyedSnapshot | null,
  configurations: LogConfigurations,
): readonly string[] {
  const newest = configurations.list.at(-1) ?? snapshot?.configuration ?? null;
  return newest !== null ? membersOf(newest.configuration) : (identity?.members ?? []);
}

async function readOrReport<T>(
  read: () => Promise<T | null>,
  kind: 'identity' | 'votes',
  found: FoundDamage[],
): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof NewerFormatError) found.push(damageAt(error.file, 0, 0, 'newer', error.message));
    else if (error instanceof CorruptionError) found.push(damageAt(error.file, error.offset, 0, kind, error.detail));
    else throw error;
    return null;
  }
}

function reportSegmentHeaders(segments: readonly SegmentFile[], found: FoundDamage[]): void {
  for (const one of segments)
    if (one.header === null) found.push(damageAt(one.path, 0, segmentHeaderBytes, 'segment', one.damage.detail));
}

/** An entry that the journal of a single node is known to have reached; 0: none. */
function findLeastIndex(identity: Identity | null, snapshotPath: string | null, committedIndex: number): number {
  if (identity?.members.length !== 1) return 0;
  return Math.max(committedIndex, snapshotPath === null ? 0 : indexOfSnapshot(snapshotPath));
}

function indexOfSnapshot(path: string): number {
  return Number(/(\d{16})-\d+\.snap$/.exec(path)![1]);
}

async function sizesOf(disk: ReadableDisk, paths: readonly string[]): Promise<number[]> {
  const sizes: number[] = [];
  for (const path of paths) sizes.push(await withFile(disk, path, (file) => file.size()));
  return sizes;
}

async function surveySnapshot(disk: ReadableDisk, path: string, found: FoundDamage[]): Promise<SurveyedSnapshot> {
  const named = /(\d{16})-(\d+)\.snap$/.exec(path)!;
  const [index, term] = [Number(named[1]), Number(named[2])];
  try {
    const scan = await withFile(disk, path, (file) => scanSnapshot(file, path, () => {}));
    if ('detail' in scan) {
      found.push(damageAt(path, scan.offset, 0, 'snapshot', scan.detail));
    } else if (scan.index !== index || scan.term !== term) {
      const detail = `its header is that of the snapshot at entry ${scan.index} of term ${scan.term}`;
      found.push(damageAt(path, 0, 0, 'snapshot', detail));
    } else return { path, index, term, intact: true, configuration: scan.configuration };
  } catch (error) {
    if (!(error instanceof NewerFormatError)) throw error;
    found.push(damageAt(path, 0, 0, 'newer', error.message));
  }
  return { path, index, term, intact: false, configuration: null };
}

/** Reports missing entries that no other damage explains: a file must be missing. */
function reportHoles(log: LogRows, segments: readonly SegmentFile[], found: FoundDamage[]): void {
  const explained = found.some(({ damage }) => damage.kind === 'record' || damage.kind === 'segment');
  const first = segments[0]?.path ?? 'journal';
  if (explained) return;
  for (const { from, to } of log.holes()) {
    const { damage } = damageAt(first, 0, 0, 'missing', `entries ${from} to ${to} are in no file`);
    found.push({ damage: { ...damage, entries: { from, to } }, row: null, single: false });
  }
}

/**
 * A new leader can overwrite the end of a log, and the journal then has both versions. If the first of the new records
 * is damaged, the old record with that index must not take its place. Returns, for the row after each such damage, the
 * lowest index that the damage may have overwritten.
 *
 * For example, the journal has the entries 7, 8 and 9, one damaged record, and then 9 again. The damaged record was
 * probably a new entry 8, so the old entry 8 counts as lost.
 */
function findVoidings(found: readonly FoundDamage[], table: RecordTable): ReadonlyMap<number, number> {
  const voided = new Map<number, number>();
  for (const { damage, row, single } of found) {
    if (row === null || damage.kind !== 'record' || row === 0 || row >= table.count) continue;
    if (table.index(row) > table.index(row - 1)) continue;
    const records = single ? 1 : Math.max(1, Math.floor(damage.bytes / recordHeaderBytes));
    voided.set(row, Math.max(1, (voided.get(row) ?? table.index(row)) - records));
  }
  return voided;
}

/** Determines which entries the damaged bytes held from the intact ones around them. */
function addEntryRange({ damage, row, single }: FoundDamage, table: RecordTable, log: LogRows): Damage {
  if (row === null || damage.kind !== 'record' || table.count === 0) return damage;
  const from = row === 0 ? log.firstIndex : table.index(row - 1) + 1;
  if (row === table.count) return single ? { ...damage, entries: { from, to: from } } : damage;
  const to = table.index(row) - 1;
  if (from <= to) return { ...damage, entries: { from, to } };
  const lost = to >= log.firstIndex && log.row(to) === null;
  return lost ? { ...damage, entries: { from: to, to } } : damage;
}

/** Passes the state in a snapshot to `onChunk`, chunk by chunk. The survey must have found the snapshot intact. */
export async function readSnapshotChunks(
  disk: ReadableDisk,
  { path }: SurveyedSnapshot,
  onChunk: (chunk: Uint8Array) => void,
): Promise<void> {
  const scan = await withFile(disk, path, (file) => scanSnapshot(file, path, onChunk));
  if ('detail' in scan) throw new CorruptionError(path, scan.offset, scan.detail);
}
