/** One of everything that a broker stores, for the rollback. Its clients use TLS and log in. */
import { connect } from '@lockstep/client';
import type { StompClient } from '@lockstep/client';
import type { Test } from 'tap';

import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { frameBytes, ReceiptClient } from '../harness/receipt-client.ts';
import type { FrameHeaders } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

export const passcode = 'test';
export const jobCount = 5;
const yearMs = 365 * 86_400_000;
const binary = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
const durable = { 'activemq.subscriptionName': 'all', selector: "kind = 'book'" };
const fromStart = { 'x-stream-offset': 'first' };

/** What the team adds to the settings of the production guide. */
export const furtherSettings = {
  virtualHosts: [{ name: 'team', groups: ['ops'] }],
  exchanges: [{ name: 'chat', type: 'topic' }],
  destinations: [
    { match: '/topic/prices', retain: 3 },
    { match: '/queue/chat-log', topics: ['/topic/chat.>'] },
  ],
} as const;

class TlsClient extends ReceiptClient {
  static async connect(cluster: ProcessCluster, node: ProcessNode, headers: FrameHeaders = {}): Promise<TlsClient> {
    const frame = frameBytes('CONNECT', { 'accept-version': '1.2', host: '/', login: 'ann', passcode, ...headers });
    return new TlsClient(await RawClient.accepted(node.stompPort, frame.toString(), cluster.ca));
  }

  put(destination: string, body: string | Buffer, headers: FrameHeaders = {}): Promise<void> {
    return this.confirm('SEND', { destination, ...headers }, body);
  }

  /** Resolves with the first messages of a new subscription, and acknowledges none. */
  async take(destination: string, count: number, headers: FrameHeaders = {}): Promise<readonly RawFrame[]> {
    await this.confirm('SUBSCRIBE', { id: destination, destination, ack: 'client-individual', ...headers });
    const messages = (): readonly RawFrame[] =>
      this.raw.frames.filter((frame) => frame.command === 'MESSAGE' && frame.headers['subscription'] === destination);
    await until(`${count} messages of ${destination}`, () => messages().length >= count);
    return messages();
  }

  async takeBodies(destination: string, count: number, headers: FrameHeaders = {}): Promise<readonly string[]> {
    return (await this.take(destination, count, headers)).map(({ body }) => body.toString());
  }
}

/** A broker's data as its clients see it. */
export class RollbackData {
  readonly #cluster: ProcessCluster;
  readonly #node: ProcessNode;
  readonly #jobIds: string[] = [];
  /** The offset of the second message of the stream. */
  #offset = '';

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
    this.#node = cluster.nodes[0]!;
  }

  #open(headers: FrameHeaders = {}): Promise<TlsClient> {
    return TlsClient.connect(this.#cluster, this.#node, headers);
  }

  #openJobs(): Promise<StompClient> {
    return connect(`ssl://127.0.0.1:${this.#node.stompPort}`, {
      host: '/',
      login: 'ann',
      passcode,
      tls: { ca: this.#cluster.ca! },
    });
  }

  /** Stores what version 0.6.0 knows too. It leaves a consumer with an unacknowledged message, and an open transaction. */
  async fill(): Promise<void> {
    const client = await this.#open();
    const shop = await this.#open({ login: 'shop' });
    for (const body of ['one', 'two'])
      await shop.put('/queue/orders.new', body, { note: 'ä 世', 'duplicate-id': body });
    await client.take('/queue/orders.new', 1, { 'prefetch-count': 1 });
    for (const priority of [1, 9]) await client.put('/queue/priorities', `${priority}`, { priority });
    await client.put('/queue/binary', binary, { JMSXGroupID: 'g', ttl: yearMs, persistent: false });
    await client.put('/queue/later', 'later', { AMQ_SCHEDULED_DELAY: yearMs });
    await client.put('/topic/tick', 'tick', { 'lockstep-schedule': 'often', AMQ_SCHEDULED_PERIOD: 1000 });
    for (const body of ['7', '8']) await client.put('/topic/prices', body);
    await client.put('/exchange/chat/lobby', 'hello');
    for (const body of ['a0', 'a1']) await client.put('/queue/audit', body, { 'x-queue-type': 'stream' });
    this.#offset = (await client.take('/queue/audit', 2, fromStart))[1]!.headers['x-stream-offset']!;

    const subscriber = await this.#open({ 'client-id': 'billing' });
    await subscriber.take('/topic/sales.>', 0, durable);
    await subscriber.take('/queue/Consumer.A.VirtualTopic.news', 0);
    await subscriber.leave();
    for (const kind of ['book', 'record']) await client.put('/topic/sales.eu', kind, { kind });
    await client.put('/topic/VirtualTopic.news', 'news');

    // Duplicate ids in a second virtual host make the master watch for outdated ids.
    await (await this.#open({ host: 'team' })).put('/queue/plain', 'of the team', { 'duplicate-id': 'team' });
    for (const transaction of ['done', 'open']) {
      await client.confirm('BEGIN', { transaction });
      await client.put('/queue/transactions', transaction, { transaction });
    }
    await client.confirm('COMMIT', { transaction: 'done' });
  }

  /** Stores messages with keys. Two of them lose their keys again: one is removed, and one becomes a dead letter. */
  async fillKeys(): Promise<void> {
    const client = await this.#open();
    const withKey = (key: string, action: string): FrameHeaders => ({
      'lockstep-key': key,
      'lockstep-key-action': action,
    });
    for (const price of ['1', '2']) await client.put('/queue/keyed', price, withKey('apples', 'replace'));
    await client.put('/queue/keyed', 'gone', withKey('pears', 'keep'));
    // The second removal finds no message, and leaves only its duplicate id.
    for (const id of ['first', 'second'])
      await client.put('/queue/keyed', '', { ...withKey('pears', 'remove'), 'duplicate-id': id });
    await client.put('/queue/poison', 'poison', withKey('poison', 'keep'));
    const [poison] = await client.take('/queue/poison', 1);
    await client.confirm('NACK', { id: poison!.headers['ack']!, action: 'dead-letter', error: 'no stock' });
    const producer = await this.#openJobs();
    for (let i = 0; i < jobCount; i++) this.#jobIds.push((await producer.submit('/queue/jobs', { i })).id);
    await producer.close();
  }

  /** Consumes the messages that have keys. */
  async drainKeys(): Promise<void> {
    const client = await this.#open();
    const messages = [...(await client.take('/queue/keyed', 1)), ...(await client.take('/queue/jobs', jobCount))];
    for (const { headers } of messages) await client.confirm('ACK', { id: headers['ack']! });
    await client.leave();
  }

  /** Checks what `fill` has stored, and the dead letter of `fillKeys`. */
  async check(t: Test): Promise<void> {
    const client = await this.#open();
    const shop = await this.#open({ login: 'shop' });
    t.match(await shop.take('/queue/orders.new', 2), [
      { body: Buffer.from('one'), headers: { note: 'ä 世' } },
      { body: Buffer.from('two') },
    ]);
    t.not(await shop.send('/queue/other', 'x'), 'RECEIPT', 'the permissions are in force');
    t.same(await client.takeBodies('/queue/priorities', 2), ['9', '1']);
    const [grouped] = await client.take('/queue/binary', 1);
    t.same([grouped!.body, grouped!.headers['JMSXGroupID']], [binary, 'g']);
    t.same((await client.takeBodies('/topic/tick', 1))[0], 'tick', 'the schedule runs');
    await client.put('/topic/prices', '9');
    t.same(await client.takeBodies('/topic/prices', 3, fromStart), ['7', '8', '9'], 'a SEND keeps retained messages');
    await client.put('/exchange/chat/lobby', 'again');
    t.same(await client.takeBodies('/queue/chat-log', 2), ['hello', 'again']);
    const resumed = await client.take('/queue/audit', 2, { 'x-stream-offset': `offset=${this.#offset}` });
    t.match(resumed, [{ body: Buffer.from('a0'), headers: { gap: 'true' } }, { body: Buffer.from('a1') }]);
    await client.put('/topic/sales.us', 'new book', { kind: 'book' });
    const subscriber = await this.#open({ 'client-id': 'billing' });
    t.same(await subscriber.takeBodies('/topic/sales.>', 2, durable), ['book', 'new book']);
    t.same(await client.takeBodies('/queue/Consumer.A.VirtualTopic.news', 1), ['news']);
    t.same(await (await this.#open({ host: 'team' })).takeBodies('/queue/plain', 1), ['of the team']);
    await client.put('/queue/transactions', 'new');
    t.same(await client.takeBodies('/queue/transactions', 2), ['done', 'new']);
    await client.put('/queue/later', 'now');
    t.same(await client.takeBodies('/queue/later', 1), ['now'], 'the delayed message still waits');
    t.match(await client.take('/queue/ActiveMQ.DLQ', 1), [{ headers: { 'dead-letter-error': 'no stock' } }]);
  }

  /** Checks the messages of `fillKeys` that have kept their keys. */
  async checkKeys(t: Test): Promise<void> {
    const client = await this.#open();
    for (const key of ['apples', 'pears']) await client.put('/queue/keyed', `new ${key}`, { 'lockstep-key': key });
    const keyed = await client.take('/queue/keyed', 2);
    t.match(keyed, [{ body: Buffer.from('2'), headers: { redelivered: 'true' } }, { body: Buffer.from('new pears') }]);
    const producer = await this.#openJobs();
    for (const id of this.#jobIds) t.match(await producer.job('/queue/jobs', id).status(), { state: 'waiting' });
    await producer.close();
    t.equal((await client.take('/queue/jobs', jobCount)).length, jobCount);
  }
}
