import { nodeLimits } from '@lockstep/node';
import t from 'tap';

import { operator, passcode } from '../laws/run.ts';
import { SimulatedSite } from './simulated-site.ts';
import type { SiteClient } from './site.ts';

/** A slave of three simulated nodes, whose gauge the test sets. */
async function start() {
  const [site] = await SimulatedSite.start({ name: 'memory', nodes: 3 });
  const [master, slave] = [await site.master(), ((await site.master()) + 1) % 3];
  const { memory, file } = site.broker.member(slave);
  return {
    site,
    master,
    slave,
    memory,
    async connect(node = slave, ...headers: readonly string[]): Promise<SiteClient> {
      const client = await site.open(node);
      client.say(
        frame('CONNECT', 'accept-version:1.2', 'host:/', `login:${operator}`, `passcode:${passcode}`, ...headers),
      );
      await site.pass(50);
      return client;
    },
    /** Sends the frames, and returns the commands that have arrived a moment later. */
    async say(client: SiteClient, ...frames: readonly string[]): Promise<string> {
      const before = client.frames.length;
      client.say(frames.join(''));
      await site.pass(500);
      return client.frames
        .slice(before)
        .map(({ command }) => command)
        .join();
    },
    fill: (share: number) => memory.set({ totalBytes: share * nodeLimits(file.limits).memory.totalBytes }),
    alarms: async () => JSON.stringify(await site.ask(slave, 'GET /api/v1/alarms')),
  };
}

const frame = (command: string, ...headers: readonly string[]): string => `${[command, ...headers].join('\n')}\n\n\0`;
const send = (...headers: readonly string[]): string => frame('SEND', 'destination:/queue/q', 'receipt:r', ...headers);
const subscribe = (to: string): string => frame('SUBSCRIBE', 'id:0', `destination:${to}`, 'ack:client', 'receipt:r');
const ackOf = ({ frames }: SiteClient): string =>
  frame('ACK', `id:${frames.findLast(({ command }) => command === 'MESSAGE')!.headers['ack']}`, 'receipt:r');

t.test('the producers of a node wait for its memory, while workers, transactions and other nodes go on', async (t) => {
  const { site, master, connect, say, fill, alarms } = await start();
  const [producer, inTransaction] = [await connect(undefined, 'heart-beat:1000,0'), await connect()];
  await say(inTransaction, frame('BEGIN', 'transaction:t'));
  fill(0.75);
  t.equal(await say(producer, send()), '');
  t.equal(
    await say(inTransaction, send('transaction:t'), frame('COMMIT', 'transaction:t', 'receipt:r')),
    'RECEIPT,RECEIPT',
  );
  t.equal(await say(inTransaction, frame('BEGIN', 'transaction:t', 'receipt:r')), '');
  t.equal(await say(await connect(master), send()), 'RECEIPT');
  const worker = await connect();
  t.equal(await say(worker, subscribe('/queue/q')), 'RECEIPT,MESSAGE,MESSAGE');
  t.equal(
    await say(worker, frame('SEND', 'destination:/queue/results', 'receipt:r'), ackOf(worker)),
    'RECEIPT,RECEIPT',
  );
  fill(0.95);
  for (let second = 0; second < 20; second++) await say(producer, '\n').then(() => site.pass(500));
  t.match(
    await alarms(),
    /memory-low.*so producers wait, and .*; the largest users are messages and queues .*3 connections of user/,
  );
  t.match(JSON.stringify(await site.ask(master, 'GET /api/v1/explain?subject=/queue/q')), /producers-held/);
  fill(0.5);
  await site.pass(1000);
  t.match(producer.frames.at(-1), { command: 'RECEIPT', headers: { throttled: /short of memory/ } });
  await site.pass(70_000);
  t.notMatch(await alarms(), /memory-low/);
});

t.test('a node that is short of memory refuses new clients, but has places for workers', async (t) => {
  const { site, master, connect, say, fill, alarms } = await start();
  await say(await connect(master), send());
  fill(0.85);
  const getsDeliveries = ({ frames }: SiteClient): boolean => frames.at(-1)?.command === 'CONNECTED';
  const clients: SiteClient[] = [];
  while (clients.length < 66) clients.push(await connect());
  t.equal(clients.filter(getsDeliveries).length, 64);
  t.equal(await say(clients[0]!, subscribe('/topic/t')), 'ERROR');
  t.match(clients[0]!.frames.at(-1)!.headers['message'], /this node is short of memory/);
  await site.pass(10_000);
  t.equal(await say(await connect(), subscribe('/queue/q')), 'RECEIPT,MESSAGE');
  t.match(await alarms(), /memory has room for 64 connections/);
  t.match(await alarms(), /new connections and subscriptions are refused/);
  fill(0.5);
  t.ok(getsDeliveries(await connect()));
});

t.test('producers go on when their waiting has freed nothing, and the alarm says what it cannot explain', async (t) => {
  const { site, connect, say, fill, alarms } = await start();
  const producer = await connect();
  fill(0.75);
  t.equal(await say(producer, send()), '');
  await site.pass(5000);
  t.match(producer.frames.at(-1), { command: 'RECEIPT' });
  t.equal(await say(producer, send()), 'RECEIPT');
  await site.pass(10_000);
  t.match(await alarms(), /memory-low.*so it limits its output.*; \d+ MiB of \d+ MiB have no known user/);
});

t.test("memory in the kernel's sockets raises the alarm, and makes nobody wait", async (t) => {
  const { site, memory, connect, say, alarms } = await start();
  memory.highSocketBytes = 465 * 2 ** 20;
  await site.pass(10_000);
  t.match(await alarms(), /memory-low.*the kernel holds 465 MiB in the sockets/);
  t.equal(await say(await connect(), send()), 'RECEIPT');
  memory.highSocketBytes = 0;
  await site.pass(70_000);
  t.notMatch(await alarms(), /memory-low/);
});
