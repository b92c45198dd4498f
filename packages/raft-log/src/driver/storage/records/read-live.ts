import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { releaseLargeBuffer, allocateLargeBuffer } from '../../large-memory.ts';
import type { LivePositions } from '../../live-set.ts';
import type { LiveRead } from '../../storage-types.ts';
import { readOrTruncate } from './byte-source.ts';
import type { RecordSpan } from './byte-source.ts';
import type { StoredRecordReader } from './stored-record-reader.ts';
import { checksumOfRegister, emptyRegister } from '../crc-register.ts';
import { commandLengthAt, intactCommandLengthAt, registerAfterRecord } from '../record.ts';

/** Limits the number of records in one call, whatever their size. */
const positionsMax = 16_384;
/** Wanted records with a gap of at most this size between them share a read, which costs less than a second one. */
const gapBytesMax = 64 * 1024;
/** Limits the bytes read in one call, gaps included. */
const readBytesMax = 4 * 1024 * 1024;

interface Plan {
  readonly runs: readonly RecordRun[];
  /** Positions whose location on disk is unknown. */
  readonly unlocated: readonly number[];
  readonly next: number | null;
}

/**
 * Reads the records of the live positions in a range, ascending and concatenated. Checks them in place, without an
 * object for each; only those that fail are read one by one. The caller owns the returned bytes and may release them
 * (`releaseLargeBuffer`).
 */
export async function readLive(
  reader: StoredRecordReader,
  live: LivePositions,
  from: number,
  to: number,
  bytesMax: number,
): Promise<LiveRead> {
  const { runs, unlocated, next } = planReads(reader, live, from, to, bytesMax);
  // Start all reads in the same turn, before any file can be replaced.
  const buffers = await Promise.all(runs.map(readRun));
  const doubtful = [...unlocated];
  const pieces: RecordPiece[] = [];
  for (const [i, run] of runs.entries()) extractIntactRecords(run, buffers[i]!, pieces, doubtful);
  const missing: number[] = [];
  const found = doubtful.length === 0 ? [] : await reader.read(doubtful, false);
  for (const [i, record] of found.entries()) {
    if (record !== 'missing' && 'record' in record) pieces.push({ first: record.index, bytes: record.record });
    else missing.push(doubtful[i]!);
  }
  missing.sort((one, other) => one - other);
  const bytes = joinPieces(pieces);
  if (pieces.length !== 1) for (const memory of buffers) releaseLargeBuffer(memory);
  return { bytes, next: next === null || next > to ? to + 1 : next, missing };
}

function planReads(reader: StoredRecordReader, live: LivePositions, from: number, to: number, bytesMax: number): Plan {
  const runs: RecordRun[] = [];
  const unlocated: number[] = [];
  let run: RecordRun | null = null;
  let [count, bytes, readBytes] = [0, 0, 0];
  let next = live.next(from);
  for (; next !== null && next <= to && count < positionsMax; next = live.next(next + 1)) {
    const span = reader.locateOnDisk(next);
    if (span === null) {
      unlocated.push(next);
      count += 1;
      continue;
    }
    const { source, offset, limit }: RecordSpan = span;
    const gap: number = run !== null && run.source === source ? offset - run.end : -1;
    const isNear = gap >= 0 && gap <= gapBytesMax;
    bytes += limit - offset;
    readBytes += limit - offset + (isNear ? gap : 0);
    if (count > 0 && (bytes > bytesMax || readBytes > readBytesMax)) break;
    if (run === null || !isNear) {
      run = { source, offset, end: limit, positions: [], spans: [] };
      runs.push(run);
    }
    run.end = limit;
    run.positions.push(next);
    run.spans.push(span);
    count += 1;
  }
  return { runs, unlocated, next };
}

/** An unreadable run counts as truncated. */
async function readRun({ source, offset, end }: RecordRun): Promise<Buffer> {
  const memory = allocateLargeBuffer(end - offset);
  return memory.subarray(0, await readOrTruncate(source, memory, offset));
}

function joinPieces(pieces: RecordPiece[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!.bytes;
  return Buffer.concat(pieces.sort((one, other) => one.first - other.first).map(({ bytes }) => bytes));
}

/** Wanted records of one file, ascending, that lie close enough together for a single read. */
export interface RecordRun {
  readonly source: RecordSpan['source'];
  readonly offset: number;
  end: number;
  readonly positions: number[];
  readonly spans: RecordSpan[];
}

/** Concatenated records, the first of which is at position `first`. */
export interface RecordPiece {
  readonly first: number;
  readonly bytes: Uint8Array;
}

/**
 * Moves the intact records of a run together, in place. Adjacent records are checked all at once, and one by one only
 * if that check fails. `bytes` is what was read, which may be incomplete. Adds the positions of records that are not
 * intact in it to `doubtful`.
 */
export function extractIntactRecords(run: RecordRun, bytes: Buffer, pieces: RecordPiece[], doubtful: number[]): void {
  new RunCutter(run, bytes, pieces, doubtful).cut();
}

class RunCutter {
  readonly #run: RecordRun;
  readonly #bytes: Buffer;
  readonly #pieces: RecordPiece[];
  readonly #doubtful: number[];
  /** The current piece: its first position, and its start and end in `#bytes`. */
  #first = 0;
  #start = 0;
  #end = 0;

  constructor(run: RecordRun, bytes: Buffer, pieces: RecordPiece[], doubtful: number[]) {
    this.#run = run;
    this.#bytes = bytes;
    this.#pieces = pieces;
    this.#doubtful = doubtful;
  }

  cut(): void {
    const { length } = this.#run.spans;
    for (let from = 0; from < length;) from = this.#takeAdjacent(from);
    this.#endPiece();
  }

  /** Takes record `from` and all that follow it without a gap. Returns the number of the next record. */
  #takeAdjacent(from: number): number {
    const { offset, positions, spans } = this.#run;
    const start = spans[from]!.offset - offset;
    let register = emptyRegister;
    let end = start;
    let to = from;
    for (; to < spans.length && spans[to]!.offset - offset === end; to++) {
      const length = commandLengthAt(positions[to]!, this.#bytes, end, this.#limit(to));
      if (length === 0) break;
      register = registerAfterRecord(register, this.#bytes, end);
      end += length;
    }
    if (to === from) {
      this.#skip(from);
      return from + 1;
    }
    if (crc32(this.#bytes.subarray(start, end)) === checksumOfRegister(register)) this.#keep(from, start, end);
    else for (let i = from; i < to; i++) this.#takeAlone(i);
    return to;
  }

  #takeAlone(i: number): void {
    const { offset, positions, spans } = this.#run;
    const start = spans[i]!.offset - offset;
    const length = intactCommandLengthAt(positions[i]!, this.#bytes, start, this.#limit(i));
    if (length === 0) this.#skip(i);
    else this.#keep(i, start, start + length);
  }

  #limit(i: number): number {
    return Math.min(this.#bytes.length, this.#run.spans[i]!.limit - this.#run.offset);
  }

  #keep(i: number, start: number, end: number): void {
    if (this.#end === this.#start) this.#first = this.#run.positions[i]!;
    if (start > this.#end) this.#bytes.copyWithin(this.#end, start, end);
    this.#end += end - start;
  }

  #skip(i: number): void {
    this.#doubtful.push(this.#run.positions[i]!);
    this.#endPiece();
  }

  #endPiece(): void {
    if (this.#end === this.#start) return;
    this.#pieces.push({ first: this.#first, bytes: this.#bytes.subarray(this.#start, this.#end) });
    this.#start = this.#end;
  }
}
