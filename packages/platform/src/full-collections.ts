import { constants, PerformanceObserver } from 'node:perf_hooks';
import type { PerformanceEntry } from 'node:perf_hooks';

type CollectionEntry = PerformanceEntry & { readonly detail: { readonly kind: number } };

/**
 * Follows V8's full collections, which usually run in short steps. Node.js reports the start and the end of each
 * before the next `setImmediate` callbacks.
 */
export class FullCollections {
  readonly #observer = new PerformanceObserver((list) => this.#read(list.getEntries()));
  /** The start of the running collection; null: none is running. */
  #startMs: number | null = null;
  #waiting: readonly { readonly fromMs: number; readonly callback: () => void }[] = [];

  constructor() {
    this.#observer.observe({ type: 'gc' });
  }

  isRunning(): boolean {
    this.#read(this.#observer.takeRecords());
    return this.#startMs !== null;
  }

  /** Calls back when the running collection has ended, or the next one if none is running. */
  callAtEnd(callback: () => void): void {
    this.#waiting = [...this.#waiting, { fromMs: this.#startMs ?? performance.now(), callback }];
  }

  #read(entries: readonly PerformanceEntry[]): void {
    for (const { detail, startTime } of entries as readonly CollectionEntry[]) {
      if (detail.kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) this.#startMs = startTime;
      if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) this.#handleEnd(startTime);
    }
  }

  #handleEnd(endMs: number): void {
    this.#startMs = null;
    for (const { fromMs, callback } of this.#waiting) if (fromMs <= endMs) queueMicrotask(callback);
    this.#waiting = this.#waiting.filter(({ fromMs }) => fromMs > endMs);
  }
}
