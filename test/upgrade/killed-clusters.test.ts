/** Two nodes of this version take over the data of an old cluster alone, and the third one follows later (ADR 0072). */
import { execFileSync } from 'node:child_process';

import { supportedLevels } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';
import { archiveOf, killedClusters, loadQueue, unpackCluster } from './killed-clusters.ts';
import type { KilledCluster, KilledFacts } from './killed-clusters.ts';
import { check } from './stored-data.ts';
import { levelAt, untilLevel } from './versions.ts';

t.setTimeout(0);

function readFacts(killed: KilledCluster): KilledFacts {
  return JSON.parse(
    execFileSync('tar', ['-xzOf', archiveOf(killed), 'facts.json'], { encoding: 'utf8' }),
  ) as KilledFacts;
}

/** Returns the numbers in the queue of the load, and settles none. */
async function readLoad(cluster: ProcessCluster, node: ProcessNode): Promise<readonly number[]> {
  const { depth } = (await (await cluster.ask(node, '/api/v1/queues/load')).json()) as { readonly depth: number };
  const client = await ReceiptClient.accepted(node.stompPort);
  await client.confirm('SUBSCRIBE', { id: 1, destination: loadQueue, ack: 'client', 'prefetch-count': depth });
  await until(`${depth} messages`, () => client.bodies.length >= depth);
  await client.leave();
  return client.bodies.map(Number);
}

async function open(t: Test, killed: KilledCluster, lateId: string): Promise<void> {
  const cluster = await unpackCluster(t, killed);
  const late = cluster.nodes.find(({ id }) => id === lateId)!;

  for (const node of cluster.nodes) if (node !== late) cluster.revive(node);
  const master = await cluster.settled();
  t.equal(await levelAt(cluster, master), supportedLevels.min);
  const load = await readLoad(cluster, master);
  t.ok(load.length >= readFacts(killed).confirmed && load.every((number, i) => number === i), 'each message, once');
  if (!isShortRun) await check(t, master);

  cluster.revive(late);
  await untilLevel(cluster, supportedLevels.max);
  await cluster.settled();
  const reader = cluster.fullNodes.includes(late) ? late : master;
  t.same(await readLoad(cluster, reader), load);
  await check(t, reader);
}

for (const killed of killedClusters) {
  const { behind } = readFacts(killed);
  // The hardest pair comes first: one of the two lacks confirmed messages, and a witness alone may have them.
  const lateIds = [...['a', 'b', 'c'].filter((id) => id !== behind), behind];
  for (const lateId of isShortRun ? lateIds.slice(0, 1) : lateIds)
    t.test(`the data of ${killed.name} opens without node ${lateId}`, (t) => open(t, killed, lateId));
}
