import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

import type { ProcessCluster } from '@lockstep/test/harness';

import { measure } from '../bench/measure.ts';
import { memory } from '../bench/processes.ts';
import { drain, fill } from '../bench/queue-load.ts';
import type { Drained } from '../bench/queue-load.ts';
import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';

/** So few messages that all of them are in memory, whatever else the nodes hold. */
const shallowMessages = 100_000;
/** More than enough time to consume them. */
const shallowSeconds = 4;

const { messages, nodes, bytes, seconds, json } = measurement(
  'deep-queue',
  'The same is measured of a queue whose consumers keep up, and of one that fits into memory. Each node is a process of its own on this machine; compare CPU time per message rather than rates if other work runs there.',
)
  .option('--messages <n>', 'messages in the deep queue', wholeNumber, 5_000_000)
  .option('--nodes <n>', 'nodes of the broker', wholeNumber, 3)
  .option('--bytes <n>', 'size of a message', wholeNumber, 256)
  .option('--seconds <n>', 'length of each measurement', wholeNumber, 10)
  .option('--json', 'print one line of JSON', false)
  .parse()
  .opts();

async function diskMegabytes(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory, { recursive: true })) {
    bytes += (await stat(join(directory, name)).catch(() => null))?.size ?? 0;
  }
  return Math.round(bytes / 1e6);
}

function ratio(a: number, b: number): number {
  return Math.round((a / b) * 100) / 100;
}

/** CPU time per message of queues that fit into memory, and figures of a queue whose consumers keep up. */
async function measureShallow(cluster: ProcessCluster): Promise<{ readonly flowing: Drained; readonly cpu: number }> {
  const shallow = { destination: '/queue/shallow', bodyBytes: bytes };
  // In its first seconds, a process mostly compiles.
  await fill(cluster, shallow, shallowMessages);
  await drain(cluster, shallow, shallowSeconds, 0);
  const flow = { name: 'flow', what: '', producers: 4, consumers: 4, window: 100, rate: 0, bodyBytes: bytes };
  await measure(cluster, flow, 'warm', 2, 2);
  const flows: Drained[] = [];
  const shallows: number[] = [];
  for (let run = 0; run < 3; run++) {
    const { messagesPerSecond, cpuMicrosPerMessage } = await measure(cluster, flow, String(run), 1, seconds / 3);
    flows.push({ messagesPerSecond, cpuMicrosPerMessage });
    const load = { destination: `/queue/shallow-${run}`, bodyBytes: bytes };
    await fill(cluster, load, shallowMessages);
    shallows.push((await drain(cluster, load, shallowSeconds, 0)).cpuMicrosPerMessage);
  }
  const flowing = flows.toSorted((a, b) => a.cpuMicrosPerMessage - b.cpuMicrosPerMessage)[1]!;
  return { flowing, cpu: median(shallows) };
}

async function run(cluster: ProcessCluster): Promise<object> {
  await cluster.settled();
  const { flowing, cpu } = await measureShallow(cluster);
  const before = await memory(cluster);
  const queue = { destination: '/queue/deep', bodyBytes: bytes };
  const fillRate = await fill(cluster, queue, messages);
  const filled = await memory(cluster);
  const diskMB = await Promise.all(cluster.nodes.map(async ({ data }) => diskMegabytes(data)));
  const deep = await drain(cluster, queue, seconds);
  const after = await memory(cluster);
  return {
    messages,
    bodyBytes: bytes,
    nodes,
    fillRate,
    flowing,
    shallow: { cpuMicrosPerMessage: cpu },
    deep,
    rateToFlowing: ratio(deep.messagesPerSecond, flowing.messagesPerSecond),
    cpuToFlowing: ratio(deep.cpuMicrosPerMessage, flowing.cpuMicrosPerMessage),
    cpuToShallow: ratio(deep.cpuMicrosPerMessage, cpu),
    memoryMB: { before: before.now, filled: filled.now, draining: after.now, most: after.most },
    diskMB,
  };
}

print(JSON.stringify(await withCluster({ nodes, isPatient: true }, run), null, json ? 0 : 2));
