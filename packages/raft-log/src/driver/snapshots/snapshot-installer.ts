import { assert } from '@lockstep/kernel';
import type { LogPosition, Logger } from '@lockstep/kernel';
import type { HardState, Installation, RaftInput } from '../../node/index.ts';
import type { Applier } from '../loop/applier.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import { LiveSet } from '../live-set.ts';
import type { DownloadedSnapshot } from './snapshot-download.ts';
import { noLiveRecords } from '../storage-types.ts';
import type { Storage } from '../storage-types.ts';

export interface SnapshotInstallerPorts {
  readonly log: Logger;
  readonly storage: Storage;
  readonly applier: Applier;
  /** This node has no state machine. */
  readonly isWitness: boolean;
  readonly input: (input: RaftInput) => void;
  /** True: the loop has stopped, and nothing may be changed. */
  readonly stopped: () => boolean;
  /**
   * Called when the snapshot at `index` is installed on disk and in the state machine. Null: a witness, which has no
   * state.
   */
  readonly installed: (index: number, snapshot: DurableSnapshot | null) => void;
  /** Called when the received snapshot has been installed, or discarded because it was not needed. */
  readonly concluded: (snapshot: DownloadedSnapshot, installed: boolean) => void;
  readonly failed: (error: unknown) => void;
}

/** Replaces state machine and journal with a leader's snapshot, if the Raft node decides so. */
export class SnapshotInstaller {
  readonly #ports: SnapshotInstallerPorts;
  /** A received snapshot on which the Raft node has not decided yet. */
  #received: DownloadedSnapshot | null = null;
  #isInstallingShape = false;

  constructor(ports: SnapshotInstallerPorts) {
    this.#ports = ports;
  }

  /**
   * True: a witness installs a shape, and no batch may be taken. The batch's writes must follow the shape, which the
   * storage does not know yet, and the batch may bring the next shape.
   */
  get isInstallingShape(): boolean {
    return this.#isInstallingShape;
  }

  /** Offers a complete snapshot to the Raft node, which decides in this turn whether to install it. */
  offer(snapshot: DownloadedSnapshot): void {
    this.#received = snapshot;
    const { receiver, from, term } = snapshot;
    const { index, term: snapshotTerm, configuration } = receiver;
    this.#ports.input({ type: 'snapshotReceived', from, term, index, snapshotTerm, configuration });
  }

  /** Called at the end of the turn: if the Raft node has not taken the snapshot, it is discarded. */
  discardUnwanted(): void {
    const received = this.#received;
    if (received === null) return;
    this.#received = null;
    received.receiver.discard().then(
      () => this.#ports.concluded(received, false),
      (error: unknown) => this.#ports.failed(error),
    );
  }

  /** Resolves with true when the snapshot is installed, and with false when this node was stopped meanwhile. */
  async install(installation: Installation, hardState: HardState | null): Promise<boolean> {
    const { storage, applier, isWitness, log, stopped, installed, concluded } = this.#ports;
    const received = this.#received;
    this.#received = null;
    applier.pause();
    const { index } = installation;
    if (received === null) {
      assert(isWitness, `no snapshot of entry ${index} has arrived to be installed`);
      return this.#installShape(installation, hardState);
    }
    const { receiver, live, restore } = received;
    assert(receiver.index === index, `no snapshot of entry ${index} has arrived to be installed`);
    await storage.installSnapshot(receiver, hardState, { committedIndex: applier.appliedIndex, live });
    if (stopped()) return false;
    restore.finish(index as LogPosition);
    applier.resumeAt(index, live);
    installed(index, { index, live: live.freeze() });
    log.info(`installed the snapshot from node ${received.from}: the state is that of entry ${index}`);
    concluded(received, true);
    return true;
  }

  /**
   * A witness installs only a snapshot's shape: index, term and configuration. One at a time: no batch is taken before
   * it is installed.
   */
  async #installShape({ index, term, configuration }: Installation, hardState: HardState | null): Promise<boolean> {
    const { storage, applier, stopped, installed } = this.#ports;
    this.#isInstallingShape = true;
    const shape = await storage.createSnapshot(index, term, configuration);
    if (stopped()) return false;
    await storage.installSnapshot(shape, hardState, { committedIndex: 0, live: noLiveRecords });
    if (stopped()) return false;
    this.#isInstallingShape = false;
    applier.resumeAt(index, new LiveSet());
    installed(index, null);
    return true;
  }
}
