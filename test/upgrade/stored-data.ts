import type { QueueStatus } from '@lockstep/core';
import type { Test } from 'tap';

import type { ProcessNode } from '../harness/process-cluster.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { frameBytes, ReceiptClient } from '../harness/receipt-client.ts';
import type { FrameHeaders } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';
import { accountOf } from './counts.ts';

function connect({ stompPort }: ProcessNode, clientId?: string): Promise<ReceiptClient> {
  return ReceiptClient.accepted(stompPort, clientId === undefined ? {} : { 'client-id': clientId });
}

/** Sends a message with `content-length`, and rejects if the broker refuses it. */
function send(
  client: ReceiptClient,
  destination: string,
  body: string | Buffer,
  headers: FrameHeaders = {},
): Promise<void> {
  return client.confirm('SEND', { destination, ...headers }, Buffer.from(body));
}

const ascending = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(2, '0')}`);

const binary = Buffer.from(Array.from({ length: 1024 }, (_, i) => i % 256));
/** Some of the data is checked in, and must not expire. */
const centuryMs = 100 * 365 * 86_400_000;
const large = 'L'.repeat(300_000);
const subscription = { destination: '/topic/orders.>', selector: "kind = 'book'", ack: 'client' };
const name = { 'activemq.subscriptionName': 'all' };

/** Stores data of every kind. Leaves a transaction open, and a client with unacknowledged messages. */
export async function fill(node: ProcessNode): Promise<void> {
  const client = await connect(node);
  for (const body of ascending('plain ', 50))
    await send(client, '/queue/plain', body, { kind: 'book', umlaut: 'ä 世' });
  for (let priority = 0; priority < 10; priority++)
    await send(client, '/queue/priorities', String(priority), { priority });
  for (let i = 0; i < 3; i++) await send(client, '/queue/large', large);
  await send(client, '/queue/binary', binary);
  for (const [i, body] of ascending('', 6).entries())
    await send(client, '/queue/groups', body, { JMSXGroupID: 'ab'[i % 2]! });
  await send(client, '/queue/later', 'later', { AMQ_SCHEDULED_DELAY: 5000 });
  const forever = { AMQ_SCHEDULED_PERIOD: 1000, AMQ_SCHEDULED_REPEAT: -1 };
  await send(client, '/topic/repeated', 'repeated', { AMQ_SCHEDULED_DELAY: 1000, ...forever });
  await send(client, '/queue/expiring', 'gone', { ttl: 1 });
  await send(client, '/queue/expiring', 'stays', { ttl: centuryMs });
  await send(client, '/queue/once', 'once', { 'duplicate-id': 'one' });

  const subscriber = await connect(node, 'billing');
  await subscriber.confirm('SUBSCRIBE', { id: 1, ...subscription, ...name });
  await subscriber.leave();
  const behind = await connect(node);
  await behind.confirm('SUBSCRIBE', { id: 1, destination: '/queue/Consumer.A.VirtualTopic.news', ack: 'client' });
  await behind.leave();
  for (const [i, body] of ascending('order ', 5).entries())
    await send(client, '/topic/orders.eu', body, { kind: i === 2 ? 'record' : 'book' });
  await send(client, '/topic/VirtualTopic.news', 'news');

  await send(client, '/queue/poison', 'poison');
  await client.confirm('SUBSCRIBE', { id: 1, destination: '/queue/poison', ack: 'client-individual' });
  const { headers } = await client.raw.frame('MESSAGE');
  await client.confirm('NACK', { id: headers['ack']!, action: 'dead-letter' });
  await client.confirm('BEGIN', { transaction: 'done' });
  await send(client, '/queue/transactions', 'committed', { transaction: 'done' });
  await client.confirm('COMMIT', { transaction: 'done' });
  await client.confirm('BEGIN', { transaction: 'open' });
  await send(client, '/queue/transactions', 'never committed', { transaction: 'open' });
  // Holds messages until the node dies.
  const holder = await connect(node);
  await holder.confirm('SUBSCRIBE', { id: 1, destination: '/queue/plain', ack: 'client', 'prefetch-count': 10 });
  await until('ten messages', () => holder.raw.count('MESSAGE') === 10);
}

async function take(node: ProcessNode, count: number, headers: FrameHeaders, clientId?: string): Promise<RawFrame[]> {
  const { raw } = await connect(node, clientId);
  raw.say(frameBytes('SUBSCRIBE', { id: 1, ack: 'client', ...headers }));
  await until(`${count} messages of ${headers['destination']}`, () => raw.count('MESSAGE') >= count);
  raw.drop();
  return raw.frames.filter(({ command }) => command === 'MESSAGE');
}

/** Checks that the broker has exactly the data from `fill`. Settles no message, so that the check can be repeated. */
export async function check(t: Test, node: ProcessNode): Promise<void> {
  const client = await connect(node);
  const bodies = async (queue: string, count: number): Promise<readonly string[]> =>
    (await take(node, count, { destination: `/queue/${queue}` })).map(({ body }) => body.toString());
  const plain = await take(node, 50, { destination: '/queue/plain' });
  t.same(
    plain.map(({ body }) => body.toString()),
    ascending('plain ', 50),
  );
  t.match(plain[0]!.headers, { kind: 'book', umlaut: 'ä 世', redelivered: 'true' });
  t.same(
    await bodies('priorities', 10),
    Array.from({ length: 10 }, (_, i) => String(9 - i)),
  );
  t.ok((await bodies('large', 3)).every((body) => body === large));
  t.same((await take(node, 1, { destination: '/queue/binary' }))[0]!.body, binary);
  t.same((await bodies('groups', 6)).toSorted(), ascending('', 6));
  t.same(await bodies('expiring', 1), ['stays']);
  t.same(await bodies('later', 1), ['later']);
  await send(client, '/queue/once', 'twice', { 'duplicate-id': 'one' });
  t.same(await bodies('once', 1), ['once']);
  t.same(
    (await take(node, 4, { ...subscription, ...name }, 'billing')).map(({ body }) => body.toString()),
    ascending('order ', 5).filter((body) => !body.endsWith('2')),
  );
  t.same(await bodies('Consumer.A.VirtualTopic.news', 1), ['news']);
  t.same(await bodies('ActiveMQ.DLQ', 1), ['poison']);
  t.same(await bodies('transactions', 1), ['committed']);
  const [repeated] = await take(node, 1, { destination: '/topic/repeated', ack: 'auto' });
  t.equal(repeated!.body.toString(), 'repeated');
  // The master looks for expired messages once a second.
  const queues = await until('the expired message to be removed', async () => {
    const all = await queuesOf(node);
    return all.every(({ name, depth }) => name !== '/queue/expiring' || depth < 2) && all;
  });
  const depths = new Map(queues.map(({ name, depth }) => [name, depth]));
  const expected = { plain: 50, expiring: 1, once: 1, transactions: 1, poison: 0 };
  for (const [queue, depth] of Object.entries(expected))
    t.equal(depths.get(`/queue/${queue}`) ?? 0, depth, `messages in ${queue}`);
  // A message may expire before or after the counts begin.
  for (const { name, depth, account } of queues.filter(
    (queue) => queue.depth > 0 && queue.name !== '/queue/expiring',
  )) {
    // A torn write can bring back the last messages of `churn`. A version with counts has then already counted the
    // earlier messages of that queue as consumed.
    const consumed = name === '/queue/churn' ? (account?.left.autoAcknowledged ?? 0) : 0;
    const { left, ...rest } = accountOf(depth + consumed, 0);
    const counts = { ...rest, left: { ...left, autoAcknowledged: consumed } };
    t.same(account, counts, `the counts of ${name} begin with its messages`);
  }
  client.raw.drop();
}

async function queuesOf(node: ProcessNode): Promise<readonly QueueStatus[]> {
  const answer = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/queues`);
  return (await answer.json()) as readonly QueueStatus[];
}

/** Sends and consumes so many messages that the node writes snapshots, and moves records out of the journal. */
export async function churn(node: ProcessNode): Promise<void> {
  const client = await connect(node);
  client.raw.say('SUBSCRIBE\nid:1\ndestination:/queue/churn\n\n\0');
  const body = 'c'.repeat(50_000);
  for (let i = 0; i < 100; i++) await send(client, '/queue/churn', body);
  await until('all messages', () => client.raw.count('MESSAGE') === 100);
  await client.leave();
}
