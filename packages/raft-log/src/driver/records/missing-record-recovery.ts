import type { Clock } from '@lockstep/kernel';
import type { LivePositions } from '../live-set.ts';
import type { RepairOutcome } from './payload-reader.ts';
import type { RecordDamage } from '../storage-types.ts';
import { findMissingRecords } from './find-missing-records.ts';
import { missingRecord } from './record-damage.ts';

export interface MissingRecordRecoveryPorts {
  readonly clock: Clock;
  /** Positions to which the current state refers. */
  readonly live: () => LivePositions;
  /** See `Storage.heldThrough`. */
  readonly heldThrough: (position: number) => number;
  readonly repair: (damages: readonly RecordDamage[]) => Promise<readonly RepairOutcome[]>;
}

/** Number of records repaired at a time, so that other members can serve other requests in between. */
const batchSize = 1000;
/** Delay before the next round when some records were not available. */
const retryMs = 60_000;

/**
 * Fetches live records that this node lacks at its start. Either damage to the record store destroyed even the list of
 * records in a file, or the records were never sent because they were about to be dead when the snapshot was
 * transferred.
 */
export class MissingRecordRecovery {
  readonly #ports: MissingRecordRecoveryPorts;
  #stopped = false;
  #cancelPause: (() => void) | null = null;

  constructor(ports: MissingRecordRecoveryPorts) {
    this.#ports = ports;
  }

  /** Runs until all live records are present. */
  async run(): Promise<void> {
    while (!this.#stopped && !(await this.#round())) {
      if (!this.#stopped) await new Promise<void>((resolve) => this.#pause(resolve));
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelPause?.();
  }

  /** `stop` cancels the timer, which would otherwise keep the process alive. */
  #pause(resolve: () => void): void {
    const timer = this.#ports.clock.setTimer(retryMs, resolve);
    this.#cancelPause = () => {
      timer.cancel();
      resolve();
    };
  }

  async #round(): Promise<boolean> {
    const { clock, live, heldThrough, repair } = this.#ports;
    const missing = await findMissingRecords(live(), heldThrough, clock);
    let lost = 0;
    for (let at = missing.next(1); at !== null && !this.#stopped;) {
      const damages: RecordDamage[] = [];
      for (; at !== null && damages.length < batchSize; at = missing.next(at + 1)) damages.push(missingRecord(at));
      const outcomes = await repair(damages);
      lost += outcomes.filter((outcome) => outcome === 'lost').length;
    }
    return lost === 0;
  }
}
