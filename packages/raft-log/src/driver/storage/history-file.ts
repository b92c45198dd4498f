import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { isOutOfSpace } from '@lockstep/kernel';
import type { DiskFile, Timer } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { Entry, RaftNode, RecoveredLog } from '../../node/index.ts';
import { decodeStarts, encodeStarts, limitToLog, termStartsMax } from '../history.ts';
import type { History, HistoryPoint, TermStart } from '../history.ts';
import type { StorageOptions } from '../storage-types.ts';
import { readAll, readFile, unlessUnreadable } from './files.ts';
import type { ReadableDisk } from './files.ts';
import { writeU64 } from './record.ts';

/*
 * Two blocks, each overwritten in place. A damaged block counts as empty: the log does not depend on this file.
 *
 *    0  magic "LSHI"
 *    4  crc32          u32  of the rest of the block
 *    8  format version u32
 *   12  count          u32
 *   16  numbers        u64 each
 *
 * The block at offset 0 holds index and term of the last committed entry, and the node's term when it learned of the
 * commit. The block at offset 512 holds four numbers for each `TermStart`.
 */
export const historyPath = 'committed';
const blockMagic = 0x4948_534c;
const blockVersion = 1;
const startsOffset = 512;

/**
 * A commit is written at once, unless the file was written within this time. A killed process forgets only the commits
 * that were held back in this way.
 */
const writeEveryMs = 10;
/**
 * A commit that comes at least this long after the previous commit is written at once, even within `writeEveryMs`. At
 * such a low rate, a timer that wakes the process for the write would cost more than the write itself.
 */
const pauseMs = 4;
/** The file is synced at this interval. A power failure forgets the commits since the last sync. */
const syncEveryMs = 1000;

function encodeBlock(numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(16 + 8 * numbers.length);
  bytes.writeUInt32LE(blockMagic, 0);
  bytes.writeUInt32LE(blockVersion, 8);
  bytes.writeUInt32LE(numbers.length, 12);
  for (let i = 0; i < numbers.length; i++) writeU64(bytes, numbers[i]!, 16 + 8 * i);
  bytes.writeUInt32LE(crc32(bytes.subarray(8)), 4);
  return bytes;
}

function decodeBlock(bytes: Buffer): readonly number[] {
  if (bytes.length < 16 || bytes.readUInt32LE(0) !== blockMagic || bytes.readUInt32LE(8) !== blockVersion) return [];
  const length = bytes.readUInt32LE(12);
  const end = 16 + 8 * length;
  if (end > bytes.length || crc32(bytes.subarray(8, end)) !== bytes.readUInt32LE(4)) return [];
  return Array.from({ length }, (_, i) => Number(bytes.readBigUInt64LE(16 + 8 * i)));
}

/**
 * Reads the file of a stopped node. The history may name entries that the log has lost since (see `limitToLog`).
 * @throws DiskError
 */
export async function readHistory(disk: ReadableDisk): Promise<History> {
  const isThere = (await disk.list('.')).includes(historyPath);
  const bytes = (isThere ? await unlessUnreadable(readFile(disk, historyPath), null) : null) ?? Buffer.alloc(0);
  const [index = 0, term = 0] = decodeBlock(bytes);
  return { last: { index, term }, starts: decodeStarts(decodeBlock(bytes.subarray(startsOffset))) };
}

/** With `fsync: never`, this file is not synced either. */
type HistoryFileOptions = Pick<StorageOptions, 'disk' | 'clock' | 'fsync'>;

/** Keeps this member's `History` across restarts. No receipt waits for its writes. */
export class HistoryFile implements History {
  last: HistoryPoint;
  starts: readonly TermStart[];
  /** See `RaftOptions.committedIndex`. */
  readonly recoveredCommitIndex: number;
  onFailure: (error: unknown) => void = () => {};
  readonly #options: HistoryFileOptions;
  #file: DiskFile | null;
  #learnedInTerm: number;
  #writtenLast: HistoryPoint;
  #writtenStarts: readonly TermStart[];
  #writtenAtMs = Number.NEGATIVE_INFINITY;
  #addedAtMs = Number.NEGATIVE_INFINITY;
  #writeTimer: Timer | null = null;
  #syncTimer: Timer | null = null;
  /** The last operation on the file; each waits for the one before. Never rejects. */
  #work: Promise<void> = Promise.resolve();
  #isWriteQueued = false;
  #isNameSynced = false;
  #isStopped = false;

  private constructor(options: HistoryFileOptions, file: DiskFile | null, bytes: Buffer, log: RecoveredLog) {
    this.#options = options;
    this.#file = file;
    const [index = 0, term = 0, learnedInTerm = 0] = decodeBlock(bytes);
    const stored = { last: { index, term }, starts: decodeStarts(decodeBlock(bytes.subarray(startsOffset))) };
    ({ last: this.last, starts: this.starts } = limitToLog(stored, log));
    this.#writtenLast = this.last;
    this.#writtenStarts = stored.starts.length === this.starts.length ? this.starts : stored.starts;
    this.#learnedInTerm = learnedInTerm;
    // This file is written independently of the hard state. After a crash, it may thus hold a commit that the node
    // learned of in a later term than its hard state has. The stored index is not used then: the node would still
    // follow a leader of an earlier term, which may rightly lack those entries.
    this.recoveredCommitIndex = learnedInTerm <= log.hardState.term && index > 0 ? Math.min(index, this.last.index) : 0;
  }

  /** @throws DiskError */
  static async open(options: HistoryFileOptions, log: RecoveredLog): Promise<HistoryFile> {
    const { disk } = options;
    const file = (await disk.list('.')).includes(historyPath) ? await disk.open(historyPath, 'update') : null;
    const bytes = file === null ? null : await unlessUnreadable(readAll(file), null);
    return new HistoryFile(options, file, bytes ?? Buffer.alloc(0), log);
  }

  /** Adds these committed entries. Returns whether a term begins among them. */
  add(entries: readonly Entry[], node: Pick<RaftNode, 'term' | 'termAt'>): boolean {
    const last = entries.at(-1);
    if (last === undefined) return false;
    const before = this.starts;
    if (last.term !== node.termAt(entries[0]!.index - 1)) this.#addStarts(entries, node);
    if (last.index > this.last.index) {
      this.last = { index: last.index, term: last.term };
      this.#learnedInTerm = node.term;
    }
    this.#writeSoon();
    return this.starts !== before;
  }

  /** Ends all writes. */
  stop(): void {
    this.#isStopped = true;
    this.#writeTimer?.cancel();
    this.#syncTimer?.cancel();
  }

  /** Writes what is left. Never rejects. */
  async close(): Promise<void> {
    if (!this.#isStopped) {
      this.stop();
      this.#enqueue(() => this.#write());
      if (this.#options.fsync !== 'never') this.#enqueue(() => this.#sync());
    }
    this.#enqueue(async () => this.#file?.close());
    await this.#work;
  }

  #addStarts(entries: readonly Entry[], node: Pick<RaftNode, 'termAt'>): void {
    for (const { index, term, kind, record } of entries) {
      if (kind !== entryKind.noop || term <= (this.starts.at(-1)?.term ?? 0)) continue;
      const previousTerm = node.termAt(index - 1);
      if (previousTerm === null || previousTerm === term) continue;
      const start = { index, term, previousTerm, checksum: crc32(record.subarray(8)) };
      this.starts = [...this.starts, start].slice(-termStartsMax);
    }
  }

  #writeSoon(): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const hasPaused = nowMs - this.#addedAtMs >= pauseMs;
    this.#addedAtMs = nowMs;
    if (this.#isWriteQueued || this.#isStopped) return;
    this.#isWriteQueued = true;
    const write = (): void => this.#enqueue(() => this.#write());
    const waitMs = this.#writtenAtMs + writeEveryMs - nowMs;
    if (hasPaused || waitMs <= 0) write();
    else this.#writeTimer = clock.setTimer(waitMs, write);
  }

  async #write(): Promise<void> {
    const { disk, clock, fsync } = this.#options;
    const { last, starts } = this;
    const lastBlock = encodeBlock([last.index, last.term, this.#learnedInTerm]);
    this.#isWriteQueued = false;
    if (last === this.#writtenLast && starts === this.#writtenStarts) return;
    this.#writtenAtMs = clock.monotonicMs();
    this.#file ??= await disk.open(historyPath, 'create');
    const padding = startsOffset - lastBlock.length;
    const rest = starts === this.#writtenStarts ? [] : [Buffer.alloc(padding), encodeBlock(encodeStarts(starts))];
    await this.#file.write([lastBlock, ...rest], 0);
    [this.#writtenLast, this.#writtenStarts] = [last, starts];
    if (fsync === 'never' || this.#isStopped) return;
    // The start of a new term is synced at once. When a snapshot has replaced the entries, only this file tells where
    // one term ended and the next began.
    if (rest.length > 0 && starts.some(({ previousTerm }) => previousTerm > 0)) return this.#sync();
    this.#syncTimer ??= clock.setTimer(syncEveryMs, () => {
      this.#syncTimer = null;
      this.#enqueue(() => this.#sync());
    });
  }

  async #sync(): Promise<void> {
    if (this.#file === null) return;
    await this.#file.sync();
    if (!this.#isNameSynced) await this.#options.disk.syncDirectory('.');
    this.#isNameSynced = true;
  }

  #enqueue(operation: () => Promise<void>): void {
    this.#work = this.#work.then(operation).catch((error: unknown) => {
      // On a full disk, the next commit tries again.
      if (!isOutOfSpace(error)) this.onFailure(error);
    });
  }
}
