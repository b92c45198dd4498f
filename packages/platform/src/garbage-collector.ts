import { getHeapStatistics, setFlagsFromString } from 'node:v8';

import { alignedDelay } from '@lockstep/kernel';

const intervalMs = 400;
/**
 * Memory that a heap may allocate before a full collection. For heaps with more live data than this, V8's own heuristic
 * allows about as much.
 */
const headroomBytes = 192 * 1024 * 1024;

/** Adapts V8 to a node. It affects the whole process, so an embedded broker does not call it. */
export function tuneGarbageCollector(cores: number): void {
  // Without a spare core, the helper threads of a minor collection only wait for each other and delay the disk's threads.
  // Freeing buffers on the main thread likewise takes less CPU time.
  if (cores <= 2) setFlagsFromString('--no-parallel-scavenge --no-concurrent-array-buffer-sweeping');
  enlargeHeapSteps();
}

/**
 * Lets a small heap grow by a fixed amount instead of a share of its live data before a full collection. V8 counts
 * external memory too: with bodies of 64 KiB it would run ten full collections per second, which takes a third of the
 * CPU time (`pnpm measure bench --only large-64k`). Does not keep the process alive.
 */
function enlargeHeapSteps(): void {
  let percent = 0;
  const update = (): void => {
    setTimeout(update, Math.ceil(alignedDelay(performance.now(), intervalMs)) + 1).unref();
    const nextPercent = growthPercent(getHeapStatistics().used_heap_size);
    if (nextPercent === percent) return;
    percent = nextPercent;
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  };
  update();
}

/** Returns the growth in percent, in steps of a hundred; 0 selects V8's heuristic. */
export function growthPercent(usedBytes: number): number {
  return usedBytes >= headroomBytes ? 0 : Math.min(10, Math.round(headroomBytes / usedBytes)) * 100;
}
