import { createHistogram } from 'node:perf_hooks';
import type { RecordableHistogram } from 'node:perf_hooks';

import { alignedDelay } from '@lockstep/kernel';
import { DurationCounts } from '@lockstep/node';

/** Sampling interval. Each sample wakes an idle process. */
const intervalMs = 400;

/**
 * Measures the delay of due timers, which is how long incoming data waits. Begins at once, and does not keep the
 * process alive.
 */
export class EventLoopDelay extends DurationCounts {
  /** The delays since the last `reset`, in nanoseconds. */
  readonly recent: RecordableHistogram = createHistogram();
  #longestMs = 0;
  #dueMs = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor() {
    super();
    this.#schedule();
  }

  /** Returns the longest delay since the previous call. */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #schedule(): void {
    const nowMs = performance.now();
    // The event loop's clock has whole milliseconds.
    const delayMs = Math.ceil(alignedDelay(nowMs, intervalMs)) + 1;
    this.#dueMs = nowMs + delayMs;
    this.#timer = setTimeout(() => this.#sample(), delayMs).unref();
  }

  #sample(): void {
    const lateMs = Math.max(0, performance.now() - this.#dueMs);
    this.#longestMs = Math.max(this.#longestMs, lateMs);
    this.add(lateMs);
    this.recent.record(Math.max(1, Math.round(lateMs * 1e6)));
    // Adds the samples that would have been taken while the loop was busy. Each would have waited less than the one
    // before.
    for (let ms = lateMs - intervalMs; ms > 0; ms -= intervalMs) this.add(ms);
    this.#schedule();
  }
}
