import { median } from '../harness/statistics.ts';

export interface Point {
  readonly hours: number;
  readonly value: number;
  /** Another quantity on which the value depends. Only points with about the same load are compared. */
  readonly load?: number;
}

/** How much a series changes in an hour. */
export interface Trend {
  readonly perHour: number;
  /** Bounds of the confidence interval of 99 %. */
  readonly atLeast: number;
  readonly atMost: number;
}

export type TrendVerdict = 'flat' | 'grows' | 'unclear';

/** Quantile of the normal distribution for a two-sided interval of 99 %. */
const z = 2.576;

/** Points whose loads differ by more are not compared. */
const loadSlack = 0.05;

/**
 * The Theil–Sen estimate: the median slope between any two points. Single outliers do not move it, and it assumes no
 * distribution. The bounds are Sen's, from the variance of Kendall's S.
 */
export function trendOf(points: readonly Point[]): Trend {
  const slopes = points
    .flatMap((from, i) =>
      points
        .slice(i + 1)
        .filter((to) => Math.abs((to.load ?? 0) - (from.load ?? 0)) <= loadSlack)
        .map((to) => (to.value - from.value) / (to.hours - from.hours)),
    )
    .toSorted((a, b) => a - b);
  const n = points.length;
  const pairs = (n * (n - 1)) / 2;
  const share = slopes.length / pairs;
  // Only a random share of all pairs has a slope. The variance of S therefore has two terms: the scaled variance for
  // all pairs, and the variance from the random choice of pairs.
  const variance = (share ** 2 * n * (n - 1) * (2 * n + 5)) / 18 + share * (1 - share) * pairs;
  const rank = (slopes.length - z * Math.sqrt(variance)) / 2;
  return {
    perHour: median(slopes),
    atLeast: slopes[Math.floor(rank) - 1] ?? -Infinity,
    atMost: slopes[Math.ceil(slopes.length - rank)] ?? Infinity,
  };
}

/**
 * `grows`: by more than the tolerance, and certainly upwards. `flat`: the interval ends within the tolerance.
 * `unclear`: the series is too short or varies too much to tell.
 */
export function judgeTrend({ perHour, atLeast, atMost }: Trend, tolerancePerHour: number): TrendVerdict {
  if (perHour > tolerancePerHour && atLeast > 0) return 'grows';
  return atMost <= tolerancePerHour ? 'flat' : 'unclear';
}
