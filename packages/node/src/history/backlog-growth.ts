import type { QueueStatus } from '@lockstep/core';

/** The size of a backlog at one time. Samples are about ten seconds apart. */
export interface DepthSample {
  readonly atMs: number;
  readonly depth: number;
}

/** A backlog has grown by `messages` within `spanMs`. */
export interface BacklogGrowth {
  readonly messages: number;
  readonly spanMs: number;
}

/** A queue's backlog is its messages that are due, whether they wait or a consumer holds them. */
export function countBacklog({ depth, delayed = 0 }: Pick<QueueStatus, 'depth' | 'delayed'>): number {
  return depth - delayed;
}

const minuteMs = 60_000;
/**
 * Batches often come at whole minutes, and a backlog is lowest just before one. A period is longer by this margin, so
 * that it includes that low point even if the batch or a sample is late.
 */
const marginMs = 15_000;
/** A short period finds fast growth soon. A long period finds slow growth, and growth from rare batches. */
const periodsMs = [1, 2, 5, 15].map((minutes) => minutes * minuteMs + marginMs);
/** `findGrowth` needs no older samples. */
export const growthSpanMs: number = 3 * periodsMs.at(-1)!;
/** The next peak is overdue after this multiple of the longest time between two peaks. */
const lateness = 1.5;

/**
 * Returns the trend of a backlog; null: it does not grow. `samples`: the oldest first.
 *
 * If producers send in batches, even a growing backlog shrinks between two batches. So this function compares the
 * lowest levels in three successive periods. With a batch of 1,000 messages each minute and a worker that takes 600 a
 * minute, the levels are 400, 800 and 1,200. After a single batch they are 0, 400 and 0.
 */
export function findGrowth(samples: readonly DepthSample[], nowMs: number): BacklogGrowth | null {
  for (const periodMs of periodsMs) {
    const recent = samples.filter(({ atMs }) => nowMs - atMs < 3 * periodMs);
    const [first, second, third] = [2, 1, 0].map((periodsAgo) =>
      findLowest(recent.filter(({ atMs }) => Math.floor(Math.max(0, nowMs - atMs) / periodMs) === periodsAgo)),
    );
    if (first === undefined || second === undefined || third === undefined) continue;
    const rise = Math.min(second.depth - first.depth, third.depth - second.depth);
    // A sample can miss the lowest level by the number of messages that leave between two samples, so a smaller rise
    // proves nothing.
    if (rise > findLargestFall(recent) && reachesNewPeaks(recent, nowMs))
      return { messages: third.depth - first.depth, spanMs: third.atMs - first.atMs };
  }
  return null;
}

/** Of samples with the same depth, it returns the latest. */
function findLowest(samples: readonly DepthSample[]): DepthSample | undefined {
  const lowest = Math.min(...samples.map(({ depth }) => depth));
  return samples.findLast(({ depth }) => depth === lowest);
}

function findLargestFall(samples: readonly DepthSample[]): number {
  return Math.max(0, ...samples.slice(1).map(({ depth }, i) => samples[i]!.depth - depth));
}

/** False when the next peak is overdue: the senders have stopped, or more consumers have come. */
function reachesNewPeaks(samples: readonly DepthSample[], nowMs: number): boolean {
  let peak = samples[0]!.depth;
  let peakAtMs: number | null = null;
  let longestGapMs = minuteMs;
  for (const { atMs, depth } of samples) {
    if (depth <= peak) continue;
    longestGapMs = Math.max(longestGapMs, atMs - (peakAtMs ?? atMs));
    peak = depth;
    peakAtMs = atMs;
  }
  return peakAtMs !== null && nowMs - peakAtMs <= lateness * longestGapMs;
}
