/** Asks a node for the figures that only its own process knows. Linux. */
import { readFileSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';

import { transformSync } from 'rolldown/utils';

import { until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import type { Answers } from './probe-worker.ts';

// The node gets JavaScript, because Node.js would add 14 MB to its resident memory for stripping the types.
const workerFile = new URL('probe-worker.ts', import.meta.url);
const worker = transformSync(workerFile.pathname, readFileSync(workerFile, 'utf8')).code;

/** Options for Node.js with which a node answers `askProbe`. */
export const probeOptions: readonly string[] = [
  '--expose-gc',
  '--import',
  `data:text/javascript,${encodeURIComponent(worker)}`,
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

/** Options for Node.js with which a node writes a CPU profile into the directory, when it ends by SIGTERM. */
export function profileOptions(directory: string | undefined): readonly string[] {
  return directory === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${directory}`];
}
