import { assert, isOutOfSpace } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import type { LivePositions } from '../live-set.ts';
import { planRewrite, sumOf, compactionThreshold } from './plan-rewrite.ts';
import type { RecordFileUsage } from './plan-rewrite.ts';
import type { Throttle } from './throttle.ts';

/** A snapshot on disk and the records to which its state refers. */
export interface DurableSnapshot {
  readonly index: number;
  readonly live: LivePositions;
}

/** A leader's snapshot that has arrived intact and is not installed, since its records need room first (ADR 0065). */
export interface OfferedSnapshot extends DurableSnapshot {
  readonly isOffered: true;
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
  readonly #context: DriverContext;
  readonly #throttle: Throttle;
  readonly #repair: (positions: readonly number[]) => void;
  /**
   * The last count of each file's live records. Dead records stay dead, so a file whose count is unchanged has the same
   * live records, and their bytes need not be summed again.
   */
  #counted = new Map<number, Counted>();
  #skippedUntilMs = new Map<number, number>();
  /** Disk space has been short since compaction was last idle. It does not stop just below the limit. */
  #isThorough = false;

  /**
   * `repair` begins to fetch intact copies of live records from other members. Compaction does not wait for it, because
   * the copies may need the room that the next step makes.
   */
  constructor(context: DriverContext, throttle: Throttle, repair: (positions: readonly number[]) => void) {
    this.#context = context;
    this.#throttle = throttle;
    this.#repair = repair;
  }

  /**
   * Rewrites or removes some files. Returns false when there was nothing to do. Rejects with StoppedError, or with an
   * error that makes the disk unusable.
   * @param snapshot the newest one on disk. Only records that are dead in it may go, because a start begins with it.
   * With an offered one, and when disk space is short, compaction frees all that it can.
   */
  async step(snapshot: DurableSnapshot | OfferedSnapshot): Promise<boolean> {
    const { storage, log, settings, diskLimits, raft } = this.#context;
    const isOffered = 'isOffered' in snapshot;
    const isOnDisk = snapshot.index <= (storage.snapshot?.index ?? 0);
    assert(isOffered || isOnDisk, 'compaction relies on a snapshot of this node only when it is on disk');
    const uses = await this.#count(snapshot);
    // The limits of a follower refuse nothing, and a large shared disk may be beyond them all the time. Thorough
    // compaction writes each record many times, so such a follower begins it only if that ends the excess.
    const isAwaited = isOffered || (raft?.role === 'leader' ? diskLimits.isShort : diskLimits.lacksDrainRoom);
    const deadBytes = sumOf(uses, 'bytes') - sumOf(uses, 'liveBytes');
    this.#isThorough ||= isAwaited || (diskLimits.isShort && deadBytes >= diskLimits.excessBytes);
    const plan = planRewrite(uses, settings.segmentBytes, this.#isThorough);
    if (plan === null) {
      this.#isThorough = false;
      return false;
    }
    if (this.#context.options.checksInvariants === true) this.#checkNeeded(snapshot, plan.ids);
    const rate = isAwaited ? Infinity : this.#rate(uses);
    try {
      const isWantedHere = (position: number): boolean => isRecordNeeded(snapshot, position);
      const pace = (done: number): Promise<void> => this.#throttle.pace(done, rate);
      const { damaged, kept, bytes } = await storage.records.rewrite(plan.ids, isWantedHere, pace);
      if (damaged.length > 0) {
        this.#skipForNow(plan.ids);
        this.#repair(damaged);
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

  /**
   * The snapshot decides which records stay. Asserts that the current state refers to none of the records that go,
   * unless the state is older than the snapshot.
   */
  #checkNeeded(snapshot: DurableSnapshot, ids: readonly number[]): void {
    const { storage, live, appliedIndex } = this.#context;
    if ('isOffered' in snapshot && appliedIndex < snapshot.index) return;
    const isLiveAndDropped = (position: number): boolean => live.has(position) && !isRecordNeeded(snapshot, position);
    for (const id of ids) assert(storage.records.recordBytes(id, isLiveAndDropped) === 0, 'no live record is deleted');
  }

  #skipForNow(ids: readonly number[]): void {
    const until = this.#context.clock.monotonicMs() + retryMs;
    for (const id of ids) this.#skippedUntilMs.set(id, until);
  }

  /** Yields to the event loop after each file, because counting a large table takes some milliseconds. */
  async #count(snapshot: DurableSnapshot): Promise<readonly RecordFileUsage[]> {
    const { storage, clock } = this.#context;
    const now = clock.monotonicMs();
    const counted = new Map<number, Counted>();
    const skippedUntilMs = new Map<number, number>();
    const uses: RecordFileUsage[] = [];
    for (const { id, firstPosition, lastPosition, bytes, damagedCount } of storage.records.files) {
      const above = Math.max(0, lastPosition - Math.max(snapshot.index, firstPosition - 1));
      const liveCount = snapshot.live.countBetween(firstPosition, Math.min(lastPosition, snapshot.index)) + above;
      let known = this.#counted.get(id);
      if (known?.liveCount !== liveCount) {
        known = { liveCount, liveBytes: this.#liveBytes(snapshot, id) };
        await this.#throttle.sleep(0);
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
    const recordBytes = this.#context.storage.records.recordBytes(id, (position) => {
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
    const { segmentBytes, compactionBytesPerSecond } = this.#context.settings;
    const targetBytes = compactionThreshold(uses, segmentBytes);
    const margin = sumOf(uses, 'liveBytes') / 4 + segmentBytes / 2;
    const pressure = Math.max(0, (sumOf(uses, 'bytes') - targetBytes) / margin);
    return pressure >= 1 ? Infinity : compactionBytesPerSecond / (1 - pressure);
  }
}

/**
 * Whether the record must be kept. Records above the snapshot are always needed, because a start applies them again.
 */
export function isRecordNeeded({ index, live }: DurableSnapshot, position: number): boolean {
  return position > index || live.has(position);
}
