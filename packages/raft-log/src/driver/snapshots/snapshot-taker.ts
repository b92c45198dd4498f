import { assert, isOutOfSpace } from '@lockstep/kernel';
import type { RaftNode } from '../../node/index.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import type { DriverContext } from '../context.ts';
import { LiveSet } from '../live-set.ts';
import type { LivePositions } from '../live-set.ts';

/** Pause after a snapshot failed because the disk was full. */
const retryMs = 60_000;
/** On a nearly full disk, snapshots are due this many times as often: compaction needs them to delete files. */
const hardPressureDivisor = 16;

/** A witness replaces its released log with a shape when it exceeds this. */
const releasedBytesMax = 1024 * 1024;

/** Takes snapshots of the state when they are due, and knows which records the newest one on disk refers to. */
export class SnapshotTaker {
  /** The newest snapshot that is known to be on disk, with the records that its state refers to. */
  durableSnapshot: DurableSnapshot;
  /** A snapshot is being written. */
  isTaking = false;
  readonly #context: DriverContext;
  readonly #raft: RaftNode;
  readonly #onTaken: () => void;
  /** Index of the state that was captured last. */
  #capturedIndex: number;
  /**
   * Size of the records that the newest snapshot refers to and the current state does not: only another snapshot allows
   * compaction to remove them. Released records above the snapshot's index are not counted, because they already count
   * as growth of the log.
   */
  #reclaimableBytes = 0;
  /** On a witness: entries up to this index are no longer needed. Null on other members. */
  #releasedIndex: number | null;
  readonly #pinned = new Set<LivePositions>();
  #isChecking = false;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  /** `onTaken` is called when a snapshot is on disk. */
  constructor(context: DriverContext, raft: RaftNode, isWitness: boolean, onTaken: () => void) {
    this.#context = context;
    this.#raft = raft;
    this.#onTaken = onTaken;
    this.#releasedIndex = isWitness ? 0 : null;
    this.#capturedIndex = context.appliedIndex;
    this.durableSnapshot = { index: context.appliedIndex, live: context.live.freeze() };
  }

  /**
   * `durableSnapshot` with the pinned records added. No other record up to the snapshot's index needs to stay on disk.
   */
  get kept(): DurableSnapshot {
    const { index, live } = this.durableSnapshot;
    return { index, live: this.#withPinned(live) };
  }

  /** See `ReplicatedLog.pinRecords`. */
  pinRecords(): () => void {
    const live = this.#context.live.freeze();
    this.#pinned.add(live);
    return () => void this.#pinned.delete(live);
  }

  #withPinned(live: LivePositions): LivePositions {
    const isIgnored = this.#pinned.size === 0 || this.#context.diskLimits.state.pressure === 'hard';
    return isIgnored ? live : LiveSet.union([live, ...this.#pinned]);
  }

  /** Called when a leader's snapshot has replaced the state. */
  installed(): void {
    const { appliedIndex, live } = this.#context;
    this.#capturedIndex = appliedIndex;
    this.#reclaimableBytes = 0;
    this.durableSnapshot = { index: appliedIndex, live: live.freeze() };
  }

  /** Called when the state no longer refers to this record. */
  noteReleased(position: number): void {
    if (position <= this.#capturedIndex) this.#reclaimableBytes += this.#context.storage.reader.recordBytes(position);
  }

  /** See `RaftBatch.release`. */
  releaseUpTo(index: number): void {
    this.#releasedIndex = Math.max(this.#releasedIndex ?? 0, index);
  }

  /**
   * Takes a snapshot if the log has grown enough since the last snapshot, or if a new snapshot would let compaction
   * free that many bytes. It also replaces a snapshot whose file is damaged, since the state in memory is intact.
   *
   * While a disk limit is exceeded, producers are slowed or refused, so the log hardly grows. But compaction deletes
   * only records that are dead in the newest snapshot. So a snapshot is then also due when the state refers to at most
   * half as many records as the last snapshot does.
   *
   * A witness replaces the released part of its log with an empty snapshot, a shape.
   */
  takeIfDue(): void {
    const { appliedIndex, live, diskLimits, settings } = this.#context;
    if (this.#releasedIndex !== null) {
      const index = Math.min(this.#releasedIndex, appliedIndex);
      const bytes = Math.min(releasedBytesMax, settings.snapshotBytes);
      if (index > this.#raft.snapshotIndex && this.#isDue(bytes, index)) void this.#take(index, new LiveSet());
      return;
    }
    const { isShort, state } = diskLimits;
    const isUrgent = state.pressure !== 'none' && live.size <= this.durableSnapshot.live.size / 2;
    if (this.#isDue(isUrgent ? 0 : this.#dueBytes(isShort), appliedIndex)) void this.#take(appliedIndex, live);
  }

  /** Takes a snapshot if one would be due on a nearly full disk. Never rejects. */
  async takeIfUseful(): Promise<void> {
    const { appliedIndex, live } = this.#context;
    if (this.#isDue(this.#dueBytes(true), appliedIndex)) await this.#take(appliedIndex, live);
  }

  /** A large snapshot (of a long queue) is not written again before the log has grown by its size. */
  #dueBytes(isShort: boolean): number {
    const { settings, storage } = this.#context;
    return Math.max(settings.snapshotBytes / (isShort ? hardPressureDivisor : 1), storage.snapshot?.bytes ?? 0);
  }

  /**
   * Called when a follower did not install the newest snapshot: the file may be damaged. It is checked, and replaced if
   * it is.
   */
  checkNewest(): void {
    if (!this.#isChecking) void this.#checkFile();
  }

  async #checkFile(): Promise<void> {
    const { storage, log, fail } = this.#context;
    this.#isChecking = true;
    try {
      // This read is not throttled, because sending the snapshot has just read the same amount.
      const damage = await storage.snapshots.check(() => Promise.resolve());
      if (damage !== null) {
        const { file, offset, detail } = damage;
        log.warn(`${file} is damaged at byte ${offset}: ${detail}; taking another snapshot to replace it`);
      }
    } catch (error) {
      fail(error);
    }
    this.#isChecking = false;
  }

  #isDue(bytes: number, appliedIndex: number): boolean {
    const { storage, clock } = this.#context;
    const gain = Math.max(this.#bytesUpTo(appliedIndex), this.#reclaimableBytes);
    const wanted = gain > bytes || storage.snapshots.isDamaged;
    return !this.isTaking && wanted && clock.monotonicMs() >= this.#retryAtMs;
  }

  /**
   * How far the log has grown since the newest snapshot, counting only applied entries, which another snapshot would
   * cover: unapplied ones would trigger the next snapshot at once. Estimated from the number of entries.
   */
  #bytesUpTo(appliedIndex: number): number {
    const { bytesSinceSnapshot, lastIndex, snapshot } = this.#context.storage;
    const from = snapshot?.index ?? 0;
    if (appliedIndex <= from) return 0;
    return bytesSinceSnapshot * Math.min(1, (appliedIndex - from) / (lastIndex - from));
  }

  async #take(index: number, live: LiveSet): Promise<void> {
    const { storage, machine, clock, log } = this.#context;
    const term = this.#raft.termAt(index);
    const newest = storage.snapshot?.index ?? 0;
    if (index < newest || term === null || (index === newest && !storage.snapshots.isDamaged)) return;
    assert(!this.isTaking, 'one snapshot is taken at a time');
    this.isTaking = true;
    try {
      const configuration = this.#raft.configurationAt(index);
      // Without a configuration in the log, the members are the founding ones, which every identity file names.
      const stored = configuration.index === 0 ? null : configuration;
      // The live records and the state are captured before the first `await`. Later commands change neither copy.
      const [frozen, chunks] = [live.freeze(), machine.snapshot()];
      const reclaimedBytes = this.#reclaimableBytes;
      this.#capturedIndex = index;
      await storage.saveSnapshot(index, term, chunks, this.#withPinned(frozen), stored);
      this.isTaking = false;
      // A newer snapshot from a leader may have been installed meanwhile.
      if (storage.snapshot?.index === index) {
        this.durableSnapshot = { index, live: frozen };
        this.#reclaimableBytes -= reclaimedBytes;
      }
      this.#onTaken();
    } catch (error) {
      if (!isOutOfSpace(error)) {
        this.#context.fail(error);
        return;
      }
      // The previous snapshot and the journal above it are still in use.
      this.isTaking = false;
      this.#retryAtMs = clock.monotonicMs() + retryMs;
      log.warn(`not enough disk space for a snapshot of the state at entry ${index}: the journal keeps growing`);
    }
  }
}
