import { assert, isOutOfSpace } from '@lockstep/kernel';
import { Lock } from '@rocicorp/lock';
import type { ConfigurationAt, DurableWrite, Entry, HardState, RecoveredLog } from '../../node/index.ts';
import type { LivePositions } from '../live-set.ts';
import { CorruptionError } from '../storage-types.ts';
import type { Identity, KeptRecords, LiveRead, SnapshotInfo, StorageOptions } from '../storage-types.ts';
import { GroupWriter } from './group-writer.ts';
import type { HardStateFile } from './hard-state-file.ts';
import { identityWithMembers, writeIdentity } from './identity-file.ts';
import type { Journal } from './journal.ts';
import { ChunkCache } from './records/chunk-cache.ts';
import { readLive } from './records/read-live.ts';
import { StoredRecordReader } from './records/stored-record-reader.ts';
import type { RecordStore } from './records/record-store.ts';
import type { SnapshotReceiver, ReadySnapshot } from './snapshot-files.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import { UnwrittenEntries } from './unwritten-entries.ts';

const defaultCacheBytes = 64 * 1024 * 1024;

/** What `openStorage` found in the data directory. */
interface StorageParts {
  readonly identity: Identity | null;
  readonly hardState: HardStateFile;
  readonly snapshots: SnapshotStore;
  readonly journal: Journal;
  /** The snapshot's configuration, and the later ones of the journal. */
  readonly configurations: readonly ConfigurationAt[];
  readonly records: RecordStore;
  readonly damages: readonly CorruptionError[];
}

/**
 * Journal, hard state, snapshots and record store of one node, in its data directory. Only the driver uses it. A failed
 * write or sync makes the storage unusable, and the process must end: the page cache can no longer be trusted.
 */
export class Storage {
  readonly recovered: RecoveredLog;
  /** Damage that was found and cut off at the start; already logged. */
  readonly damages: readonly CorruptionError[];
  /** The newest snapshot's file. Only `saveSnapshot` and `installSnapshot` may replace it. */
  readonly snapshots: SnapshotStore;
  readonly records: RecordStore;
  /** Reads committed records, wherever they are. */
  readonly reader: StoredRecordReader;
  readonly cache: ChunkCache;
  readonly #options: StorageOptions;
  readonly #hardState: HardStateFile;
  readonly #journal: Journal;
  readonly #unwritten = new UnwrittenEntries();
  readonly #writer: GroupWriter;
  #identity: Identity | null;
  #bytesSinceSnapshot: number;
  /** Index of the snapshot whose installation is in progress. */
  #installing: number | null = null;
  /** Serializes operations that move whole segments. */
  readonly #segmentMoves = new Lock();
  /** Held while a snapshot of the state is written. */
  readonly #snapshotWrites = new Lock();
  #heldIndex: () => number | null = () => null;
  /** Counts replacements of entries. A read that spans one may hold stale entries and is repeated. */
  #replacements = 0;
  #closed = false;

  constructor(options: StorageOptions, parts: StorageParts) {
    const { identity, hardState, snapshots, journal, configurations, records } = parts;
    this.#options = options;
    this.#identity = identity;
    this.#hardState = hardState;
    this.snapshots = snapshots;
    this.#journal = journal;
    journal.onNewSegment = (sequence) => hardState.writeNewestSegment(sequence);
    this.records = records;
    this.damages = parts.damages;
    this.cache = new ChunkCache(options.cacheBytes ?? defaultCacheBytes);
    this.reader = new StoredRecordReader(this.#unwritten, journal.index, records.fileIndex, this.cache);
    this.#writer = new GroupWriter(options, hardState, journal, this.#unwritten);
    const { index } = journal;
    this.recovered = {
      hardState: hardState.state,
      snapshotIndex: snapshots.info?.index ?? 0,
      snapshotTerm: snapshots.info?.term ?? 0,
      firstIndex: index.firstIndex,
      lastIndex: index.lastIndex,
      terms: index.terms(),
      configurations,
    };
    this.#bytesSinceSnapshot = this.#countBytesSinceSnapshot();
  }

  get identity(): Identity | null {
    return this.#identity;
  }

  /** Size of the journal's records above the newest snapshot. */
  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  /** Size of the entries that are queued for the disk. */
  get unwrittenBytes(): number {
    return this.#unwritten.bytesAbove(0);
  }

  /** Approximate size of log, record store and snapshot on disk. */
  get diskBytes(): number {
    const log = this.#journal.index.segments.reduce((sum, { end }) => sum + end, 0);
    const store = this.records.files.reduce((sum, { bytes }) => sum + bytes, 0);
    return log + store + (this.snapshot?.bytes ?? 0);
  }

  get snapshot(): SnapshotInfo | null {
    return this.snapshots.info;
  }

  writeIdentity(identity: Identity): Promise<void> {
    return this.#writer.runTask(() => this.#writeIdentity(identity));
  }

  /** Changes the identity of a member, after all changes that were requested before. */
  changeIdentity(change: (identity: Identity) => Identity): Promise<void> {
    return this.#writer.runTask(async () => {
      await this.#journal.sync();
      await this.#writeIdentity(change(this.#identity!));
    });
  }

  async #writeIdentity(identity: Identity): Promise<void> {
    await writeIdentity(this.#options.disk, identity);
    this.#identity = identity;
  }

  /**
   * Stores a committed configuration's members in the identity, durably when this resolves. Cheap when they are
   * unchanged.
   */
  updateIdentityMembers(configuration: ConfigurationAt): Promise<void> {
    return this.#writer.runTask(() => this.#followMembers(configuration));
  }

  async #followMembers(configuration: ConfigurationAt): Promise<void> {
    const next = this.#identity === null ? null : identityWithMembers(this.#identity, configuration);
    if (next === null) return;
    // Sync first, so that the identity never has the members of a configuration that a crash could still remove from
    // the log. A start that finds no configuration in the log takes the identity's members for the founding ones.
    await this.#journal.sync();
    await this.#writeIdentity(next);
  }

  /** The listener is called once, when a write has failed; no `done` is called after it. */
  onFailure(listener: (error: Error) => void): void {
    this.#writer.onFailure(listener);
  }

  /** The last entry of the log, including entries that are queued for the disk. */
  get lastIndex(): number {
    return this.#unwritten.lastIndex ?? this.#installing ?? this.#journal.index.lastIndex;
  }

  /** Whether the journal reaches that entry, and has no other term for it. `term` null: any. */
  hasWritten(index: number, term: number | null): boolean {
    const log = this.#journal.index;
    return index <= log.lastIndex && (term === null || index < log.firstIndex || log.termAt(index) === term);
  }

  /**
   * Queues a write. `done` is called, in call order, when this write and all before it are on disk. Writes that arrive
   * during an fsync share the next one. It takes a callback rather than returning a promise because this is the hot
   * path.
   */
  write(write: DurableWrite, done: () => void): void {
    assert(!this.#closed, 'nothing is written to a closed storage');
    if (this.#writer.hasFailed) return;
    const first = write.entries[0];
    if (first !== undefined) {
      const { lastIndex } = this;
      assert(first.index <= lastIndex + 1, 'the log has no holes');
      assert(write.entries.at(-1)!.index === first.index + write.entries.length - 1, 'a write has no holes');
      assert(first.index > (this.#installing ?? this.snapshot?.index ?? 0), 'no entry of a snapshot is replaced');
      this.#unwritten.add(write.entries);
      if (first.index <= lastIndex) {
        this.#replacements++;
        this.#bytesSinceSnapshot = this.#countBytesSinceSnapshot();
      } else {
        for (const entry of write.entries) this.#bytesSinceSnapshot += entry.record.length;
      }
    }
    this.#writer.add(write, done);
  }

  /**
   * Reads entries from `from` up to `to`, about `bytesMax` of records at most but at least one entry, including those
   * still queued by `write`. Empty when `from` has left the log. Stops before the first damaged entry; rejects with a
   * CorruptionError when that is `from` itself.
   */
  async read(from: number, to: number, bytesMax: number): Promise<readonly Entry[]> {
    for (;;) {
      const replacements = this.#replacements;
      const entries = await this.#readOnce(from, Math.min(to, this.lastIndex), bytesMax);
      if (replacements === this.#replacements) return entries;
    }
  }

  async #readOnce(from: number, last: number, bytesMax: number): Promise<Entry[]> {
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= last && (bytes < bytesMax || entries.length === 0);) {
      const queued = this.#unwritten.get(index);
      const lastWritten = Math.min(last, this.#unwritten.firstIndex - 1);
      const batch = queued === null ? await this.#journal.read(index, lastWritten, bytesMax - bytes) : [queued];
      if (batch instanceof CorruptionError && entries.length === 0) throw batch;
      if (batch instanceof CorruptionError || batch.length === 0) break;
      for (const entry of batch) {
        bytes += entry.record.length;
        if (bytes > bytesMax && entries.length > 0) break;
        entries.push(entry);
      }
      index += batch.length;
    }
    return entries;
  }

  #countBytesSinceSnapshot(): number {
    const above = this.snapshots.info?.index ?? 0;
    return this.#journal.index.recordBytes(above, this.#unwritten.firstIndex - 1) + this.#unwritten.bytesAbove(above);
  }

  /** Reads the records of the positions in `live` from `from` to `to`, about `bytesMax` at most but at least one. */
  readLive(live: LivePositions, from: number, to: number, bytesMax: number): Promise<LiveRead> {
    return readLive(this.reader, live, from, to, bytesMax);
  }

  /**
   * Adds committed records to the record store, durably; it accepts records that it already holds. A batch consists of
   * whole records of commands whose checksums were verified. Positions ascend within a batch and across batches. The
   * bytes must not change afterwards. Rejects when the disk is full (`isOutOfSpace`).
   */
  async addRecordBatches(batches: readonly Uint8Array[]): Promise<void> {
    try {
      await this.records.addRecordBatches(batches);
    } catch (error) {
      // A full disk is harmless here: nothing depends on these records yet.
      if (!isOutOfSpace(error)) this.#writer.fail(error);
      throw error;
    }
  }

  /**
   * Writes a snapshot under a temporary name, syncs it, and renames it once the journal is on disk up to `index`; the
   * previous snapshot is then deleted. `write` must already have been given the entries up to `index`, but they need
   * not be on disk: a state can be captured before that.
   *
   * Log segments without entries above the snapshot then leave the log, except for a tail: those with records in `live`
   * (the records that the snapshot's state refers to; it must not change) move to the record store, the others are
   * deleted. Chunks are pulled with pauses between them. `configuration` is the one in use at `index`
   * (`RaftNode.configurationAt`); null: the log holds none.
   */
  async saveSnapshot(
    index: number,
    term: number,
    chunks: Iterable<Uint8Array>,
    live: LivePositions,
    configuration: ConfigurationAt | null = null,
  ): Promise<void> {
    try {
      await this.#snapshotWrites.withLock(async () => {
        const ready = await this.snapshots.prepare(index, term, configuration, this.#untilClosed(chunks));
        if (this.#closed) await this.snapshots.discard(ready);
        else await this.#writer.runTask(() => this.#adoptSnapshot(ready));
      });
      await this.#segmentMoves.withLock(() => this.#retire(index, live));
    } catch (error) {
      // A full disk is not fatal: the previous snapshot and the journal still exist.
      if (!isOutOfSpace(error)) this.#writer.fail(error);
      throw error;
    }
  }

  *#untilClosed(chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
    for (const chunk of chunks) {
      if (this.#closed) return;
      yield chunk;
    }
  }

  /** Runs in the queue, so all writes that were queued before have completed. */
  async #adoptSnapshot(ready: ReadySnapshot): Promise<void> {
    const { index, configuration } = ready.info;
    // A snapshot from the leader may have been installed meanwhile. A stored snapshot with the same index as the new
    // one is replaced only if it is damaged.
    const newest = this.snapshot?.index ?? 0;
    if (index < newest || (index === newest && !this.snapshots.isDamaged)) return this.snapshots.discard(ready);
    // The journal may hold the only copy of the message bodies, so it must be on disk before the snapshot.
    await this.#journal.sync();
    assert(this.#journal.index.lastIndex >= index, 'a snapshot follows the journal');
    // The configuration entry may leave the log from here on, so the identity takes over its members.
    if (configuration !== null) await this.#followMembers(configuration);
    await this.snapshots.adopt(ready);
    this.#bytesSinceSnapshot = this.#countBytesSinceSnapshot();
  }

  async #retire(index: number, live: LivePositions): Promise<void> {
    if (this.#closed || this.snapshot?.index !== index) return;
    const retainBytes = this.#options.retainBytes ?? this.#options.segmentBytes;
    try {
      const through = Math.min(index, this.#heldIndex() ?? index);
      const blocked = await this.#journal.retireThrough(through, retainBytes, live, this.records);
      if (blocked === null) return;
      this.#options.log.error(
        `${blocked.path} cannot leave the log because its records of entries ${blocked.damaged.join(', ')} are damaged`,
      );
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      // The segments stay in the log until the next snapshot.
      this.#options.log.warn('not enough disk space to move old segments out of the log', { snapshotIndex: index });
    }
  }

  /**
   * When a snapshot is saved, `setLogRetention` may keep old segments in the log for a follower that catches up. This
   * method removes those segments once the follower no longer needs them. `index` and `live` are those of the saved
   * snapshot; does nothing when a newer snapshot exists.
   */
  async retireSegments(index: number, live: LivePositions): Promise<void> {
    try {
      await this.#segmentMoves.withLock(() => this.#retire(index, live));
    } catch (error) {
      this.#writer.fail(error);
    }
  }

  /**
   * Keeps entries above the returned index in the log, whatever snapshots are taken; null: keeps none. Called whenever
   * segments are about to leave the log.
   */
  setLogRetention(heldIndex: () => number | null): void {
    this.#heldIndex = heldIndex;
  }

  /**
   * Makes a received snapshot the newest and empties the journal after it, atomically with respect to crashes, together
   * with `hardState`. The record store stays, and receives the log's records that are in `kept`.
   */
  async installSnapshot(receiver: SnapshotReceiver, hardState: HardState | null, kept: KeptRecords): Promise<void> {
    const { index, term } = receiver;
    // Writes from here on continue after the snapshot, even while its installation is still in progress.
    this.#installing = index;
    this.#unwritten.clear();
    this.#replacements++;
    // The installation joins two queues before the first `await`: the writer's queue, so that later writes follow the
    // installation, and the queue of `#segmentMoves`.
    const segmentMove = this.#segmentMoves.lock();
    const installed = this.#writer.runTask(async () => {
      await segmentMove;
      if (hardState !== null) await this.#hardState.write(hardState);
      await this.#keepRecords(kept);
      // Cuts off the zeros after the last write. After a crash, the journal may end before the new snapshot, and
      // recovery would then take any bytes after the last write for lost entries.
      await this.#journal.trimAndSync();
      // Once this rename is durable the snapshot is valid: recovery voids a journal that does not match it.
      await this.snapshots.adopt(receiver.toReadySnapshot());
      await this.#journal.resetAt(index, term);
      if (receiver.configuration !== null) await this.#followMembers(receiver.configuration);
      this.#installing = null;
      this.#bytesSinceSnapshot = this.#countBytesSinceSnapshot();
    });
    try {
      await installed;
    } finally {
      const release = await segmentMove;
      release();
    }
  }

  /** How much `installSnapshot` copies from the log, at most. */
  countKeptBytes({ committedIndex, live }: KeptRecords): number {
    let bytes = 0;
    let position = live.next(this.#journal.index.firstIndex);
    for (; position !== null && position <= committedIndex; position = live.next(position + 1))
      bytes += this.reader.recordBytes(position);
    return bytes;
  }

  /** Copies committed live records to the record store before the log is reset. */
  async #keepRecords({ committedIndex, live }: KeptRecords): Promise<void> {
    const sources = this.#journal.index.segments
      .filter(({ count }) => count > 0)
      .map((segment) => ({ source: segment, table: segment.table() }));
    const { fileIndex } = this.records;
    await this.records.copy(
      sources,
      (position) => position <= committedIndex && live.has(position) && fileIndex.find(position) === null,
    );
  }

  /** Waits for queued writes, then closes the files. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    // Wait for the work in progress, which sees that the storage is closed, and ends early.
    await this.#snapshotWrites.withLock(() => {});
    await this.#segmentMoves.withLock(() => {});
    if (!this.#writer.hasFailed) {
      await this.#writer.runTask(async () => {
        await this.#journal.close();
        const { sequence, end } = this.#journal.index.active;
        await this.#hardState.writeNewestSegment(sequence, end);
        await this.#hardState.close();
        await this.records.close();
      });
    }
    this.#writer.stop();
  }
}
