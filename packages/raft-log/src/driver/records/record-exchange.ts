import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { RepairOutcome } from './payload-reader.ts';
import type { RecordDamage } from '../storage-types.ts';
import type { RecordsMessage } from '../peers/messages.ts';
import type { RecordAccess } from './record-access.ts';
import { RecordRepair } from './record-repair.ts';
import { RecordServer } from './record-server.ts';
import type { RecordServerOptions } from './record-server.ts';

export interface RecordExchangePorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: RecordAccess;
  /** The other members that hold records, in the order in which to ask them. */
  readonly members: () => readonly NodeId[];
  readonly isReachable: (peer: NodeId) => boolean;
  /** Called when another member requested live records that are unreadable here. */
  readonly onMissing: (positions: readonly number[]) => void;
  readonly send: (to: NodeId, message: RecordsMessage) => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Exchanges committed records with the other members: sends them records that they lack, and fetches records that are
 * damaged here.
 */
export class RecordExchange {
  readonly #server: RecordServer;
  readonly #repair: RecordRepair;

  constructor(options: RecordServerOptions, ports: RecordExchangePorts) {
    this.#server = new RecordServer(options, ports);
    this.#repair = new RecordRepair(ports);
  }

  /** See `RecordRepair.repair`. */
  repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    return this.#repair.repair(damages);
  }

  /**
   * Live records may be missing until the entry at this index has been applied. Until then, no member is told that a
   * record is missing.
   */
  completeAt(index: number): void {
    this.#server.completeAt = index;
  }

  receive(message: RecordsMessage, from: NodeId): void {
    if (message.type === 'recordsWant') this.#server.receive(message, from);
    else this.#repair.receive(message, from);
  }

  /** Called when a member reconnects: requests and answers in flight are lost. */
  onReconnect(peer: NodeId): void {
    this.#server.dropRequests(peer);
    this.#repair.onReconnect(peer);
  }

  tick(): void {
    this.#repair.tick();
  }

  stop(): void {
    this.#server.stop();
    this.#repair.stop();
  }
}
