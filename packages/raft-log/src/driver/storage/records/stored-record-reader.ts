import { Buffer } from 'node:buffer';
import { DiskError } from '@lockstep/kernel';
import type { LogIndex } from '../log-index.ts';
import { decodeExpectedRecord, refuseUnknownRecord } from '../record.ts';
import type { RecordFault } from '../record.ts';
import type { UnwrittenEntries } from '../unwritten-entries.ts';
import type { Entry } from '../../../node/index.ts';
import type { RecordDamage, RecordRead, IoPace } from '../../storage-types.ts';
import { readOrTruncate } from './byte-source.ts';
import type { ByteSource, RecordSpan } from './byte-source.ts';
import { chunkBytes } from './chunk-cache.ts';
import type { ChunkCache } from './chunk-cache.ts';
import type { RecordFileIndex } from './record-file.ts';
import { RecordCursor } from './record-cursor.ts';
import type { Segment } from '../segment.ts';

/** Number of chunks to read ahead when a file is read sequentially, limited to `readAheadCacheShare` of the cache. */
const readAheadChunks = 4;
const readAheadCacheShare = 1 / 4;

/** Longer records bypass the cache. */
const cachedRecordBytesMax = 1024 * 1024;

/** Chunks that one `read` call uses, by file; null while a chunk is being read. */
type ChunksBySource = Map<ByteSource, Map<number, Buffer | null>>;

/**
 * Reads committed records by position from unwritten entries, then the log, then the record store. One read returns
 * neighbouring records together and leaves them in the cache.
 */
export class StoredRecordReader {
  readonly #unwritten: UnwrittenEntries;
  readonly #log: LogIndex;
  readonly #fileIndex: RecordFileIndex;
  readonly #cache: ChunkCache;
  readonly #damagedInLog: Map<number, RecordDamage> = new Map();
  readonly #readAheadChunks: number;
  /** The farthest chunk that was recently requested, cached or not. */
  #lastSource: ByteSource | null = null;
  #lastChunk = 0;

  constructor(unwritten: UnwrittenEntries, log: LogIndex, fileIndex: RecordFileIndex, cache: ChunkCache) {
    this.#unwritten = unwritten;
    this.#log = log;
    this.#fileIndex = fileIndex;
    this.#cache = cache;
    this.#readAheadChunks = Math.min(readAheadChunks, Math.floor((cache.bytesMax * readAheadCacheShare) / chunkBytes));
  }

  /** Location of a record; null when it is not on this disk or is known to be damaged. */
  #locate(position: number): RecordSpan | null {
    const found = this.#damagedInLog.has(position) ? null : this.#log.locate(position);
    return found ?? this.#fileIndex.locate(position);
  }

  /**
   * Returns the end of a range that begins at `position`, and whose records are all on this disk without known damage:
   * in the record store, or in the log at or below `committedIndex`. If the disk lacks the record at `position`, the
   * range is empty, and the result is `position` − 1.
   *
   * The range ends with its file at the latest, so the disk may also have the next record. It covers a whole file where
   * possible, because a caller may have to check millions of records.
   */
  heldThrough(position: number, committedIndex: number): number {
    if (position <= committedIndex) {
      if (this.#unwritten.get(position) !== null) return position;
      const segment = this.#damagedInLog.has(position) ? undefined : this.#log.locate(position)?.source;
      if (segment !== undefined && this.#damagedInLog.size > 0) return position;
      if (segment !== undefined) return Math.min(committedIndex, segment.firstIndex + segment.count - 1);
    }
    const file = this.#fileIndex.find(position);
    if (file === null) return position - 1;
    return file.table.deltas === null && file.damaged.size === 0 ? file.lastPosition : position;
  }

  /** Like `#locate`, but also null while the current entry at this position is not on disk yet. */
  locateOnDisk(position: number): RecordSpan | null {
    return this.#unwritten.get(position) === null ? this.#locate(position) : null;
  }

  /** The record's size in the log or the record store; 0 when it is in neither. */
  recordBytes(position: number): number {
    const span = this.#locate(position);
    return span === null ? 0 : span.limit - span.offset;
  }

  /** Returns the record if it is in memory. Triggers read-ahead when the caller reads a file sequentially. */
  cached(position: number): Entry | null {
    const queued = this.#unwritten.get(position);
    if (queued !== null) return queued;
    const span = this.#locate(position);
    if (span === null) return null;
    const chunk = Math.floor(span.offset / chunkBytes);
    const end = span.limit - chunk * chunkBytes;
    const bytes = this.#cache.get(span.source, chunk, end);
    const entry = bytes === null ? '' : decodeExpectedRecord(position, bytes, span.offset - chunk * chunkBytes, end);
    if (typeof entry === 'string') return null;
    this.#readAhead(span.source, chunk);
    return entry;
  }

  /**
   * Reads records and returns them in the order of `positions`. `keep` says whether the chunks stay in the cache. Marks
   * damaged copies and uses another copy if there is one. Verifies every checksum. Rejects only when the storage is
   * unusable.
   */
  async read(positions: readonly number[], keep = true): Promise<RecordRead[]> {
    const results: RecordRead[] = positions.map(() => 'missing');
    let remaining: number[] = [];
    for (let i = 0; i < positions.length; i++) {
      const unwritten = this.#unwritten.get(positions[i]!);
      if (unwritten === null) remaining.push(i);
      else results[i] = unwritten;
    }
    // Repeat only for records whose copy turned out to be damaged.
    while (remaining.length > 0) remaining = await this.#readRound(positions, remaining, results, keep);
    return results;
  }

  async #readRound(
    positions: readonly number[],
    wanted: readonly number[],
    results: RecordRead[],
    keep: boolean,
  ): Promise<number[]> {
    const spans = wanted.map((i) => this.#locate(positions[i]!));
    const chunksBySource: ChunksBySource = new Map();
    await this.#loadChunks(spans, chunksBySource, keep);
    const retries: number[] = [];
    for (const [n, span] of spans.entries()) {
      const i = wanted[n]!;
      const position = positions[i]!;
      if (span === null) {
        results[i] = this.#damagedInLog.get(position) ?? this.#fileIndex.damageOf(position) ?? 'missing';
        continue;
      }
      let entry = entryOf(span, chunksBySource, position);
      if (typeof entry === 'string' && this.#locate(position)?.source === span.source) {
        entry = await this.#readAlone(span, position);
      }
      if (typeof entry === 'string') {
        // If the file was replaced and closed during the read, the record is not damaged: retry with the new file.
        if (this.#locate(position)?.source === span.source) this.#markDamaged(span, position, entry);
        retries.push(i);
      } else results[i] = entry;
    }
    return retries;
  }

  /**
   * Reads all chunks that these spans cover, each once. Starts all reads in the same turn, before any file can be
   * replaced.
   */
  async #loadChunks(
    spans: readonly (RecordSpan | null)[],
    chunksBySource: ChunksBySource,
    keep: boolean,
  ): Promise<void> {
    const loads: Promise<void>[] = [];
    let lastLoaded: { source: ByteSource; chunk: number } | null = null;
    for (const span of spans) {
      if (span === null) continue;
      const { source, offset, limit } = span;
      let chunks = chunksBySource.get(source);
      if (chunks === undefined) chunksBySource.set(source, (chunks = new Map<number, Buffer | null>()));
      const last = Math.floor((limit - 1) / chunkBytes);
      for (let chunk = Math.floor(offset / chunkBytes); chunk <= last; chunk++) {
        const length = Math.min(limit - chunk * chunkBytes, chunkBytes);
        const present = chunks.get(chunk);
        if (present === null || (present !== undefined && present.length >= length)) continue;
        const cached = this.#cache.get(source, chunk, length);
        chunks.set(chunk, cached);
        if (cached !== null) continue;
        loads.push(this.#load(source, chunk, chunks, keep && limit - offset <= cachedRecordBytesMax));
        lastLoaded = { source, chunk };
      }
    }
    if (lastLoaded !== null && keep) this.#readAhead(lastLoaded.source, lastLoaded.chunk);
    await Promise.all(loads);
  }

  /** Unreadable chunks count as truncated. */
  async #load(source: ByteSource, chunk: number, chunks: Map<number, Buffer | null>, keep: boolean): Promise<void> {
    const length = Math.min(chunkBytes, source.stableEnd - chunk * chunkBytes);
    try {
      let bytes = await this.#cache.load(source, chunk, keep);
      // This may have joined an earlier read that started before the file had grown to this length.
      if (bytes.length < length) bytes = await this.#cache.load(source, chunk, keep);
      chunks.set(chunk, bytes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      chunks.set(chunk, Buffer.alloc(0));
    }
  }

  /**
   * Reads one record by itself: an unreadable sector makes a larger read fail for its intact neighbours too. Rejects
   * with NewerFormatError.
   */
  async #readAlone({ source, offset, limit }: RecordSpan, position: number): Promise<Entry | RecordFault> {
    const bytes = Buffer.allocUnsafeSlow(limit - offset);
    const length = await readOrTruncate(source, bytes, offset);
    const entry = decodeExpectedRecord(position, bytes, 0, length);
    if (typeof entry === 'string') refuseUnknownRecord(source.path, bytes, 0, length);
    return entry;
  }

  /**
   * Reads the damaged copies of the record again. True: one of them is intact after all, and counts as intact from then
   * on: a read may fail or return wrong bytes although the stored data is correct.
   */
  async reread(position: number): Promise<boolean> {
    const inLog = this.#log.locate(position);
    if (inLog === null) this.#damagedInLog.delete(position);
    else if (this.#damagedInLog.has(position) && typeof (await this.#readAlone(inLog, position)) !== 'string')
      return this.#damagedInLog.delete(position);
    for (const file of this.#fileIndex.files) {
      const span = file.damaged.has(position) ? file.spanOf(position) : null;
      if (span === null) continue;
      if (typeof (await this.#readAlone(span, position)) !== 'string') return file.damaged.delete(position);
    }
    return false;
  }

  /** Starts to read the following chunks if the file is being read sequentially. */
  #readAhead(source: ByteSource, chunk: number): void {
    const ahead = this.#readAheadChunks;
    const step = this.#lastSource === source ? chunk - this.#lastChunk : Number.NaN;
    // Concurrent readers are at slightly different places, so ignore small steps back.
    if (step <= 0 && step >= -ahead) return;
    this.#lastSource = source;
    this.#lastChunk = chunk;
    if (!(step > 0 && step <= 1 + ahead)) return;
    for (let next = chunk + 1; next <= chunk + ahead; next++) {
      const length = Math.min(chunkBytes, source.stableEnd - next * chunkBytes);
      if (length > 0 && this.#cache.get(source, next, length) === null) void this.#cache.load(source, next, true);
    }
  }

  /** Reads the finished segments of the log from the disk, not from the cache. Marks and returns the damaged records. */
  async checkLog(pace: IoPace): Promise<readonly RecordDamage[]> {
    const damages: RecordDamage[] = [];
    for (const segment of this.#log.segments.slice(0, -1)) damages.push(...(await this.#check(segment, pace)));
    return damages;
  }

  async #check(segment: Segment, pace: IoPace): Promise<readonly RecordDamage[]> {
    const { id, path, stableEnd } = segment;
    const read = (into: Uint8Array, position: number): Promise<number> => readOrTruncate(segment, into, position);
    const cursor = new RecordCursor({ id, path, stableEnd, read }, segment.table(), () => true);
    const damages: RecordDamage[] = [];
    for (let { position } = cursor; position !== null; { position } = cursor) {
      if (cursor.record === null) await pace(await cursor.load());
      const { record } = cursor;
      const place = this.#log.locate(position);
      // The segment has left the log meanwhile, or the entry was replaced.
      if (place?.source !== segment) return damages;
      if (typeof record === 'string') {
        const damage = { position, file: path, offset: place.offset, detail: record };
        this.#damagedInLog.set(position, damage);
        damages.push(damage);
      }
      cursor.advance();
    }
    return damages;
  }

  #markDamaged({ source, offset }: RecordSpan, position: number, detail: RecordFault): void {
    for (const file of this.#fileIndex.files) if (file === source) file.markDamaged(position, detail);
    if (this.#log.locate(position)?.source !== source) return;
    this.#damagedInLog.set(position, { position, file: source.path, offset, detail });
  }
}

function entryOf(
  { source, offset, limit }: RecordSpan,
  chunksBySource: ChunksBySource,
  position: number,
): Entry | RecordFault {
  const chunks = chunksBySource.get(source)!;
  const first = Math.floor(offset / chunkBytes);
  const last = Math.floor((limit - 1) / chunkBytes);
  const at = offset - first * chunkBytes;
  if (first === last) {
    const bytes = chunks.get(first)!;
    return decodeExpectedRecord(position, bytes, at, Math.min(bytes.length, at + limit - offset));
  }
  // Copy the record's bytes: a view would keep all of its chunks in memory.
  const pieces: Buffer[] = [];
  for (let chunk = first; chunk <= last; chunk++) {
    const bytes = chunks.get(chunk)!;
    pieces.push(bytes.subarray(chunk === first ? at : 0, Math.min(bytes.length, limit - chunk * chunkBytes)));
  }
  const bytes = Buffer.concat(pieces);
  return decodeExpectedRecord(position, bytes, 0, bytes.length);
}
