/** JMS clients fail over between nodes of this version and of the last release. */
import t from 'tap';

import { ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { describeMessage, JmsClient, nextMessage } from './jms-client.ts';
import { depthAt, failoverUriOf, openLineTo, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { fillQueue, untilBuffered, Worker } from './worker.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';

t.setTimeout(0);
const released = { build: await buildReleased(newestRelease) };
const cluster = await startJmsCluster({ launch: (id) => (id === 'c' ? {} : released), age: null });
t.teardown(async () => cluster.stop(!t.passing()));
await cluster.connected();
const [old, , current] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
const java = startJava(t, '6');

t.test('a worker moves from an old node to a new one', async (t) => {
  const { line, uri } = await openLineTo(old);
  const session = await (await JmsClient.connect(java, failoverUriOf([uri, openWireUriOf(current)]))).session();
  const jobs = await fillQueue(session, 'jobs', 30);
  const consumer = await session.consumer('jobs');
  await untilBuffered(consumer, jobs.length);
  const worker = await Worker.listening(session, consumer);
  await worker.untilBegun(1);
  await line.close();
  await until('the fail-over', async () => session.client.isAt(openWireUriOf(current)));
  await worker.allow();
  await until('the queue to be empty', async () => (await depthAt(cluster, 'jobs')) === 0);
  t.strictSame(new Set((await worker.seen()).map((job) => job.replace('*', ''))), new Set(jobs));
  t.equal(await depthAt(cluster, 'ActiveMQ.DLQ'), 0);
});

t.test('a new node marks a dead letter that was seen, whichever version the master has', async (t) => {
  const options = { 'redeliveryPolicy.maximumRedeliveries': 0 };
  const session = await (await JmsClient.connect(java, openWireUriOf(current), { options })).session('transacted');
  await fillQueue(session, 'failing', 1);
  await nextMessage(await session.consumer('failing'));
  await session.jms.rollback();
  const reader = await session.client.session('client');
  for (const counter of ['0', '1']) {
    const consumer = await reader.consumer('ActiveMQ.DLQ');
    t.equal((await describeMessage(java, await nextMessage(consumer))).headers['RedeliveryCounter'], counter);
    await consumer.close();
  }
});

t.test('a responder without advisories gets a request at a new node, and replies at an old one', async (t) => {
  const requester = await ReceiptClient.accepted(current.stompPort);
  const options = { watchTopicAdvisories: false };
  const responder = await (await JmsClient.connect(java, openWireUriOf(current), { options })).session();
  const pooled = await (await JmsClient.connect(java, openWireUriOf(old), { options })).session();
  await requester.confirm('SEND', { destination: '/queue/requests', 'reply-to': '/temp-queue/replies' }, 'request');
  await pooled.send(await (await nextMessage(await responder.consumer('requests'))).getJMSReplyTo(), 'reply');
  const reply = await requester.raw.frameWhere('the reply', ({ command }) => command === 'MESSAGE');
  t.equal(reply.body.toString(), 'reply');
});
