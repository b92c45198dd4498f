import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { assert, extendFront, headroomOf } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { Configuration, Entry, EntryKind } from '../../node/index.ts';
import { decodeConfiguration, encodeConfiguration, unknownConfiguration } from '../membership/configuration-codec.ts';
import { checksumOfRegister, emptyRegister, registerAfterU32, registerAfterZeros } from './crc-register.ts';
import { NewerFormatError, UnknownFormatError, unknownVersion } from './newer-format-error.ts';

/*
 * A record, as it is stored in the journal and sent to followers (all numbers little-endian):
 *
 *    0  length   u32  of the whole record, this header included
 *    4  crc32    u32  of everything from byte 8 on, seeded with `length`, so that it covers the length too
 *    8  index    u64
 *   16  term     u64
 *   24  kind     u8
 *   25  version  u8   of this layout
 *   26  reserved, zero
 *   32  payload
 */
export const recordHeaderBytes = 32;
export const recordVersion = 1;
const recordBytesMax = 0x4000_0000;

/** Records up to a quarter of this size share a slab; larger ones get memory of their own. */
const slabBytes = 256 * 1024;
let slab: ArrayBufferLike = new ArrayBuffer(0);
let slabUsed = 0;

/** Writes the lower 32 bits, without the checks of `Buffer.writeUInt32LE`. */
function writeU32(bytes: Buffer, value: number, offset: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
}

/** The caller has checked the bounds. */
export function writeU64(bytes: Buffer, value: number, offset: number): void {
  writeU32(bytes, value, offset);
  writeU32(bytes, Math.floor(value / 0x1_0000_0000), offset + 4);
}

/**
 * The caller has checked the bounds. The second check in `Buffer.readUInt32LE` costs measurable time when a deep queue
 * is drained.
 */
function readU32(bytes: Buffer, offset: number): number {
  return (bytes[offset]! | (bytes[offset + 1]! << 8) | (bytes[offset + 2]! << 16) | (bytes[offset + 3]! << 24)) >>> 0;
}

function readU64(bytes: Buffer, offset: number): number {
  return readU32(bytes, offset) + readU32(bytes, offset + 4) * 0x1_0000_0000;
}

/**
 * Creates an entry and its record. A payload with headroom stays in place; any other is copied before the call returns.
 */
export function makeEntry(index: number, term: number, kind: EntryKind, payload: Uint8Array): Entry {
  const length = recordHeaderBytes + payload.length;
  assert(length <= recordBytesMax, 'an entry must stay below 1 GiB');
  const isInPlace = headroomOf(payload) >= recordHeaderBytes;
  let memory: ArrayBufferLike;
  let start = 0;
  if (isInPlace) ({ buffer: memory, byteOffset: start } = extendFront(payload, recordHeaderBytes));
  else if (length > slabBytes / 4) memory = Buffer.allocUnsafeSlow(length).buffer;
  else {
    // Records created in succession are adjacent, so that a batch of them goes to disk and to peers as one piece.
    if (slabUsed + length > slab.byteLength) {
      slab = Buffer.allocUnsafeSlow(slabBytes).buffer;
      slabUsed = 0;
    }
    memory = slab;
    start = slabUsed;
    slabUsed += length;
  }
  const record = Buffer.from(memory, start, length);
  writeU32(record, length, 0);
  writeU64(record, index, 8);
  writeU64(record, term, 16);
  writeU64(record, kind | (recordVersion << 8), 24);
  if (!isInPlace) record.set(payload, recordHeaderBytes);
  writeU32(record, crc32(new Uint8Array(memory, start + 8, length - 8), length), 4);
  return { index, term, kind, record };
}

/** Like `makeEntry`, for an entry that changes the members. */
export function makeConfigurationEntry(index: number, term: number, configuration: Configuration): Entry {
  const entry = makeEntry(index, term, entryKind.configuration, encodeConfiguration(configuration));
  return { ...entry, configuration };
}

/** A view of the entry's record, without its header. */
export function entryPayload(entry: Entry): Uint8Array {
  return entry.record.subarray(recordHeaderBytes);
}

/** Returns the term of the entry whose `entryPayload` this is. */
export function termOfPayload({ buffer, byteOffset }: Uint8Array): number {
  return readU64(Buffer.from(buffer, byteOffset - recordHeaderBytes, recordHeaderBytes), 16);
}

/** Describes why bytes are not a valid record. */
export type RecordFault = string;

/** Decodes the record that starts at `offset` and ends at or before `end`. The entry's record is a view of `bytes`. */
export function decodeRecord(bytes: Buffer, offset: number, end: number): Entry | RecordFault {
  if (end - offset < recordHeaderBytes) return 'a record header is cut short';
  const length = readU32(bytes, offset);
  if (length < recordHeaderBytes || length > end - offset) return `a record claims to be ${length} bytes long`;
  if (!isIntact(bytes, offset, length)) return `a record's checksum does not match its bytes`;
  return decodeIntactRecord(bytes, offset);
}

/** Like `decodeRecord`, for a record whose length and checksum have been verified. */
export function decodeIntactRecord(bytes: Buffer, offset: number): Entry | RecordFault {
  const unknown = unknownInHeader(bytes, offset);
  if (unknown !== null) return unknown;
  const record = bytes.subarray(offset, offset + readU32(bytes, offset));
  const kind = record[24] as EntryKind;
  const index = readU64(record, 8);
  const term = readU64(record, 16);
  if (!isInRange(index, term)) return `a record's index or term is out of range`;
  if (kind !== entryKind.configuration) return { index, term, kind, record };
  const configuration = decodeConfiguration(record.subarray(recordHeaderBytes));
  if (configuration === null) return unknownConfiguration(record.subarray(recordHeaderBytes));
  return { index, term, kind, record, configuration };
}

/** Whether the intact record at `offset` is a no-op or a command that `decodeIntactRecord` accepts. */
export function isPlainRecord(bytes: Buffer, offset: number): boolean {
  const kind = readU32(bytes, offset + 24) ^ (recordVersion << 8);
  const isKnown = (kind === entryKind.command || kind === entryKind.noop) && readU32(bytes, offset + 28) === 0;
  return isKnown && isInRange(readU64(bytes, offset + 8), readU64(bytes, offset + 16));
}

function isInRange(index: number, term: number): boolean {
  return index >= 1 && index <= Number.MAX_SAFE_INTEGER && term <= Number.MAX_SAFE_INTEGER;
}

function unknownInHeader(bytes: Buffer, offset: number): string | null {
  const version = bytes[offset + 25]!;
  if (version !== recordVersion) return unknownVersion('record format', version, recordVersion);
  const kind = bytes[offset + 24]!;
  if (kind > entryKind.configuration) return `a record of the unknown kind ${kind}`;
  const hasNoOther = readU32(bytes, offset + 28) === 0 && bytes[offset + 26] === 0 && bytes[offset + 27] === 0;
  return hasNoOther ? null : 'a record with unknown fields';
}

/**
 * Describes the version, kind or configuration layout in the record at `offset` that this program does not know. Null
 * when there is none or the record is damaged. Computes the checksum only if it finds something unknown.
 */
export function describeUnknownFormat(bytes: Buffer, offset: number, end: number): string | null {
  const length = end - offset < recordHeaderBytes ? 0 : readU32(bytes, offset);
  if (length < recordHeaderBytes || length > end - offset) return null;
  let unknown = unknownInHeader(bytes, offset);
  if (unknown === null && bytes[offset + 24] === entryKind.configuration) {
    const configuration = bytes.subarray(offset + recordHeaderBytes, offset + length);
    if (decodeConfiguration(configuration) === null) unknown = unknownConfiguration(configuration);
  }
  return unknown !== null && isIntact(bytes, offset, length) ? unknown : null;
}

/**
 * For a record that could not be decoded.
 * @throws NewerFormatError when the record is not damaged but was written by a newer program.
 */
export function refuseUnknownRecord(path: string, bytes: Buffer, offset: number, end: number): void {
  const unknown = describeUnknownFormat(bytes, offset, end);
  if (unknown !== null) throw new NewerFormatError(path, unknown);
}

function isIntact(bytes: Buffer, offset: number, length: number): boolean {
  return crc32(bytes.subarray(offset + 8, offset + length), length) === readU32(bytes, offset + 4);
}

/**
 * Whether the bytes from `from` up to `to` are whole, intact records. Computes one checksum over all of them: for small
 * records, one `crc32` call each costs several times as much as the bytes themselves.
 */
export function areRecordsIntact(bytes: Buffer, from: number, to: number): boolean {
  let register = emptyRegister;
  for (let at = from; at < to;) {
    const length = to - at < recordHeaderBytes ? 0 : readU32(bytes, at);
    if (length < recordHeaderBytes || length > to - at) return false;
    register = registerAfterRecord(register, bytes, at);
    at += length;
  }
  return crc32(bytes.subarray(from, to)) === checksumOfRegister(register);
}

/** Like `decodeRecord`, but rejects a record of any other index. */
export function decodeExpectedRecord(index: number, bytes: Buffer, offset: number, end: number): Entry | RecordFault {
  const entry = decodeRecord(bytes, offset, end);
  if (typeof entry === 'string' || entry.index === index) return entry;
  return `found entry ${entry.index} instead of entry ${index}`;
}

/** A peer sent bytes that are not whole, intact records. */
export class RecordError extends Error {
  override readonly name = 'RecordError';
}

/**
 * Parses concatenated records from a peer. The entries' records are views of `bytes`.
 * @throws RecordError when a record is damaged or truncated, UnknownFormatError when a newer program wrote one of them.
 */
export function parseRecords(bytes: Uint8Array): Entry[] {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const entries: Entry[] = [];
  const isIntact = areRecordsIntact(buffer, 0, buffer.length);
  for (let offset = 0; offset < buffer.length;) {
    const entry = isIntact ? decodeIntactRecord(buffer, offset) : decodeRecord(buffer, offset, buffer.length);
    if (typeof entry === 'string') {
      if (describeUnknownFormat(buffer, offset, buffer.length) !== null) throw new UnknownFormatError(entry);
      throw new RecordError(`byte ${offset} of ${buffer.length}: ${entry}`);
    }
    entries.push(entry);
    offset += entry.record.length;
  }
  return entries;
}

/**
 * Visits concatenated command records whose bytes have already been checked as a whole, so it skips the records' own
 * checksums. Returns false when the bytes are not whole command records, or when `visit` returned false.
 */
export function walkRecords(bytes: Buffer, visit: (index: number, offset: number, length: number) => boolean): boolean {
  for (let offset = 0; offset < bytes.length;) {
    if (bytes.length - offset < recordHeaderBytes) return false;
    const length = recordLengthAt(bytes, offset);
    if (length < recordHeaderBytes || length > bytes.length - offset) return false;
    if (bytes[offset + 24] !== entryKind.command || bytes[offset + 25] !== recordVersion) return false;
    if (!visit(recordIndexAt(bytes, offset), offset, length)) return false;
    offset += length;
  }
  return true;
}

/** Length of the record at `offset`. */
export function recordLengthAt(bytes: Buffer, offset: number): number {
  return readU32(bytes, offset);
}

/** Index of the record at `offset`. */
export function recordIndexAt(bytes: Buffer, offset: number): number {
  return readU64(bytes, offset + 8);
}

/** Term of the record at `offset`. */
export function recordTermAt(bytes: Buffer, offset: number): number {
  return readU64(bytes, offset + 16);
}

/**
 * Length of the command record with this index at `offset`, as its header says; 0 when the header is not that of such a
 * command or the record does not end at or before `end`. Does not check the checksum.
 */
export function commandLengthAt(index: number, bytes: Buffer, offset: number, end: number): number {
  if (end - offset < recordHeaderBytes) return 0;
  const length = readU32(bytes, offset);
  if (length < recordHeaderBytes || length > end - offset) return 0;
  if (bytes[offset + 24] !== entryKind.command || bytes[offset + 25] !== recordVersion) return 0;
  return readU64(bytes, offset + 8) === index ? length : 0;
}

/**
 * Length of the intact command record with this index at `offset`, which ends at or before `end`. 0 when it is damaged
 * or something else; `decodeExpectedRecord` then tells which.
 */
export function intactCommandLengthAt(index: number, bytes: Buffer, offset: number, end: number): number {
  const length = commandLengthAt(index, bytes, offset, end);
  if (length === 0) return 0;
  return crc32(bytes.subarray(offset + 8, offset + length), length) === readU32(bytes, offset + 4) ? length : 0;
}

/**
 * Advances a checksum register over the record at `offset`, assuming that the record matches its own checksum. So one
 * `crc32` over many adjacent records verifies them all.
 */
export function registerAfterRecord(register: number, bytes: Buffer, offset: number): number {
  const length = readU32(bytes, offset);
  const checksum = readU32(bytes, offset + 4);
  const before = registerAfterU32(registerAfterU32(register, length), checksum);
  // The record's own checksum was seeded with its length instead of `before`.
  return ~checksum ^ registerAfterZeros(before ^ ~length, length - 8);
}

/**
 * Like `parseRecords`, but returns null when a record is damaged or truncated.
 * @throws UnknownFormatError
 */
export function parseRecordsOrNull(bytes: Uint8Array): Entry[] | null {
  try {
    return parseRecords(bytes);
  } catch (error) {
    if (error instanceof RecordError) return null;
    throw error;
  }
}
