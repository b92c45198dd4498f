import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { CorruptionError } from '../storage-types.ts';
import { NewerFormatError, refuseNewer } from './newer-format-error.ts';
import { withFile, readPart, asDamage } from './files.ts';
import type { ReadableDisk } from './files.ts';

export const journalDirectory = 'journal';

/*
 * A segment file is a header followed by writes; a write is a header, records, and zeros up to a multiple of 32 bytes.
 * So a write header never spans two disk sectors: a crash leaves all of it or nothing.
 *
 * Segment header, 64 bytes:
 *    0  magic "LSTPJRNL"
 *    8  crc32          u32  of bytes 12 … 63
 *   12  format version u32  (magic, crc32 and version keep their offsets in all future versions)
 *   16  sequence       u32
 *   20  flags          u32  1 (reset): the log restarts here; older segments are void
 *   24  previous index u64
 *   32  previous term  u64
 *   40  previous bytes u32  length of the previous segment; 0 when there is none or after a reset
 *   44  reserved, zero
 */
export const segmentHeaderBytes = 64;
const segmentMagic = Buffer.from('LSTPJRNL', 'latin1');
export const segmentVersion = 1;
const flagReset = 1;

/*
 * Write header, 32 bytes:
 *    0  magic          u32
 *    4  crc32          u32  of bytes 8 … 31
 *    8  sequence       u32  of the segment
 *   12  offset         u32  of this header in the segment; with the sequence it rejects headers copied from elsewhere
 *   16  synced to      u32  the segment was known to be on disk up to this offset when this write began
 *   20  byte count     u32  of the records that follow
 *   24  zero sectors   u32  number of 512-byte sectors touched by this write whose content is all zeros
 *   28  format version u32  0
 */
export const writeHeaderBytes = 32;
export const writeVersion = 0;
const writeMagic = 0x574a_534c;
const sectorBytes = 512;

export interface SegmentHeader {
  readonly sequence: number;
  readonly reset: boolean;
  /** Index of the log's last entry when this segment was created. */
  readonly previousIndex: number;
  /** 0 when it is unknown. */
  readonly previousTerm: number;
  readonly previousBytes: number;
}

export interface SegmentName {
  readonly path: string;
  readonly sequence: number;
}

/** A segment with its header, or with the damage of its header. `previousIndex` is what the file's name says. */
export type SegmentFile = SegmentName & { readonly previousIndex: number } & (
    | { readonly header: SegmentHeader }
    | { readonly header: null; readonly damage: CorruptionError }
  );

export interface WriteHeader {
  readonly syncedTo: number;
  readonly byteCount: number;
  readonly zeroSectors: number;
}

/** Bytes that a write occupies in its segment: header, records and padding. */
export function paddedWriteBytes(byteCount: number): number {
  return Math.ceil((writeHeaderBytes + byteCount) / writeHeaderBytes) * writeHeaderBytes;
}

export function segmentName(header: SegmentHeader): string {
  return `${String(header.previousIndex + 1).padStart(16, '0')}-${String(header.sequence).padStart(8, '0')}.log`;
}

/** Null when the name is not that of a segment. */
export function segmentSequence(name: string): number | null {
  const match = /^\d{16}-(\d{8,10})\.log$/.exec(name);
  // The first one has the number 1.
  return match === null || Number(match[1]) === 0 ? null : Number(match[1]);
}

/**
 * Lists the segments in a directory, oldest first, and reads their headers.
 * @throws NewerFormatError, DiskError
 */
export async function listSegments(disk: ReadableDisk, directory: string = journalDirectory): Promise<SegmentFile[]> {
  const files: SegmentFile[] = [];
  for (const name of await disk.list(directory)) {
    const sequence = segmentSequence(name);
    if (sequence === null) continue;
    const path = `${directory}/${name}`;
    const named = { path, sequence, previousIndex: Number(name.slice(0, 16)) - 1 };
    try {
      const header = decodeSegmentHeader(
        path,
        await withFile(disk, path, (file) => readPart(file, 0, segmentHeaderBytes)),
      );
      if (segmentName(header) !== name)
        throw new CorruptionError(path, 0, `its header is that of ${segmentName(header)}`);
      files.push({ ...named, header });
    } catch (error) {
      files.push({ ...named, header: null, damage: asDamage(path, error) });
    }
  }
  return files.sort((a, b) => a.sequence - b.sequence);
}

/** The log starts at the last segment with the reset flag. Earlier ones remain from an interrupted reset. */
export function findLogStart(files: readonly SegmentFile[]): number {
  return Math.max(
    0,
    files.findLastIndex(({ header }) => header?.reset === true),
  );
}

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(segmentHeaderBytes);
  segmentMagic.copy(bytes, 0);
  bytes.writeUInt32LE(segmentVersion, 12);
  bytes.writeUInt32LE(header.sequence, 16);
  bytes.writeUInt32LE(header.reset ? flagReset : 0, 20);
  bytes.writeBigUInt64LE(BigInt(header.previousIndex), 24);
  bytes.writeBigUInt64LE(BigInt(header.previousTerm), 32);
  bytes.writeUInt32LE(header.previousBytes, 40);
  bytes.writeUInt32LE(crc32(bytes.subarray(12)), 8);
  return bytes;
}

/**
 * Throws on a damaged header: a segment gets its name only after its header is on disk, so a crash cannot explain one.
 * @throws CorruptionError, NewerFormatError
 */
function decodeSegmentHeader(path: string, bytes: Buffer): SegmentHeader {
  if (bytes.length < segmentHeaderBytes) throw new CorruptionError(path, 0, 'the segment header is cut short');
  const header = bytes.subarray(0, segmentHeaderBytes);
  if (!header.subarray(0, 8).equals(segmentMagic))
    throw new CorruptionError(path, 0, 'it does not start with the magic number of a journal segment');
  if (crc32(header.subarray(12)) !== header.readUInt32LE(8)) {
    throw new CorruptionError(path, 0, `the segment header's checksum does not match its bytes`);
  }
  refuseNewer(path, 'segment format', header.readUInt32LE(12), segmentVersion);
  const flags = header.readUInt32LE(20);
  if (flags > flagReset) throw new NewerFormatError(path, `the unknown segment flags ${flags}`);
  return {
    sequence: header.readUInt32LE(16),
    reset: flags === flagReset,
    previousIndex: Number(header.readBigUInt64LE(24)),
    previousTerm: Number(header.readBigUInt64LE(32)),
    previousBytes: header.readUInt32LE(40),
  };
}

/** Writes the header into the first 32 bytes of `into`. */
export function encodeWriteHeader(into: Buffer, sequence: number, offset: number, header: WriteHeader): void {
  into.writeUInt32LE(writeMagic, 0);
  into.writeUInt32LE(sequence, 8);
  into.writeUInt32LE(offset, 12);
  into.writeUInt32LE(header.syncedTo, 16);
  into.writeUInt32LE(header.byteCount, 20);
  into.writeUInt32LE(header.zeroSectors, 24);
  into.writeUInt32LE(writeVersion, 28);
  into.writeUInt32LE(crc32(into.subarray(8, writeHeaderBytes)), 4);
}

/** Null when there is no intact write header of this segment at `offset`, which is at `at` in `bytes`. */
export function decodeWriteHeader(
  segment: SegmentName,
  offset: number,
  bytes: Buffer,
  at: number,
): (WriteHeader & { readonly version: number }) | null {
  if (bytes.length - at < writeHeaderBytes || bytes.readUInt32LE(at) !== writeMagic) return null;
  if (bytes.readUInt32LE(at + 8) !== segment.sequence || bytes.readUInt32LE(at + 12) !== offset) return null;
  if (crc32(bytes.subarray(at + 8, at + writeHeaderBytes)) !== bytes.readUInt32LE(at + 4)) return null;
  return {
    version: bytes.readUInt32LE(at + 28),
    syncedTo: bytes.readUInt32LE(at + 16),
    byteCount: bytes.readUInt32LE(at + 20),
    zeroSectors: bytes.readUInt32LE(at + 24),
  };
}

export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}

/**
 * Counts the disk sectors that contain only zeros after these consecutive pieces are written at `position`. A sector
 * that a crash kept from being written reads as zeros too, so a higher count than the writer's means a torn write.
 */
export function countZeroSectors(pieces: readonly Uint8Array[], position: number): number {
  let zeros = 0;
  let offset = position;
  let sectorIsZero = true;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const end = Math.min(piece.length, at + sectorBytes - (offset % sectorBytes));
      if (sectorIsZero && !isZero(piece, at, end)) sectorIsZero = false;
      offset += end - at;
      at = end;
      if (offset % sectorBytes === 0) {
        if (sectorIsZero) zeros++;
        sectorIsZero = true;
      }
    }
  }
  return offset % sectorBytes !== 0 && sectorIsZero ? zeros + 1 : zeros;
}
