/** With default settings, the broker recognises more repeated SENDs than it keeps whole ids. */
import t from 'tap';

import { NumberedClient } from '../harness/numbered-client.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';

t.setTimeout(0);
const cluster = await ProcessCluster.start({ nodes: 3 });
t.teardown(async () => cluster.stop(!t.passing()));

async function sendIds(node: ProcessNode, from: number, to: number): Promise<void> {
  const client = await NumberedClient.open(cluster, node, 'stream');
  const headOf = (n: number): string => `SEND\ndestination:/queue/orders\nduplicate-id:order-${n}`;
  client.say(Array.from({ length: to - from - 1 }, (_, i) => `${headOf(from + i)}\n\n\0`).join(''));
  await client.ask(headOf(to - 1));
  client.socket.destroy();
}

t.test('the first of 120,000 SENDs are stored once, when they are repeated at a new master', async (t) => {
  const master = await cluster.settled();
  await sendIds(master, 0, 120_000);
  await cluster.kill(master);
  const next = await cluster.master(master);
  await sendIds(next, 0, 1000);
  await sendIds(next, 120_000, 120_010);
  t.match(await (await cluster.ask(next, '/api/v1/queues/orders')).json(), { depth: 120_010 });
  t.notOk((await cluster.alarms(next)).some(({ code }) => code === 'duplicate-window'));
});
