import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ProcessCluster, until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { quantile } from '../harness/statistics.ts';
import { loads, openLoad } from './loads.ts';

const run = promisify(execFile);

/** Each load is counted this often. The lower quartile leaves out the counts in which V8 collects the whole heap. */
const counts = 5;

const nodeOptions = [
  // Optimised code depends on rare events, after which V8 discards it.
  '--no-turbofan',
  '--no-maglev',
  '--always-sparkplug',
  // Compiles and collects at the same points in each run.
  '--predictable',
  '--predictable-gc-schedule',
  '--random-seed=1',
  // A full collection falls into one count, and does not spread over all of a load.
  '--no-incremental-marking',
  // Each count includes its share of minor collections.
  '--max-semi-space-size=1',
  `--import=${new URL('steady-node.ts', import.meta.url).href}`,
];

/**
 * Runs one node under valgrind, and returns its instructions for a message of each load. They include all threads, but
 * not the kernel. `build` is the `lockstep.js` of another checkout.
 */
export async function countInstructions(build?: string): Promise<readonly number[]> {
  const cluster = await ProcessCluster.prepare({ nodes: 1, config: 'clientThreads: 0' });
  const node = cluster.nodes[0]!;
  const output = `--callgrind-out-file=${join(cluster.directory, 'callgrind.out')}`;
  // Start and warm-up are several times as fast without instrumentation.
  const wrapper = ['valgrind', '--quiet', '--tool=callgrind', '--instr-atstart=no', output];
  node.launch = { wrapper, nodeOptions, ...(build === undefined ? {} : { build }) };
  try {
    cluster.revive(node);
    await until('the node to start', () => {
      if (node.process === null) throw new Error('the node has ended');
      // A new broker raises its level just after its start, which changes the work for a message.
      return cluster.log(node).includes('feature level');
    });
    return await countLoads(node);
  } catch (error) {
    throw new Error(`counting has failed; the node has logged:\n${cluster.log(node)}`, { cause: error });
  } finally {
    await cluster.stop();
  }
}

async function countLoads(node: ProcessNode): Promise<readonly number[]> {
  const opened = [];
  for (const load of loads) opened.push({ load, runRounds: await openLoad(node.stompPort, load) });
  for (const { load, runRounds } of opened) await runRounds(load.warmUpRounds);
  await tellValgrind(node, 'instrumentation', 'on');
  const results: number[] = [];
  for (const { load, runRounds } of opened) {
    const samples: number[] = [];
    for (let before = await readTotal(node); samples.length < counts;) {
      await runRounds(load.rounds);
      const total = await readTotal(node);
      samples.push((total - before) / (load.rounds * load.messages));
      before = total;
    }
    results.push(quantile(samples, 0.25));
  }
  return results;
}

async function readTotal(node: ProcessNode): Promise<number> {
  const status = await tellValgrind(node, 'status', 'internal');
  const threads = [...status.matchAll(/^events-\d+: (\d+)/gm)];
  if (threads.length === 0) throw new Error(`valgrind reports no counts: ${status}`);
  return threads.reduce((sum, [, count]) => sum + Number(count), 0);
}

async function tellValgrind(node: ProcessNode, ...command: readonly string[]): Promise<string> {
  return (await run('vgdb', [`--pid=${node.process!.pid!}`, ...command])).stdout;
}
