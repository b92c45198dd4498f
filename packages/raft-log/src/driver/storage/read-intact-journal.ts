import type { Buffer } from 'node:buffer';
import { DiskError } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { MachineFormats } from '../types.ts';
import { temporaryEnding } from './files.ts';
import { ForwardReader } from './forward-reader.ts';
import { journalDirectory } from './journal.ts';
import { LogIndex } from './log-index.ts';
import { UnknownFormatError } from './newer-format-error.ts';
import {
  areRecordsIntact,
  decodeIntactRecord,
  isHeaderValid,
  recordHeaderBytes,
  recordIndexAt,
  recordLengthAt,
  recordTermAt,
} from './record.ts';
import { ReplayedConfigurations } from './replayed-configurations.ts';
import { findMismatch } from './replay-journal.ts';
import type { ReplayedJournal } from './replay-journal.ts';
import {
  decodeSegmentHeader,
  decodeWriteHeader,
  paddedWriteBytes,
  segmentHeaderBytes,
  segmentName,
  segmentSequence,
  writeHeaderBytes,
} from './segment-format.ts';
import { Segment } from './segment.ts';

/**
 * Reads the whole journal once, for the check of its formats and for the replay. Changes nothing. Returns null when
 * there is no journal, or at the first thing in it that is damaged, unknown or left over from an interrupted operation:
 * `checkStoredFormats` and `replayJournal` then find out what it is and what follows from it.
 */
export async function readIntactJournal(disk: Disk, machine: MachineFormats | null): Promise<ReplayedJournal | null> {
  const names = (await disk.list(journalDirectory)).filter((name) => !name.endsWith(temporaryEnding));
  if (names.length === 0 || names.some((name) => segmentSequence(name) === null)) return null;
  names.sort((one, other) => segmentSequence(one)! - segmentSequence(other)!);
  const reading = new JournalReading(disk, machine);
  let journal: ReplayedJournal | null = null;
  try {
    journal = await reading.read(names);
  } catch (error) {
    const isExpected = [CorruptionError, UnknownFormatError, DiskError].some((type) => error instanceof type);
    if (!isExpected) throw error;
  } finally {
    if (journal === null) await closeSegments(reading.index);
  }
  return journal;
}

/** For a journal that was read but is not used after all. */
export async function closeSegments({ segments }: LogIndex): Promise<void> {
  for (const segment of segments) await segment.close();
}

class JournalReading {
  readonly index: LogIndex = new LogIndex();
  readonly #configurations = new ReplayedConfigurations();
  readonly #disk: Disk;
  readonly #machine: MachineFormats | null;
  readonly #reader = new ForwardReader();

  constructor(disk: Disk, machine: MachineFormats | null) {
    this.#disk = disk;
    this.#machine = machine;
  }

  /** `names`: the files of all segments, oldest first. */
  async read(names: readonly string[]): Promise<ReplayedJournal | null> {
    for (const name of names) {
      if (!(await this.#readSegment(name, name === names.at(-1)))) return null;
    }
    const { path, file, end, syncedTo } = this.index.active;
    const tail = { path, file, size: end, end, unsynced: await this.#reader.read(syncedTo, 0) };
    // `makeTailDurable` follows.
    for (const segment of this.index.segments) segment.syncedTo = segment.end;
    const replayed = { index: this.index, configurations: this.#configurations, skippedDamages: [], former: [] };
    return { replayed, remnants: [], truncation: null, tail };
  }

  /** Returns false when the segment is not intact and known. */
  async #readSegment(name: string, isLast: boolean): Promise<boolean> {
    const path = `${journalDirectory}/${name}`;
    const file = await this.#disk.open(path, isLast ? 'update' : 'read');
    const segment = new Segment(path, segmentSequence(name)!, file, segmentHeaderBytes);
    const previous = this.index.segments.at(-1) ?? null;
    await this.index.addSegment(segment, this.#disk);
    const size = await file.size();
    this.#reader.open(file);
    const header = decodeSegmentHeader(path, await this.#reader.read(0, segmentHeaderBytes));
    if (segmentName(header) !== name) return false;
    if (previous === null) this.index.restartAfter(header.previousIndex, header.previousTerm);
    else if (header.reset || header.previousBytes !== previous.end) return false;
    if (findMismatch(this.index, header, previous) !== null) return false;
    for (let needed = writeHeaderBytes; segment.end < size;) {
      const { end } = segment;
      if (end + needed > size) return false;
      // What may not be on disk stays in the buffer, because recovery writes it again.
      const from = isLast ? segment.syncedTo : end;
      const bytes = await this.#reader.read(from, end + needed - from);
      const next = this.#takeWrites(bytes.subarray(end - from), segment);
      if (next === null) return false;
      needed = next;
    }
    return true;
  }

  /**
   * Takes all complete writes in `bytes`, which start at the segment's end. Returns how many bytes the next write needs
   * at least, or null when one is not intact and known.
   */
  #takeWrites(bytes: Buffer, segment: Segment): number | null {
    for (let at = 0; bytes.length - at >= writeHeaderBytes;) {
      const header = decodeWriteHeader(bytes, segment.sequence, segment.end, at);
      if (header === null || header.syncedTo > segment.end) return null;
      const length = paddedWriteBytes(header.byteCount);
      if (length > bytes.length - at) return length;
      const from = at + writeHeaderBytes;
      const to = from + header.byteCount;
      at += length;
      if (!areRecordsIntact(bytes, from, to) || !isZero(bytes, to, at)) return null;
      if (!this.#takeRecords(bytes, from, to, segment.end + writeHeaderBytes)) return null;
      segment.syncedTo = Math.max(segment.syncedTo, header.syncedTo);
      segment.end += length;
    }
    return writeHeaderBytes;
  }

  /** Takes the intact records of one write, the first of which is at `offset` in the segment. */
  #takeRecords(bytes: Buffer, from: number, to: number, offset: number): boolean {
    for (let at = from; at < to;) {
      const length = recordLengthAt(bytes, at);
      const index = recordIndexAt(bytes, at);
      if (!isHeaderValid(bytes, at) || index > this.index.lastIndex + 1) return false;
      this.#configurations.truncateFrom(index);
      if (bytes[at + 24] === entryKind.configuration) {
        const entry = decodeIntactRecord(bytes, at);
        if (typeof entry === 'string') return false;
        this.#configurations.addEntry(entry);
      } else if (bytes[at + 24] === entryKind.command && this.#machine !== null) {
        // A view of each command would cost more than the check.
        if (this.#machine.unknownInCommand(bytes, at + recordHeaderBytes, at + length) !== null) return false;
      }
      this.index.push(index, recordTermAt(bytes, at), offset + at - from, length);
      at += length;
    }
    return true;
  }
}

function isZero(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}
