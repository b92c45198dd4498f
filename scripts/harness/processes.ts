/** Reads the CPU time and the memory of the brokers' processes. Linux. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { cpuSecondsOf } from '../shared/cpu-time.ts';
import { sum } from './statistics.ts';

/** Systems that use less than `percent` of a core count as idle. */
const calm = { percent: 25, checkMs: 200, waitMsMax: 30_000 };

/** A node's process, and the port for clients. */
export interface MeasuredNode {
  readonly stompPort: number;
  /** Null while the node is down. */
  readonly process: { readonly pid?: number | undefined } | null;
}

/** Nodes that are measured together: of one cluster, or of several that are linked. */
export interface Measured {
  readonly nodes: readonly MeasuredNode[];
}

/**
 * - `process`: also threads that have ended, as in Java, but only in steps of 10 ms.
 * - `threads`: exact, for the threads that run.
 * - `main`: exact, for the main thread. That leaves out V8's compiler and most collections.
 */
export type CpuScope = 'process' | 'threads' | 'main';

/** User and system time since the start of the process; 0 while the node is down. */
export function cpuMsOf(node: MeasuredNode, scope: CpuScope = 'process'): number {
  const pid = node.process?.pid;
  if (pid === undefined) return 0;
  if (scope === 'process') return cpuSecondsOf(pid) * 1000;
  const ids = scope === 'main' ? [pid] : readdirSync(`/proc/${pid}/task`);
  return sum(ids.map((id) => Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1'), 10))) / 1e6;
}

export interface CpuUse<Result> {
  readonly result: Result;
  /** CPU time of each node. */
  readonly cpuMs: readonly number[];
  /** The time that has passed. */
  readonly seconds: number;
}

/** Does the work, and returns the CPU time that the nodes have used meanwhile. */
export async function cpuDuring<Result>(
  nodes: readonly MeasuredNode[],
  work: () => Promise<Result>,
  scope: CpuScope = 'process',
): Promise<CpuUse<Result>> {
  const before = nodes.map((node) => cpuMsOf(node, scope));
  const startMs = performance.now();
  const result = await work();
  const seconds = (performance.now() - startMs) / 1000;
  return { result, cpuMs: nodes.map((node, i) => cpuMsOf(node, scope) - before[i]!), seconds };
}

/** The CPU time of all nodes for one message, in microseconds with one decimal. */
export function microsPerMessage(cpuMs: readonly number[], messages: number): number {
  return Math.round((sum(cpuMs) * 10_000) / Math.max(1, messages)) / 10;
}

/** Waits, and returns the CPU time of each node meanwhile, in per cent of a core. */
export async function idlePercents(
  nodes: readonly MeasuredNode[],
  seconds: number,
  scope: CpuScope = 'process',
): Promise<readonly number[]> {
  const { cpuMs } = await cpuDuring(nodes, () => pause(seconds * 1000), scope);
  return cpuMs.map((ms) => ms / seconds / 10);
}

/** Waits until the systems have worked off the last run's SENDs and removed its clients, which can take them seconds. */
export async function untilCalm(systems: readonly Measured[]): Promise<void> {
  const all = systems.flatMap(({ nodes }) => nodes);
  for (let waitedMs = 0; waitedMs < calm.waitMsMax; waitedMs += calm.checkMs)
    if (sum(await idlePercents(all, calm.checkMs / 1000)) < calm.percent) return;
}

/** Resident memory. */
export interface MemoryUse {
  readonly bytes: number;
  readonly peakBytes: number;
  /** These two are parts of `bytes`. */
  readonly anonymousBytes: number;
  readonly fileBytes: number;
}

/** @throws Error if the node is down */
export function memoryOf(node: MeasuredNode): MemoryUse {
  const status = readFileSync(`/proc/${node.process?.pid}/status`, 'latin1');
  const read = (field: string): number => 1024 * Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1] ?? 0);
  return {
    bytes: read('VmRSS'),
    peakBytes: read('VmHWM'),
    anonymousBytes: read('RssAnon'),
    fileBytes: read('RssFile'),
  };
}

/** Resident memory of each node, in whole MB. */
export function megabytesOf({ nodes }: Measured, figure: keyof MemoryUse = 'bytes'): readonly number[] {
  return nodes.map((node) => Math.round(memoryOf(node)[figure] / 1e6));
}
