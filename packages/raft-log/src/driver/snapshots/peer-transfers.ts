import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { RepairOutcome } from '../records/payload-reader.ts';
import type { RecordDamage } from '../storage-types.ts';
import type { PeerMessage, RecordsMessage, SnapshotMessage } from '../peers/messages.ts';
import type { RecordAccess } from '../records/record-access.ts';
import { RecordExchange } from '../records/record-exchange.ts';
import type { RecordServerOptions } from '../records/record-server.ts';
import type { Storage } from '../storage-types.ts';
import type { StateMachine } from '../types.ts';
import { LogRetention } from './log-retention.ts';
import { SnapshotDownload } from './snapshot-download.ts';
import type { DownloadedSnapshot } from './snapshot-download.ts';
import { SnapshotSender } from './snapshot-sender.ts';

export interface PeerTransfersPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Pick<Storage, 'snapshot' | 'openSnapshot' | 'receiveSnapshot'>;
  readonly store: RecordAccess;
  readonly machine: Pick<StateMachine, 'restore'>;
  /** The other members that store records, in order of preference. */
  readonly members: () => readonly NodeId[];
  /** Witnesses, which may have recent log entries. */
  readonly witnesses: () => readonly NodeId[];
  readonly isReachable: (peer: NodeId) => boolean;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  /** Reports live records that can't be read here and must be fetched. */
  readonly onMissing: (positions: readonly number[]) => void;
  /** Called when `missing` live records are requested from these members. */
  readonly fetching: (missing: number, sources: readonly NodeId[]) => void;
  /** See `LogRetentionPorts.matchIndex`. */
  readonly matchIndex: (peer: NodeId) => number | null;
  /** Called at the end of a transfer to that peer. */
  readonly sent: (peer: NodeId, index: number, delivered: boolean) => void;
  /** See `SnapshotDownloadPorts.arrived`. */
  readonly arrived: (snapshot: DownloadedSnapshot) => void;
  readonly failed: (error: unknown) => void;
}

/** Transfers snapshots and records between this member and others, in both directions. */
export class PeerTransfers {
  readonly #sender: SnapshotSender;
  readonly #logRetention: LogRetention;
  readonly #download: SnapshotDownload;
  readonly #recordExchange: RecordExchange;
  readonly #reportMissing: (positions: readonly number[]) => void;

  constructor(options: RecordServerOptions, ports: PeerTransfersPorts) {
    this.#reportMissing = ports.onMissing;
    this.#logRetention = new LogRetention({ ...ports, snapshotIndex: () => ports.storage.snapshot?.index ?? 0 });
    this.#sender = new SnapshotSender({
      ...ports,
      sent: (peer, index, delivered) => {
        if (delivered) this.#logRetention.begin(peer, index);
        ports.sent(peer, index, delivered);
      },
    });
    this.#recordExchange = new RecordExchange(options, {
      ...ports,
      members: () => [...ports.members(), ...ports.witnesses()],
    });
    this.#download = new SnapshotDownload({
      ...ports,
      others: () => ports.members().filter(ports.isReachable),
      witnesses: () => ports.witnesses().filter(ports.isReachable),
    });
  }

  /**
   * Followers that are receiving, or have just received, a snapshot still need the log entries above this index; null:
   * none does.
   */
  get heldIndex(): number | null {
    const sending = this.#sender.heldIndex;
    const following = this.#logRetention.index;
    return sending === null || following === null ? (sending ?? following) : Math.min(sending, following);
  }

  /** See `SnapshotSender.begin`. */
  sendSnapshot(peer: NodeId, term: number): void {
    this.#sender.begin(peer, term);
  }

  /** See `RecordRepair.repair`. */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    return this.#recordExchange.repair(damages);
  }

  receive(message: SnapshotMessage | RecordsMessage, from: NodeId): void {
    switch (message.type) {
      case 'snapshotOffer':
      case 'snapshotPiece':
        this.#download.receive(message, from);
        break;
      case 'records':
        this.#download.receiveRecords(message, from);
        this.#recordExchange.receive(message, from);
        break;
      case 'recordsWant':
        this.#sender.recordProgress(from);
        this.#recordExchange.receive(message, from);
        break;
      case 'snapshotWant':
      case 'snapshotWorking':
      case 'snapshotDone':
        this.#sender.receive(message, from);
    }
  }

  /** Called when the received snapshot is installed, or was not needed. */
  concluded(snapshot: DownloadedSnapshot, installed: boolean): void {
    this.#download.concluded(snapshot);
    if (!installed) return;
    this.#recordExchange.completeAt(snapshot.completeAt);
    // A member that was unreachable may have them.
    if (snapshot.lacking.length > 0) this.#reportMissing(snapshot.lacking);
  }

  /** Called when messages reach the peer again; earlier ones may be lost. */
  onReconnect(peer: NodeId): void {
    this.#sender.onReconnect(peer);
    this.#download.onReconnect(peer);
    this.#recordExchange.onReconnect(peer);
  }

  tick(): void {
    this.#sender.tick();
    this.#logRetention.tick();
    this.#download.tick();
    this.#recordExchange.tick();
  }

  /** Ends the transfers that this node makes as a leader, when its leadership of a term ends. */
  stopLeading(): void {
    this.#sender.stop();
    this.#logRetention.stop();
  }

  stop(): void {
    this.#sender.stop();
    this.#download.stop();
    this.#recordExchange.stop();
  }
}
