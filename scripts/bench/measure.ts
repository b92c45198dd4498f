import { setTimeout as pause } from 'node:timers/promises';

import { build, decodeFromCompressedBase64, encodeIntoCompressedBase64 } from 'hdr-histogram-js';
import type { Histogram } from 'hdr-histogram-js';

import { cpuDuring, microsPerMessage } from '../harness/processes.ts';
import type { Measured, MeasuredNode } from '../harness/processes.ts';
import { sum } from '../harness/statistics.ts';
import { makeQueue } from './make-queue.ts';
import { nowMs } from './plan.ts';
import type { Second, WorkerPlan, WorkerResult } from './plan.ts';
import { Load } from './run-load.ts';
import { acknowledges, copiesOf, lockstepDialect, targetsOf } from './scenario.ts';
import type { Dialect, Scenario, Targets } from './scenario.ts';

/** Time to consume the rest of a run. Little is left in a queue whose producers have a fixed rate or a short backlog. */
function drainMsOf({ rate, window, backlogMax = Infinity }: Scenario): number {
  return rate > 0 || window === 1 || backlogMax < 100 ? 100 : 700;
}

/** The nodes of the clients. */
export interface Placement {
  readonly producers: readonly MeasuredNode[];
  readonly consumers: readonly MeasuredNode[];
}

export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  /** All samples, as in `WorkerResult`. Absent in the files of earlier versions. */
  readonly histogram?: string;
}

export interface Figures {
  readonly messagesPerSecond: number;
  /** CPU time of all nodes for each delivered message, microseconds. */
  readonly cpuMicrosPerMessage: number;
  /** Cores that each node used. */
  readonly cores: readonly number[];
  /** Zeros where there are no receipts. */
  readonly receiptMs: Percentiles;
  readonly endToEndMs: Percentiles;
  /** Absent in the files of earlier versions. */
  readonly receiptsBySecond?: readonly Second[];
  /** Cores that the load itself used, which show whether it was the bottleneck. */
  readonly loadCores: number;
}

/** Runs one scenario once, on a destination of its own. Producers and consumers are processes of their own. */
export async function measure(
  cluster: Measured & { readonly dialect?: Dialect },
  scenario: Scenario,
  run: string,
  warmupSeconds: number,
  seconds: number,
  at: Placement = { producers: cluster.nodes, consumers: cluster.nodes },
): Promise<Figures> {
  const startMs = nowMs();
  const dialect = cluster.dialect ?? lockstepDialect;
  const targets = targetsOf(scenario, dialect, run);
  if (scenario.topic !== true) await makeQueue(cluster, dialect, targets.subscriptions[0]!);
  const load = new Load(plansOf(scenario, dialect, targets, at), copiesOf(scenario));
  await load.ready;
  const measureFromMs = nowMs() + warmupSeconds * 1000;
  const measureToMs = measureFromMs + seconds * 1000;
  const drainToMs = measureToMs + drainMsOf(scenario);
  load.go({ measureFromMs, measureToMs, drainToMs });
  const cpu = await Promise.race([cpuBetween(cluster, measureFromMs, measureToMs), load.results.then(() => [])]);
  return figures(await load.results, seconds, cpu, (drainToMs - startMs) / 1000);
}

/** CPU milliseconds of each node. */
async function cpuBetween({ nodes }: Measured, fromMs: number, toMs: number): Promise<readonly number[]> {
  await pause(Math.max(0, fromMs - nowMs()));
  return (await cpuDuring(nodes, () => pause(Math.max(0, toMs - nowMs())))).cpuMs;
}

function plansOf(
  scenario: Scenario,
  dialect: Dialect,
  { sends, subscriptions }: Targets,
  at: Placement,
): readonly WorkerPlan[] {
  const { bodyBytes, window, rate, producers, batch = 0, backlogMax = 0 } = scenario;
  const both = {
    connect: dialect.connect,
    ca: dialect.ca,
    isWebSocket: dialect.isWebSocket,
    bodyBytes,
    window,
    batch,
    messages: 0,
    subscribesLate: false,
  };
  const hasOwnTargets = scenario.many?.of === 'topics';
  const consuming = { ...both, acknowledges: acknowledges(scenario), rate: 0, backlogMax: 0, hasOwnTargets };
  return [
    ...split(scenario.consumers, at.consumers).map((share, i) => {
      const targets = hasOwnTargets && i > 0 ? subscriptions.slice(-share.connections) : subscriptions;
      return { ...consuming, ...share, targets, role: 'consumers' as const };
    }),
    ...split(producers, at.producers).map((share) => {
      const part = share.connections / producers;
      const limits = { rate: rate * part, backlogMax: Math.ceil(backlogMax * part) };
      return { ...both, ...share, ...limits, targets: sends, acknowledges: false, role: 'producers' as const };
    }),
  ];
}

/**
 * Divides the connections between two processes, if there are at least two. The connections go to the nodes in turn,
 * and the second process continues with the node at which the first one stopped.
 */
function split(connections: number, at: readonly MeasuredNode[]): Pick<WorkerPlan, 'connections' | 'ports'>[] {
  const ports = at.map(({ stompPort }) => stompPort);
  if (connections < 2) return [{ connections, ports }];
  const first = Math.ceil(connections / 2);
  const turned = ports.map((_, i) => ports[(i + first) % ports.length]!);
  return [
    { connections: first, ports },
    { connections: connections - first, ports: turned },
  ];
}

function figures(
  results: readonly WorkerResult[],
  seconds: number,
  cpuMs: readonly number[],
  lifeSeconds: number,
): Figures {
  const producers = results.filter(({ role }) => role === 'producers');
  const receipts = merged(producers);
  const deliveries = merged(results.filter(({ role }) => role === 'consumers'));
  const load = sum(results.map(({ cpuSeconds }) => cpuSeconds));
  return {
    messagesPerSecond: Math.round(deliveries.totalCount / seconds),
    cpuMicrosPerMessage: microsPerMessage(cpuMs, deliveries.totalCount),
    cores: cpuMs.map((ms) => Math.round(ms / seconds) / 1000),
    receiptMs: percentiles(receipts),
    endToEndMs: percentiles(deliveries),
    receiptsBySecond: Array.from({ length: seconds }, (_, i) => mergeSecond(producers, i)),
    loadCores: Math.round((load / lifeSeconds) * 100) / 100,
  };
}

function mergeSecond(results: readonly WorkerResult[], index: number): Second {
  const parts = results.flatMap(({ seconds }) => seconds[index] ?? []);
  return {
    count: sum(parts.map(({ count }) => count)),
    slowestMs: Math.max(0, ...parts.map(({ slowestMs }) => slowestMs)),
  };
}

function merged(results: readonly WorkerResult[]): Histogram {
  return mergeHistograms(results.map(({ histogram }) => histogram));
}

export function mergeHistograms(histograms: readonly string[]): Histogram {
  const all = build({ highestTrackableValue: 120_000_000 });
  for (const histogram of histograms) all.add(decodeFromCompressedBase64(histogram));
  return all;
}

function percentiles(histogram: Histogram): Percentiles {
  const at = (percentile: number): number => histogram.getValueAtPercentile(percentile) / 1000;
  return { p50: at(50), p99: at(99), p999: at(99.9), histogram: encodeIntoCompressedBase64(histogram) };
}
