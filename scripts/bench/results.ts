import { cpus, totalmem } from 'node:os';

import { medianOf } from '../harness/statistics.ts';
import { mergeHistograms } from './measure.ts';
import type { Figures } from './measure.ts';

/** The relay's name among the systems. */
export const relayName = 'bare relay';

/** The runs of a scenario on one system. */
export interface FlowResult {
  readonly kind: 'flow';
  readonly system: string;
  readonly nodes: number;
  readonly scenario: string;
  readonly bodyBytes: number;
  readonly runs: readonly Figures[];
}

/** A point of a series, with a single run. */
export interface CurveResult extends Omit<FlowResult, 'kind'> {
  readonly kind: 'curve';
  readonly axis: string;
  readonly at: number;
}

/** Memory of each node, MB. */
export interface BacklogResult {
  readonly kind: 'backlog';
  readonly system: string;
  readonly nodes: number;
  readonly messages: number;
  readonly fillPerSecond: number;
  readonly drainPerSecond: number;
  readonly memoryMB: {
    readonly before: readonly number[];
    readonly filled: readonly number[];
    readonly most: readonly number[];
  };
}

export interface IdleResult {
  readonly kind: 'idle';
  readonly system: string;
  readonly nodes: number;
  readonly connections: number;
  /** Memory of all nodes for each connection. */
  readonly kilobytesEach: number;
  /** CPU time of all nodes, per cent of a core. */
  readonly cpuPercent: number;
}

export interface StreamResult {
  readonly kind: 'stream';
  readonly system: string;
  readonly nodes: number;
  /** The messages in the stream. */
  readonly messages: number;
  readonly writePerSecond: number;
  readonly readPerSecond: number;
  /** Growth of a node's memory for each kept message. */
  readonly bytesEach: number;
  /** The 99th percentile of the receipts of another queue, before and during the replay. */
  readonly receiptP99Ms: readonly [quiet: number, replay: number];
  /** The rate of the replay beside that queue. */
  readonly besidePerSecond: number;
  /** Without readers and with 100 at the slaves; null: there is one node. */
  readonly masterWork: readonly [alone: MasterWork, followed: MasterWork] | null;
}

/**
 * The master's work for each message. Busy cores make the same work take longer, so only the counts tell whether the
 * work has grown.
 */
export interface MasterWork {
  readonly micros: number;
  /** Calls of `read` and `write` and their variants, and the bytes that they have moved. */
  readonly calls: number;
  readonly bytes: number;
}

/** The speed of the disk alone, measured between runs with large bodies. */
export interface DiskResult {
  readonly kind: 'disk';
  readonly scenario: string;
  readonly megabytesPerSecond: readonly number[];
}

export interface JobFigures {
  readonly jobsPerSecond: number;
  /** CPU time for a job: of all nodes, and of the process with producer and worker. */
  readonly serverMicros: number;
  readonly clientMicros: number;
}

export interface JobsResult {
  readonly kind: 'jobs';
  readonly system: string;
  readonly nodes: number;
  /** Whether the messages have a `duplicate-id`; null: the system is a peer, or the jobs have handles. */
  readonly hasIds: boolean | null;
  readonly runs: readonly JobFigures[];
}

export type Result = JobsResult | FlowResult | CurveResult | BacklogResult | IdleResult | StreamResult | DiskResult;

/** A whole run, as `--save` keeps it and `--charts` reads it. */
export interface Report {
  readonly date: string;
  readonly machine: string;
  readonly runs: number;
  readonly seconds: number;
  readonly results: readonly Result[];
}

export function machine(): string {
  const gibibytes = Math.round(totalmem() / 2 ** 30);
  return `${cpus().length} cores (${cpus()[0]?.model.trim()}), ${gibibytes} GiB, Node ${process.version}`;
}

/** The 99th percentile of the samples of all runs together, milliseconds. A single run may have too few beyond it. */
export function pooledP99(runs: readonly Figures[], of: 'receiptMs' | 'endToEndMs'): number {
  const histograms = runs.flatMap((run) => run[of].histogram ?? []);
  if (histograms.length === 0) return medianOf(runs, (run) => run[of].p99);
  return mergeHistograms(histograms).getValueAtPercentile(99) / 1000;
}
