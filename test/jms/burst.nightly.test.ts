/** With default settings, slow subscribers of real libraries get a burst of 60 MB, beside frozen ones. */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import t from 'tap';

import { Chromium } from '../browser/chromium.ts';
import { PageServer } from '../browser/page-server.ts';
import { NumberedClient } from '../harness/numbered-client.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { JmsClient, nextMessage } from './jms-client.ts';
import { failoverUriOf, openWireUriOf, startJmsCluster } from './jms-cluster.ts';

const count = 60_000;
const python = `
import stomp, sys, threading, time
port, count = map(int, sys.argv[1:])
done = threading.Event()
class Listener(stomp.ConnectionListener):
    received = 0
    def on_receipt(self, frame): print('subscribed', flush=True)
    def on_disconnected(self): done.set()
    def on_message(self, frame):
        time.sleep(0.001)
        if int(frame.headers['n']) == self.received: self.received += 1
        if self.received == count: done.set()
listener = Listener()
connection = stomp.Connection12([('127.0.0.1', port)])
connection.set_listener('', listener)
connection.connect(wait=True)
connection.subscribe('/topic/burst', '1', receipt='1')
done.wait()
print(listener.received, flush=True)
`;

t.setTimeout(0);
const java = startJava(t, '6');
const cluster = await startJmsCluster({ nodes: 3 });
const [server, chromium] = [await PageServer.start(), await Chromium.start()];
t.teardown(async () => {
  server.stop();
  await chromium.stop();
  await cluster.stop(!t.passing());
});
const master = await cluster.settled();
const nodes = [master, cluster.nodes.find((node) => node !== master)!];

/** Each subscriber resolves with a function that returns how many messages it has got in order. */
type Subscriber = (node: ProcessNode) => Promise<() => Promise<number>>;

const subscribeWithJms: Subscriber = async (node) => {
  const client = await JmsClient.connect(java, failoverUriOf([openWireUriOf(node)]));
  const consumer = await (await client.session()).consumer('topic://burst');
  return async () => {
    let received = 0;
    while (received < count && (await (await nextMessage(consumer)).getStringProperty('n')) === `${received}`)
      received++;
    return received;
  };
};

const subscribeWithPython: Subscriber = async ({ stompPort }) => {
  const args = ['-c', python, `${stompPort}`, `${count}`];
  const program = spawn('/usr/bin/python3', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => void program.kill());
  const lines = createInterface({ input: program.stdout })[Symbol.asyncIterator]();
  await lines.next();
  return async () => Number((await lines.next()).value);
};

const subscribeWithBrowser: Subscriber = async ({ wsPort }) => {
  const page = await chromium.open(`http://127.0.0.1:${server.port}/`);
  await page.run('subscribeSlowly', `ws://127.0.0.1:${wsPort}/`, '/topic/burst', count);
  return async () => Number(await page.run('awaitBurst'));
};

function countFiles({ data }: ProcessNode): number {
  return existsSync(join(data, 'spool')) ? readdirSync(join(data, 'spool')).length : -1;
}

t.test('JMS, stomp.py and a browser get the whole burst, at the master and at a slave', async (t) => {
  const readers: (() => Promise<number>)[] = [];
  for (const node of nodes) {
    for (const subscribe of [subscribeWithJms, subscribeWithPython, subscribeWithBrowser])
      readers.push(await subscribe(node));
    const frozen = await NumberedClient.open(cluster, node, 'stream');
    await frozen.ask('SUBSCRIBE\nid:1\ndestination:/topic/burst');
    frozen.pause();
    t.teardown(() => void frozen.socket.destroy());
  }
  const reading = Promise.all(readers.map(async (read) => read()));
  const producer = await NumberedClient.open(cluster, master, 'stream');
  t.teardown(() => void producer.socket.destroy());
  await producer.produce('/topic/burst', count, 1000);
  t.same(
    await reading,
    Array.from(readers, () => count),
  );
  for (const node of nodes) {
    await cluster.logged(node, /does not keep up: it is disconnected/);
    await until('an empty spool', () => countFiles(node) === 0);
  }
});

t.test('all messages of a large JMS transaction arrive', async (t) => {
  const uri = failoverUriOf([openWireUriOf(nodes[1]!)]);
  const subscriber = await NumberedClient.open(cluster, master, 'stream');
  t.teardown(() => void subscriber.socket.destroy());
  await subscriber.ask('SUBSCRIBE\nid:1\ndestination:/topic/batch');
  const consumer = await (await (await JmsClient.connect(java, uri)).session()).consumer('topic://batch');
  const session = await (await JmsClient.connect(java, uri)).session('transacted');
  const [topic, message] = [await session.destination('topic://batch'), await session.jms.createTextMessage('x')];
  await message.setObjectProperty('n', 0);
  for (let i = 0; i < 2 * count; i++) await session.producer.send(topic, message, 2, 4, 0);
  await session.jms.commit();
  for (let i = 0; i < 2 * count; i++) await nextMessage(consumer);
  await until('all messages', () => subscriber.numbers.length === 2 * count || subscriber.isClosed);
  t.same([subscriber.numbers.length, subscriber.errors], [2 * count, []]);
});
