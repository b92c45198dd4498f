/** JMS messages are Lockstep's ordinary messages: STOMP clients, links, backups and dead letter queues handle them. */
import { join } from 'node:path';

import t from 'tap';

import { SimRandom } from '@lockstep/testkit';

import { lockstep } from '../harness/program-runs.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { describeMessage, JmsClient, nextMessage, nextText } from './jms-client.ts';
import { depthAt, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { messageKinds, randomMessage, randomProperties } from './oracle/random-messages.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import type { JavaMessage } from './jms-api.ts';
import type { JmsSession } from './jms-client.ts';

t.setTimeout(0);
const java = startJava(t, '6');
const hub = await startJmsCluster({ nodes: 1, flags: ['--broker', 'hub'] });
t.teardown(async () => hub.stop());
const { stompPort } = hub.nodes[0]!;
const links = [{ name: 'hub', uri: `tcp://127.0.0.1:${stompPort}`, duplex: true }];
const branch = await startJmsCluster({ nodes: 1, flags: ['--broker', 'branch'], config: JSON.stringify({ links }) });
t.teardown(async () => branch.stop());

async function openSession({ nodes }: ProcessCluster, options = {}): Promise<JmsSession> {
  return (await JmsClient.connect(java, openWireUriOf(nodes[0]!), { options })).session();
}

async function administer({ nodes }: ProcessCluster, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep(...args, '--admin', `http://127.0.0.1:${nodes[0]!.adminPort}`);
  if (code !== 0) throw new Error(`lockstep ${args.join(' ')} has failed: ${stderr}`);
}

/** What a message must keep on every way. A way may add properties. */
async function essenceOf(message: JavaMessage, propertyNames?: readonly string[]): Promise<Essence> {
  const { kind, body, headers, properties } = await describeMessage(java, message);
  const names = propertyNames ?? Object.keys(properties).filter((name) => name !== 'JMSXDeliveryCount');
  const kept = ['JMSMessageID', 'JMSTimestamp', 'JMSCorrelationID', 'JMSType', 'JMSDeliveryMode', 'JMSPriority'];
  return {
    kind,
    body,
    headers: kept.map((name) => headers[name]),
    properties: Object.fromEntries(names.map((name) => [name, properties[name]])),
  };
}

interface Essence {
  readonly kind: string;
  readonly body: unknown;
  readonly headers: readonly unknown[];
  readonly properties: Readonly<Record<string, unknown>>;
}

/** Sends each kind of message, plain and compressed. Resolves with what a consumer at the same broker sees of them. */
async function sendAllKinds(queue: string): Promise<readonly Essence[]> {
  const random = new SimRandom(queue);
  const essences = [];
  for (const useCompression of [false, true]) {
    const session = await openSession(hub, { useCompression });
    const direct = await session.consumer(`${queue}-direct`);
    for (const kind of messageKinds) {
      const message = await randomMessage(random, session.jms, kind);
      await session.send(`${queue},${queue}-direct`, message, { properties: randomProperties(random) });
      essences.push(await essenceOf(await nextMessage(direct)));
    }
    await session.client.close();
  }
  return essences;
}

async function seenIn(messages: readonly JavaMessage[], sent: readonly Essence[]): Promise<readonly Essence[]> {
  return Promise.all(messages.map(async (message, i) => essenceOf(message, Object.keys(sent[i]?.properties ?? {}))));
}

async function receiveLike(sent: readonly Essence[], session: JmsSession, queue: string): Promise<readonly Essence[]> {
  const consumer = await session.consumer(queue);
  const messages: JavaMessage[] = [];
  while (messages.length < sent.length) messages.push(await nextMessage(consumer));
  await consumer.close();
  return seenIn(messages, sent);
}

t.test('a STOMP client gets text, bytes and properties, and replies', async (t) => {
  const session = await openSession(hub, { useCompression: true });
  const stomp = await ReceiptClient.accepted(stompPort);
  t.teardown(() => stomp.raw.drop());
  await stomp.subscribe('/queue/to-stomp');
  const bytes = await session.jms.createBytesMessage();
  await bytes.writeBytes({ type: 'bytes', value: btoa('a\0b') });
  await session.send('to-stomp', bytes);
  const temporary = await session.jms.createTemporaryQueue();
  const properties = { colour: 'red', size: 7, weight: { type: 'double', value: '2.5' } } as const;
  await session.send('to-stomp', 'größer 😀', { properties, priority: 3, replyTo: temporary });
  const { headers } = await stomp.message('größer 😀');
  t.strictSame(stomp.bodies, ['a\0b', 'größer 😀']);
  t.has(headers, { colour: 'red', size: '7', weight: '2.5', priority: '3', persistent: 'true' });
  await stomp.confirm('SEND', { destination: headers['reply-to']! }, 'reply');
  t.equal(await nextText(await session.consumer(temporary)), 'reply');
});

t.test('a JMS client gets text, bytes and headers from STOMP, and replies', async (t) => {
  const stomp = await ReceiptClient.accepted(stompPort);
  t.teardown(() => stomp.raw.drop());
  const headers = { destination: '/queue/to-jms', colour: 'red', 'correlation-id': 'c1', type: 'order' };
  await stomp.confirm('SEND', { ...headers, 'reply-to': '/temp-queue/replies' }, 'größer 😀');
  await stomp.confirm('SEND', headers, Uint8Array.of(0, 255));
  const session = await openSession(hub);
  const consumer = await session.consumer('to-jms', "colour = 'red'");
  const request = await nextMessage(consumer);
  t.has(await describeMessage(java, request), {
    kind: 'TextMessage',
    body: 'größer 😀',
    headers: { JMSCorrelationID: 'c1', JMSType: 'order', JMSDestination: 'queue://to-jms' },
    properties: { colour: 'String red' },
  });
  t.has(await describeMessage(java, await nextMessage(consumer)), { kind: 'BytesMessage', body: 'bytes 00ff' });
  await session.send(await request.getJMSReplyTo(), 'reply');
  t.ok(await stomp.message('reply'));
});

t.test('a non-persistent reply reaches a temporary topic at a linked broker', async (t) => {
  const [requester, responder] = [await openSession(hub), await openSession(branch)];
  const temporary = await requester.jms.createTemporaryTopic();
  const replies = await requester.consumer(temporary);
  await requester.send('far.requests', 'request', { replyTo: temporary });
  const replyTo = await (await nextMessage(await responder.consumer('far.requests'))).getJMSReplyTo();
  await responder.send(replyTo, 'not persistent', { isPersistent: false });
  await responder.send(replyTo, 'persistent');
  t.equal(await nextText(replies), 'not persistent');
});

t.test('messages cross a link unchanged', async (t) => {
  const sent = await sendAllKinds('linked');
  t.strictSame(await receiveLike(sent, await openSession(branch), 'linked'), sent);
});

t.test('a reply returns over a link', async (t) => {
  const [requester, responder] = [await openSession(hub), await openSession(branch)];
  const temporary = await requester.jms.createTemporaryQueue();
  await requester.send('requests', 'request', { replyTo: temporary });
  const request = await nextMessage(await responder.consumer('requests'));
  await responder.send(await request.getJMSReplyTo(), 'reply');
  t.equal(await nextText(await requester.consumer(temporary)), 'reply');
});

t.test('messages return from a backup unchanged', async (t) => {
  const sent = await sendAllKinds('saved');
  const file = join(hub.directory, 'backup.jsonl');
  await administer(hub, 'backup', file);
  const session = await openSession(hub);
  await receiveLike(sent, session, 'saved');
  await until('an empty queue', async () => (await depthAt(hub, 'saved')) === 0);
  await administer(hub, 'restore', file, '--only', 'saved', '--yes');
  t.strictSame(await receiveLike(sent, session, 'saved'), sent);
});

t.test('messages pass the dead letter queue and a retry unchanged', async (t) => {
  const sent = await sendAllKinds('failing');
  const { client } = await openSession(hub, { 'redeliveryPolicy.maximumRedeliveries': 0 });
  const worker = await client.session('transacted');
  await receiveLike(sent, worker, 'failing');
  await worker.jms.rollback();
  await until('the dead letters', async () => (await depthAt(hub, 'ActiveMQ.DLQ')) === sent.length);
  const session = await client.session();
  t.strictSame(await seenIn(await session.browse('ActiveMQ.DLQ'), sent), sent, 'as dead letters');
  await administer(hub, 'retry', 'failing');
  t.strictSame(await receiveLike(sent, session, 'failing'), sent, 'after the retry');
});
