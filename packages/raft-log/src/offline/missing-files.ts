import type { StoredHardState } from '../driver/storage/hard-state-file.ts';
import { journalDirectory, findLogStart } from '../driver/storage/segment-format.ts';
import type { SegmentFile } from '../driver/storage/segment-format.ts';
import { findCutEnd } from '../driver/storage/recover-journal.ts';
import { describeShortLog } from '../driver/storage/lost-end.ts';
import { snapshotDirectory } from '../driver/storage/snapshot-store.ts';
import { lacksEntriesBefore } from '../driver/standby/takeover-notice.ts';
import { indexBeforeLog } from './survey-journal.ts';
import { damageAt } from './damage.ts';
import type { Damage, FoundDamage } from './damage.ts';
import type { LogRows, RecordTable } from './record-table.ts';
import type { Identity } from '../driver/storage-types.ts';

/** The parts of a `Survey` that show gaps in the log. */
interface SurveyedLog {
  readonly segments: readonly SegmentFile[];
  readonly records: RecordTable;
  readonly snapshot: { readonly index: number; readonly term: number; readonly intact: boolean } | null;
}

interface SurveyedFiles extends SurveyedLog {
  readonly identity: Identity | null;
  readonly votes: StoredHardState | null;
  readonly ends: readonly number[];
  readonly isOnlyMember: boolean;
}

/**
 * Reports files that must exist because others do. A node creates the hard state first, then the journal, then the
 * identity, and then everything else.
 */
export function reportMissingFiles(files: SurveyedFiles, found: FoundDamage[]): void {
  const { identity, votes, snapshot, segments, records, isOnlyMember } = files;
  const isDamaged = (file: string): boolean => found.some(({ damage }) => damage.file === file);
  if (votes === null && segments.length > 0 && !isDamaged('hard-state')) {
    found.push(damageAt('hard-state', 0, 0, 'votes', 'the file is missing, so the last vote is lost'));
  }
  let term = snapshot?.term ?? 0;
  for (let row = 0; row < records.count; row++) term = Math.max(term, records.term(row));
  if (votes !== null && votes.state.term < term) {
    const detail = `its term ${votes.state.term} is older than term ${term} of the log or the snapshot`;
    found.push(damageAt('hard-state', 0, 0, 'votes', detail));
  }
  const hasEntries = records.count > 0 || snapshot !== null;
  if (identity === null && hasEntries && !isDamaged('identity.json')) {
    found.push(damageAt('identity.json', 0, 0, 'identity', 'the file is missing'));
  }
  if (segments.length === 0) {
    const hadSegments = snapshot !== null || identity !== null || (votes?.state.term ?? 0) > 0;
    if (hadSegments) found.push(damageAt(journalDirectory, 0, 0, 'missing', 'all its segments are missing'));
    return;
  }
  const newest = segments.at(-1)!.sequence;
  if (votes !== null && newest < votes.newestSegment) {
    const detail = `its newest file, number ${votes.newestSegment}, is missing`;
    found.push(damageAt(journalDirectory, 0, 0, 'record', detail));
  }
  reportMissingSnapshot(files, found);
  const isEndReported = isOnlyMember && reportLostEnd(files, found);
  if (votes !== null && !isEndReported) reportCutEnd(votes, files, found);
}

/**
 * A clean stop records where the journal ends. Reports a journal that is shorter than that as damage, and not as a
 * write that a crash has interrupted.
 */
function reportCutEnd(votes: StoredHardState, { segments, ends }: SurveyedFiles, found: FoundDamage[]): void {
  const { path, sequence } = segments.at(-1)!;
  const lostEnd = findCutEnd(votes, sequence, { path, end: ends.at(-1)! });
  const known = found.findIndex(({ damage }) => damage.file === path);
  if (lostEnd === null || (known >= 0 && found[known]!.damage.kind !== 'torn')) return;
  if (known >= 0) found.splice(known, 1);
  found.push(damageAt(path, lostEnd.offset, 0, 'record', lostEnd.detail));
}

/**
 * For the only voter: if its log ends before the last entry that it has confirmed, adds that loss to the damages,
 * unless another damage covers it.
 */
export function withLostEnd(
  damages: readonly Damage[],
  committedIndex: number,
  { segments, ends, log, snapshot }: Pick<SurveyedFiles, 'segments' | 'ends' | 'snapshot'> & { readonly log: LogRows },
): readonly Damage[] {
  const path = segments.at(-1)?.path;
  const index = Math.max(log.lastIndex, snapshot?.index ?? 0);
  const covers = ({ kind, file, entries }: Damage): boolean =>
    kind === 'record' && (entries === null ? [path, journalDirectory].includes(file) : entries.to >= committedIndex);
  if (path === undefined || committedIndex <= index || damages.some(covers)) return damages;
  const { damage } = damageAt(path, ends.at(-1)!, 0, 'record', describeShortLog(index, committedIndex));
  return [...damages.filter(({ kind }) => kind !== 'torn'), damage];
}

/** The log begins at entry 1, or after a snapshot. */
function reportMissingSnapshot({ snapshot, segments }: SurveyedFiles, found: FoundDamage[]): void {
  const index = indexBeforeLog(segments);
  if (snapshot !== null || index === 0) return;
  const detail = `entries 1 to ${index} are in no file, and there is no snapshot of them`;
  found.push(damageAt(snapshotDirectory, 0, 0, 'missing', detail));
}

/**
 * Reports a log that ends before its snapshot, and returns whether it does. This is damage only in a node without other
 * members: `recoverJournal` explains how it happens to a member of a cluster.
 */
function reportLostEnd({ snapshot, segments, records, ends }: SurveyedFiles, found: FoundDamage[]): boolean {
  if (snapshot === null) return false;
  const last = segments.at(-1)!;
  const hasRecords = records.count > 0 && records.file(records.count - 1) === segments.length - 1;
  const lastIndex = hasRecords ? records.index(records.count - 1) : last.previousIndex;
  if (!lacksEntriesBefore(snapshot.index, lastIndex)) return false;
  const detail = `the log ends at entry ${lastIndex}, but the snapshot covers entries up to ${snapshot.index}: the end of the file or a newer file is missing`;
  const { damage } = damageAt(last.path, ends.at(-1)!, 0, 'record', detail);
  const entries = { from: lastIndex + 1, to: snapshot.index };
  found.push({ damage: { ...damage, entries }, row: null, single: false });
  return true;
}

/** Files that are missing between two segments of the log, or between the snapshot and the first segment. */
export interface MissingSegments {
  /** Place in `segments` of the segment before the missing files; -1: there is none. */
  readonly after: number;
  readonly sequences: { readonly from: number; readonly to: number };
  /** The entries that only the missing files held; `to` is lower than `from` if there are none. */
  readonly entries: { readonly from: number; readonly to: number };
  /** Term of the entry before `entries`. */
  readonly term: number;
}

/** If more entries than this seem to be missing between two files, one of the files belongs to another log. */
const missingEntriesMax = 100_000_000;

export function findMissingSegments({ segments, records, snapshot }: SurveyedLog): readonly MissingSegments[] {
  const missing: MissingSegments[] = [];
  const first = findLogStart(segments);
  const start = segments[first];
  const isAfterSnapshot = snapshot?.intact === true && start !== undefined && start.previousIndex > snapshot.index;
  if (isAfterSnapshot && start.header?.reset !== true && start.sequence > 1) {
    const sequence = start.sequence - 1;
    const entries = { from: snapshot.index + 1, to: start.previousIndex };
    missing.push({ after: first - 1, sequences: { from: sequence, to: sequence }, entries, term: snapshot.term });
  }
  let row = -1;
  for (let after = first; after < segments.length - 1; after++) {
    while (row + 1 < records.count && records.file(row + 1) <= after) row++;
    const [before, next] = [segments[after]!, segments[after + 1]!];
    const sequences = { from: before.sequence + 1, to: next.sequence - 1 };
    if (sequences.from > sequences.to) continue;
    const isKnown = row >= 0 && records.file(row) >= first;
    const [last, term] = isKnown ? [records.index(row), records.term(row)] : [before.previousIndex, 0];
    missing.push({ after, sequences, entries: { from: last + 1, to: next.previousIndex }, term });
  }
  return missing;
}

/**
 * Reports files that are missing between others, or after the snapshot. A node removes files that the snapshot covers,
 * but always the oldest first, so a gap between two files is damage.
 */
export function reportMissingSegments(survey: SurveyedLog, found: FoundDamage[]): void {
  for (const { sequences, entries } of findMissingSegments(survey)) {
    const { from, to } = sequences;
    const detail = from === to ? `its file number ${from} is missing` : `its files number ${from} to ${to} are missing`;
    const kind = entries.to - entries.from < missingEntriesMax ? 'record' : 'missing';
    const { damage } = damageAt(journalDirectory, 0, 0, kind, detail);
    found.push({
      damage: { ...damage, entries: entries.from > entries.to ? null : entries },
      row: null,
      single: false,
    });
  }
}
