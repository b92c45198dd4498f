import { isOutOfSpace } from '@lockstep/kernel';
import type { Clock, Logger } from '@lockstep/kernel';
import type { ConfigurationAt } from '../../node/index.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import type { LiveSet } from '../live-set.ts';
import { ReclaimableBytes } from './reclaimable-bytes.ts';
import type { Storage } from '../storage-types.ts';
import type { StateMachine } from '../types.ts';

export interface SnapshotTakerPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Storage;
  readonly machine: StateMachine;
  /** The disk is nearly full. */
  readonly isDiskNearlyFull: () => boolean;
  /** A disk limit is exceeded. */
  readonly isDiskLimitExceeded: () => boolean;
  /** Called when a snapshot is on disk. */
  readonly taken: () => void;
  /** Called when `durableSnapshot` has changed. */
  readonly durableSnapshotChanged: () => void;
  readonly failed: (error: unknown) => void;
}

export interface SnapshotTakerOptions {
  readonly snapshotBytes: number;
}

/** The state machine's position, and the records that its state refers to. */
export interface MachineState {
  readonly appliedIndex: number;
  readonly term: number | null;
  readonly live: LiveSet;
  readonly configuration: ConfigurationAt | null;
}

/** Pause after a snapshot failed because the disk was full. */
const retryMs = 60_000;
/** On a nearly full disk, snapshots are due this many times as often: compaction needs them to delete files. */
const hurryFactor = 16;

/** A witness replaces its released log with a shape when it exceeds this. */
const releasedBytesMax = 1024 * 1024;

/** Takes snapshots of the state when they are due, and knows which records the newest one on disk refers to. */
export class SnapshotTaker {
  readonly #ports: SnapshotTakerPorts;
  readonly #options: SnapshotTakerOptions;
  readonly #reclaimable: ReclaimableBytes;
  #durableSnapshot: DurableSnapshot;
  #taking = false;
  #isChecking = false;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  /** `found`: the newest snapshot on disk. */
  constructor(options: SnapshotTakerOptions, ports: SnapshotTakerPorts, found: DurableSnapshot) {
    this.#options = options;
    this.#ports = ports;
    this.#durableSnapshot = found;
    this.#reclaimable = new ReclaimableBytes((position) => ports.storage.recordBytes(position), found.index);
  }

  /** The newest snapshot that is known to be on disk, with the records that its state refers to. */
  get durableSnapshot(): DurableSnapshot {
    return this.#durableSnapshot;
  }

  /** A snapshot is being written. */
  get isTaking(): boolean {
    return this.#taking;
  }

  /** Called when a leader's snapshot has been installed. */
  installed(snapshot: DurableSnapshot): void {
    this.#reclaimable.capture(snapshot.index)();
    this.#durableSnapshot = snapshot;
    this.#ports.durableSnapshotChanged();
  }

  /** Called when the state no longer refers to this record. */
  recordReleased(position: number): void {
    this.#reclaimable.addReleased(position);
  }

  /**
   * Takes a snapshot if the log has grown enough since the last one, if another one would free as many bytes, or if the
   * last one's file is damaged, since the state in memory is intact. Beyond a disk limit, also when the state refers to
   * at most half as many records as the last snapshot: compaction deletes files by the newest snapshot, and the log may
   * hardly grow until it has.
   */
  takeIfDue(appliedIndex: number, state: () => MachineState): void {
    if (this.#isDue(this.#dueBytes, appliedIndex)) this.#take(state());
    else if (this.#ports.isDiskLimitExceeded() && this.#isDue(0, appliedIndex)) {
      const now = state();
      if (now.live.size <= this.#durableSnapshot.live.size / 2) this.#take(now);
    }
  }

  /** Removes log segments that were kept for followers and that the newest snapshot covers. */
  async retireSegments(): Promise<void> {
    const { index, live } = this.#durableSnapshot;
    await this.#ports.storage.retireSegments(index, live);
    this.#ports.durableSnapshotChanged();
  }

  /**
   * Called when a follower did not install the newest snapshot: the file may be damaged. It is checked, and replaced if
   * it is.
   */
  checkNewest(): void {
    if (!this.#isChecking) void this.#checkFile();
  }

  /**
   * On a witness: the log up to `state`, which is empty, is no longer needed. Replaces it with a shape if it is large
   * enough.
   */
  replaceReleasedLog(state: MachineState): void {
    const bytes = Math.min(releasedBytesMax, this.#options.snapshotBytes);
    if (this.#isDue(bytes, state.appliedIndex)) this.#take(state);
  }

  async #checkFile(): Promise<void> {
    const { storage, log, failed } = this.#ports;
    this.#isChecking = true;
    try {
      // Without throttling: sending the snapshot has read as much.
      const damage = await storage.checkSnapshot(() => Promise.resolve());
      if (damage !== null) {
        const { file, offset, detail } = damage;
        log.warn(`${file} is damaged at byte ${offset}: ${detail}; taking another snapshot to replace it`);
      }
    } catch (error) {
      failed(error);
    }
    this.#isChecking = false;
  }

  #isDue(bytes: number, appliedIndex: number): boolean {
    const { storage, clock } = this.#ports;
    const gain = Math.max(this.#bytesUpTo(appliedIndex), this.#reclaimable.bytes);
    const wanted = gain > bytes || storage.snapshotDamaged;
    return !this.#taking && wanted && clock.monotonicMs() >= this.#retryAtMs;
  }

  /**
   * How far the log has grown since the newest snapshot, counting only applied entries, which another snapshot would
   * cover: unapplied ones would trigger the next snapshot at once. Estimated from the number of entries.
   */
  #bytesUpTo(appliedIndex: number): number {
    const { bytesSinceSnapshot, lastIndex, snapshot } = this.#ports.storage;
    const from = snapshot?.index ?? 0;
    if (appliedIndex <= from) return 0;
    return bytesSinceSnapshot * Math.min(1, (appliedIndex - from) / (lastIndex - from));
  }

  #take(now: MachineState): void {
    const { storage } = this.#ports;
    const { appliedIndex, term } = now;
    const newest = storage.snapshot?.index ?? 0;
    if (appliedIndex < newest || term === null) return;
    if (appliedIndex === newest && !storage.snapshotDamaged) return;
    this.#taking = true;
    void this.#save(now, term);
  }

  get #dueBytes(): number {
    const { snapshotBytes } = this.#options;
    const due = this.#ports.isDiskNearlyFull() ? snapshotBytes / hurryFactor : snapshotBytes;
    // A large snapshot (of a long queue) is not written again before the log has grown by its size.
    return Math.max(due, this.#ports.storage.snapshot?.bytes ?? 0);
  }

  async #save({ appliedIndex: index, live, configuration }: MachineState, term: number): Promise<void> {
    const { storage, machine, clock, log } = this.#ports;
    try {
      // Both are captured now: later commands change neither.
      const frozen = live.freeze();
      const reclaimed = this.#reclaimable.capture(index);
      await storage.saveSnapshot(index, term, machine.snapshot(), frozen, configuration);
      this.#taking = false;
      // A newer snapshot from a leader may have been installed meanwhile.
      if (storage.snapshot?.index === index) {
        this.#durableSnapshot = { index, live: frozen };
        reclaimed();
        this.#ports.durableSnapshotChanged();
      }
      this.#ports.taken();
    } catch (error) {
      if (!isOutOfSpace(error)) {
        this.#ports.failed(error);
        return;
      }
      // The previous snapshot and the journal above it are still in use.
      this.#taking = false;
      this.#retryAtMs = clock.monotonicMs() + retryMs;
      log.warn(`not enough disk space for a snapshot of the state at entry ${index}: the journal keeps growing`);
    }
  }
}
