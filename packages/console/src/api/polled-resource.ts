import { signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

import { ApiError, ask } from './ask.ts';

/** State of a path of the API. The last answer stays while newer requests fail. */
export interface ResourceState<T> {
  readonly value: T | null;
  /** Nodes whose part is missing in the value. */
  readonly missing: readonly string[];
  /** Time of the last answer; 0: none. */
  readonly atMs: number;
  /** Error of the newest request; null: it succeeded. */
  readonly error: ApiError | null;
  /** The newest request has had no answer for several seconds. */
  readonly isLate: boolean;
}

/**
 * The pause before the next request, relative to the duration of the last one. A long list can cost the master seconds
 * of CPU time, and many people may have it open.
 */
const pauseFactor = 4;

/** An answer that takes longer is late. */
export const lateMs = 3000;

export const nothing: ResourceState<never> = { value: null, missing: [], atMs: 0, error: null, isLate: false };

/** Polls a path of the API while a component uses it, with one request at a time. */
export class PolledResource<T> {
  readonly #known = signal<ResourceState<T>>(nothing);
  readonly #path: string;
  readonly #everyMs: number;
  readonly #withinMs: number | undefined;
  #watchers = 0;
  #timer: number | undefined;
  #asking: Promise<void> | null = null;

  /** `withinMs`: time for each answer; undefined: that of `ask`. */
  constructor(path: string, everyMs: number, withinMs?: number) {
    this.#path = path;
    this.#everyMs = everyMs;
    this.#withinMs = withinMs;
  }

  get known(): ReadonlySignal<ResourceState<T>> {
    return this.#known;
  }

  get isWatched(): boolean {
    return this.#watchers > 0;
  }

  /** Polls until the returned function is called. */
  watch(): () => void {
    this.#watchers += 1;
    if (this.#watchers === 1) {
      // A page that is opened again later must not begin with old data.
      if (Date.now() - this.#known.peek().atMs > lateMs) this.#known.value = nothing;
      void this.refresh();
    }
    return () => {
      this.#watchers -= 1;
      if (this.#watchers === 0) clearTimeout(this.#timer);
    };
  }

  /**
   * Requests the path at once. `isOutdated`: the last answer is known to be wrong, and is discarded if the request
   * fails.
   */
  async refresh(isOutdated: boolean = false): Promise<void> {
    // The caller may just have changed something. The answer to a request in flight may predate that change, so a new
    // request follows it.
    while (this.#asking !== null) await this.#asking;
    clearTimeout(this.#timer);
    const startMs = performance.now();
    this.#asking = this.#ask(isOutdated);
    await this.#asking;
    this.#asking = null;
    clearTimeout(this.#timer);
    if (this.#watchers === 0) return;
    const pauseMs = Math.max(this.#everyMs, pauseFactor * (performance.now() - startMs));
    const delayMs = this.#known.value.error === null ? pauseMs : Math.min(this.#everyMs, lateMs);
    this.#timer = setTimeout(() => void this.refresh(), delayMs);
  }

  async #ask(isOutdated: boolean): Promise<void> {
    const kept = isOutdated ? nothing : this.#known.peek();
    const late = setTimeout(() => (this.#known.value = { ...kept, isLate: true }), lateMs);
    try {
      const { value, missing } = await ask<T>('GET', this.#path, undefined, this.#withinMs);
      this.#known.value = { ...nothing, value, missing, atMs: Date.now() };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // The node has answered that the thing is gone, or not for this user.
      const isRefused = error.status === 403 || error.status === 404;
      this.#known.value = { ...(isRefused ? nothing : kept), error, isLate: false };
    } finally {
      clearTimeout(late);
    }
  }
}

const feeds = new Map<string, PolledResource<unknown>>();
/** Beyond this number, the oldest resources are removed. Each queue that was opened has its own. */
const feedsMax = 50;

/** Returns the shared resource of the path. */
export function resourceAt<T>(path: string, everyMs: number = 2000): PolledResource<T> {
  const known = feeds.get(path);
  if (known !== undefined) return known as PolledResource<T>;
  const feed = new PolledResource<T>(path, everyMs);
  if (feeds.size >= feedsMax) feeds.delete(feeds.keys().next().value!);
  feeds.set(path, feed);
  return feed;
}

/** Polls the path while the component is mounted, and returns its state. */
export function useResource<T>(path: string, everyMs?: number): ResourceState<T> {
  const feed = resourceAt<T>(path, everyMs);
  useEffect(() => feed.watch(), [feed]);
  return feed.known.value;
}

/** Requests all resources in use again, after a change. */
export function refreshAll(): void {
  for (const feed of feeds.values()) if (feed.isWatched) void feed.refresh(true);
}
