import type { LogPosition, Logger } from '@lockstep/kernel';
import type { Entry } from '../../node/types.ts';
import type { LivePositions } from '../live-set.ts';
import { describeDamage, missingRecord } from './record-damage.ts';
import type { RecordDamage, RecordRead } from '../storage-types.ts';

/**
 * `repaired`: an intact copy is on this disk. `gone`: the record is no longer live. `lost`: no reachable member has an
 * intact copy.
 */
export type RepairOutcome = 'repaired' | 'gone' | 'lost';

/**
 * `gone`: the state machine has released the record. `lost`: it is live, but neither this disk nor any reachable member
 * has an intact copy.
 */
export type PayloadRead = Uint8Array | 'gone' | 'lost';

export interface PayloadReaderPorts {
  readonly log: Logger;
  /** The records that the state currently refers to. */
  readonly live: () => LivePositions;
  /** Reads from memory; null when the record is not there. */
  readonly inMemory: (position: number) => Entry | null;
  /** Reads from disk, in this order, and verifies each record. `missing`: no file holds it. */
  readonly readRecords: (positions: readonly number[]) => Promise<readonly RecordRead[]>;
  /**
   * Fetches intact copies from other members and stores them on this disk: one outcome for each damage, in this order.
   */
  readonly repair: (damages: readonly RecordDamage[]) => Promise<readonly RepairOutcome[]>;
  readonly entryPayload: (entry: Entry) => Uint8Array;
  /** The disk has failed. */
  readonly failed: (error: unknown) => void;
}

/** A record that is still damaged after this many repairs and reads is lost. */
const attemptsMax = 3;

/** Reads the commands that the state machine has retained: from memory, from disk, or from another member. */
export class PayloadReader {
  readonly #ports: PayloadReaderPorts;

  constructor(ports: PayloadReaderPorts) {
    this.#ports = ports;
  }

  /** See `ReplicatedLog.payload`. */
  payload(position: LogPosition): Uint8Array | null {
    const entry = this.#ports.inMemory(position);
    return entry === null ? null : this.#ports.entryPayload(entry);
  }

  /** See `ReplicatedLog.readPayloads`. */
  async readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> {
    const found: (PayloadRead | null)[] = positions.map((position) => this.payload(position));
    try {
      for (let attempt = 1; ; attempt++) {
        const unread = positions.flatMap((_, i) => (found[i] === null ? [i] : []));
        if (unread.length === 0) return found as PayloadRead[];
        await this.#read(positions, unread, found, attempt === attemptsMax);
      }
    } catch (error) {
      this.#ports.failed(error);
      // The process ends, so this promise stays pending.
      return new Promise(() => {});
    }
  }

  /** Fills in the readable records and requests the repair of the others. */
  async #read(
    positions: readonly LogPosition[],
    unread: readonly number[],
    found: (PayloadRead | null)[],
    isLastAttempt: boolean,
  ): Promise<void> {
    const { readRecords, repair, entryPayload, log } = this.#ports;
    const records = await readRecords(unread.map((i) => positions[i]!));
    const damages: RecordDamage[] = [];
    const damaged: number[] = [];
    unread.forEach((i, at) => {
      const record = records[at]!;
      if (record !== 'missing' && 'record' in record) found[i] = entryPayload(record);
      else if (!this.#ports.live().has(positions[i]!)) found[i] = 'gone';
      else {
        damages.push(record === 'missing' ? missingRecord(positions[i]!) : record);
        damaged.push(i);
      }
    });
    if (damages.length === 0) return;
    const outcomes = isLastAttempt
      ? reportLost(log, damages, 'every fetched copy is damaged too')
      : await repair(damages);
    damaged.forEach((i, at) => {
      const outcome = outcomes[at]!;
      if (outcome !== 'repaired') found[i] = outcome;
    });
  }
}

/** Logs records that no member can repair. */
export function reportLost(log: Logger, damages: readonly RecordDamage[], why: string): readonly RepairOutcome[] {
  return damages.map((damage) => {
    log.error(`${describeDamage(damage)}; ${why}`);
    return 'lost';
  });
}
