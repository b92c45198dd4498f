import type { Clock, LogPosition, Logger } from '@lockstep/kernel';
import { Compaction } from './compaction.ts';
import type { DurableSnapshot } from './compaction.ts';
import { StoppedError, Throttle } from './throttle.ts';
import { Scrubber } from './scrubber.ts';
import type { CorruptionError, RecordDamage, RecordFiles } from '../storage-types.ts';
import type { IoPace } from '../storage/records/merge-records.ts';

export interface StoreMaintenancePorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly files: RecordFiles;
  /** See `Storage.checkLog`. */
  readonly checkLog: (pace: IoPace) => Promise<readonly RecordDamage[]>;
  /** See `Storage.checkSnapshot`. */
  readonly checkSnapshot: (pace: IoPace) => Promise<CorruptionError | null>;
  /** The newest snapshot on disk, with its live records. */
  readonly durableSnapshot: () => DurableSnapshot;
  /** See `ReplicatedLog.readPayloads`: reading a damaged record repairs it. */
  readonly readPayloads: (positions: readonly LogPosition[]) => Promise<unknown>;
  readonly failed: (error: unknown) => void;
}

export interface StoreMaintenanceOptions {
  readonly segmentBytes: number;
  readonly compactionBytesPerSecond: number;
  readonly scrubBytesPerSecond: number;
  /** Pause between rounds of the scrubber. */
  readonly scrubPauseMs: number;
}

/** A new snapshot wakes compaction; without one, it retries what it skipped after this pause. */
const lookAgainMs = 60_000;
/** Until then, the CPU time of a starting node belongs to the clients that wait for it. */
const firstLookMs = 1000;

/** Maintains the record store in the background: compaction and the scrubber. */
export class StoreMaintenance {
  readonly #ports: StoreMaintenancePorts;
  readonly #options: StoreMaintenanceOptions;
  readonly #compactionThrottle: Throttle;
  readonly #scrubThrottle: Throttle;
  readonly #compaction: Compaction;
  readonly #scrubber: Scrubber;
  readonly #pauses: Throttle;
  #hasWork = true;
  #abortRepairs: () => void = () => {};
  #done: Promise<unknown> = Promise.resolve();

  constructor(options: StoreMaintenanceOptions, ports: StoreMaintenancePorts) {
    this.#options = options;
    this.#ports = ports;
    this.#compactionThrottle = new Throttle(ports.clock);
    this.#scrubThrottle = new Throttle(ports.clock);
    this.#pauses = new Throttle(ports.clock);
    const stopped = new Promise<void>((_, reject) => (this.#abortRepairs = () => reject(new StoppedError())));
    // Prevents an unhandled rejection when no repair is waiting.
    stopped.catch(() => {});
    const repair = async (positions: readonly number[]): Promise<void> => {
      // Other members may never reply.
      await Promise.race([ports.readPayloads(positions as readonly LogPosition[]), stopped]);
      // Compaction replaces the damaged file.
      this.wake();
    };
    this.#compaction = new Compaction(
      { segmentBytes: options.segmentBytes, bytesPerSecond: options.compactionBytesPerSecond },
      { ...ports, throttle: this.#compactionThrottle, repair },
    );
    this.#scrubber = new Scrubber(
      { bytesPerSecond: options.scrubBytesPerSecond },
      { ...ports, throttle: this.#scrubThrottle, repair },
    );
  }

  start(): void {
    const compacts = this.#options.compactionBytesPerSecond > 0;
    this.#done = Promise.all([
      this.#run(() => (compacts ? this.#compact() : Promise.resolve())),
      this.#run(() => this.#scrub()),
    ]);
  }

  /** Called when a new snapshot, or another change, lets compaction reclaim more. */
  wake(): void {
    this.#hasWork = true;
    this.#pauses.wake();
  }

  /** Resolves when all work has ended. Interrupted work is left as after a crash. */
  async stop(): Promise<void> {
    this.#compactionThrottle.stop();
    this.#scrubThrottle.stop();
    this.#pauses.stop();
    this.#abortRepairs();
    await this.#done;
  }

  async #run(task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (!(error instanceof StoppedError)) this.#ports.failed(error);
    }
  }

  async #compact(): Promise<void> {
    await this.#pauses.sleep(firstLookMs);
    for (;;) {
      this.#hasWork = false;
      while (await this.#compaction.step());
      if (!this.#hasWork) await this.#pauses.sleep(lookAgainMs);
    }
  }

  async #scrub(): Promise<void> {
    for (;;) {
      await this.#scrubThrottle.sleep(this.#options.scrubPauseMs);
      await this.#scrubber.round();
    }
  }
}
