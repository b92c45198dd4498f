import { Buffer } from 'node:buffer';
import type { DiskFile } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { ConfigurationAt, Entry } from '../../node/index.ts';
import type { MachineFormats } from '../types.ts';
import { NewerFormatError, refuseNewer } from './newer-format-error.ts';
import {
  areRecordsIntact,
  decodeRecord,
  isPlainRecord,
  recordHeaderBytes,
  recordIndexAt,
  recordLengthAt,
  refuseUnknownRecord,
} from './record.ts';
import {
  countZeroSectors,
  decodeWriteHeader,
  isZero,
  paddedWriteBytes,
  segmentHeaderBytes,
  writeHeaderBytes,
  writeVersion,
} from './segment-format.ts';
import type { SegmentName, WriteHeader } from './segment-format.ts';

/** Receives the writes of a segment in their order. The bytes are valid only during the call. */
export interface WriteVisitor {
  /** An intact write. Its records are in `bytes` from `from` up to `to`, and the first is at `offset` in the file. */
  onRecords(bytes: Buffer, from: number, to: number, offset: number): void;
  /** A write with damage that no crash explains. The scan continues after it. */
  onDamage(write: DamagedWrite): void;
  /** Whether a crash can have interrupted the next write. It cannot in a segment that has a successor. */
  mayBeTorn(): boolean;
}

export interface DamagedWrite {
  /** Offset of the write in the file. */
  readonly offset: number;
  /** Null when the header is damaged. */
  readonly header: WriteHeader | null;
  /** As much of the write as the file holds. Without a header: all bytes up to the next intact one. */
  readonly bytes: Buffer;
  /** Length of the intact records that follow the header. */
  readonly intactBytes: number;
  /** The first damaged place, as an offset in the file. */
  readonly damageOffset: number;
  readonly detail: string;
}

export interface SegmentEnd {
  /** Length of the file. */
  readonly size: number;
  /** End of the last write. Only zeros or a torn write follow. */
  readonly end: number;
  readonly isTorn: boolean;
  /** The bytes before `end` that no write records as synced. Valid until the next scan. */
  readonly unsynced: Uint8Array;
}

interface Fault {
  readonly at: number;
  readonly detail: string;
}

/** Fits into the processor's cache. Most writes of the journal fit into it too. */
const windowBytes = 1024 * 1024;
const sectorBytes = 512;
const blockBytes = 4096;

/**
 * The only reader of the writes in segment files. It reads each byte once, and changes nothing. It passes writes and
 * damage to a visitor, refuses unknown formats, and collects configurations.
 *
 * A damaged write is torn when no later write marks it as synced and one of its sectors is missing that the writer had
 * filled. Nobody was told that a torn write was on disk, so the visitor gets neither that write nor the writes after
 * it.
 */
export class SegmentScanner {
  /**
   * The readable configurations in the segments so far, also those after damage: one of them may say that the other
   * members have left, and then nobody else has the data that recovery would truncate.
   */
  readonly configurations: LogConfigurations = new LogConfigurations();
  readonly #machine: MachineFormats | null;
  /** Reused, because the first access to new memory costs several times as much as copying the bytes. */
  #memory: Buffer = Buffer.alloc(0);
  /** The part of the file that is in `#memory`, and its offset. */
  #window: Buffer = this.#memory;
  #start = 0;

  /** `machine`: null if commands are not checked. */
  constructor(machine: MachineFormats | null) {
    this.#machine = machine;
  }

  /** @throws NewerFormatError, DiskError */
  async scan(file: Pick<DiskFile, 'size' | 'read'>, segment: SegmentName, visitor: WriteVisitor): Promise<SegmentEnd> {
    const size = await file.size();
    this.#start = segmentHeaderBytes;
    this.#window = this.#memory.subarray(0, 0);
    const place = { offset: segmentHeaderBytes, syncedTo: segmentHeaderBytes };
    for (let needed = writeHeaderBytes; needed > 0 && place.offset + needed <= size;) {
      // The window keeps what may not be on disk, because recovery writes it again.
      if (!visitor.mayBeTorn()) place.syncedTo = place.offset;
      if (!(await this.#moveWindow(file, place.syncedTo, place.offset + needed, size))) break;
      needed = this.#scanIntactWrites(segment, visitor, place);
    }
    let isTorn = false;
    if (place.offset < size) {
      // Only the rest of the file can show what kind of damage this is.
      await this.#moveWindow(file, place.syncedTo, size, size);
      isTorn = this.#scanDamagedWrites(segment, visitor, place);
    }
    const unsynced = this.#window.subarray(place.syncedTo - this.#start, place.offset - this.#start);
    return { size, end: place.offset, isTorn, unsynced };
  }

  /** Makes the window start at `from`, and reach at least `to`. Returns false when the file ends before. */
  async #moveWindow(file: Pick<DiskFile, 'read'>, from: number, to: number, size: number): Promise<boolean> {
    const kept = this.#window.subarray(from - this.#start);
    const wanted = Math.min(Math.max(to - from, windowBytes), size - from);
    const isLarger = wanted > this.#memory.length;
    if (isLarger)
      this.#memory = Buffer.allocUnsafeSlow(Math.min(Math.max(wanted, 2 * this.#memory.length), size - from));
    if (isLarger || from > this.#start) this.#memory.set(kept);
    const free = this.#memory.subarray(kept.length, size - from);
    const length = kept.length + (free.length === 0 ? 0 : await file.read(free, from + kept.length));
    this.#start = from;
    this.#window = this.#memory.subarray(0, length);
    return from + length >= to;
  }

  /**
   * Advances `place` over the intact writes in the window. Returns how many bytes the next write needs at least, or 0
   * when it is damaged.
   */
  #scanIntactWrites(segment: SegmentName, visitor: WriteVisitor, place: Place): number {
    const bytes = this.#window;
    for (let at = place.offset - this.#start; bytes.length - at >= writeHeaderBytes;) {
      const header = decodeWriteHeader(segment, place.offset, bytes, at);
      if (header === null) return 0;
      refuseNewer(segment.path, 'write format', header.version, writeVersion);
      const length = paddedWriteBytes(header.byteCount);
      if (length > bytes.length - at) return length;
      if (this.#findFault(segment.path, at, header) !== null) return 0;
      const from = at + writeHeaderBytes;
      visitor.onRecords(bytes, from, from + header.byteCount, place.offset + writeHeaderBytes);
      place.syncedTo = Math.max(place.syncedTo, Math.min(header.syncedTo, place.offset));
      place.offset += length;
      at += length;
    }
    return writeHeaderBytes;
  }

  /** Advances `place` to the end of the file, which is in the window. Returns true if it stopped at a torn write. */
  #scanDamagedWrites(segment: SegmentName, visitor: WriteVisitor, place: Place): boolean {
    const syncedTo = this.#highestSyncedOffset(segment, place.offset);
    for (let write; (write = this.#nextDamagedWrite(segment, visitor, place)) !== null;) {
      const isSynced = Math.max(syncedTo, write.header?.syncedTo ?? 0) > write.offset;
      if (!isSynced && visitor.mayBeTorn() && lacksSectors(write)) {
        place.syncedTo = Math.max(place.syncedTo, write.header?.syncedTo ?? 0);
        // The visitor does not get the writes after a torn one. They are still scanned, to refuse unknown formats and
        // to collect configurations.
        const rest = { offset: write.offset + write.bytes.length, syncedTo };
        while ((write = this.#nextDamagedWrite(segment, ignoreWrites, rest)) !== null)
          rest.offset += write.bytes.length;
        return true;
      }
      visitor.onDamage(write);
      place.offset += write.bytes.length;
    }
    return false;
  }

  /** Advances `place` to the next damaged write. Null when the file ends there, or only zeros follow. */
  #nextDamagedWrite(segment: SegmentName, visitor: WriteVisitor, place: Place): DamagedWrite | null {
    this.#scanIntactWrites(segment, visitor, place);
    const { offset } = place;
    const window = this.#window;
    const at = offset - this.#start;
    const header = decodeWriteHeader(segment, offset, window, at);
    if (header !== null) {
      // The write ends where its header says, because a message body may look like a header.
      const bytes = window.subarray(at, at + paddedWriteBytes(header.byteCount));
      const fault = this.#findFault(segment.path, at, header)!;
      const intactBytes = Math.min(fault.at - at - writeHeaderBytes, header.byteCount);
      return { offset, header, bytes, intactBytes, damageOffset: this.#start + fault.at, detail: fault.detail };
    }
    if (isZero(window, at, window.length)) return null;
    let next = at + writeHeaderBytes;
    while (next < window.length && decodeWriteHeader(segment, this.#start + next, window, next) === null) {
      next += writeHeaderBytes;
    }
    const bytes = window.subarray(at, next);
    return { offset, header, bytes, intactBytes: 0, damageOffset: offset, detail: 'a write header is damaged' };
  }

  /** The highest offset that an intact write header after `from` records as synced. */
  #highestSyncedOffset(segment: SegmentName, from: number): number {
    const end = this.#start + this.#window.length;
    let highest = 0;
    for (let offset = from + writeHeaderBytes; offset < end; offset += writeHeaderBytes) {
      const header = decodeWriteHeader(segment, offset, this.#window, offset - this.#start);
      if (header?.version === writeVersion && header.syncedTo <= offset) highest = Math.max(highest, header.syncedTo);
    }
    return highest;
  }

  /** Returns the first damage in the write at `at` in the window, or null. */
  #findFault(path: string, at: number, { byteCount }: WriteHeader): Fault | null {
    const bytes = this.#window;
    const recordsEnd = at + writeHeaderBytes + byteCount;
    const fault = this.checkRecords(path, bytes, at + writeHeaderBytes, recordsEnd);
    if (fault !== null) return fault;
    const end = at + paddedWriteBytes(byteCount);
    if (end > bytes.length) return { at: bytes.length, detail: 'the file ends in the middle of a write' };
    for (let padding = recordsEnd; padding < end; padding++) {
      if (bytes[padding] !== 0) return { at: padding, detail: 'the padding after a write is not zero' };
    }
    return null;
  }

  /**
   * Checks adjacent records up to the first damaged one, which it returns. Later bytes are not trusted, because a
   * message body may look like a record.
   * @throws NewerFormatError
   */
  checkRecords(path: string, bytes: Buffer, from: number, to: number): Fault | null {
    const end = Math.min(to, bytes.length);
    const areIntact = areRecordsIntact(bytes, from, end);
    for (let at = from, length; at < to; at += length) {
      if (areIntact && at < end && isPlainRecord(bytes, at)) {
        this.configurations.truncateFrom(recordIndexAt(bytes, at));
      } else {
        const entry = decodeRecord(bytes, at, end);
        if (typeof entry === 'string') {
          refuseUnknownRecord(path, bytes, at, end);
          return { at, detail: entry };
        }
        this.configurations.add(entry);
      }
      length = recordLengthAt(bytes, at);
      if (this.#machine === null || bytes[at + 24] !== entryKind.command) continue;
      // The command is passed as a range of `bytes`, because creating a view of it would cost more than the check.
      const unknown = this.#machine.unknownInCommand(bytes, at + recordHeaderBytes, at + length);
      if (unknown !== null) throw new NewerFormatError(path, unknown);
    }
    return null;
  }
}

/** The offset of the next write, and the highest one that the writes before it record as synced. */
interface Place {
  offset: number;
  syncedTo: number;
}

/** For a scan that only checks formats. */
export const ignoreWrites: WriteVisitor = { onRecords: () => {}, onDamage: () => {}, mayBeTorn: () => false };

/**
 * Sectors are written atomically. A write header lies in one sector, so a crash leaves all of it or only zeros. The
 * records lack a sector exactly when the write holds more all-zero sectors than its header counts.
 */
function lacksSectors({ offset, header, bytes }: DamagedWrite): boolean {
  if (header === null) return bytes.length < writeHeaderBytes || isZero(bytes, 0, writeHeaderBytes);
  if (bytes.length < paddedWriteBytes(header.byteCount)) return true;
  return countZeroSectors([bytes.subarray(0, writeHeaderBytes + header.byteCount)], offset) > header.zeroSectors;
}

/**
 * Whether the place of this write still holds the zeros that the journal writes ahead of its end. That can happen when
 * a running node's file is copied: the copying program reads this place before the node fills it, and later places
 * after the node has filled them. Such zeros begin right where the previous write ends, whereas a faulty disk loses
 * whole sectors or one block.
 */
export function isUnwritten({ offset, header, bytes }: DamagedWrite): boolean {
  const zeros = offset % sectorBytes === 0 ? blockBytes + sectorBytes : sectorBytes - (offset % sectorBytes);
  return header === null && bytes.length >= zeros && isZero(bytes, 0, zeros);
}

/** The configuration entries of a log that is read from its start, without those that later entries replace. */
export class LogConfigurations {
  /** Oldest first. */
  readonly list: ConfigurationAt[] = [];
  #newestIndex = 0;

  /** Each entry replaces the entry at its index and all later ones, so each needs this call or `truncateFrom`. */
  add({ index, configuration }: Entry): void {
    this.truncateFrom(index);
    if (configuration === undefined) return;
    this.list.push({ index, configuration });
    this.#newestIndex = index;
  }

  truncateFrom(index: number): void {
    while (this.#newestIndex >= index) {
      this.list.pop();
      this.#newestIndex = this.list.at(-1)?.index ?? 0;
    }
  }

  clear(): void {
    this.truncateFrom(1);
  }
}
