/** Upper bounds of the buckets in milliseconds. Longer durations count in one additional bucket. */
const boundsMs = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000, 60_000, 600_000, 3_600_000,
] as const;

export interface DurationBucket {
  /** Milliseconds; infinite for the last bucket. */
  readonly uptoMs: number;
  /** Number of durations up to `uptoMs`, including those of smaller buckets. */
  readonly count: number;
}

/** A histogram of durations. It uses plain numbers, so that adding a value costs only a few nanoseconds. */
export class DurationCounts {
  readonly #counts: number[] = Array.from({ length: boundsMs.length + 1 }, () => 0);
  #sumMs = 0;

  /** `count` is how often the duration occurred. */
  add(durationMs: number, count: number = 1): void {
    // A comparison of two clocks may result in a negative duration.
    const ms = durationMs > 0 ? durationMs : 0;
    let bucket = 0;
    while (bucket < boundsMs.length && ms > boundsMs[bucket]!) bucket++;
    this.#counts[bucket]! += count;
    this.#sumMs += ms * count;
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count, 0);
  }

  /** Ordered by `uptoMs`. */
  get buckets(): readonly DurationBucket[] {
    let count = 0;
    return this.#counts.map((bucketCount, i) => ({ uptoMs: boundsMs[i] ?? Infinity, count: (count += bucketCount) }));
  }
}
