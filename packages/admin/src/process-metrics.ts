import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';

/** Bucket bounds for garbage collection, in seconds. */
const collectionBounds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5];
/**
 * Node's own sampling of the event loop would wake an idle process often. This interval, in milliseconds, is almost 25 days.
 */
const never = 0x7fffffff;
/** Used when the process does not measure the delay of its event loop. */
const samplingMs = 100;

/** Delays of the event loop, in nanoseconds. */
export interface DelayHistogram {
  readonly count: number;
  readonly min: number;
  readonly max: number;
  readonly mean: number;
  readonly stddev: number;
  percentile(percent: number): number;
  reset(): void;
}

const delays: Readonly<Record<string, (histogram: DelayHistogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (histogram) => histogram.percentile(50),
  p90: (histogram) => histogram.percentile(90),
  p99: (histogram) => histogram.percentile(99),
};

/** The default metrics of prom-client, by sampling interval. They can't be stopped, so all brokers of a process share them. */
const defaultMetrics = new Map<number, Registry>();

/** Metrics of memory, CPU time, garbage collection and the event loop. Every read of the metrics resets `eventLoop`. */
export function createProcessRegistry(eventLoop: DelayHistogram | null): Registry {
  const precisionMs = eventLoop === null ? samplingMs : never;
  let register = defaultMetrics.get(precisionMs);
  if (register === undefined) {
    register = new Registry();
    defaultMetrics.set(precisionMs, register);
    collectDefaultMetrics({ register, eventLoopMonitoringPrecision: precisionMs, gcDurationBuckets: collectionBounds });
  }
  const registry = Registry.merge([register]);
  if (eventLoop !== null) replaceEventLoopDelays(registry, eventLoop);
  return registry;
}

function replaceEventLoopDelays(registry: Registry, eventLoop: DelayHistogram): void {
  const gauges = new Map<string, Gauge>();
  const update = (): void => {
    for (const [figure, gauge] of gauges) gauge.set(eventLoop.count === 0 ? 0 : delays[figure]!(eventLoop) / 1e9);
    eventLoop.reset();
  };
  for (const figure of Object.keys(delays)) {
    const name = `nodejs_eventloop_lag_${figure}_seconds`;
    const help = `Delay of due timers since the last read of the metrics: ${figure}.`;
    registry.removeSingleMetric(name);
    // The first gauge is read first, so its `collect` updates all gauges.
    const collect = gauges.size === 0 ? update : undefined;
    gauges.set(figure, new Gauge({ name, help, registers: [registry], ...(collect && { collect }) }));
  }
}
