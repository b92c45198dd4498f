import { isOutOfSpace } from '@lockstep/kernel';
import type { Clock, Logger } from '@lockstep/kernel';
import type { LivePositions } from '../live-set.ts';
import type { RecordStore } from '../storage/records/record-store.ts';
import { planRewrite, sumOf, compactionThreshold } from './plan-rewrite.ts';
import type { RecordFileUsage } from './plan-rewrite.ts';
import type { Throttle } from './throttle.ts';

/** A snapshot on disk and the records to which its state refers. */
export interface DurableSnapshot {
  readonly index: number;
  readonly live: LivePositions;
}

export interface CompactionPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly files: RecordStore;
  readonly throttle: Throttle;
  /** The newest snapshot on disk. Only records that are dead in it may be removed, because a start begins with it. */
  readonly durableSnapshot: () => DurableSnapshot;
  /** Fetches intact copies of these live records from other members. Resolves when nothing more can be done. */
  readonly repair: (positions: readonly number[]) => Promise<void>;
}

export interface CompactionOptions {
  readonly segmentBytes: number;
  /** Read rate while the record store is near its target size. */
  readonly bytesPerSecond: number;
}

/** Size of a store file beyond its records: header and trailer, and a table row per record. */
const fileOverheadBytes = 64;
const recordOverheadBytes = 8;
/** Time for which a file that could not be rewritten is skipped. */
const retryMs = 60_000;

interface Counted {
  readonly liveCount: number;
  readonly liveBytes: number;
}

/**
 * Reclaims the space of dead records in the record store: replaces files that are mostly dead with fewer files that
 * hold only the live records. Works in the background, one step at a time.
 */
export class Compaction {
  readonly #options: CompactionOptions;
  readonly #ports: CompactionPorts;
  /** Live records by file. Dead records stay dead, so an equal count means the same records. */
  #counted = new Map<number, Counted>();
  #skippedUntilMs = new Map<number, number>();

  constructor(options: CompactionOptions, ports: CompactionPorts) {
    this.#options = options;
    this.#ports = ports;
  }

  /**
   * Rewrites or removes some files. Returns false when there was nothing to do. Rejects with StoppedError, or with an
   * error that makes the disk unusable.
   */
  async step(): Promise<boolean> {
    const snapshot = this.#ports.durableSnapshot();
    const uses = await this.#count(snapshot);
    const plan = planRewrite(uses, this.#options.segmentBytes);
    if (plan === null) return false;
    const { files, log, throttle } = this.#ports;
    const rate = this.#rate(uses);
    try {
      const isWantedHere = (position: number): boolean => isRecordNeeded(snapshot, position);
      const { damaged, kept, bytes } = await files.rewrite(plan.ids, isWantedHere, (done) => throttle.pace(done, rate));
      if (damaged.length > 0) {
        this.#skipForNow(plan.ids);
        await this.#ports.repair(damaged);
        return true;
      }
      log.debug('compacted', { why: plan.why, files: plan.ids.length, kept, bytes });
      return true;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.#skipForNow(plan.ids);
      log.warn('not enough disk space to compact the journal; retrying in a minute', { files: plan.ids.length });
      return true;
    }
  }

  #skipForNow(ids: readonly number[]): void {
    const until = this.#ports.clock.monotonicMs() + retryMs;
    for (const id of ids) this.#skippedUntilMs.set(id, until);
  }

  /** Yields to the event loop after each file, because counting a large table takes some milliseconds. */
  async #count(snapshot: DurableSnapshot): Promise<readonly RecordFileUsage[]> {
    const { files, throttle, clock } = this.#ports;
    const now = clock.monotonicMs();
    const counted = new Map<number, Counted>();
    const skippedUntilMs = new Map<number, number>();
    const uses: RecordFileUsage[] = [];
    for (const { id, firstPosition, lastPosition, bytes, damagedCount } of files.files) {
      const above = Math.max(0, lastPosition - Math.max(snapshot.index, firstPosition - 1));
      const liveCount = snapshot.live.countBetween(firstPosition, Math.min(lastPosition, snapshot.index)) + above;
      let known = this.#counted.get(id);
      if (known?.liveCount !== liveCount) {
        known = { liveCount, liveBytes: this.#liveBytes(snapshot, id) };
        await throttle.sleep(0);
      }
      counted.set(id, known);
      const until = this.#skippedUntilMs.get(id) ?? 0;
      if (until > now) skippedUntilMs.set(id, until);
      else uses.push({ id, firstPosition, lastPosition, bytes, liveBytes: known.liveBytes, damaged: damagedCount > 0 });
    }
    this.#counted = counted;
    this.#skippedUntilMs = skippedUntilMs;
    return uses;
  }

  #liveBytes(snapshot: DurableSnapshot, id: number): number {
    let count = 0;
    const recordBytes = this.#ports.files.recordBytes(id, (position) => {
      const wanted = isRecordNeeded(snapshot, position);
      if (wanted) count += 1;
      return wanted;
    });
    return count === 0 ? 0 : recordBytes + count * recordOverheadBytes + fileOverheadBytes;
  }

  /**
   * Read rate in bytes per second. It grows with the distance from the target size, and is unlimited when the store is
   * about to exceed twice the live bytes.
   */
  #rate(uses: readonly RecordFileUsage[]): number {
    const targetBytes = compactionThreshold(uses, this.#options.segmentBytes);
    const margin = sumOf(uses, 'liveBytes') / 4 + this.#options.segmentBytes / 2;
    const pressure = Math.max(0, (sumOf(uses, 'bytes') - targetBytes) / margin);
    return pressure >= 1 ? Infinity : this.#options.bytesPerSecond / (1 - pressure);
  }
}

/**
 * Whether the record must be kept. Records above the snapshot are always needed, because a start applies them again.
 */
export function isRecordNeeded({ index, live }: DurableSnapshot, position: number): boolean {
  return position > index || live.has(position);
}
