import { median } from '../harness/statistics.ts';
import type { Round } from './endure.ts';
import type { NodeSample } from './node-sample.ts';
import { judgeTrend, trendOf } from './trend.ts';
import type { Trend, TrendVerdict } from './trend.ts';

const mebibyte = 1024 * 1024;

interface Quantity {
  readonly name: string;
  readonly of: (sample: NodeSample, round: Round) => number;
  /** By how much the quantity may grow in an hour: the larger of a fixed amount and a share of the median. */
  readonly tolerance: number;
  readonly toleratedShare?: number;
  /** The quantity is a latency, which depends on other work on the machine and on changes of the master. */
  readonly isLatency?: boolean;
}

const quantities: readonly Quantity[] = [
  { name: 'heap in use, MiB', of: ({ heapBytes }) => heapBytes / mebibyte, tolerance: 1 },
  { name: 'buffers in use, MiB', of: ({ bufferBytes }) => bufferBytes / mebibyte, tolerance: 2 },
  { name: 'JavaScript objects', of: ({ objects }) => objects, tolerance: 2000 },
  { name: 'peak resident memory, MiB', of: ({ residentBytes }) => residentBytes / mebibyte, tolerance: 16 },
  { name: 'disk, MiB', of: ({ diskBytes }) => diskBytes / mebibyte, tolerance: 1 },
  { name: 'file descriptors', of: ({ descriptors }) => descriptors, tolerance: 1 },
  {
    name: 'CPU per message, µs',
    of: ({ cpuSeconds }, { messages }) => (cpuSeconds * 1e6) / messages,
    tolerance: 0,
    toleratedShare: 0.1,
  },
  {
    name: 'event-loop delay p99, ms',
    of: ({ eventLoopMs }) => eventLoopMs,
    tolerance: 1,
    toleratedShare: 0.1,
    isLatency: true,
  },
  { name: 'receipt p99, ms', of: ({ receiptMs }) => receiptMs, tolerance: 1, toleratedShare: 0.1, isLatency: true },
];

/** How a quantity of one node developed. */
export interface Finding {
  readonly quantity: string;
  readonly node: string;
  readonly median: number;
  readonly most: number;
  readonly trend: Trend;
  readonly tolerance: number;
  readonly verdict: TrendVerdict;
}

/** This share of the time, at the beginning, fills caches and lets V8 compile; it does not count. */
const warmUpShare = 0.25;

export function judgeRounds(all: readonly Round[]): readonly Finding[] {
  const warmHours = (all.at(-1)?.hours ?? 0) * warmUpShare;
  const rounds = all.filter(({ hours }) => hours > warmHours);
  const names = Object.keys(rounds[0]?.nodes ?? {});
  return quantities.flatMap(({ name, of, tolerance: fixed, toleratedShare = 0, isLatency = false }) =>
    names.map((node) => {
      const points = rounds
        .filter(({ isDisturbed }) => !isLatency || !isDisturbed)
        .map((round) => {
          const sample = round.nodes[node]!;
          const load = isLatency ? sample.waitedSeconds / round.seconds : 0;
          return { hours: round.hours, value: of(sample, round), load };
        });
      const values = points.map(({ value }) => value);
      const tolerance = Math.max(fixed, toleratedShare * median(values));
      const trend = trendOf(points);
      const verdict = judgeTrend(trend, tolerance);
      return { quantity: name, node, median: median(values), most: Math.max(...values), trend, tolerance, verdict };
    }),
  );
}
