import type { Logger } from '@lockstep/kernel';
import type { DurableSnapshot } from './compaction.ts';
import { isRecordNeeded } from './compaction.ts';
import type { Throttle } from './throttle.ts';
import type { CorruptionError, RecordDamage, RecordFiles } from '../storage-types.ts';
import type { IoPace } from '../storage/records/merge-records.ts';

export interface ScrubberPorts {
  readonly log: Logger;
  readonly files: RecordFiles;
  /** See `Storage.checkLog`. */
  readonly checkLog: (pace: IoPace) => Promise<readonly RecordDamage[]>;
  /** See `Storage.checkSnapshot`. */
  readonly checkSnapshot: (pace: IoPace) => Promise<CorruptionError | null>;
  readonly throttle: Throttle;
  readonly durableSnapshot: () => DurableSnapshot;
  /** Fetches intact copies of these records from other members. Resolves when nothing more can be done. */
  readonly repair: (positions: readonly number[]) => Promise<void>;
}

export interface ScrubberOptions {
  readonly bytesPerSecond: number;
}

/** Entries named in one log line; `lockstep verify` lists all. */
const namedMax = 5;

/**
 * Periodically reads old data, because a disk reports damage only when the data is read. So damage is found while other
 * members still have the record. Cycles through the snapshot, the finished segments of the log and the files of the
 * record store.
 */
export class Scrubber {
  readonly #ports: ScrubberPorts;
  readonly #options: ScrubberOptions;
  #rounds = 0;

  constructor(options: ScrubberOptions, ports: ScrubberPorts) {
    this.#options = options;
    this.#ports = ports;
  }

  /** Number of completed rounds. */
  get rounds(): number {
    return this.#rounds;
  }

  /** Reads all current files once. Rejects with StoppedError, or with an error that makes the disk unusable. */
  async round(): Promise<void> {
    const { files, checkLog, checkSnapshot, durableSnapshot, log } = this.#ports;
    const damage = await checkSnapshot(this.#pace);
    if (damage !== null) {
      const { file, offset, detail } = damage;
      log.warn(
        `the scrubber found ${file} damaged at byte ${offset}: ${detail}; taking another snapshot to replace it`,
      );
    }
    await this.#report(await checkLog(this.#pace));
    for (const { id } of files.files) {
      const snapshot = durableSnapshot();
      await this.#report(await files.check(id, (position) => isRecordNeeded(snapshot, position), this.#pace));
    }
    this.#rounds += 1;
  }

  readonly #pace: IoPace = (bytes) => this.#ports.throttle.pace(bytes, this.#options.bytesPerSecond);

  /** Logs and repairs damage. All of `damages` must be in one file. */
  async #report(damages: readonly RecordDamage[]): Promise<void> {
    const [first] = damages;
    if (first === undefined) return;
    const positions = damages.map(({ position }) => position);
    const more = positions.length > namedMax ? ', …' : '';
    this.#ports.log.warn(`the scrubber found ${first.file} damaged at byte ${first.offset}: ${first.detail}`, {
      records: positions.length,
      entries: `${positions.slice(0, namedMax).join(', ')}${more}`,
    });
    await this.#ports.repair(positions);
  }
}
