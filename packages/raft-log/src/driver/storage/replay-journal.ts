import type { Buffer } from 'node:buffer';
import type { Disk, DiskFile } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { ConfigurationAt, Entry } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { MachineFormats } from '../types.ts';
import { asDamage, salvaging, withFile } from './files.ts';
import { LogIndex } from './log-index.ts';
import type { LogBase, LogBeforeDamage } from './log-index.ts';
import { decodeIntactRecord, recordIndexAt, recordLengthAt, recordTermAt } from './record.ts';
import { ignoreWrites, isUnwritten, LogConfigurations, SegmentScanner } from './scan-segment.ts';
import type { SegmentEnd, WriteVisitor } from './scan-segment.ts';
import { findLogStart, listSegments, segmentHeaderBytes, writeHeaderBytes } from './segment-format.ts';
import type { SegmentFile, SegmentHeader } from './segment-format.ts';
import { Segment } from './segment.ts';

/** Where the log is damaged. Entries after it are not known to be part of the log. */
export interface LogLoss {
  readonly damage: CorruptionError;
  /** Length of the damaged segment's valid part; null when it has none. */
  readonly end: number | null;
  /** The damage is in the last segment, and looks like a write that has not reached the file: see `isUnwritten`. */
  readonly isUnwritten: boolean;
}

/** The end of the last segment as it was read. */
export interface JournalTail extends SegmentEnd {
  readonly path: string;
  readonly file: DiskFile;
}

/**
 * Rebuilds the log while its segments are read from first to last, and decides what damage costs.
 *
 * By its vote and its acknowledgements a node promises that it has every entry that it acknowledged, and so votes for
 * no candidate that lacks one (Raft §5.4.1). For entries up to *S*, the last one in the newest snapshot, the snapshot
 * keeps this promise: it is durable and holds only committed entries. The log up to S exists only for followers that
 * are slightly behind and for the records of live messages. So damage there breaks no promise and does not require the
 * node to be `abstaining`. That standing protects only entries above S, where this node's acknowledgement may have
 * completed a majority.
 *
 * Damaged bytes do not show how many entries they held, or whether these replaced older ones, but the entries after
 * them do. An entry voids the entry at its index and all later ones, so the log above an intact entry F consists of
 * what was written from F on. If F ≤ S, everything above S is intact whatever was damaged, and the log restarts at F.
 * To rule out the log of an interrupted snapshot installation, which differs from the snapshot, either the entry S must
 * follow, so that its term can be compared with the snapshot's, or F must be the entry S + 1 and have the term of S,
 * because then its leader had S before it (§5.3). If no such entry follows, something above S may be lost: the log ends
 * before the damage, and the node abstains.
 */
export class ReplayedJournal {
  /** The files of its newest segments are open. */
  readonly index: LogIndex = new LogIndex();
  readonly configurations: LogConfigurations = new LogConfigurations();
  /** Damage below the snapshot, at which the log restarted. */
  readonly skippedDamages: CorruptionError[] = [];
  /** The entries before each of `skippedDamages`. */
  readonly detachedEntries: LogBeforeDamage[] = [];
  /** Files of segments before a reset, which are no longer part of the journal. */
  readonly remnants: string[] = [];
  /** The first damage since the log last restarted. Null when no entry above the snapshot is lost. */
  loss: LogLoss | null = null;
  /** Null when there is no segment. Valid only without a `loss`. */
  tail: JournalTail | null = null;
  readonly #snapshot: LogBase;
  readonly #scanner: SegmentScanner;

  constructor(snapshot: LogBase, machine: MachineFormats | null) {
    this.#snapshot = snapshot;
    this.#scanner = new SegmentScanner(machine);
  }

  /** See `SegmentScanner.configurations`. */
  get newestReadableConfiguration(): ConfigurationAt | null {
    return this.#scanner.configurations.list.at(-1) ?? null;
  }

  /**
   * Reads all segments in order, and changes nothing. The caller must `close` the journal if it does not use it.
   * @throws NewerFormatError, DiskError
   */
  async read(disk: Disk): Promise<void> {
    const files = await listSegments(disk);
    for (const remnant of files.splice(0, findLogStart(files))) {
      this.remnants.push(remnant.path);
      await withFile(disk, remnant.path, (file) => this.#scanner.scan(salvaging(file), remnant, ignoreWrites));
      this.#scanner.configurations.clear();
    }
    for (const [i, file] of files.entries()) await this.#readSegment(disk, file, files[i + 1] ?? null);
  }

  async close(): Promise<void> {
    for (const segment of this.index.segments.splice(0)) await segment.close();
  }

  async #readSegment(disk: Disk, found: SegmentFile, next: SegmentFile | null): Promise<void> {
    const { path, sequence } = found;
    if (found.header === null) this.loss ??= { damage: found.damage, end: null, isUnwritten: false };
    else this.#beginSegment(path, found.header);
    const file = await disk.open(path, next === null ? 'update' : 'read');
    const segment = new Segment(path, sequence, file, segmentHeaderBytes);
    await this.index.addSegment(segment, disk);
    const visitor: WriteVisitor = {
      onRecords: (bytes, from, to, offset) => this.#addRecords(path, bytes, from, to, offset),
      onDamage: (write) =>
        this.#addLoss(path, write.damageOffset, write.detail, write.offset, next === null && isUnwritten(write)),
      mayBeTorn: () => next === null,
    };
    try {
      const scan = await this.#scanner.scan(salvaging(file), found, visitor);
      const expectedEnd = next?.header?.previousBytes ?? scan.end;
      if (expectedEnd !== scan.end) {
        const detail = describeLengthMismatch(next!.path, expectedEnd, scan.end);
        this.#addLoss(path, Math.min(scan.end, expectedEnd), detail, scan.end);
      }
      segment.end = segment.syncedTo = this.loss === null ? scan.end : scan.size;
      this.tail = { ...scan, path, file };
    } catch (error) {
      this.loss ??= { damage: asDamage(path, error), end: segmentHeaderBytes, isUnwritten: false };
    }
  }

  #addLoss(path: string, offset: number, detail: string, end: number | null, unwritten = false): void {
    this.loss ??= { damage: new CorruptionError(path, offset, detail), end, isUnwritten: unwritten };
  }

  #beginSegment(path: string, header: SegmentHeader): void {
    const { previousIndex, previousTerm } = header;
    if (this.index.segments.length === 0) this.index.restartAfter(previousIndex, previousTerm);
    const mismatch = findMismatch(this.index, header);
    if (mismatch !== null) this.#addLoss(path, 0, mismatch, null);
    const { index, term } = this.#snapshot;
    const isAnchor = previousIndex < index || (previousIndex === index && previousTerm === term);
    if (this.loss !== null && index > 0 && isAnchor) this.#restartAt(previousIndex, previousTerm);
  }

  /** Takes all entries of an intact write, or none of them if they cannot follow the earlier ones. */
  #addRecords(path: string, bytes: Buffer, from: number, to: number, offset: number): void {
    if (from === to) return;
    const first = recordIndexAt(bytes, from);
    const gap = findGap(bytes, from, to, this.index.lastIndex);
    if (gap !== null) this.#addLoss(path, offset, gap, offset - writeHeaderBytes);
    if (this.loss !== null) {
      const { index, term } = this.#snapshot;
      const isAnchor = first <= index || (first === index + 1 && recordTermAt(bytes, from) === term && index > 0);
      if (!isAnchor || findGap(bytes, from, to, first - 1) !== null) return;
      this.#restartAt(first - 1, 0);
    }
    for (let at = from, length; at < to; at += length) {
      const index = recordIndexAt(bytes, at);
      length = recordLengthAt(bytes, at);
      this.index.push(index, recordTermAt(bytes, at), offset + at - from, length);
      if (bytes[at + 24] === entryKind.configuration) this.configurations.add(decodeIntactRecord(bytes, at) as Entry);
      else this.configurations.truncateFrom(index);
    }
  }

  #restartAt(previousIndex: number, previousTerm: number): void {
    this.skippedDamages.push(this.loss!.damage);
    this.loss = null;
    this.detachedEntries.push(this.index.detachEntries());
    this.index.restartAfter(previousIndex, previousTerm);
    // The snapshot contains the configuration in use there.
    this.configurations.clear();
  }
}

/** Describes the first record that leaves a gap after the one before it, or after `lastIndex`. Null: there is none. */
function findGap(bytes: Buffer, from: number, to: number, lastIndex: number): string | null {
  for (let at = from, last = lastIndex; at < to; at += recordLengthAt(bytes, at)) {
    const index = recordIndexAt(bytes, at);
    if (index > last + 1) return `entry ${index} follows entry ${last}`;
    last = index;
  }
  return null;
}

export function describeLengthMismatch(nextPath: string, expectedEnd: number, end: number): string {
  return `the header of ${nextPath} gives its length as ${expectedEnd} bytes, but its last write ends at ${end}`;
}

/** Checks that a segment continues those in the index. Returns the reason why it does not, or null. */
function findMismatch(index: LogIndex, { sequence, previousIndex, previousTerm }: SegmentHeader): string | null {
  const previous = index.segments.at(-1);
  if (previous !== undefined && previous.sequence + 1 !== sequence) {
    return `the segment before it, number ${sequence - 1}, is missing`;
  }
  if (previousIndex > index.lastIndex) {
    return `it continues after entry ${previousIndex}, but the segments before it end at ${index.lastIndex}`;
  }
  const term = index.termAt(previousIndex);
  if (term === null || term === 0 || previousTerm === 0 || term === previousTerm) return null;
  return `it continues after entry ${previousIndex} of term ${previousTerm}, but that entry has term ${term} in the segments before it`;
}
