/** The default settings of ActiveMQ's client work with those of Lockstep. */
import t from 'tap';

import { until } from '../harness/until.ts';
import { Java, startJava } from './java.ts';
import { describeMessage, JmsClient, nextMessage, nextText, outcomeOfCall } from './jms-client.ts';
import { depthAt, failoverUriOf, openLineTo, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import type { SessionMode } from './jms-api.ts';
import type { JmsConnectOptions, JmsSession } from './jms-client.ts';

const config = `
destinations:
  - { match: /queue/fragile.>, maxDeliveries: 2 }
  - { match: /topic/fast, slowSubscriber: disconnect }
  - { match: /queue/small, maxMessages: 1, whenFull: reject }
`;

t.setTimeout(0);
const java = startJava(t, '6');
const cluster = await startJmsCluster({ nodes: 1, config });
t.teardown(async () => cluster.stop());
const node = cluster.nodes[0]!;
const uri = failoverUriOf([openWireUriOf(node)]);
const atOnce = { 'redeliveryPolicy.initialRedeliveryDelay': 0, 'redeliveryPolicy.redeliveryDelay': 0 };

async function openSession(mode: SessionMode = 'auto', options: JmsConnectOptions = {}): Promise<JmsSession> {
  return (await JmsClient.connect(java, uri, options)).session(mode);
}

async function sendMany(session: JmsSession, to: string, count: number, bytes: number): Promise<void> {
  const message = await session.jms.createTextMessage('x'.repeat(bytes));
  for (let i = 0; i < count; i++) await session.send(to, message);
}

t.test('a transaction receives more bytes than a window holds', async (t) => {
  await sendMany(await openSession(), 'large', 200, 100_000);
  const session = await openSession('transacted');
  const consumer = await session.consumer('large');
  for (let i = 0; i < 200; i++) await nextMessage(consumer);
  await session.jms.commit();
  t.equal(await depthAt(cluster, 'large'), 0);
});

t.test('the transactions of one connection do not share limits.transactionBytes', async (t) => {
  const { client } = await openSession();
  const sessions = await Promise.all(Array.from({ length: 8 }, async () => client.session('transacted')));
  const message = await sessions[0]!.jms.createTextMessage('x'.repeat(5 * 2 ** 20));
  for (const session of sessions) await session.send('shared', message);
  for (const session of sessions) await session.jms.commit();
  for (let i = 0; i < 7; i++) await sessions[0]!.send('shared', message);
  t.match(await outcomeOfCall(sessions[0]!.jms.commit()), /limits\.transactionBytes/);
  t.equal(await depthAt(cluster, 'shared'), 8);
});

t.test('a transaction receives more messages than its prefetch, also after a rollback', async (t) => {
  await sendMany(await openSession(), 'many', 30, 1);
  for (const prefetch of [1, 3]) {
    const options = { ...atOnce, 'prefetchPolicy.queuePrefetch': prefetch };
    const session = await openSession('transacted', { options });
    const consumer = await session.consumer('many');
    for (const count of [1, 4, 2, 15]) {
      await session.jms.rollback();
      for (let i = 0; i < count; i++) await nextMessage(consumer);
    }
    await session.jms.commit();
    await session.client.close();
  }
  t.equal(await depthAt(cluster, 'many'), 0);
});

t.test('50 subscribers with DUPS_OK on one connection get large messages', async (t) => {
  const session = await openSession('dupsOk');
  const consumers = [];
  for (let i = 0; i < 50; i++) consumers.push(await session.consumer('topic://large'));
  await sendMany(await openSession(), 'topic://large', 4, 100_000);
  for (const consumer of consumers) for (let i = 0; i < 4; i++) await nextMessage(consumer);
  t.strictSame(session.client.heard, []);
  await session.client.close();
});

t.test('a slow subscriber gets a burst that exceeds its memory', async (t) => {
  const subscriber = await openSession('auto', { options: { 'prefetchPolicy.topicPrefetch': 2 } });
  const consumer = await subscriber.consumer('topic://burst');
  await sendMany(await openSession(), 'topic://burst', 24, 1_000_000);
  for (let i = 0; i < 24; i++) await nextMessage(consumer);
  t.strictSame(subscriber.client.heard, []);
  await subscriber.client.close();
});

t.test('the message behind dropped ones has the property gap', async (t) => {
  const options = { 'prefetchPolicy.topicPrefetch': 1, 'prefetchPolicy.maximumPendingMessageLimit': 1 };
  const subscriber = await openSession('auto', { options });
  const consumer = await subscriber.consumer('topic://newest');
  await sendMany(await openSession(), 'topic://newest', 5, 1);
  const gaps = [];
  for (let i = 0; i < 2; i++) gaps.push(await (await nextMessage(consumer)).getBooleanProperty('gap'));
  t.strictSame(gaps, [false, true]);
  await subscriber.client.close();
});

t.test('a slow subscriber hears that it has missed messages, and is subscribed again', async (t) => {
  const subscriber = await openSession('auto', { options: { 'prefetchPolicy.topicPrefetch': 2 } });
  const consumer = await subscriber.consumer('topic://fast');
  const publisher = await openSession();
  await sendMany(publisher, 'topic://fast', 24, 1_000_000);
  t.match(await until('the ExceptionListener', () => subscriber.client.heard[0] ?? null), {
    message: /does not keep up/,
  });
  await until('a later message', async () => {
    await publisher.send('topic://fast', 'later');
    return (await (await consumer.receiveNoWait())?.getText()) === 'later';
  });
  await subscriber.client.close();
});

t.test('the ExceptionListener hears of a refused asynchronous send', async (t) => {
  const session = await openSession();
  await session.send('small', 'fits');
  await session.send('small', 'does not fit', { isPersistent: false });
  const exception = await until('the ExceptionListener', () => session.client.heard[0] ?? null);
  t.match(exception, { name: 'ResourceAllocationException', message: /\/queue\/small/ });
});

t.test('the ExceptionListener hears of a refused login after a fail-over', async (t) => {
  const { line, uri: lineUri } = await openLineTo(node);
  t.teardown(async () => line.close());
  const client = await JmsClient.connect(java, failoverUriOf([lineUri]), { clientId: 'wanted' });
  line.cut();
  const take = async (): Promise<string> => outcomeOfCall(JmsClient.connect(java, uri, { clientId: 'wanted' }));
  await until('another connection to take the client id', async () => (await take()) === 'ok');
  line.heal();
  t.match(await until('the ExceptionListener', () => client.heard[0] ?? null), { name: 'InvalidClientIDException' });
});

t.test('a message that can never be accepted gets an exception, and is not repeated', async (t) => {
  const session = await openSession();
  const properties = { large: 'x'.repeat(200_000) };
  t.match(await outcomeOfCall(session.send('never', 'text', { properties })), /limits\.headerBytes/);
  t.match(await outcomeOfCall(session.send('never', 'x'.repeat(17 * 2 ** 20))), /limits\.bodyBytes/);
  await session.send('never', 'small');
  t.equal(await nextText(await session.consumer('never')), 'small');
});

t.test("the client's rollbacks do not count towards maxDeliveries", async (t) => {
  await (await openSession()).send('fragile.rollbacks', 'text');
  const session = await openSession('transacted', { options: atOnce });
  const counts = [];
  for (let i = 0; i < 5; i++) {
    const consumer = await session.consumer('fragile.rollbacks');
    counts.push((await describeMessage(java, await nextMessage(consumer))).headers['RedeliveryCounter']);
    await session.jms.rollback();
    await consumer.close();
  }
  t.strictSame(counts, ['0', '1', '2', '3', '4']);
});

t.test('a message that kills its JVM becomes a dead letter', async (t) => {
  const session = await openSession();
  await session.send('fragile.crashes', 'deadly');
  for (const version of ['5.19', '5.17'] as const) {
    const victim = new Java(version);
    t.teardown(async () => victim.kill());
    const worker = await (await JmsClient.connect(victim, uri)).session('client');
    t.equal(await nextText(await worker.consumer('fragile.crashes')), 'deadly');
    await victim.kill();
  }
  t.equal(await nextText(await session.consumer('ActiveMQ.DLQ')), 'deadly');
});
