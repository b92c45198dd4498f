import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';

import { sortInSteps } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

/** A queue at the end of a sample, and its average rates during it. */
export interface QueueFigures {
  readonly depth: number;
  readonly consumers: number;
  readonly inPerSecond: number;
  readonly outPerSecond: number;
}

/**
 * The queues during a span of time. A queue without a row had no traffic, and its depth and consumers are those of the
 * previous sample. Idle queues therefore cost nothing.
 */
export interface Sample {
  /** Milliseconds since the epoch, by the master's clock. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The sample does not depend on earlier ones: a queue without a row is empty and has no consumer. */
  readonly isComplete: boolean;
  /** Ordered by key. Each row has the key (f64), depth and consumers (u32), and both rates (f32); little-endian. */
  readonly rows: DataView;
}

export const noFigures: QueueFigures = { depth: 0, consumers: 0, inPerSecond: 0, outPerSecond: 0 };

const rowBytes = 24;

/**
 * Returns the key of a queue's row: 48 bits of a hash of its name, so that rows have a fixed size. The hash is
 * cryptographic, so that a user cannot easily choose a name that shows another queue's history.
 */
export function keyOf(name: string): number {
  return hash('sha256', name, 'buffer').readUIntLE(0, 6);
}

/**
 * The key of a second row, for the messages that left the queue without being consumed: `inPerSecond` has the messages
 * that went to another queue, and `outPerSecond` the destroyed ones. Nodes of earlier versions treat such a row like
 * that of any queue, so they keep and merge it correctly.
 */
export function unconsumedKeyOf(key: number): number {
  return key + 2 ** 48;
}

/** The key of a third row, whose `depth` is the number of the queue's messages that are not due yet. */
export function delayedKeyOf(key: number): number {
  return key + 2 * 2 ** 48;
}

export function* encodeRows(queues: ReadonlyMap<number, QueueFigures>): Steps<DataView> {
  const rows = new DataView(new ArrayBuffer(queues.size * rowBytes));
  let at = 0;
  for (const key of yield* sortInSteps([...queues.keys()], (one, other) => one - other)) {
    writeRow(rows, at, key, queues.get(key)!);
    at += rowBytes;
    yield 2;
  }
  return rows;
}

export function findRow({ rows }: Sample, key: number): QueueFigures | null {
  for (let low = 0, high = rows.byteLength / rowBytes; low < high;) {
    const middle = (low + high) >>> 1;
    const found = keyAt(rows, middle * rowBytes);
    if (found === key) return readRow(rows, middle * rowBytes);
    if (found < key) low = middle + 1;
    else high = middle;
  }
  return null;
}

/**
 * Combines two consecutive samples into one. `keepsRates` false: only the state at the end matters, and the result
 * leaves out queues that are empty and unused.
 */
export function* mergeSamples(older: Sample, newer: Sample, keepsRates: boolean): Steps<Sample> {
  const rows = new DataView(new ArrayBuffer(older.rows.byteLength + newer.rows.byteLength));
  const olderMs = older.toMs - older.fromMs;
  const olderShare = olderMs / (olderMs + newer.toMs - newer.fromMs);
  let length = 0;
  for (let i = 0, j = 0; i < older.rows.byteLength || j < newer.rows.byteLength;) {
    yield 2;
    const key = Math.min(keyAt(older.rows, i), keyAt(newer.rows, j));
    const [isInOlder, isInNewer] = [keyAt(older.rows, i) === key, keyAt(newer.rows, j) === key];
    const before = isInOlder ? readRow(older.rows, i) : noFigures;
    const after = isInNewer ? readRow(newer.rows, j) : noFigures;
    if (isInOlder) i += rowBytes;
    if (isInNewer) j += rowBytes;
    const { depth, consumers } = isInNewer || newer.isComplete ? after : before;
    if (!keepsRates && depth + consumers === 0) continue;
    const inPerSecond = before.inPerSecond * olderShare + after.inPerSecond * (1 - olderShare);
    const outPerSecond = before.outPerSecond * olderShare + after.outPerSecond * (1 - olderShare);
    writeRow(rows, length, key, { depth, consumers, inPerSecond, outPerSecond });
    length += rowBytes;
  }
  const isComplete = older.isComplete || newer.isComplete;
  return { fromMs: older.fromMs, toMs: newer.toMs, isComplete, rows: new DataView(rows.buffer.slice(0, length)) };
}

const version = 1;
/** CRC-32 of all that follows, version, `isComplete`, two unused bytes, `fromMs` and `toMs` (f64). */
const headerBytes = 24;

/** Encodes a sample for a file, or for another node. */
export function encodeSample({ fromMs, toMs, isComplete, rows }: Sample): Buffer {
  const bytes = Buffer.alloc(headerBytes + rows.byteLength);
  bytes.set([version, Number(isComplete)], 4);
  bytes.writeDoubleLE(fromMs, 8);
  bytes.writeDoubleLE(toMs, 16);
  bytes.set(new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength), headerBytes);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)));
  return bytes;
}

/** Returns null if the bytes are damaged or of another version. */
export function decodeSample(bytes: Buffer): Sample | null {
  if (bytes.length < headerBytes || bytes.readUInt32LE() !== crc32(bytes.subarray(4)) || bytes[4] !== version)
    return null;
  const rows = new DataView(new Uint8Array(bytes.subarray(headerBytes)).buffer);
  const [fromMs, toMs] = [bytes.readDoubleLE(8), bytes.readDoubleLE(16)];
  if (!Number.isFinite(toMs - fromMs) || rows.byteLength % rowBytes !== 0) return null;
  for (let at = 0; at < rows.byteLength; at += rowBytes) if (!Number.isFinite(keyAt(rows, at))) return null;
  return { fromMs, toMs, isComplete: bytes[5] === 1, rows };
}

function keyAt(rows: DataView, at: number): number {
  return at < rows.byteLength ? rows.getFloat64(at, true) : Infinity;
}

function readRow(rows: DataView, at: number): QueueFigures {
  return {
    depth: rows.getUint32(at + 8, true),
    consumers: rows.getUint32(at + 12, true),
    inPerSecond: rows.getFloat32(at + 16, true),
    outPerSecond: rows.getFloat32(at + 20, true),
  };
}

function writeRow(rows: DataView, at: number, key: number, figures: QueueFigures): void {
  rows.setFloat64(at, key, true);
  rows.setUint32(at + 8, figures.depth, true);
  rows.setUint32(at + 12, figures.consumers, true);
  rows.setFloat32(at + 16, figures.inPerSecond, true);
  rows.setFloat32(at + 20, figures.outPerSecond, true);
}
