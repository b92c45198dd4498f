import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { HardState, Installation, RaftInput } from '../../node/index.ts';
import type { RaftNode } from '../../node/raft-node.ts';
import type { Applier } from '../loop/applier.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import { LogTrimmer } from './log-trimmer.ts';
import type { LevelLogger } from '../membership/level-logger.ts';
import type { RepairOutcome } from '../records/payload-reader.ts';
import type { PeerMessage, RecordsMessage, SnapshotMessage } from '../peers/messages.ts';
import { StoredRecords } from '../records/stored-records.ts';
import { WitnessRecords } from '../records/witness-records.ts';
import { SnapshotInstaller } from './snapshot-installer.ts';
import { SnapshotTaker } from './snapshot-taker.ts';
import { PeerTransfers } from './peer-transfers.ts';
import type { RecordDamage, Storage } from '../storage-types.ts';
import type { StateMachine } from '../types.ts';

export interface SnapshotDriverOptions {
  readonly snapshotBytes: number;
  /** See `ReplicatedLogSettings`. */
  readonly recordBytesPerSecond: number;
}

/** Those without a comment are described by `RaftLoopPorts`. */
export interface SnapshotDriverPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: RaftNode;
  readonly storage: Storage;
  readonly machine: StateMachine;
  readonly applier: Applier;
  readonly others: () => readonly NodeId[];
  readonly witnesses: () => readonly NodeId[];
  readonly isReachable: (peer: NodeId) => boolean;
  readonly levelLogger: LevelLogger;
  readonly isWitness: boolean;
  readonly onMissing: (positions: readonly number[]) => void;
  readonly isDiskNearlyFull: () => boolean;
  readonly isDiskLimitExceeded: () => boolean;
  readonly durableSnapshotChanged: () => void;
  /** Sends a message at the end of the turn. */
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly input: (input: RaftInput) => void;
  /** True: the loop has stopped, and nothing may be changed. */
  readonly stopped: () => boolean;
  readonly failed: (error: unknown) => void;
}

/**
 * Connects the parts that take, send, receive and install snapshots, and those that exchange records with other
 * members.
 */
export class SnapshotDriver {
  readonly #ports: SnapshotDriverPorts;
  readonly #transfers: PeerTransfers;
  readonly #installer: SnapshotInstaller;
  readonly #taker: SnapshotTaker;
  readonly #logTrimmer: LogTrimmer;

  /** `found`: the newest snapshot on disk. */
  constructor(options: SnapshotDriverOptions, ports: SnapshotDriverPorts, found: DurableSnapshot) {
    this.#ports = ports;
    this.#transfers = this.#makeTransfers(options.recordBytesPerSecond);
    this.#installer = new SnapshotInstaller({
      ...ports,
      installed: (index, snapshot) => this.#installed(index, snapshot),
      concluded: (snapshot, installed) => this.#transfers.concluded(snapshot, installed),
    });
    this.#taker = new SnapshotTaker(options, { ...ports, taken: () => this.#logTrimmer.reportSnapshot() }, found);
    // On a full disk the log is not retained for followers: they can get another snapshot.
    const heldIndex = (): number | null => (ports.isDiskNearlyFull() ? null : this.#transfers.heldIndex);
    this.#logTrimmer = new LogTrimmer(found.index, { ...ports, taker: this.#taker, heldIndex });
    ports.storage.setLogRetention(heldIndex);
  }

  #makeTransfers(bytesPerSecond: number): PeerTransfers {
    const { node, storage, applier, isWitness, others, levelLogger, onMissing, input } = this.#ports;
    return new PeerTransfers(
      { bytesPerSecond },
      {
        ...this.#ports,
        store: isWitness ? new WitnessRecords(storage, applier) : new StoredRecords(storage, applier),
        // A witness has no live records.
        onMissing: isWitness ? () => {} : onMissing,
        members: () => leaderFirst(others(), node.leader),
        fetching: (missing, sources) => levelLogger.checkOwnNode(missing, sources),
        matchIndex: (peer) => node.status.peers.find(({ id }) => id === peer)?.matchIndex ?? null,
        sent: (peer, index, delivered) => {
          if (delivered) levelLogger.peerRecovered(peer);
          else this.#taker.checkNewest();
          input({ type: 'snapshotSent', peer, index, delivered });
        },
        arrived: (snapshot) => this.#installer.offer(snapshot),
      },
    );
  }

  /** The newest snapshot on disk, with the records that its state refers to. */
  get durableSnapshot(): DurableSnapshot {
    return this.#taker.durableSnapshot;
  }

  /** See `SnapshotInstaller.isInstallingShape`. */
  get isInstallingShape(): boolean {
    return this.#installer.isInstallingShape;
  }

  /** See `SnapshotInstaller.install`. */
  install(installation: Installation, hardState: HardState | null): Promise<boolean> {
    return this.#installer.install(installation, hardState);
  }

  /** Sends the newest snapshot to a follower. */
  send(peer: NodeId): void {
    const { node, levelLogger } = this.#ports;
    levelLogger.checkPeer(peer, this.durableSnapshot.live.size);
    this.#transfers.sendSnapshot(peer, node.term);
  }

  receive(message: SnapshotMessage | RecordsMessage, from: NodeId): void {
    this.#transfers.receive(message, from);
  }

  /** See `RecordRepair.repair`. */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    return this.#transfers.repair(damages);
  }

  /** Called when the state no longer refers to this record. */
  recordReleased(position: number): void {
    this.#taker.recordReleased(position);
  }

  /** See `LogTrimmer.releaseUpTo`. */
  releaseUpTo(index: number): void {
    this.#logTrimmer.releaseUpTo(index);
  }

  /** Called in each turn after the batches: discards a received snapshot that the Raft node has not taken. */
  discardUnwanted(): void {
    this.#installer.discardUnwanted();
  }

  /** Called at the end of each turn. */
  takeDueSnapshot(): void {
    this.#logTrimmer.takeDueSnapshot();
  }

  /** Messages reach the peer from now on. */
  onReconnect(peer: NodeId): void {
    this.#transfers.onReconnect(peer);
  }

  /** Called periodically. */
  tick(): void {
    this.#transfers.tick();
    this.#logTrimmer.tick();
  }

  /** Called when this member's leadership of a term has ended. */
  stopLeading(): void {
    this.#transfers.stopLeading();
  }

  stop(): void {
    this.#transfers.stop();
  }

  #installed(index: number, snapshot: DurableSnapshot | null): void {
    this.#logTrimmer.snapshotInstalled(index);
    if (snapshot === null) return;
    this.#taker.installed(snapshot);
    this.#ports.levelLogger.ownNodeRecovered();
  }
}

function leaderFirst(members: readonly NodeId[], leader: NodeId | null): readonly NodeId[] {
  if (leader === null || !members.includes(leader)) return members;
  return [leader, ...members.filter((id) => id !== leader)];
}
