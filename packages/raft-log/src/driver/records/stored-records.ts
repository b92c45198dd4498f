import type { Entry } from '../../node/types.ts';
import type { Applier } from '../loop/applier.ts';
import type { Storage } from '../storage-types.ts';
import type { LiveRecordBatch, RecordAccess } from './record-access.ts';

/** The records on this node's disk, with liveness as of the last entry that it has applied. */
export class StoredRecords implements RecordAccess {
  protected readonly storage: Storage;
  readonly #applier: Pick<Applier, 'appliedIndex' | 'live'>;

  constructor(storage: Storage, applier: Pick<Applier, 'appliedIndex' | 'live'>) {
    this.storage = storage;
    this.#applier = applier;
  }

  get appliedIndex(): number {
    return this.#applier.appliedIndex;
  }

  isLive(position: number): boolean {
    return this.#applier.live.has(position);
  }

  /** An entry in the log is certainly committed if it has been applied. */
  heldThrough(position: number): number {
    return this.storage.heldThrough(position, this.#applier.appliedIndex);
  }

  async readLive(from: number, to: number, bytesMax: number): Promise<LiveRecordBatch> {
    const { bytes, next, missing } = await this.storage.readLive(this.#applier.live, from, to - 1, bytesMax);
    // A record that is no longer live may have been removed meanwhile, so it does not count as missing.
    return { bytes, next, lacking: missing.filter((position) => this.isLive(position)) };
  }

  reread(position: number): Promise<boolean> {
    return this.storage.reread(position);
  }

  addRecords(records: readonly Entry[]): Promise<void> {
    return this.storage.addRecords(records);
  }

  addRecordBatches(stretches: readonly Uint8Array[]): Promise<void> {
    return this.storage.addRecordBatches(stretches);
  }
}
