import type { QueueAccount } from '@lockstep/core';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const password = JSON.stringify((await lockstep('passwd', 'all', '--password', 'secret')).stdout.trim());
const cluster = await ProcessCluster.start({
  login: 'root:secret',
  config: `
users:
  - { name: root, password: ${password}, groups: [root] }
  - { name: shop, password: ${password}, groups: [shop] }
permissions:
  - { match: /queue/foreign, read: [root], write: [root], admin: [root] }
  - { match: '>', read: [root, shop], write: [root, shop], admin: [root] }
`,
});
t.teardown(() => cluster.stop());
const master = await cluster.settled();
const slave = cluster.nodes.find((node) => node !== master)!;

async function logIn(user: string): Promise<RawClient> {
  const client = await RawClient.accepted(
    slave.stompPort,
    `CONNECT\naccept-version:1.2\nhost:test\nlogin:${user}\npasscode:secret\n\n\0`,
  );
  return client;
}

let receipts = 0;
async function send(client: RawClient, destination: string, headers = ''): Promise<void> {
  const id = `r${++receipts}`;
  client.say(`SEND\ndestination:${destination}\nreceipt:${id}\n${headers}\nm\0`);
  await client.receipt(id);
}

/** The queue's depth and its counts that are not 0. */
async function countsOf(queue: string, node: ProcessNode = slave): Promise<Record<string, number>> {
  const answer = await cluster.ask(node, `/api/v1/queues/${encodeURIComponent(queue)}`);
  const { depth, account } = (await answer.json()) as { depth: number; account?: QueueAccount };
  const counts = { depth, entered: account?.entered ?? 0, ...account?.left };
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
}

t.test('REMOVEALL at a slave cancels delayed messages in the queues to which its user may write', async (t) => {
  const [root, shop] = [await logIn('root'), await logIn('shop')];
  for (const queue of ['/queue/foreign', '/queue/own']) await send(root, queue, 'AMQ_SCHEDULED_DELAY:3600000\n');
  await send(root, '/queue/own');
  await send(shop, '/topic/ActiveMQ.Scheduler.Management', 'AMQ_SCHEDULER_ACTION:REMOVEALL\n');
  t.same(await countsOf('/queue/own'), { depth: 1, entered: 2, purged: 1 });
  t.same(await countsOf('/queue/foreign'), { depth: 1, entered: 1 });
  for (const client of [root, shop]) client.drop();
});

t.test('a script that never disconnects destroys no message, and ack:auto is counted apart', async (t) => {
  const producer = await logIn('shop');
  await send(producer, '/queue/watched', 'persistent:false\n');
  for (let run = 1; run <= 8; run++) {
    const script = await logIn('shop');
    script.say('SUBSCRIBE\nid:0\ndestination:/queue/watched\nack:client\n\n\0');
    t.equal((await script.frame('MESSAGE')).headers['delivery-count'] ?? '1', String(run));
    script.drop();
  }
  producer.say('SUBSCRIBE\nid:0\ndestination:/queue/watched\n\n\0');
  await producer.frame('MESSAGE');
  await until('the message has left', async () => (await countsOf('/queue/watched'))['depth'] === undefined);
  t.same(await countsOf('/queue/watched'), { entered: 1, autoAcknowledged: 1 });
  producer.drop();
});

t.test('the counts survive when all nodes are killed', async (t) => {
  for (const node of cluster.nodes) await cluster.kill(node);
  for (const node of cluster.nodes) cluster.revive(node);
  await cluster.settled();
  t.same(await countsOf('/queue/own'), { depth: 1, entered: 2, purged: 1 });
  t.same(await countsOf('/queue/watched'), { entered: 1, autoAcknowledged: 1 });
});
