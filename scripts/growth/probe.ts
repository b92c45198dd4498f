/** Reads the memory and the CPU time of a node's process. Linux. */
import { readdirSync, readFileSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';

import { until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import type { Answers } from './probe-worker.ts';

/** Options for Node.js with which a node answers `askProbe`. */
export const probeOptions: readonly string[] = [
  '--expose-gc',
  '--import',
  new URL('probe-worker.js', import.meta.url).href,
];

export async function askProbe<Question extends keyof Answers>(
  node: ProcessNode,
  question: Question,
): Promise<Answers[Question]> {
  await rm(`${node.data}.answer`, { force: true });
  await writeFile(`${node.data}.question`, question);
  node.process!.kill('SIGUSR2');
  const text = await until(`the ${question} of node ${node.id}`, async () => {
    if (node.process === null) throw new Error(`node ${node.id} has ended`);
    return readFile(`${node.data}.answer`, 'utf8').catch(() => null);
  });
  return JSON.parse(text) as Answers[Question];
}

/** CPU time since the start of the process. That of the main thread leaves out V8's compiler and most collections. */
export function cpuMsOf(node: ProcessNode, threads: 'main' | 'all'): number {
  const pid = node.process!.pid!;
  const ids = threads === 'main' ? [pid] : readdirSync(`/proc/${pid}/task`);
  const times = ids.map((id) => Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1'), 10));
  return times.reduce((sum, ns) => sum + ns, 0) / 1e6;
}

/** Waits, and returns the CPU time of each node meanwhile, in percent of a core. */
export async function measureIdle(nodes: readonly ProcessNode[], seconds: number): Promise<readonly number[]> {
  const before = nodes.map((node) => cpuMsOf(node, 'all'));
  await pause(seconds * 1000);
  return nodes.map((node, i) => (cpuMsOf(node, 'all') - before[i]!) / seconds / 10);
}
