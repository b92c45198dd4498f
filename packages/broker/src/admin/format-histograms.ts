import type { DurationCounts, TrafficTimes } from '@lockstep/node';
import type { DelayHistogram } from './process-metrics.ts';

/** Times measured since the process started. */
export interface ProcessTimes {
  /** Duration of fsync. */
  readonly sync: DurationCounts;
  /** See `EventLoopDelay`. */
  readonly eventLoop: DurationCounts & { readonly recent: DelayHistogram };
}

/** Durations by label value; null for a histogram without a label. */
type Series = readonly (readonly [label: string | null, durations: DurationCounts])[];

/**
 * Formats histograms for Prometheus. prom-client would have to observe each duration separately, which is too slow for
 * every message.
 */
export function formatHistograms(
  { receipt, endToEnd, replication }: TrafficTimes,
  process: ProcessTimes | null,
): string {
  const nodeHistograms = [
    histogram(
      'receipt_seconds',
      'Time from reading a SEND frame to writing its receipt, or to when a receipt would have been written.',
      [[null, receipt]],
    ),
    histogram(
      'end_to_end_seconds',
      "Time from when the master accepted a message to writing it to a client of this node, by the broker's clock; includes waiting for a consumer.",
      [[null, endToEnd]],
    ),
    histogram(
      'replication_seconds',
      'Time from when the master appended entries to the log until the member had them on disk; reported by the master.',
      [...replication],
      'member',
    ),
  ];
  if (process === null) return nodeHistograms.join('\n');
  const processHistograms = [
    histogram('fsync_seconds', 'Duration of fsync.', [[null, process.sync]]),
    histogram('event_loop_delay_seconds', 'Delay of due timers in the event loop.', [[null, process.eventLoop]]),
  ];
  return [...nodeHistograms, ...processHistograms].join('\n');
}

function histogram(shortName: string, help: string, series: Series, labelName: string = ''): string {
  const name = `lockstep_${shortName}`;
  const lines = [`# HELP ${name} ${help}`, `# TYPE ${name} histogram`];
  for (const [value, durations] of series) {
    const label = value === null ? '' : `${labelName}=${JSON.stringify(value)}`;
    const labels = label === '' ? '' : `{${label}}`;
    for (const { uptoMs, count } of durations.buckets) {
      const le = uptoMs === Infinity ? '+Inf' : uptoMs / 1000;
      lines.push(`${name}_bucket{${label === '' ? '' : `${label},`}le="${le}"} ${count}`);
    }
    lines.push(`${name}_sum${labels} ${durations.sumMs / 1000}`, `${name}_count${labels} ${durations.count}`);
  }
  return `${lines.join('\n')}\n`;
}
