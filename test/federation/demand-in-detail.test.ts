/** What a hub sends to its branches, and keeps for them: patterns, virtual topics, limits and absent brokers. */
import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

const billing = { match: '/queue/billing', topics: ['/topic/VirtualTopic.orders'] };
const limits = { messageBytes: '4KiB', bytesPerSecond: '200KiB' };
const network = await Network.start([
  { name: 'hub', settings: { destinations: [billing] } },
  { name: 'lyon', links: [{ to: 'hub', exclude: ['/topic/VirtualTopic.private'], ...limits }] },
  { name: 'nice' },
]);
t.teardown(async () => network.stop(!t.passing()));

let receipts = 0;

/** Sends the frame, and waits for its receipt. */
async function ask(client: RawClient, head: string, body = ''): Promise<void> {
  const id = String(++receipts);
  client.say(`${head}\nreceipt:${id}\n\n${body}\0`);
  await client.receipt(id);
}

async function subscribe(broker: string, destination: string, more = ''): Promise<RawClient> {
  const client = await RawClient.connected(network.port(broker));
  await ask(client, `SUBSCRIBE\nid:1\ndestination:${destination}${more}`);
  return client;
}

async function send(broker: string, destination: string, bodies: readonly string[], more = ''): Promise<void> {
  const client = await RawClient.connected(network.port(broker));
  const head = `SEND\ndestination:${destination}${more}`;
  for (const body of bodies.slice(0, -1)) client.say(`${head}\n\n${body}\0`);
  await ask(client, head, bodies.at(-1));
  client.drop();
}

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));
const bodiesOf = ({ frames }: RawClient): string[] =>
  frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body.toString()] : []));

/** A message that crosses the link from the hub to that broker, after all that both have announced and sent so far. */
async function cross(broker: string): Promise<void> {
  const queue = `/queue/marker.${++receipts}`;
  const client = await subscribe(broker, queue);
  await send('hub', queue, ['marker']);
  await client.frame('MESSAGE');
  client.drop();
}

async function command(broker: string, ...args: readonly string[]): Promise<string> {
  const [node] = network.broker(broker).nodes;
  const { code, stdout, stderr } = await lockstep(...args, '--admin', `http://127.0.0.1:${node!.adminPort}`);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

t.test('a worker with a pattern gets its jobs, and leaves those of others and of a paused queue', async (t) => {
  await command('lyon', 'pause', '/queue/jobs.paused');
  const worker = await subscribe('lyon', '/queue/jobs.>', "\nselector:site = 'lyon'");
  await send('hub', '/queue/jobs.paused', numbered(150), '\nsite:lyon');
  await send('hub', '/queue/jobs.a', numbered(150), '\nsite:nice');
  await send('hub', '/queue/jobs.b', numbered(150), '\nsite:lyon');
  await until('the jobs of the worker', () => worker.count('MESSAGE') === 150);
  t.same([await network.depth('hub', '/queue/jobs.a'), await network.depth('hub', '/queue/jobs.paused')], [150, 150]);
  await command('lyon', 'resume', '/queue/jobs.paused');
  await until('the jobs of the resumed queue', () => worker.count('MESSAGE') === 300);
});

t.test('a pattern gets the messages of a virtual topic once, and none of an excluded one', async (t) => {
  for (const broker of ['hub', 'lyon'])
    for (const name of ['x', 'private'])
      await ask(await subscribe(broker, `/queue/Consumer.a.VirtualTopic.${name}`), 'DISCONNECT');
  const worker = await subscribe('lyon', '/queue/Consumer.a.>');
  await cross('lyon');
  await send('hub', '/topic/VirtualTopic.private', ['private']);
  await send('hub', '/topic/VirtualTopic.x', numbered(20));
  await until('the messages', () => worker.count('MESSAGE') >= 20);
  await cross('lyon');
  t.same(bodiesOf(worker), numbered(20));
});

t.test('workers at two brokers share the queue in which one of them collects a virtual topic', async (t) => {
  const holds = '\nack:client-individual\nprefetch-count:10';
  const workers = [await subscribe('hub', billing.match, holds), await subscribe('lyon', billing.match, holds)];
  await cross('lyon');
  await send('lyon', billing.topics[0]!, numbered(20));
  await until('the messages', () => workers.every((one) => one.count('MESSAGE') === 10));
  t.same(workers.flatMap(bodiesOf).toSorted(), numbered(20).toSorted());
});

t.test('the limits of a duplex link hold for the broker that has accepted it', async (t) => {
  const worker = await subscribe('lyon', '/queue/limited');
  const beganMs = performance.now();
  await send('hub', '/queue/limited', ['x'.repeat(5000), ...numbered(200).map((one) => one.padEnd(3072))]);
  await until('the small messages', () => worker.count('MESSAGE') >= 200);
  t.ok(performance.now() - beganMs > 1900, 'the first 200 KiB leave at once, and the other 400 take two seconds');
  t.same([worker.count('MESSAGE'), bodiesOf(worker)[0]!.length], [200, 3072]);
  t.match(await command('hub', 'explain', '/queue/limited'), /none above 4.* raise `messageBytes`/s);
});

t.test('a durable subscription gets the messages of a branch that has joined in its absence', async (t) => {
  const durable = '\ndurable:true\nauto-delete:false';
  await subscribe('lyon', '/topic/news', durable);
  await cross('lyon');
  const [hub, lyon] = [network.broker('hub'), network.broker('lyon')];
  for (const broker of [lyon, hub]) await broker.kill(broker.nodes[0]!, 'SIGKILL');
  hub.revive(hub.nodes[0]!);
  await network.relink('nice', ['hub']);
  await until('nice to know of lyon', async () => (await command('nice', 'links')).includes('lyon'));
  await send('nice', '/topic/news', numbered(20));
  lyon.revive(lyon.nodes[0]!);
  const reader = await subscribe('lyon', '/topic/news', durable);
  await until('the messages', () => reader.count('MESSAGE') >= 20);
  t.same(bodiesOf(reader), numbered(20));
});
