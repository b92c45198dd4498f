import { Buffer } from 'node:buffer';
import { DiskError } from '@lockstep/kernel';
import type { Disk, Logger } from '@lockstep/kernel';
import type { Entry } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { JournalTruncation } from './truncate-journal.ts';
import { readFileSalvaging } from './files.ts';
import type { LogBase } from './log-before-damage.ts';
import { journalDirectory } from './journal.ts';
import type { JournalTail } from './journal-tail.ts';
import type { LogIndex } from './log-index.ts';
import { ReplayedLog } from './replayed-log.ts';
import { findScanResumeOffset, scanSegment } from './scan-segment.ts';
import type { SegmentScan } from './scan-segment.ts';
import { decodeSegmentHeader, segmentHeaderBytes, segmentName, segmentSequence } from './segment-format.ts';
import type { SegmentHeader } from './segment-format.ts';
import { Segment } from './segment.ts';

interface SegmentFile {
  readonly path: string;
  readonly sequence: number;
  readonly header: SegmentHeader | CorruptionError;
}

export interface ReplayedJournal {
  /** The files of its newest segments are open. */
  readonly replayed: Pick<ReplayedLog, 'index' | 'configurations' | 'skippedDamages' | 'former'>;
  /** Files of segments before a reset, which are no longer part of the journal. */
  readonly remnants: readonly string[];
  /** Where to truncate the journal; null when no entry above the snapshot is lost. */
  readonly truncation: JournalTruncation | null;
  /** The active segment, for `makeTailDurable`. Null when there is none or `truncation` is not null. */
  readonly tail: JournalTail | null;
}

/**
 * Reads all segments in order. Changes nothing.
 * @throws NewerFormatError, DiskError
 */
export async function replayJournal(disk: Disk, log: Logger, snapshot: LogBase): Promise<ReplayedJournal> {
  const files = await listSegments(disk, log);
  // The log starts at the last segment with the reset flag.
  const first = Math.max(
    0,
    files.findLastIndex(({ header }) => !(header instanceof CorruptionError) && header.reset),
  );
  const chain = files.slice(first);
  const replayed = new ReplayedLog(snapshot);
  const remnants = files.slice(0, first).map(({ path }) => path);
  let tail: JournalTail | null = null;
  for (const [i, file] of chain.entries()) {
    const previous = i === 0 ? null : chain[i - 1]!;
    const next = chain[i + 1] ?? null;
    tail = await readSegment(disk, replayed, { file, previous, next });
  }
  const { loss } = replayed;
  if (loss === null) return { replayed, remnants, truncation: null, tail };
  const laterPaths = chain.slice(chain.findIndex(({ path }) => path === loss.path) + 1).map(({ path }) => path);
  return { replayed, remnants, truncation: { ...loss, behind: laterPaths }, tail: null };
}

/** Segment files by sequence, oldest first. */
async function listSegments(disk: Disk, log: Logger): Promise<SegmentFile[]> {
  const files: SegmentFile[] = [];
  for (const name of await disk.list(journalDirectory)) {
    const path = `${journalDirectory}/${name}`;
    const sequence = segmentSequence(name);
    if (sequence === null) log.warn('ignoring a file in the journal directory that is not a segment', { path });
    else files.push({ path, sequence, header: await readHeader(disk, path, name) });
  }
  return files.sort((a, b) => a.sequence - b.sequence);
}

async function readHeader(disk: Disk, path: string, name: string): Promise<SegmentHeader | CorruptionError> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = Buffer.alloc(segmentHeaderBytes);
    const header = decodeSegmentHeader(path, bytes.subarray(0, await file.read(bytes, 0)));
    if (segmentName(header) === name) return header;
    return new CorruptionError(path, 0, `its header is that of ${segmentName(header)}`);
  } catch (error) {
    return toCorruptionError(path, error);
  } finally {
    await file.close();
  }
}

/** Turns an unreadable sector into damage and rethrows any other error. */
function toCorruptionError(path: string, error: unknown): CorruptionError {
  if (error instanceof CorruptionError) return error;
  if (error instanceof DiskError && error.code === 'EIO')
    return new CorruptionError(path, 0, 'the disk cannot read it');
  throw error;
}

/** Returns the tail if this is the last segment and it can be read, else null. */
async function readSegment(
  disk: Disk,
  replayed: ReplayedLog,
  { file, previous, next }: { file: SegmentFile; previous: SegmentFile | null; next: SegmentFile | null },
): Promise<JournalTail | null> {
  const { index } = replayed;
  const { path, header, sequence } = file;
  if (header instanceof CorruptionError) {
    replayed.recordLoss({ damage: header, path, end: null });
  } else {
    if (previous === null) index.restartAfter(header.previousIndex, header.previousTerm);
    const mismatch = replayed.loss === null ? findMismatch(index, header, previous) : null;
    replayed.beginSegment(
      header,
      mismatch === null ? null : { damage: new CorruptionError(path, 0, mismatch), path, end: null },
    );
  }
  const opened = await disk.open(path, next === null ? 'update' : 'read');
  const segment = new Segment(path, sequence, opened, segmentHeaderBytes);
  await index.addSegment(segment, disk);
  let bytes: Buffer;
  try {
    bytes = await readFileSalvaging(opened);
  } catch (error) {
    replayed.recordLoss({ damage: toCorruptionError(path, error), path, end: segmentHeaderBytes });
    return null;
  }
  const scan = scanThrough(bytes, replayed, file, next);
  segment.end = replayed.loss === null ? scan.end : bytes.length;
  segment.syncedTo = segment.end;
  if (next !== null) return null;
  const { end, syncedTo } = scan;
  return { path, file: opened, size: bytes.length, end, unsynced: bytes.subarray(syncedTo, end) };
}

/**
 * Scans the segment and continues after each damaged place. Returns the last scan, which reached the end of the file or
 * the last damage.
 */
function scanThrough(
  bytes: Buffer,
  replayed: ReplayedLog,
  { path, sequence }: SegmentFile,
  next: SegmentFile | null,
): SegmentScan {
  const take = (entries: readonly Entry[], offset: number): string | null => replayed.addEntries(entries, path, offset);
  for (let from = segmentHeaderBytes; ;) {
    const scan = scanSegment(bytes, sequence, next !== null, take, from);
    const damage = scan.damage ?? findLengthMismatch(scan.end, next);
    if (damage === null) return scan;
    replayed.recordLoss({ damage: new CorruptionError(path, damage.offset, damage.detail), path, end: scan.end });
    const behind = scan.damage === null ? null : findScanResumeOffset(bytes, sequence, scan.end);
    if (behind === null) return scan;
    from = behind;
  }
}

/** Checks a segment's length against the one that its successor recorded. */
function findLengthMismatch(end: number, next: SegmentFile | null): { offset: number; detail: string } | null {
  if (next === null || next.header instanceof CorruptionError) return null;
  const { previousBytes } = next.header;
  if (previousBytes === end) return null;
  const detail = `the header of ${next.path} gives its length as ${previousBytes} bytes, but its last write ends at ${end}`;
  return { offset: Math.min(end, previousBytes), detail };
}

/** Checks that the segment continues the older ones. Returns the reason why it does not, or null. */
export function findMismatch(
  index: LogIndex,
  { sequence, previousIndex, previousTerm }: SegmentHeader,
  previous: { readonly sequence: number } | null,
): string | null {
  if (previous !== null && previous.sequence + 1 !== sequence) {
    return `the segment before it, number ${sequence - 1}, is missing`;
  }
  if (previousIndex > index.lastIndex) {
    return `it continues after entry ${previousIndex}, but the segments before it end at ${index.lastIndex}`;
  }
  const term = index.termAt(previousIndex);
  if (term === null || term === 0 || previousTerm === 0 || term === previousTerm) return null;
  return `it continues after entry ${previousIndex} of term ${previousTerm}, but that entry has term ${term} in the segments before it`;
}
