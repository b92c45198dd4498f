import { assert, isOutOfSpace } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { Lock } from '@rocicorp/lock';
import type { ConfigurationAt, DurableWrite, Entry, HardState, RecoveredLog } from '../../node/index.ts';
import type { LivePositions } from '../live-set.ts';
import type {
  CorruptionError,
  Identity,
  KeptRecords,
  LiveRead,
  RecordDamage,
  RecordRead,
  SnapshotInfo,
  SnapshotFileReader,
  Storage,
  StorageOptions,
  IoPace,
} from '../storage-types.ts';
import { GroupWriter } from './group-writer.ts';
import type { HardStateFile } from './hard-state-file.ts';
import { identityWithMembers, writeIdentity } from './identity-file.ts';
import type { Journal } from './journal.ts';
import { LogReader } from './log-reader.ts';
import { ChunkCache } from './records/chunk-cache.ts';
import { readLive } from './records/read-live.ts';
import { StoredRecordReader } from './records/stored-record-reader.ts';
import type { RecordStore } from './records/record-store.ts';
import type { LocalSnapshotReceiver, ReadySnapshot } from './snapshot-files.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import { UnwrittenEntries } from './unwritten-entries.ts';

const defaultCacheBytes = 64 * 1024 * 1024;

/** What `openStorage` found in the data directory. */
export interface StorageParts {
  readonly identity: Identity | null;
  readonly hardState: HardStateFile;
  readonly snapshots: SnapshotStore;
  readonly journal: Journal;
  /** The snapshot's configuration, and the later ones of the journal. */
  readonly configurations: readonly ConfigurationAt[];
  readonly records: RecordStore;
  readonly damages: readonly CorruptionError[];
}

export class FileStorage implements Storage {
  readonly recovered: RecoveredLog;
  readonly #options: StorageOptions;
  readonly #disk: Disk;
  readonly #hardState: HardStateFile;
  readonly #snapshots: SnapshotStore;
  readonly #journal: Journal;
  readonly #unwritten = new UnwrittenEntries();
  readonly #logReader: LogReader;
  readonly #writer: GroupWriter;
  readonly records: RecordStore;
  readonly damages: readonly CorruptionError[];
  readonly #reader: StoredRecordReader;
  #identity: Identity | null;
  #bytesSinceSnapshot: number;
  /** Index of the snapshot whose installation is in progress. */
  #installing: number | null = null;
  /** Serializes operations that move whole segments. */
  readonly #segmentMoves = new Lock();
  /** Held while a snapshot of the state is written. */
  readonly #snapshotWrites = new Lock();
  #heldIndex: () => number | null = () => null;
  #failure: Error | null = null;
  #failureListener: ((error: Error) => void) | null = null;
  #closed = false;

  constructor(options: StorageOptions, parts: StorageParts) {
    const { identity, hardState, snapshots, journal, configurations, records } = parts;
    this.#options = options;
    this.#disk = options.disk;
    this.#identity = identity;
    this.#hardState = hardState;
    this.#snapshots = snapshots;
    this.#journal = journal;
    journal.onNewSegment = (sequence) => hardState.writeNewestSegment(sequence);
    this.records = records;
    this.damages = parts.damages;
    const cache = new ChunkCache(options.cacheBytes ?? defaultCacheBytes);
    this.#reader = new StoredRecordReader(this.#unwritten, journal.index, records.fileIndex, cache);
    this.#logReader = new LogReader(journal, this.#unwritten, () => this.lastIndex);
    this.#writer = new GroupWriter(options, parts, this.#unwritten, (error) => this.#fail(error));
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

  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  get diskBytes(): number {
    const log = this.#journal.index.segments.reduce((sum, { end }) => sum + end, 0);
    const store = this.records.files.reduce((sum, { bytes }) => sum + bytes, 0);
    return log + store + (this.snapshot?.bytes ?? 0);
  }

  get snapshot(): SnapshotInfo | null {
    return this.#snapshots.info;
  }

  writeIdentity(identity: Identity): Promise<void> {
    return this.#writer.runTask(() => this.#writeIdentity(identity));
  }

  async #writeIdentity(identity: Identity): Promise<void> {
    await writeIdentity(this.#disk, identity);
    this.#identity = identity;
  }

  updateIdentityMembers(configuration: ConfigurationAt): Promise<void> {
    return this.#writer.runTask(() => this.#followMembers(configuration));
  }

  async #followMembers(configuration: ConfigurationAt): Promise<void> {
    const next = this.#identity === null ? null : identityWithMembers(this.#identity, configuration);
    if (next === null) return;
    // Sync first: the identity must not be newer than the log, because a start takes the founding configuration from
    // it.
    await this.#journal.sync();
    await this.#writeIdentity(next);
  }

  onFailure(listener: (error: Error) => void): void {
    this.#failureListener = listener;
    if (this.#failure !== null) listener(this.#failure);
  }

  #fail(error: unknown): void {
    if (this.#failure !== null) return;
    this.#failure = error instanceof Error ? error : new Error('the storage failed', { cause: error });
    this.#writer.stop();
    this.#failureListener?.(this.#failure);
  }

  get lastIndex(): number {
    return this.#unwritten.lastIndex ?? this.#installing ?? this.#journal.index.lastIndex;
  }

  write(write: DurableWrite, done: () => void): void {
    assert(!this.#closed, 'nothing is written to a closed storage');
    if (this.#failure !== null) return;
    const first = write.entries[0];
    if (first !== undefined) {
      const { lastIndex } = this;
      assert(first.index <= lastIndex + 1, 'the log has no holes');
      this.#unwritten.add(write.entries);
      if (first.index <= lastIndex) {
        this.#logReader.entriesReplaced();
        this.#bytesSinceSnapshot = this.#countBytesSinceSnapshot();
      } else {
        for (const entry of write.entries) this.#bytesSinceSnapshot += entry.record.length;
      }
    }
    this.#writer.add(write, done);
  }

  read(from: number, to: number, bytesMax: number): Promise<readonly Entry[]> {
    return this.#logReader.read(from, to, bytesMax);
  }

  #countBytesSinceSnapshot(): number {
    const above = this.#snapshots.info?.index ?? 0;
    const last = this.#unwritten.isEmpty ? Infinity : this.#unwritten.firstIndex - 1;
    return this.#journal.index.recordBytes(above, last) + this.#unwritten.bytesAbove(above);
  }

  readRecords(positions: readonly number[]): Promise<readonly RecordRead[]> {
    return this.#reader.read(positions, true);
  }

  reread(position: number): Promise<boolean> {
    return this.#reader.reread(position);
  }

  async checkLog(pace: IoPace): Promise<readonly RecordDamage[]> {
    const damages: RecordDamage[] = [];
    for (const segment of this.#journal.index.segments.slice(0, -1)) {
      damages.push(...(await this.#reader.check(segment, pace)));
    }
    return damages;
  }

  checkSnapshot(pace: IoPace): Promise<CorruptionError | null> {
    return this.#snapshots.check(pace);
  }

  get snapshotDamaged(): boolean {
    return this.#snapshots.isDamaged;
  }

  cachedRecord(position: number): Entry | null {
    return this.#reader.cached(position);
  }

  heldThrough(position: number, committedIndex: number): number {
    return this.#reader.heldThrough(position, committedIndex);
  }

  recordBytes(position: number): number {
    const span = this.#reader.locate(position);
    return span === null ? 0 : span.limit - span.offset;
  }

  readLive(live: LivePositions, from: number, to: number, bytesMax: number): Promise<LiveRead> {
    return readLive(this.#reader, live, { from, to, bytesMax });
  }

  async addRecordBatches(batches: readonly Uint8Array[]): Promise<void> {
    try {
      await this.records.addRecordBatches(batches);
    } catch (error) {
      // A full disk is harmless here: nothing depends on these records yet.
      if (!isOutOfSpace(error)) this.#fail(error);
      throw error;
    }
  }

  async saveSnapshot(
    index: number,
    term: number,
    chunks: Iterable<Uint8Array>,
    live: LivePositions,
    configuration: ConfigurationAt | null = null,
  ): Promise<void> {
    try {
      await this.#snapshotWrites.withLock(async () => {
        const ready = await this.#snapshots.prepare(index, term, configuration, this.#untilClosed(chunks));
        if (this.#closed) await this.#snapshots.discard(ready);
        else await this.#writer.runTask(() => this.#adoptSnapshot(ready));
      });
      await this.#segmentMoves.withLock(() => this.#retire(index, live));
    } catch (error) {
      // A full disk is not fatal: the previous snapshot and the journal still exist.
      if (!isOutOfSpace(error)) this.#fail(error);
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
    // A snapshot from the leader may have been installed meanwhile. One of the same index is replaced only if it is
    // damaged.
    const newest = this.snapshot?.index ?? 0;
    if (index < newest || (index === newest && !this.snapshotDamaged)) return this.#snapshots.discard(ready);
    // The journal may hold the only copy of the message bodies, so it must be on disk before the snapshot.
    await this.#journal.sync();
    assert(this.#journal.index.lastIndex >= index, 'a snapshot follows the journal');
    // The configuration entry may leave the log from here on, so the identity takes over its members.
    if (configuration !== null) await this.#followMembers(configuration);
    await this.#snapshots.adopt(ready);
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

  async retireSegments(index: number, live: LivePositions): Promise<void> {
    try {
      await this.#segmentMoves.withLock(() => this.#retire(index, live));
    } catch (error) {
      this.#fail(error);
    }
  }

  setLogRetention(heldIndex: () => number | null): void {
    this.#heldIndex = heldIndex;
  }

  openSnapshot(): Promise<SnapshotFileReader | null> {
    return this.#snapshots.openReader();
  }

  receiveSnapshot(index: number, term: number, bytes: number): Promise<LocalSnapshotReceiver> {
    return this.#snapshots.receive(index, term, bytes);
  }

  createSnapshot(
    index: number,
    term: number,
    configuration: ConfigurationAt | null,
    chunks: Iterable<Uint8Array> = [],
  ): Promise<LocalSnapshotReceiver> {
    return this.#snapshots.createSnapshot(index, term, configuration, chunks);
  }

  async installSnapshot(
    receiver: LocalSnapshotReceiver,
    hardState: HardState | null,
    kept: KeptRecords,
  ): Promise<void> {
    const { index, term } = receiver;
    // Writes from here on continue after the snapshot, even while its installation is still in progress.
    this.#installing = index;
    this.#unwritten.clear();
    this.#logReader.entriesReplaced();
    // Both places are taken now: in the queue before later writes, and between the moves before and after this call.
    const segmentMove = this.#segmentMoves.lock();
    const installed = this.#writer.runTask(async () => {
      await segmentMove;
      if (hardState !== null) await this.#hardState.write(hardState);
      await this.#keepRecords(kept);
      // Once this rename is durable the snapshot is valid: recovery voids a journal that does not match it.
      await this.#snapshots.adopt(receiver.toReadySnapshot());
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

  loadSnapshot(onChunk: (chunk: Uint8Array) => void): Promise<void> {
    return this.#snapshots.load(onChunk);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    // Wait for the work in progress, which sees that the storage is closed, and ends early.
    await this.#snapshotWrites.withLock(() => {});
    await this.#segmentMoves.withLock(() => {});
    if (this.#failure === null) {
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
