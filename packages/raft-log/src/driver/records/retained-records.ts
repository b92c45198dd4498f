import type { Clock, LogPosition, Logger } from '@lockstep/kernel';
import type { Entry } from '../../node/index.ts';
import type { LivePositions } from '../live-set.ts';
import { PayloadReader, reportLost } from './payload-reader.ts';
import type { PayloadRead, RepairOutcome } from './payload-reader.ts';
import { MissingRecordRecovery } from './missing-record-recovery.ts';
import type { RecordDamage, Storage } from '../storage-types.ts';
import { entryPayload } from '../storage/index.ts';

export interface RetainedRecordsPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Pick<Storage, 'cachedRecord' | 'readRecords' | 'heldThrough'>;
  /** The records that the state currently refers to. */
  readonly live: () => LivePositions;
  /** The last applied entry. */
  readonly appliedIndex: () => number;
  /** Reads from the Raft node's memory. */
  readonly inMemory: (position: number) => Entry | null;
  /** See `RecordRepair.repair`; null: this node is not a member of a cluster yet. */
  readonly repair: (damages: readonly RecordDamage[]) => Promise<readonly RepairOutcome[]> | null;
  readonly failed: (error: unknown) => void;
}

/** The commands that the state machine has retained: reads them for it, and ensures that each is on this disk. */
export class RetainedRecords {
  readonly #ports: RetainedRecordsPorts;
  readonly #reader: PayloadReader;
  readonly #missing: MissingRecordRecovery;

  constructor(ports: RetainedRecordsPorts) {
    this.#ports = ports;
    const { storage } = ports;
    const repair = (damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> => this.#repair(damages);
    this.#reader = new PayloadReader({
      ...ports,
      inMemory: (position) => ports.inMemory(position) ?? storage.cachedRecord(position),
      readRecords: (positions) => storage.readRecords(positions),
      repair,
      entryPayload,
    });
    this.#missing = new MissingRecordRecovery({
      ...ports,
      heldThrough: (position) => storage.heldThrough(position, ports.appliedIndex()),
      repair,
    });
  }

  /** See `ReplicatedLog.payload`. */
  payload(position: LogPosition): Uint8Array | null {
    return this.#reader.payload(position);
  }

  /** See `ReplicatedLog.readPayloads`. */
  readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> {
    return this.#reader.readPayloads(positions);
  }

  /** Fetches missing records until all are on this disk. */
  fetchMissing(): void {
    void this.#missing.run();
  }

  stop(): void {
    this.#missing.stop();
  }

  async #repair(damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> {
    const { repair, log } = this.#ports;
    return (await repair(damages)) ?? reportLost(log, damages, 'this node is not a member of a cluster yet');
  }
}
