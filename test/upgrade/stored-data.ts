import type { QueueStatus } from '@lockstep/core';
import type { Test } from 'tap';

import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { accountOf } from './counts.ts';

type Headers = Readonly<Record<string, string | number>>;

const lines = (headers: Headers): string =>
  Object.entries(headers)
    .map(([name, value]) => `${name}:${value}\n`)
    .join('');

/** A client that waits for the receipt of each frame. */
class Client {
  readonly raw: RawClient;
  #receipts = 0;

  constructor(raw: RawClient) {
    this.raw = raw;
  }

  static async of({ stompPort }: ProcessNode, clientId?: string): Promise<Client> {
    const id = clientId === undefined ? {} : { 'client-id': clientId };
    const raw = await RawClient.accepted(
      stompPort,
      `CONNECT\n${lines({ 'accept-version': '1.2', host: 'h', ...id })}\n\0`,
    );
    return new Client(raw);
  }

  async do(command: string, headers: Headers, body: string | Buffer = ''): Promise<void> {
    const receipt = String(++this.#receipts);
    const head = `${command}\n${lines({ ...headers, receipt, 'content-length': Buffer.byteLength(body) })}\n`;
    this.raw.say(Buffer.concat([Buffer.from(head), Buffer.from(body), Buffer.of(0)]));
    await this.raw.receipt(receipt);
  }

  async send(destination: string, body: string | Buffer, headers: Headers = {}): Promise<void> {
    await this.do('SEND', { destination, ...headers }, body);
  }

  async leave(): Promise<void> {
    await this.do('DISCONNECT', {});
    this.raw.drop();
  }
}

const ascending = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(2, '0')}`);

const binary = Buffer.from(Array.from({ length: 1024 }, (_, i) => i % 256));
const large = 'L'.repeat(300_000);
const subscription = { destination: '/topic/orders.>', selector: "kind = 'book'", ack: 'client' };
const name = { 'activemq.subscriptionName': 'all' };

/** Stores data of every kind. Leaves a transaction open, and a client with unacknowledged messages. */
export async function fill(node: ProcessNode): Promise<void> {
  const client = await Client.of(node);
  for (const body of ascending('plain ', 50)) await client.send('/queue/plain', body, { kind: 'book', umlaut: 'ä 世' });
  for (let priority = 0; priority < 10; priority++)
    await client.send('/queue/priorities', String(priority), { priority });
  for (let i = 0; i < 3; i++) await client.send('/queue/large', large);
  await client.send('/queue/binary', binary);
  for (const [i, body] of ascending('', 6).entries())
    await client.send('/queue/groups', body, { JMSXGroupID: 'ab'[i % 2]! });
  await client.send('/queue/later', 'later', { AMQ_SCHEDULED_DELAY: 5000 });
  const forever = { AMQ_SCHEDULED_PERIOD: 1000, AMQ_SCHEDULED_REPEAT: -1 };
  await client.send('/topic/repeated', 'repeated', { AMQ_SCHEDULED_DELAY: 1000, ...forever });
  await client.send('/queue/expiring', 'gone', { ttl: 1 });
  await client.send('/queue/expiring', 'stays', { ttl: 86_400_000 });
  await client.send('/queue/once', 'once', { 'duplicate-id': 'one' });

  const subscriber = await Client.of(node, 'billing');
  await subscriber.do('SUBSCRIBE', { id: 1, ...subscription, ...name });
  await subscriber.leave();
  const behind = await Client.of(node);
  await behind.do('SUBSCRIBE', { id: 1, destination: '/queue/Consumer.A.VirtualTopic.news', ack: 'client' });
  await behind.leave();
  for (const [i, body] of ascending('order ', 5).entries())
    await client.send('/topic/orders.eu', body, { kind: i === 2 ? 'record' : 'book' });
  await client.send('/topic/VirtualTopic.news', 'news');

  await client.send('/queue/poison', 'poison');
  await client.do('SUBSCRIBE', { id: 1, destination: '/queue/poison', ack: 'client-individual' });
  const { headers } = await client.raw.frame('MESSAGE');
  await client.do('NACK', { id: headers['ack']!, action: 'dead-letter' });
  await client.do('BEGIN', { transaction: 'done' });
  await client.send('/queue/transactions', 'committed', { transaction: 'done' });
  await client.do('COMMIT', { transaction: 'done' });
  await client.do('BEGIN', { transaction: 'open' });
  await client.send('/queue/transactions', 'never committed', { transaction: 'open' });
  // Holds messages until the node dies.
  const holder = await Client.of(node);
  await holder.do('SUBSCRIBE', { id: 1, destination: '/queue/plain', ack: 'client', 'prefetch-count': 10 });
  await until('ten messages', () => holder.raw.count('MESSAGE') === 10);
}

async function take(node: ProcessNode, count: number, headers: Headers, clientId?: string): Promise<RawFrame[]> {
  const { raw } = await Client.of(node, clientId);
  raw.say(`SUBSCRIBE\n${lines({ id: 1, ack: 'client', ...headers })}\n\0`);
  await until(`${count} messages of ${headers['destination']}`, () => raw.count('MESSAGE') >= count);
  raw.drop();
  return raw.frames.filter(({ command }) => command === 'MESSAGE');
}

/** Checks that the broker has exactly the data from `fill`. Settles no message, so that the check can be repeated. */
export async function check(t: Test, node: ProcessNode): Promise<void> {
  const client = await Client.of(node);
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
  await client.send('/queue/once', 'twice', { 'duplicate-id': 'one' });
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
    // A torn write can bring back the last messages of `churn`, whose others a version with counts has counted.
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
  const client = await Client.of(node);
  client.raw.say('SUBSCRIBE\nid:1\ndestination:/queue/churn\n\n\0');
  const body = 'c'.repeat(50_000);
  for (let i = 0; i < 100; i++) await client.send('/queue/churn', body);
  await until('all messages', () => client.raw.count('MESSAGE') === 100);
  await client.leave();
}
