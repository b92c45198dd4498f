import type { DriverContext } from '../context.ts';
import type { IoPace, RecordDamage } from '../storage-types.ts';
import { Compaction, isRecordNeeded } from './compaction.ts';
import type { DurableSnapshot, OfferedSnapshot } from './compaction.ts';
import { StoppedError, Throttle } from './throttle.ts';

/** A new snapshot wakes compaction. Without a new snapshot, compaction retries the skipped files after this pause. */
const lookAgainMs = 60_000;
/** Compaction begins this long after the node's start, and so leaves the CPU to the clients that wait for the node. */
const firstLookMs = 1000;
/** Entries named in one log line; `lockstep verify` lists all. */
const namedMax = 5;

/** Maintains the record store in the background: compaction and the scrubber. */
export class StoreMaintenance {
  readonly #context: DriverContext;
  readonly #durableSnapshot: () => DurableSnapshot;
  /** Fetches intact copies of these records from other members. Resolves when nothing more can be done. */
  readonly #repair: (positions: readonly number[]) => Promise<void>;
  readonly #compactionThrottle: Throttle;
  readonly #scrubThrottle: Throttle;
  readonly #pauses: Throttle;
  #hasWork = true;
  /** See `makeRoomFor`. */
  #offered: OfferedSnapshot | null = null;
  /** Called when compaction has nothing more to do. */
  readonly #idleWaiters: (() => void)[] = [];
  #abortRepairs: () => void = () => {};
  #done: Promise<unknown> = Promise.resolve();

  /** `durableSnapshot` returns the newest snapshot on disk. `readPayloads` repairs the damaged records that it reads. */
  constructor(
    context: DriverContext,
    durableSnapshot: () => DurableSnapshot,
    readPayloads: (positions: readonly number[]) => Promise<unknown>,
  ) {
    this.#context = context;
    this.#durableSnapshot = durableSnapshot;
    this.#compactionThrottle = new Throttle(context.clock);
    this.#scrubThrottle = new Throttle(context.clock);
    this.#pauses = new Throttle(context.clock);
    const stopped = new Promise<void>((_, reject) => (this.#abortRepairs = () => reject(new StoppedError())));
    // Prevents an unhandled rejection when no repair is waiting.
    stopped.catch(() => {});
    this.#repair = async (positions) => {
      // Other members may never reply.
      await Promise.race([readPayloads(positions), stopped]);
      // Wakes compaction, which replaces the damaged file.
      this.wake();
    };
  }

  start(): void {
    this.#context.diskLimits.onShort = () => this.wake();
    const onError = (error: unknown): void => {
      if (!(error instanceof StoppedError)) this.#context.fail(error);
    };
    this.#done = Promise.all([this.#compact().catch(onError), this.#scrub().catch(onError)]);
  }

  /** Called when a new snapshot, or another change, lets compaction reclaim more. */
  wake(): void {
    this.#hasWork = true;
    this.#pauses.wake();
  }

  /**
   * Deletes the records that a leader's verified snapshot no longer lists, although this node's older state may refer
   * to them (ADR 0065). Resolves when nothing more can be deleted, and never once the log has stopped.
   */
  makeRoomFor({ index, live }: DurableSnapshot): Promise<void> {
    if (this.#context.settings.compactionBytesPerSecond <= 0) return Promise.resolve();
    if (index > (this.#offered?.index ?? 0)) this.#offered = { index, live, isOffered: true };
    this.wake();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  /** Resolves when all work has ended. Interrupted work is left as after a crash. */
  async stop(): Promise<void> {
    this.#compactionThrottle.stop();
    this.#scrubThrottle.stop();
    this.#pauses.stop();
    this.#abortRepairs();
    await this.#done;
  }

  async #compact(): Promise<void> {
    if (this.#context.settings.compactionBytesPerSecond <= 0) return;
    // A repair rejects only when the maintenance has stopped.
    const repair = (positions: readonly number[]): void => void this.#repair(positions).catch(() => {});
    const compaction = new Compaction(this.#context, this.#compactionThrottle, repair);
    await this.#pauses.sleep(firstLookMs);
    for (;;) {
      this.#hasWork = false;
      while (await compaction.step(this.#newestSnapshot()));
      if (this.#hasWork) continue;
      for (const resolve of this.#idleWaiters.splice(0)) resolve();
      await this.#pauses.sleep(lookAgainMs);
    }
  }

  /** An offered snapshot counts even if its transfer has failed, because a dead record never becomes live again. */
  #newestSnapshot(): DurableSnapshot | OfferedSnapshot {
    const own = this.#durableSnapshot();
    if (this.#offered !== null && this.#offered.index <= own.index) this.#offered = null;
    return this.#offered ?? own;
  }

  /**
   * Periodically reads old data, because a disk reports damage only when the data is read. So damage is found while
   * other members still have the record. Each round reads the snapshot, the finished segments of the log and the files
   * of the record store.
   */
  async #scrub(): Promise<void> {
    const { settings, log, storage } = this.#context;
    const pace: IoPace = (bytes) => this.#scrubThrottle.pace(bytes, settings.scrubBytesPerSecond);
    for (;;) {
      await this.#scrubThrottle.sleep(settings.scrubPauseMs);
      const damage = await storage.snapshots.check(pace);
      if (damage !== null) {
        const { file, offset, detail } = damage;
        log.warn(
          `the scrubber found ${file} damaged at byte ${offset}: ${detail}; taking another snapshot to replace it`,
        );
      }
      await this.#report(await storage.reader.checkLog(pace));
      for (const { id } of storage.records.files) {
        const snapshot = this.#newestSnapshot();
        await this.#report(await storage.records.check(id, (position) => isRecordNeeded(snapshot, position), pace));
      }
    }
  }

  /** Logs and repairs damage. All of `damages` must be in one file. */
  async #report(damages: readonly RecordDamage[]): Promise<void> {
    const [first] = damages;
    if (first === undefined) return;
    const positions = damages.map(({ position }) => position);
    const more = positions.length > namedMax ? ', …' : '';
    this.#context.log.warn(`the scrubber found ${first.file} damaged at byte ${first.offset}: ${first.detail}`, {
      records: positions.length,
      entries: `${positions.slice(0, namedMax).join(', ')}${more}`,
    });
    await this.#repair(positions);
  }
}
