import type { Buffer } from 'node:buffer';
import { assert, isOutOfSpace } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import type { Entry } from '../../node/index.ts';
import type { LivePositions } from '../live-set.ts';
import { CorruptionError } from '../storage-types.ts';
import { createAtomically, readPart, unlessUnreadable } from './files.ts';
import type { LogIndex } from './log-index.ts';
import { areRecordsIntact, decodeExpectedRecord, decodeIntactRecord, decodeRecord } from './record.ts';
import type { RecordSpan } from './records/byte-source.ts';
import type { RecordStore } from './records/record-store.ts';
import {
  encodeSegmentHeader,
  segmentHeaderBytes,
  segmentName,
  paddedWriteBytes,
  writeHeaderBytes,
  journalDirectory,
} from './segment-format.ts';
import type { SegmentHeader } from './segment-format.ts';
import { Segment } from './segment.ts';
import { WriteAssembler } from './write-assembler.ts';

/**
 * Only writes up to this size get zeros written ahead of them (`#planZeros`). For longer writes, the zeros cost about
 * as much time as they save, and double the bytes that the disk takes.
 */
const smallWriteBytesMax = 16 * 1024;
/** So many small writes in a row indicate that more will follow. */
const smallWritesMin = 16;
const zerosAhead = new Uint8Array(256 * 1024);

/**
 * The segment files; writes go to the last one. Calls that change the journal must not overlap; `read` may be called at
 * any time. After a rejection the journal must not be used again.
 */
export class Journal {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  /** Entries that have been written, synced or not. */
  readonly index: LogIndex;
  readonly #assembler = new WriteAssembler();
  /** Called with the number of each new segment, before anything is written to it. */
  onNewSegment: (sequence: number) => Promise<void> = () => Promise.resolve();
  #closed = false;
  /** The number of small, synced writes in a row so far, and their total length. */
  #smallWrites = 0;
  #smallWriteBytes = 0;
  /** The file of the active segment may contain zeros from its end up to this offset. */
  #zerosEnd = 0;

  constructor(disk: Disk, segmentBytes: number, index: LogIndex) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.index = index;
  }

  /**
   * Writes entries in this order. An entry whose index is not above the last one replaces the entry at that index and
   * all later ones. The entries are on disk only after `sync`. `isSynced`: the caller calls `sync` right afterwards, so
   * this method may write and sync in one operation. Makes one write per segment.
   */
  async append(entries: readonly Entry[], isSynced: boolean): Promise<void> {
    assert(!this.#closed, 'nothing is appended to a closed journal');
    for (let from = 0; from < entries.length;) {
      let segment = this.index.active;
      let byteCount = entries[from]!.record.length;
      // An entry larger than a segment gets a segment of its own.
      if (segment.end > segmentHeaderBytes && segment.end + paddedWriteBytes(byteCount) > this.#segmentBytes) {
        segment = await this.#beginSegment(entries[from]!.index - 1);
      }
      let to = from + 1;
      for (; to < entries.length; to++) {
        const withNext = byteCount + entries[to]!.record.length;
        if (segment.end + paddedWriteBytes(withNext) > this.#segmentBytes) break;
        byteCount = withNext;
      }
      const zeroBytes = isSynced ? this.#planZeros(segment, paddedWriteBytes(byteCount)) : 0;
      if (zeroBytes > 0) await this.#writeZeros(segment, zeroBytes);
      await this.#writeInto(segment, entries, from, to, byteCount, isSynced);
      from = to;
    }
  }

  /**
   * Counts the next write, and returns how many zeros should be written at its place first. A sync is faster if the
   * file's length and blocks stay the same (ADR 0002). It never plans more zeros than the latest run of small writes
   * had bytes, so that little is wasted when large writes follow.
   */
  #planZeros({ end }: Segment, writeBytes: number): number {
    const isSmall = writeBytes <= smallWriteBytesMax;
    this.#smallWrites = isSmall ? this.#smallWrites + 1 : 0;
    this.#smallWriteBytes = isSmall ? this.#smallWriteBytes + writeBytes : 0;
    if (this.#smallWrites < smallWritesMin || end + writeBytes <= this.#zerosEnd) return 0;
    return Math.min(this.#smallWriteBytes, zerosAhead.length, this.#segmentBytes - end);
  }

  async #writeZeros({ file, end }: Segment, byteCount: number): Promise<void> {
    this.#zerosEnd = end + byteCount;
    try {
      await file.write([zerosAhead.subarray(0, byteCount)], end);
    } catch (error) {
      // There may be space for the records, although there is none for the zeros.
      if (!isOutOfSpace(error)) throw error;
    }
  }

  async #writeInto(
    segment: Segment,
    entries: readonly Entry[],
    from: number,
    to: number,
    byteCount: number,
    isSynced = false,
  ): Promise<void> {
    const pieces = this.#assembler.assemble(entries, from, to, byteCount, segment);
    const { file, end } = segment;
    const syncsAll = isSynced && segment.syncedTo === end && file.writeSynced !== undefined;
    await (syncsAll ? file.writeSynced!(pieces, end) : file.write(pieces, end));
    assert(segment.end === end && segment === this.index.active, 'writes to the journal do not overlap');
    segment.end += paddedWriteBytes(byteCount);
    if (syncsAll) segment.syncedTo = segment.end;
    let offset = end + writeHeaderBytes;
    for (let i = from; i < to; i++) {
      const entry = entries[i]!;
      this.index.push(entry.index, entry.term, offset, entry.record.length);
      offset += entry.record.length;
    }
  }

  /** Resolves when everything written so far is on disk. */
  async sync(): Promise<void> {
    const segment = this.index.active;
    if (segment.syncedTo === segment.end) return;
    const end = segment.end;
    await segment.file.sync();
    segment.syncedTo = end;
  }

  /** Like `sync`, and the active segment's file then ends with its last write. */
  async trimAndSync(): Promise<void> {
    const { file, end } = this.index.active;
    const hasZeros = this.#zerosEnd > end;
    this.#zerosEnd = 0;
    await this.sync();
    if (!hasZeros) return;
    await file.truncate(end);
    await file.sync();
  }

  async #beginSegment(previousIndex: number): Promise<Segment> {
    // Recovery relies on every segment but the last being on disk.
    await this.trimAndSync();
    const previousTerm = this.index.termAt(previousIndex) ?? 0;
    const { sequence, end } = this.index.active;
    const header = { sequence: sequence + 1, reset: false, previousIndex, previousTerm, previousBytes: end };
    const segment = await createSegment(this.#disk, header);
    await this.onNewSegment(segment.sequence);
    await this.index.addSegment(segment, this.#disk);
    return segment;
  }

  /** Empties the journal, which continues after this entry. A crash leaves the old journal or the new one. */
  async resetAt(previousIndex: number, previousTerm: number): Promise<void> {
    assert(this.#zerosEnd === 0, 'the journal is trimmed before a reset');
    const header = {
      sequence: this.index.active.sequence + 1,
      reset: true,
      previousIndex,
      previousTerm,
      previousBytes: 0,
    };
    const segment = await createSegment(this.#disk, header);
    await this.onNewSegment(segment.sequence);
    const old = this.index.segments.splice(0);
    this.index.segments.push(segment);
    this.index.restartAfter(previousIndex, previousTerm);
    await this.#remove(old);
  }

  /**
   * Removes whole segments that never held an entry above `index`, oldest first, but keeps a tail of `retainBytes`.
   * Segments with live records move to the record store, the others are deleted. Each step is durable before the next,
   * so a crash leaves no gap in the sequence.
   * @returns the segment at which it stopped because live records that it had to copy are damaged, else null.
   */
  async retireThrough(
    index: number,
    retainBytes: number,
    live: LivePositions,
    records: RecordStore,
  ): Promise<{ readonly path: string; readonly damaged: readonly number[] } | null> {
    for (const segment of this.index.findRemovableSegments(index, retainBytes)) {
      if (this.#closed) return null;
      assert(segment.highestIndex <= index, 'only entries that a snapshot covers leave the log');
      const { count, firstIndex } = segment;
      const isLive = count > 0 && live.countBetween(firstIndex, firstIndex + count - 1) > 0;
      if (isLive && !segment.hasReplacedEntries) {
        const onMoved = (): void => this.index.removeOldest(segment);
        await segment.holdFile(this.#disk);
        await records.adoptSegment(segment.id, segment.path, segment.table(), segment.end, onMoved);
        await segment.close();
        continue;
      }
      if (isLive) {
        // Copy the live records instead of moving the file: if its table were lost, the file alone would not show which
        // entries had been replaced.
        const source = { source: segment, table: segment.table() };
        const { damaged } = await records.copy([source], (position) => live.has(position));
        if (damaged.length > 0) return { path: segment.path, damaged };
      }
      if (isLive) records.checkKept(segment.table(), (position) => live.has(position));
      this.index.removeOldest(segment);
      await this.#remove([segment]);
    }
    return null;
  }

  async #remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) {
      await segment.close();
      await this.#disk.remove(segment.path);
    }
    if (segments.length > 0) await this.#disk.syncDirectory(journalDirectory);
  }

  /**
   * Reads entries `from` to `to` with one disk read of about `bytesMax`, at least one entry. Stops before the first
   * damaged entry. Empty when the log does not hold `from`; the damage when entry `from` itself is damaged.
   */
  async read(from: number, to: number, bytesMax: number): Promise<Entry[] | CorruptionError> {
    const first = this.index.locate(from);
    if (first === null) return [];
    const { source: segment, offset } = first;
    const spans = [first];
    for (let index = from + 1; index <= to; index++) {
      const next = segment.locate(index);
      if (next === null || next.limit - offset > bytesMax) break;
      spans.push(next);
    }
    const bytes = await unlessUnreadable(readPart(segment, offset, spans.at(-1)!.limit - offset), null);
    const entries = bytes === null ? [] : decodeEntries(bytes, spans, from);
    if (entries.length > 0) return entries;
    // An unreadable sector makes a larger read fail for its intact neighbours too.
    const alone = await unlessUnreadable(readPart(segment, offset, first.limit - offset), null);
    const entry = alone === null ? 'the disk cannot read it' : decodeExpectedRecord(from, alone, 0, alone.length);
    return typeof entry === 'string' ? new CorruptionError(segment.path, offset, entry) : [entry];
  }

  /**
   * Syncs and closes the journal. An empty final write states that everything before it is on disk, so that later
   * damage is not mistaken for a torn write.
   */
  async close(): Promise<void> {
    this.#closed = true;
    const segment = this.index.active;
    await this.trimAndSync();
    if (segment.end > segmentHeaderBytes) {
      await this.#writeInto(segment, [], 0, 0, 0);
      await this.sync();
    }
    for (const segment of this.index.segments) await segment.close();
  }
}

/**
 * Decodes entries from `from` on, whose records are at `spans` of a segment. `bytes` starts at the first one. Stops
 * before the first damaged entry.
 */
function decodeEntries(bytes: Buffer, spans: readonly RecordSpan[], from: number): Entry[] {
  const start = spans[0]!.offset;
  const entries: Entry[] = [];
  for (let i = 0; i < spans.length;) {
    // The records of one write are adjacent, so one checksum verifies all of them.
    const first = spans[i]!.offset - start;
    let end = first;
    let to = i;
    while (to < spans.length && spans[to]!.offset - start === end) end = spans[to++]!.limit - start;
    const isIntact = end <= bytes.length && areRecordsIntact(bytes, first, end);
    for (; i < to; i++) {
      const { offset, limit } = spans[i]!;
      const at = offset - start;
      const entry = isIntact ? decodeIntactRecord(bytes, at) : decodeRecord(bytes, at, bytes.length);
      if (typeof entry === 'string' || entry.index !== from + i || entry.record.length !== limit - offset)
        return entries;
      entries.push(entry);
    }
  }
  return entries;
}

/** The file appears under its name only after its header is on disk. */
export async function createSegment(disk: Disk, header: SegmentHeader): Promise<Segment> {
  const path = `${journalDirectory}/${segmentName(header)}`;
  await createAtomically(disk, path, [encodeSegmentHeader(header)]);
  return new Segment(path, header.sequence, await disk.open(path, 'update'), segmentHeaderBytes);
}
