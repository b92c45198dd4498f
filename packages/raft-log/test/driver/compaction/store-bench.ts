import { decodeText, encodeText } from '@lockstep/kernel';
import type { Clock, Disk, DiskFile } from '@lockstep/kernel';
import { SimDisk } from '@lockstep/testkit';
import type { SimDevice, SimRandom } from '@lockstep/testkit';

import { Compaction } from '../../../src/driver/compaction/compaction.ts';
import type { DurableSnapshot } from '../../../src/driver/compaction/compaction.ts';
import { Throttle } from '../../../src/driver/compaction/throttle.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import { entryPayload } from '../../../src/driver/storage/index.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import { entry, open, written } from '../storage/harness.ts';
import { contextWith } from '../records/fakes.ts';

/** The effect of an entry on the state. */
export interface Step {
  readonly keep: boolean;
  readonly drop: readonly number[];
  /** The number of bytes that make the record longer. */
  readonly filler: number;
}

/** A clock whose timers are due at once. */
const immediateClock: Clock = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  setTimer: (_delayMs, callback) => {
    let cancelled = false;
    queueMicrotask(() => {
      if (!cancelled) callback();
    });
    return { cancel: () => void (cancelled = true) };
  },
  atTurnEnd: (callback) => queueMicrotask(callback),
  atNextTurn: (callback) => queueMicrotask(callback),
};

/** Calls `before` before each operation that changes the disk. */
function withHook(disk: Disk, before: () => void): Disk {
  const files = (file: DiskFile): DiskFile => ({
    size: () => file.size(),
    read: (into, position) => file.read(into, position),
    write: (chunks, position) => (before(), file.write(chunks, position)),
    truncate: (length) => (before(), file.truncate(length)),
    sync: () => (before(), file.sync()),
    close: () => file.close(),
  });
  return {
    list: (directory) => disk.list(directory),
    makeDirectory: (directory) => disk.makeDirectory(directory),
    open: async (path, mode) => {
      if (mode === 'create') before();
      return files(await disk.open(path, mode));
    },
    rename: (from, to) => (before(), disk.rename(from, to)),
    remove: (path) => (before(), disk.remove(path)),
    syncDirectory: (directory) => (before(), disk.syncDirectory(directory)),
    space: () => disk.space(),
  };
}

export interface StoreBenchOptions {
  readonly segmentBytes: number;
  readonly retainBytes: number;
}

/** A storage with compaction, and a state that refers to some of its records. */
export class StoreBench {
  readonly storage: Storage;
  readonly sim: SimDisk;
  readonly compaction: Compaction;
  /** The disk of a follower. */
  readonly diskLimits = { isShort: false, lacksDrainRoom: false, excessBytes: 0 };
  live: LiveSet;
  durableSnapshot: DurableSnapshot;
  last: number;
  readonly #steps: Map<number, Step>;

  private constructor(
    sim: SimDisk,
    storage: Storage,
    options: StoreBenchOptions,
    steps: Map<number, Step>,
    found: { readonly live: LiveSet; readonly durableSnapshot: DurableSnapshot },
  ) {
    this.sim = sim;
    this.storage = storage;
    this.#steps = steps;
    this.live = found.live;
    this.durableSnapshot = found.durableSnapshot;
    this.last = storage.recovered.lastIndex;
    const settings = { segmentBytes: options.segmentBytes, compactionBytesPerSecond: 1 };
    const context = contextWith({ clock: immediateClock, storage, settings, diskLimits: this.diskLimits });
    this.compaction = new Compaction(
      Object.defineProperty(context, 'live', { get: () => this.live }),
      new Throttle(immediateClock),
      (positions) => {
        throw new Error(`damaged: ${positions.join(', ')}`);
      },
    );
  }

  /** `steps` contains all entries that were ever written, by index, and is the expected content. */
  static async open(
    device: SimDevice,
    options: StoreBenchOptions,
    steps: Map<number, Step> = new Map(),
    before: () => void = () => {},
  ): Promise<StoreBench> {
    const sim = new SimDisk(device);
    const storage = await open(withHook(sim, before), options);
    const live = new LiveSet();
    // Built separately, so that the expected result does not depend on the code under test.
    const inSnapshot = new LiveSet();
    if (storage.snapshot !== null) {
      let text = '';
      await storage.snapshots.load((chunk) => (text += decodeText(chunk)));
      for (const position of JSON.parse(text) as number[]) {
        live.retain(position);
        inSnapshot.retain(position);
      }
    }
    const durableSnapshot = { index: storage.snapshot?.index ?? 0, live: inSnapshot };
    const bench = new StoreBench(sim, storage, options, steps, { live, durableSnapshot });
    for (let index = durableSnapshot.index + 1; index <= bench.last; index++) bench.#apply(index, steps.get(index)!);
    return bench;
  }

  async append(steps: readonly Step[]): Promise<void> {
    const entries = steps.map((step) => {
      this.last += 1;
      this.#steps.set(this.last, step);
      this.#apply(this.last, step);
      return entry(this.last, 1, encodeStep(step));
    });
    await written(this.storage, { entries });
  }

  #apply(index: number, { keep, drop }: Step): void {
    if (keep) this.live.retain(index);
    for (const position of drop) this.live.release(position);
  }

  async snapshot(): Promise<void> {
    const frozen = this.live.freeze();
    const index = this.last;
    await this.storage.saveSnapshot(index, 1, [encodeText(JSON.stringify([...positionsOf(frozen)]))], frozen);
    this.durableSnapshot = { index, live: frozen };
  }

  /** Compacts until nothing is left to do. Returns the number of steps. */
  async compact(): Promise<number> {
    let steps = 0;
    while (await this.compaction.step(this.durableSnapshot)) steps += 1;
    return steps;
  }

  /** Describes a fault in the content of the storage. Null: there is none. */
  async fault(): Promise<string | null> {
    const { index } = this.durableSnapshot;
    const wanted = new Set(positionsOf(this.live));
    for (const position of positionsOf(this.durableSnapshot.live)) wanted.add(position);
    for (let position = index + 1; position <= this.last; position++) wanted.add(position);
    const positions = [...wanted];
    const reads = await this.storage.reader.read(positions);
    for (const [i, read] of reads.entries()) {
      const position = positions[i]!;
      if (typeof read === 'string' || !('record' in read)) return `record ${position} is missing`;
      if (decodeText(entryPayload(read)) !== decodeText(encodeStep(this.#steps.get(position)!)))
        return `record ${position} has the wrong content`;
    }
    const log = await this.storage.read(index + 1, this.last, Infinity);
    return log.length === this.last - index ? null : `the log above ${index} has ${log.length} entries`;
  }

  /** Bytes of the records that the state refers to now. */
  get liveBytes(): number {
    let bytes = 0;
    for (const position of positionsOf(this.live)) bytes += encodeStep(this.#steps.get(position)!).length + 32;
    return bytes;
  }
}

function encodeStep(step: Step): Uint8Array {
  return encodeText(`${JSON.stringify(step)}${'.'.repeat(step.filler)}`);
}

export function* positionsOf(live: { next(position: number): number | null }): Generator<number> {
  for (let at = live.next(0); at !== null; at = live.next(at + 1)) yield at;
}

/** Some of the live positions. */
export function someOf(live: LiveSet, share: number, random: SimRandom): number[] {
  return [...positionsOf(live)].filter(() => random.chance(share));
}
