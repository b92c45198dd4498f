import { join } from 'node:path';

import { ProcessCluster, ReceiptClient } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { runCommand, startCluster, withBrokers } from '../harness/brokers.ts';
import { frame, LoadClient, range } from '../harness/load-client.ts';
import { askProbe, probeOptions } from '../harness/probe.ts';
import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

const { messages } = measurement(
  'keys',
  'It fills a queue of three nodes, kills the master, and restores a backup into a new node. After each of the two, it sends all keys again, and fails if one is stored twice.',
)
  .option('--messages <n>', 'messages, each with its own key', wholeNumber, 1_000_000)
  .parse()
  .opts();

const destination = '/queue/keyed';
const batchSize = 2000;
/** As long as the id of a job. */
const keyOf = (number: number): string => `order-${String(number).padStart(20, '0')}`;

async function sendAll(node: ProcessNode): Promise<void> {
  // It waits until the node accepts clients.
  (await ReceiptClient.accepted(node.stompPort)).raw.drop();
  const client = new LoadClient(node.stompPort);
  const toFrame = (number: number): string =>
    frame('SEND', `destination:${destination}`, `lockstep-key:${keyOf(number)}`);
  for (let from = 0; from < messages; from += batchSize)
    await client.request(range(from, Math.min(from + batchSize, messages), toFrame).join(''));
  await client.disconnect();
}

async function report(step: string, node: ProcessNode): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/queues/${encodeURIComponent(destination)}`);
  const { depth } = (await response.json()) as { readonly depth: number };
  if (depth !== messages) throw new Error(`${step}: the queue has ${depth} messages`);
  await printMemory(`${step}, ${depth} messages`, node);
}

async function printMemory(step: string, node: ProcessNode): Promise<void> {
  const heapMB = Math.round((await askProbe(node, 'heap')) / 1e6);
  const allMB = Math.round((await askProbe(node, 'memory')) / 1e6);
  print(`${step}: ${heapMB} MB of heap, ${allMB} MB with buffers`);
}

async function restore(backup: string, cluster: ProcessCluster): Promise<void> {
  const node = cluster.nodes[0]!;
  await runCommand('restore', backup, '--data', node.data, '--node', node.id, '--yes');
  cluster.revive(node);
  await cluster.master();
  await report('restored', node);
  await sendAll(node);
  await report('sent again', node);
}

const launch = { nodeOptions: probeOptions };
await withBrokers(async (keep) => {
  const cluster = await keep(startCluster({ nodes: 3, isPatient: true, launch }));
  const master = await cluster.settled();
  await printMemory('empty', master);
  await sendAll(master);
  await report('filled', master);
  await cluster.kill(master);
  const next = await cluster.master(master);
  await report('after the fail-over', next);
  await sendAll(next);
  await report('sent again', next);
  const backup = join(cluster.directory, 'backup');
  await runCommand('backup', backup, '--admin', `http://127.0.0.1:${next.adminPort}`);
  await restore(backup, await keep(ProcessCluster.prepare({ nodes: 1, launch })));
});
