import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

/** The passcode is `guest`. */
const password = 'scrypt$ln=14,r=8,p=1$XY6Agtp5XC0LQsvdHliqmA$lDtxAcWqyePz6ecEWGny+dqdFIt+jsnRefV+wZvYRUk';
const config = `
users:
  - { name: root, password: '${password}', groups: [root] }
  - { name: shop, password: '${password}', groups: [shop] }
permissions:
  - { match: '/queue/shop.>', read: [shop, root], write: [root] }
  - { match: '/queue/ActiveMQ.Statistics.>', write: [shop] }
  - { match: '>', read: [root], write: [root], admin: [root] }
`;

const cluster = await ProcessCluster.start({ config, login: 'root:guest' });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.settled();
const [one, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
let receipts = 0;

async function connect(node: ProcessNode, login = 'root'): Promise<RawClient> {
  const client = await RawClient.accepted(
    node.stompPort,
    `CONNECT\naccept-version:1.2\nlogin:${login}\npasscode:guest\n\n\0`,
  );
  t.teardown(() => client.drop());
  return client;
}

async function ask(client: RawClient, head: string, body = ''): Promise<void> {
  const receipt = String(++receipts);
  client.say(`${head}\nreceipt:${receipt}\n\n${body}\0`);
  await client.receipt(receipt);
}

async function bodies(client: RawClient, count: number): Promise<string[]> {
  await until(`${count} messages`, () => client.count('MESSAGE') >= count);
  return client.frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body.toString()] : []));
}

/** The name, size, messages in flight and consumers in each reply to the request. */
async function statistics(client: RawClient, name: string): Promise<string[]> {
  const from = client.frames.length;
  const end = name === 'Broker' ? '' : '\nActiveMQ.Statistics.Destination.List.End.With.Null:true';
  await ask(client, `SEND\ndestination:/queue/ActiveMQ.Statistics.${name}\nreply-to:/temp-queue/r${end}`);
  await client.frameWhere('the last reply', ({ body }) => body.includes(end === '' ? '<map>' : '<map/>'), from);
  const replies = client.frames.slice(from).filter(({ body }) => body.includes('<map>'));
  const keys = ['destinationName', 'size', 'inflightCount', 'consumerCount'];
  const valueOf = (body: Buffer, key: string): string =>
    new RegExp(`${key}</string>\\s*<\\w+>([^<]*)`).exec(body.toString())?.[1] ?? 'all';
  return replies.map(({ body }) => keys.map((key) => valueOf(body, key)).join(' '));
}

const producer = await connect(one);
const monitor = await connect(one, 'shop');
const [worker, subscriber] = [await connect(other), await connect(other)];
const subscribeToNews = 'SUBSCRIBE\nid:1\ndestination:news::shop.news\nsubscription-type:MULTICAST';
const sendToNews = 'SEND\ndestination:news\ndestination-type:MULTICAST';

t.test('a slave answers requests for statistics, with the queues that the user may see', async (t) => {
  for (const queue of ['shop.a', 'shop.a', 'shop.b', 'secret']) await ask(producer, `SEND\ndestination:${queue}`);
  await ask(worker, 'SUBSCRIBE\nid:1\ndestination:shop.a\nack:client\nconsumer-window-size:0');
  await bodies(worker, 1);
  t.same(await statistics(monitor, 'Destination.>'), ['queue://shop.a 2 1 1', 'queue://shop.b 1 0 0']);
  t.same(await statistics(monitor, 'Destination.shop.none'), ['queue://shop.none 0 0 0']);
  t.same(await statistics(monitor, 'Broker'), ['all 3 1 1']);
  for (const [name, replyTo, refusal] of [
    ['secret', '/temp-queue/r', /statistics of \/queue\/secret: user shop has no read permission/],
    ['shop.a', '/queue/secret', /reply-to \/queue\/secret: user shop has no write permission/],
  ] as const) {
    const client = await connect(other, 'shop');
    client.say(`SEND\ndestination:ActiveMQ.Statistics.Destination.${name}\nreply-to:${replyTo}\n\n\0`);
    t.match((await client.frame('ERROR')).headers['message'], refusal);
  }
});

t.test('a queue A::Q keeps its messages when it is bound, and then needs the permission for its topic', async (t) => {
  await ask(producer, 'SEND\ndestination:/queue/shop.x::y', 'stored');
  const client = await connect(other);
  await ask(client, 'SUBSCRIBE\nid:1\ndestination:shop.x::y\nsubscription-type:MULTICAST');
  t.same(await bodies(client, 1), ['stored']);
  const reader = await connect(other, 'shop');
  reader.say('SUBSCRIBE\nid:1\ndestination:/queue/shop.x::y\n\n\0');
  t.match((await reader.frame('ERROR')).headers['message'], /no read permission for \/topic\/shop.x$/);
});

t.test("Artemis' names, times of delivery and statistics work through a fail-over", async (t) => {
  await ask(subscriber, subscribeToNews);
  await ask(producer, sendToNews, 'before');
  await bodies(subscriber, 1);
  await ask(subscriber, 'UNSUBSCRIBE\nid:news::shop.news');
  await ask(producer, sendToNews, 'away');
  const dueMs = Date.now() + 1500;
  await ask(producer, `SEND\ndestination:jobs::later\nAMQ_SCHEDULED_TIME:${dueMs}`, 'due');
  const late = await connect(other);
  await ask(late, 'SUBSCRIBE\nid:1\ndestination:later');
  await cluster.kill(master);
  t.same(await bodies(late, 1), ['due']);
  t.ok(Date.now() >= dueMs - 100, 'not before its time');
  t.equal(subscriber.count('MESSAGE'), 1);
  await ask(subscriber, subscribeToNews);
  await ask(producer, sendToNews, 'after');
  await ask(producer, 'SEND\ndestination:news::shop.news', 'direct');
  t.same((await bodies(subscriber, 4)).toSorted(), ['after', 'away', 'before', 'direct']);
  t.same(await statistics(monitor, 'Destination.shop.a'), ['queue://shop.a 2 1 1']);
});
