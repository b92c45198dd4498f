import type { Buffer } from 'node:buffer';
import { RecordTable } from './record-table.ts';
import type { Entry } from '../node/index.ts';
import { damageAt } from './damage.ts';
import type { FoundDamage } from './damage.ts';
import { withFile } from '../driver/storage/files.ts';
import type { ReadableDisk } from '../driver/storage/files.ts';
import { decodeRecord, recordHeaderBytes, decodeIntactRecord, recordLengthAt } from '../driver/storage/record.ts';
import { paddedWriteBytes, writeHeaderBytes, findLogStart, isZero } from '../driver/storage/segment-format.ts';
import type { SegmentFile } from '../driver/storage/segment-format.ts';
import { SegmentScanner, LogConfigurations } from '../driver/storage/scan-segment.ts';
import type { WriteVisitor, DamagedWrite } from '../driver/storage/scan-segment.ts';
import { describeLengthMismatch } from '../driver/storage/replay-journal.ts';

/** Index of the entry before the first segment of the log; 0 if the log begins at entry 1. */
export function indexBeforeLog(segments: readonly SegmentFile[]): number {
  return segments[findLogStart(segments)]?.previousIndex ?? 0;
}

/** Checks every byte of the journal, segment by segment. */
export class JournalSurvey {
  /** The intact records, in the order in which they were written. */
  readonly records: RecordTable = new RecordTable();
  readonly configurations: LogConfigurations = new LogConfigurations();
  /** End of the last write in each segment, as far as it can be determined. */
  readonly ends: number[] = [];
  readonly #scanner = new SegmentScanner(null);
  readonly #found: FoundDamage[];
  readonly #leastIndex: number;

  /**
   * @param leastIndex an entry that the log is known to have reached; 0: none. The writes before that entry were
   * acknowledged, so damage in them is not the result of a crash.
   */
  constructor(found: FoundDamage[], leastIndex: number) {
    this.#found = found;
    this.#leastIndex = leastIndex;
  }

  /**
   * @param next the following segment; null for the active one.
   * @throws NewerFormatError, DiskError
   */
  async addSegment(disk: ReadableDisk, segment: SegmentFile, next: SegmentFile | null): Promise<void> {
    const { path, sequence, header } = segment;
    const { records } = this;
    const found = this.#found;
    let isDamaged = false;
    const sink: RecordSink = {
      entry: (entry, offset) => {
        records.push(entry.index, entry.term, this.ends.length, offset, entry.record.length);
        this.configurations.add(entry);
      },
      damage: (from, to, what) => {
        isDamaged = true;
        const isFrame = what === 'frame';
        const detail = isFrame ? 'bytes between records are damaged' : 'the checksum of the data here does not match';
        const { damage, row } = damageAt(path, from, to - from, isFrame ? 'frame' : 'record', detail, records.count);
        found.push({ damage, row, single: what === 'record' });
      },
    };
    const mayBeTorn = (): boolean =>
      next === null && !isDamaged && (records.count === 0 ? 0 : records.index(records.count - 1)) >= this.#leastIndex;
    const visitor = { ...salvageRecords(sink), mayBeTorn };
    const { size, end, isTorn } = await withFile(disk, path, (file) => this.#scanner.scan(file, segment, visitor));
    this.ends.push(isDamaged ? size : end);
    if (isDamaged) return;
    if (isTorn)
      found.push(damageAt(path, end, size - end, 'torn', 'a crash interrupted this write before it was acknowledged'));
    const expectedEnd = next?.header?.sequence === sequence + 1 && !next.header.reset ? next.header.previousBytes : 0;
    if (header === null || expectedEnd === 0 || expectedEnd === end) return;
    const detail = describeLengthMismatch(next!.path, expectedEnd, end);
    found.push(
      damageAt(path, Math.min(expectedEnd, end), Math.abs(expectedEnd - end), 'record', detail, records.count),
    );
  }
}

export interface RecordSink {
  entry(entry: Entry, offset: number): void;
  /**
   * Bytes from `from` up to but not including `to` are damaged. `what` was there: one record, an unknown number of
   * records, or no record.
   */
  damage(from: number, to: number, what: 'record' | 'records' | 'frame'): void;
}

/** Passes all intact records of a segment to the sink, also those that follow damage in the same write. */
export function salvageRecords(sink: RecordSink): WriteVisitor {
  return {
    onRecords: (bytes, from, to, offset) => {
      for (let at = from; at < to; at += recordLengthAt(bytes, at)) {
        sink.entry(decodeIntactRecord(bytes, at) as Entry, offset + at - from);
      }
    },
    onDamage: (write) =>
      salvageWrite(write, {
        entry: (entry, at) => sink.entry(entry, write.offset + at),
        damage: (from, to, what) => sink.damage(write.offset + from, write.offset + to, what),
      }),
    mayBeTorn: () => false,
  };
}

/** The sink gets offsets within the write. */
function salvageWrite({ header, bytes }: DamagedWrite, sink: RecordSink): void {
  const end = bytes.length;
  if (header === null) {
    // Only the header is lost; the records after it may be intact.
    const recordsFrom = Math.min(end, writeHeaderBytes);
    sink.damage(0, recordsFrom, 'frame');
    scanRecords(bytes, recordsFrom, findDataEnd(bytes, recordsFrom, end), true, sink);
    return;
  }
  const recordsTo = Math.min(end, writeHeaderBytes + header.byteCount);
  scanRecords(bytes, writeHeaderBytes, recordsTo, false, sink);
  if (writeHeaderBytes + header.byteCount > end) sink.damage(end, end, 'records');
  else if (paddedWriteBytes(header.byteCount) > end) sink.damage(end, end, 'frame');
  if (!isZero(bytes, recordsTo, end)) sink.damage(recordsTo, end, 'frame');
}

/** Returns the end of the data: the offset after the last byte that is not zero, plus at most one header length. */
function findDataEnd(bytes: Buffer, from: number, to: number): number {
  let end = to;
  while (end > from && bytes[end - 1] === 0) end--;
  // The last zeros may belong to a record. Including too many is harmless, since they count as padding.
  for (let padding = 0; padding < writeHeaderBytes && end < to; padding++) end++;
  return end;
}

/**
 * `isPadded`: the range may end in padding, so zeros are not damage. Otherwise the write's header says that the whole
 * range holds records, and zeros in it are lost records.
 */
function scanRecords(bytes: Buffer, from: number, to: number, isPadded: boolean, sink: RecordSink): void {
  let last: Entry | null = null;
  for (let at = from; at < to;) {
    const entry = decodeRecord(bytes, at, to);
    if (typeof entry !== 'string') {
      sink.entry(entry, at);
      last = entry;
      at += entry.record.length;
      continue;
    }
    const next = findNextRecord(bytes, at, to, last);
    const isLost = !isPadded || !isZero(bytes, at, next);
    if (isLost) sink.damage(at, next, claimedEnd(bytes, at, to) === next ? 'record' : 'records');
    at = next;
  }
}

/** End of a record according to its own length field. */
function claimedEnd(bytes: Buffer, at: number, to: number): number {
  return at + (to - at < 4 ? 0 : bytes.readUInt32LE(at));
}

/**
 * Returns the offset of the next intact record after a damaged one, or `to` when there is none. `last` is the previous
 * entry, if known.
 */
function findNextRecord(bytes: Buffer, at: number, to: number, last: Entry | null): number {
  const claimed = claimedEnd(bytes, at, to);
  if (claimed > at && (claimed === to || (claimed < to && typeof decodeRecord(bytes, claimed, to) !== 'string'))) {
    return claimed;
  }
  for (let next = at + 1; next <= to - recordHeaderBytes; next++) {
    const length = bytes.readUInt32LE(next);
    if (length < recordHeaderBytes || length > to - next) continue;
    const entry = decodeRecord(bytes, next, to);
    // A message body may look like a record, so accept one only if it continues the log or replaces its end.
    if (typeof entry === 'string') continue;
    const replaces = last !== null && entry.index <= last.index && entry.term > last.term;
    const lost = last === null ? 0 : entry.index - last.index - 1;
    if (replaces || (lost >= 0 && lost <= (next - at) / recordHeaderBytes)) return next;
  }
  return to;
}
