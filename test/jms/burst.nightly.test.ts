/** With default settings, slow subscribers of real libraries get a burst of 60 MB, beside frozen ones. */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Chromium } from '../browser/chromium.ts';
import { PageServer } from '../browser/page-server.ts';
import { NumberedClient } from '../harness/numbered-client.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { javaOptionsFor } from './java.ts';
import { openWireUriOf, startJmsCluster } from './jms-cluster.ts';

const count = isShortRun ? 3000 : 60_000;
const batchCount = 120_000;
const python = `
import stomp, sys, threading, time
port, count = map(int, sys.argv[1:])
done = threading.Event()
class Listener(stomp.ConnectionListener):
    received = 0
    def on_receipt(self, frame): print('subscribed', flush=True)
    def on_disconnected(self): done.set()
    def on_message(self, frame):
        time.sleep(60 / count)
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

/** Resolves with the program's first line. Its second line is a number. */
async function start(command: string, args: readonly string[]): ReturnType<Subscriber> {
  const program = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => void program.kill());
  const lines = createInterface({ input: program.stdout })[Symbol.asyncIterator]();
  await lines.next();
  return async () => Number((await lines.next()).value);
}

function startJms(node: ProcessNode, ...args: readonly (string | number)[]): ReturnType<Subscriber> {
  const source = join(import.meta.dirname, 'Burst.java');
  return start('java', [...javaOptionsFor('6'), source, openWireUriOf(node), ...args.map(String)]);
}

const subscribeWithJms: Subscriber = (node) => startJms(node, 'burst', count, 60_000 / count);

const subscribeWithPython: Subscriber = ({ stompPort }) =>
  start('/usr/bin/python3', ['-c', python, `${stompPort}`, `${count}`]);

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
  const frozenOnes: NumberedClient[] = [];
  for (const node of nodes) {
    for (const subscribe of [subscribeWithJms, subscribeWithPython, subscribeWithBrowser])
      readers.push(await subscribe(node));
    const frozen = await NumberedClient.open(cluster, node, 'stream');
    await frozen.ask('SUBSCRIBE\nid:1\ndestination:/topic/burst');
    frozen.pause();
    frozenOnes.push(frozen);
  }
  const reading = Promise.all(readers.map(async (read) => read()));
  const producer = await NumberedClient.open(cluster, master, 'stream');
  t.teardown(() => void producer.socket.destroy());
  await producer.produce('/topic/burst', count, 60_000_000 / count);
  t.same(
    await reading,
    Array.from(readers, () => count),
  );
  for (const { socket } of frozenOnes) socket.destroy();
  for (const node of nodes) await until('an empty spool', () => countFiles(node) === 0);
});

t.test('all messages of a large JMS transaction arrive', async (t) => {
  // The COMMIT blocks its node for a while, which on a busy machine would cost a cluster its connections.
  const limits = { transactionFrames: 2 * batchCount, transactionBytes: '128MiB', sendWait: '10m' };
  const single = await startJmsCluster({ nodes: 1, config: JSON.stringify({ limits }) });
  t.teardown(async () => single.stop(!t.passing()));
  const node = await single.master();
  const subscriber = await NumberedClient.open(single, node, 'stream');
  t.teardown(() => void subscriber.socket.destroy());
  await subscriber.ask('SUBSCRIBE\nid:1\ndestination:/topic/batch');
  const read = await startJms(node, 'batch', batchCount, 0);
  await startJms(node, 'batch', batchCount, 'send');
  t.equal(await read(), batchCount);
  await until('all messages', () => subscriber.numbers.length === batchCount || subscriber.isClosed);
  t.same([subscriber.numbers.length, subscriber.errors], [batchCount, []]);
});

t.test('a JMS subscriber may hold more messages than the memory of its node', async (t) => {
  const single = await startJmsCluster({ nodes: 1, config: JSON.stringify({ limits: { processBytes: '256MiB' } }) });
  t.teardown(async () => single.stop(!t.passing()));
  const node = await single.master();
  const read = await startJms(node, 'large', 5000, 5);
  const producer = await NumberedClient.open(single, node, 'stream');
  t.teardown(() => void producer.socket.destroy());
  await producer.produce('/topic/large', 5000, 50_000);
  t.equal(await read(), 5000);
});
