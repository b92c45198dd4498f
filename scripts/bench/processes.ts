import { readFile } from 'node:fs/promises';

import { cpuSecondsOf } from '../shared/cpu-time.ts';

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

/** User and system time of all nodes. */
export async function cpuSeconds(cluster: Measured): Promise<number> {
  return (await cpuOfNodes(cluster)).reduce((sum, seconds) => sum + seconds, 0);
}

/** User and system time of each node. */
export async function cpuOfNodes(cluster: Measured): Promise<readonly number[]> {
  return Promise.all(cluster.nodes.map(({ process: child }) => cpuSecondsOf(child?.pid)));
}

/** Resident memory of each node, now and at most so far, MB. */
export async function memory(
  cluster: Measured,
): Promise<{ readonly now: readonly number[]; readonly most: readonly number[] }> {
  const texts = await Promise.all(
    cluster.nodes.map(async ({ process: child }) => readFile(`/proc/${child?.pid}/status`, 'latin1')),
  );
  const of = (field: string): number[] =>
    texts.map((text) => Math.round((Number(new RegExp(`${field}:\\s+(\\d+)`).exec(text)?.[1]) * 1024) / 1e6));
  return { now: of('VmRSS'), most: of('VmHWM') };
}
