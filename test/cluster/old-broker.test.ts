/** A few messages have stayed while billions have passed. `pnpm measure age` compares the costs with those of a new broker. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import type { QueueStatus } from '@lockstep/core';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { survivorQueues, yearOld } from '../harness/age/past.ts';
import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

const age = isShortRun ? { ...yearOld, survivors: 2000, distance: 5_000_000, restarts: 20, removals: 3 } : yearOld;
const ofEachKind = age.survivors / Object.keys(survivorQueues).length;

async function depthsAt(cluster: ProcessCluster, node: ProcessNode): Promise<readonly (number | undefined)[]> {
  const queues = (await (await cluster.ask(node, '/api/v1/queues')).json()) as readonly QueueStatus[];
  return Object.values(survivorQueues).map((queue) => queues.find(({ name }) => name === queue)?.depth);
}

t.test('a broker that is a year old replaces a node, fails over, and is restored with all its messages', async (t) => {
  const cluster = await ProcessCluster.start({ age });
  t.teardown(() => cluster.stop(!t.passing()));
  const allKinds = Object.keys(survivorQueues).map(() => ofEachKind);
  const first = await cluster.settled();
  t.same(await depthsAt(cluster, first), allKinds);

  await cluster.kill(first);
  await rm(first.data, { recursive: true });
  cluster.revive(first);
  const master = await cluster.settled();
  const reader = await ReceiptClient.accepted(first.stompPort);
  await reader.subscribe(survivorQueues.stream, { 'x-stream-offset': 'first' });
  await until('the whole stream', () => reader.bodies.length === ofEachKind);
  const expected = Array.from({ length: ofEachKind }, (_, i) => `survivor ${i * allKinds.length}`);
  t.same(reader.bodies, expected, 'the replaced node has fetched the records');
  await reader.leave();

  const file = join(cluster.directory, 'backup.jsonl');
  t.match(await lockstep('backup', file, '--admin', `127.0.0.1:${master.adminPort}`), { code: 0 });
  const copy = await ProcessCluster.prepare({ nodes: 1 });
  t.teardown(() => copy.stop(!t.passing()));
  const [restored] = copy.nodes as [ProcessNode];
  t.match(await lockstep('restore', file, '--data', restored.data, '--node', 'a', '--yes'), { code: 0 });
  copy.revive(restored);
  t.same(await depthsAt(copy, await copy.settled()), allKinds, 'after the restore');

  for (const node of [...cluster.nodes, restored]) {
    const client = await ReceiptClient.accepted(node.stompPort);
    await client.subscribe('/queue/new');
    t.equal(await client.send('/queue/new', node.data), 'RECEIPT');
    t.ok(await client.message(node.data), 'a new client is served');
    await client.leave();
  }
});
