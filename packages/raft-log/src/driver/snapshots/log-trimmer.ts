import type { ConfigurationAt, RaftInput } from '../../node/index.ts';
import type { RaftNode } from '../../node/raft-node.ts';
import type { Applier } from '../loop/applier.ts';
import { LiveSet } from '../live-set.ts';
import type { MachineState, SnapshotTaker } from './snapshot-taker.ts';
import type { Storage } from '../storage-types.ts';

export interface LogTrimmerPorts {
  readonly node: RaftNode;
  readonly storage: Pick<Storage, 'snapshot'>;
  readonly applier: Pick<Applier, 'appliedIndex' | 'live'>;
  readonly taker: SnapshotTaker;
  /** Followers that are receiving a snapshot still need the entries above this index; null: none does. */
  readonly heldIndex: () => number | null;
  /** This node has no state, and keeps the log only as long as Raft requires. */
  readonly isWitness: boolean;
  readonly input: (input: RaftInput) => void;
}

/** Requests snapshots when they are due, and lets the Raft node forget the entries that they cover. */
export class LogTrimmer {
  readonly #ports: LogTrimmerPorts;
  /** The newest snapshot that the Raft node knows of. */
  #reportedSnapshot: number;
  /** On a witness: entries up to this index are no longer needed. */
  #released = 0;
  #wasHeld = false;

  constructor(snapshotIndex: number, ports: LogTrimmerPorts) {
    this.#reportedSnapshot = snapshotIndex;
    this.#ports = ports;
  }

  /** On a witness: entries up to `index` are no longer needed. */
  releaseUpTo(index: number): void {
    this.#released = Math.max(this.#released, index);
  }

  /** Called when the snapshot of `index` is installed; the Raft node already knows it. */
  snapshotInstalled(index: number): void {
    this.#reportedSnapshot = index;
  }

  /** Called at the end of each turn. */
  takeDueSnapshot(): void {
    const { isWitness, taker, applier } = this.#ports;
    if (isWitness) this.#releaseLog();
    else taker.takeIfDue(applier.appliedIndex, () => this.#stateAt(applier.appliedIndex, applier.live));
  }

  /** Called periodically. */
  tick(): void {
    this.reportSnapshot();
    const { taker, heldIndex } = this.#ports;
    if (heldIndex() !== null) this.#wasHeld = true;
    else if (this.#wasHeld && !taker.isTaking) {
      this.#wasHeld = false;
      // The next snapshot would do this too, but may be a long time away.
      void taker.retireSegments();
    }
  }

  /**
   * Reports the newest snapshot to the Raft node, which then forgets the entries that the previous one covers,
   * including its last entry. This waits while a follower is receiving the previous snapshot or an older one, because
   * it continues with the entry right after it.
   */
  reportSnapshot(): void {
    const { storage, taker, heldIndex, input } = this.#ports;
    const index = storage.snapshot?.index ?? 0;
    const held = heldIndex();
    if (taker.isTaking || index <= this.#reportedSnapshot || (held !== null && this.#reportedSnapshot >= held)) return;
    this.#reportedSnapshot = index;
    input({ type: 'snapshotTaken', index });
  }

  /**
   * A witness replaces the released part of its log with an empty snapshot (a shape) once that part has grown large.
   */
  #releaseLog(): void {
    const { taker, applier } = this.#ports;
    const appliedIndex = Math.min(this.#released, applier.appliedIndex);
    if (appliedIndex > this.#reportedSnapshot) taker.replaceReleasedLog(this.#stateAt(appliedIndex, new LiveSet()));
  }

  /** The state that a snapshot at `appliedIndex` would capture. */
  #stateAt(appliedIndex: number, live: LiveSet): MachineState {
    const { node } = this.#ports;
    return {
      appliedIndex,
      live,
      term: node.termAt(appliedIndex),
      configuration: this.#configurationAt(appliedIndex),
    };
  }

  /**
   * Null: the log holds no configuration, so the members are still the founding ones, which every identity file names.
   */
  #configurationAt(index: number): ConfigurationAt | null {
    const found = this.#ports.node.configurationAt(index);
    return found.index === 0 ? null : found;
  }
}
