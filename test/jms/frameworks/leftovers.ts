/** Finds what clients have left behind in the nodes. */
import { readFile, rm } from 'node:fs/promises';

import { patientSettings } from '../../harness/patient-settings.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { smallCaches, smallTail } from '../../harness/small-caches.ts';
import { nodeOptionsFor } from '../../harness/source-edits.ts';
import { smallRecords } from '../../harness/small-caches.ts';
import { until, WaitTimeoutError } from '../../harness/until.ts';
import { startJmsCluster } from '../jms-cluster.ts';
import type { ProcessCluster, ProcessNode } from '../../harness/process-cluster.ts';
import type { Census } from './census-worker.ts';

/** Three nodes with small caches, which answer `censusOfAll`. */
export async function startCountedCluster(): Promise<ProcessCluster> {
  const worker = new URL('census-worker.ts', import.meta.url).href;
  const nodeOptions = ['--import', worker, ...nodeOptionsFor([...smallCaches, ...smallTail(4096), ...smallRecords])];
  const journal = { segmentBytes: '256KiB', cacheBytes: '1MiB' };
  const config = JSON.stringify({ ...patientSettings, journal, duplicates: { ids: 5000 } });
  return startJmsCluster({ nodes: 3, config, launch: { nodeOptions } });
}

async function censusOf(node: ProcessNode): Promise<Census> {
  const file = `${node.data}.census`;
  await rm(file, { force: true });
  node.process!.kill('SIGUSR2');
  const text = await until(`the census of node ${node.id}`, async () => readFile(file, 'utf8').catch(() => null));
  return JSON.parse(text) as Census;
}

/** The nodes take turns, because a census blocks each for a second of CPU time. */
export async function censusOfAll({ nodes }: ProcessCluster): Promise<readonly Census[]> {
  const all: Census[] = [];
  for (const node of nodes) all.push(await censusOf(node));
  return all;
}

/** The classes whose objects must end with their clients. The master keeps a client id as a `Consumer`. */
const classesOfClients = [
  ...['OpenWireConnection', 'StompConnection', 'EdgeSession', 'TemporaryList'],
  ...['JmsConsumer', 'Subscription', 'QueueSubscription', 'Consumer'],
  ...['JmsTransactions', 'Transaction'],
];

/** Counts what clients hold in the broker, and leaves out each count of 0. */
export async function countHeld(cluster: ProcessCluster): Promise<Readonly<Record<string, number>>> {
  const counts: [string, number][] = [];
  const master = await cluster.connected();
  for (const list of ['connections', 'queues', 'topics', 'subscriptions']) {
    const rows = (await (await cluster.ask(master, `/api/v1/${list}`)).json()) as readonly object[];
    counts.push([list, rows.length]);
  }
  for (const { instances, declarations } of await censusOfAll(cluster)) {
    counts.push(['declarations', declarations]);
    for (const name of [...classesOfClients, 'Declarations']) {
      if (instances[name] === undefined) throw new Error(`the nodes have no class ${name}`);
    }
    for (const name of classesOfClients) counts.push([name, instances[name]!]);
  }
  const sums: Record<string, number> = {};
  for (const [name, count] of counts) if (count !== 0) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}

async function hasTemporaries(cluster: ProcessCluster): Promise<boolean> {
  const client = await RawClient.connected((await cluster.connected()).stompPort);
  client.say('SUBSCRIBE\nid:1\ndestination:/session/temporary-destinations\nreceipt:listed\n\n\0');
  await client.receipt('listed');
  client.drop();
  return client.count('MESSAGE') > 0;
}

/** Waits until clients hold nothing. Resolves with what they still hold if the wait times out. */
export async function findLeftovers(cluster: ProcessCluster): Promise<Readonly<Record<string, number>>> {
  // Those of a lost connection wait a minute for their client. Counts would disturb that wait by causing elections.
  await until('the temporary destinations to end', async () => !(await hasTemporaries(cluster)));
  let held = {};
  await until('the nodes to forget their clients', async () => {
    held = await countHeld(cluster);
    return Object.keys(held).length === 0;
  }).catch((error: unknown) => {
    if (!(error instanceof WaitTimeoutError)) throw error;
  });
  return held;
}
