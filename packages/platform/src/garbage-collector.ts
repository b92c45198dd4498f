import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { FullCollections } from './full-collections.ts';

const mebibyte = 1024 * 1024;
/**
 * The most that a small heap allocates before a full collection. For heaps with more live data than this, V8's own
 * heuristic allows about as much.
 */
const headroomBytes = 192 * mebibyte;
/** V8 lets a large heap grow to at most this multiple of its live data. */
const ownGrowthMax = 4;

type Collect = (options?: { type: 'minor' }) => void;

/** Controls V8's collector. It affects the whole process, so an embedded broker has none. */
export class GarbageCollector {
  #percent = 0;
  #isYoungFixed = false;
  #gc: Collect | null = null;
  readonly #fullCollections = new FullCollections();

  constructor(cores: number) {
    // Without a spare core, the helper threads of a minor collection only wait for each other and delay the disk's threads.
    // Freeing buffers on the main thread likewise takes less CPU time.
    if (cores <= 2) setFlagsFromString('--no-parallel-scavenge --no-concurrent-array-buffer-sweeping');
    // Without this flag, one collection that finds many messages in flight would make V8 create all later messages in
    // the old generation.
    setFlagsFromString('--no-allocation-site-pretenuring');
    // From 95 % of the heap on, V8 would end the process after a few collections that free little. The last of
    // `memorySteps` begins at 90 %, but a burst between two measurements can take the heap beyond 95 %.
    setFlagsFromString('--no-detect-ineffective-gcs-near-heap-limit');
  }

  /** Sets when V8 starts its next full collection, which runs in short steps: see `growthPercent`. */
  allowGrowth(liveHeapBytes: number, roomBytes: number): void {
    const percent = growthPercent(liveHeapBytes, roomBytes);
    if (percent !== this.#percent) setFlagsFromString(`--heap-growing-percent=${percent}`);
    this.#percent = percent;
  }

  /**
   * Stops the growth of the young generation, or allows it again. V8 sizes that generation for the machine and reads
   * its maximum only when the process starts, so this sets the growth factor instead.
   */
  fixYoungGeneration(isFixed: boolean): void {
    if (isFixed !== this.#isYoungFixed) setFlagsFromString(`--semi-space-growth-factor=${isFixed ? 1 : 2}`);
    this.#isYoungFixed = isFixed;
  }

  /** Frees all garbage, and blocks the thread meanwhile. */
  collect(): void {
    this.#collect();
    // V8 frees the buffers in the background. A further collection waits for that, so they are free when this method
    // returns.
    this.#collect({ type: 'minor' });
  }

  /**
   * Frees the garbage of the young generation, which usually takes less than a millisecond. But if a full collection is
   * running, V8 finishes all its remaining steps in one pause.
   */
  collectYoung(): void {
    this.#collect({ type: 'minor' });
  }

  /** Calls `collectYoung` as soon as it is known that no full collection is running. If one is, nothing happens. */
  collectYoungSoon(): void {
    setImmediate(() => {
      if (!this.#fullCollections.isRunning()) this.collectYoung();
    });
  }

  /** Frees the garbage in short steps, between which the thread goes on. */
  collectInSteps(onCollected: () => void): void {
    const isRunning = this.#fullCollections.isRunning();
    this.#fullCollections.callAtEnd(() => {
      // This waits for the buffers, as in `collect`. The start of another full collection has done so too.
      if (!this.#fullCollections.isRunning()) this.collectYoung();
      onCollected();
    });
    if (isRunning) return;
    // With this flag, any minor collection starts a full one. Node.js has no function for that.
    setFlagsFromString('--stress-incremental-marking');
    this.#collect({ type: 'minor' });
    setFlagsFromString('--no-stress-incremental-marking');
  }

  #collect(...options: Parameters<Collect>): void {
    if (this.#gc === null) {
      setFlagsFromString('--expose-gc');
      this.#gc = runInNewContext('gc') as Collect;
    }
    this.#gc(...options);
  }
}

/**
 * Returns by how many percent the heap may grow until a full collection; 0 selects V8's heuristic. A small heap grows
 * by a fixed amount, if the memory has that much room. V8 counts buffers that have reached the old generation too, and
 * its own heuristic would collect a small heap with large bodies several times per second.
 */
export function growthPercent(liveBytes: number, roomBytes: number): number {
  if (liveBytes >= headroomBytes && roomBytes >= (ownGrowthMax - 1) * liveBytes) return 0;
  const growthBytes = Math.min(roomBytes, Math.max(headroomBytes, liveBytes));
  return Math.max(10, Math.min(1000, 10 * Math.round((10 * growthBytes) / liveBytes)));
}
