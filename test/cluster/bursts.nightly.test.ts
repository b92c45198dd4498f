import { connect } from 'node:net';
import type { Socket } from 'node:net';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const subscribers = 1000;
const messages = 200;
const patienceMs = 300_000;
/** A longer turn would cause an election with this timeout. The cluster has a longer one, which a busy machine does not reach. */
const turnMsMax = 1000;

/** Keeps only the received bodies, because there are many frames. */
interface Subscriber {
  readonly socket: Socket;
  readonly bodies: number[];
}

/** Null: the broker did not accept the client. A busy machine may need several attempts. */
async function trySubscribe(port: number, name: string): Promise<Subscriber | null> {
  const socket = connect({ host: '127.0.0.1', port });
  const bodies: number[] = [];
  let isReady = false;
  let rest = '';
  socket.setEncoding('latin1').on('data', (chunk) => {
    const frames = (rest + String(chunk)).split('\0');
    rest = frames.pop()!;
    for (const frame of frames) {
      if (frame.includes('RECEIPT')) isReady = true;
      else if (frame.includes('MESSAGE')) bodies.push(Number(frame.slice(frame.indexOf('\n\n', 1) + 2)));
    }
  });
  socket.on('error', () => {});
  const closed = new Promise<null>((resolve) => socket.on('close', () => resolve(null)));
  socket.write(`CONNECT\naccept-version:1.2\nhost:h\nclient-id:${name}\n\n\0`);
  socket.write('SUBSCRIBE\nid:0\nreceipt:r\ndestination:/topic/t\nactivemq.subscriptionName:s\nack:auto\n\n\0');
  const ready = until(`the subscription of ${name}`, () => isReady || socket.destroyed, patienceMs);
  await Promise.race([ready, closed]);
  return isReady ? { socket, bodies } : null;
}

async function subscribe(port: number, name: string): Promise<Subscriber> {
  return until(`a subscription for ${name}`, async () => trySubscribe(port, name), patienceMs);
}

t.test('a burst to 1,000 durable subscribers and their simultaneous disconnect cause no election', async (t) => {
  const launch = { nodeOptions: ['--import', new URL('../harness/long-turns.ts', import.meta.url).href] };
  const cluster = await ProcessCluster.start({ config: 'limits: { sendWait: 5m }', launch });
  t.teardown(() => cluster.stop());
  const master = await cluster.settled();
  const termOf = async (node: ProcessNode): Promise<number> =>
    (await until('the status of the node', async () => cluster.status(node))).term;
  const all: Subscriber[] = [];
  while (all.length < subscribers) {
    const names = Array.from({ length: 50 }, (_, i) => `c${all.length + i}`);
    all.push(...(await Promise.all(names.map(async (name) => subscribe(master.stompPort, name)))));
  }
  const term = await termOf(master);
  const logged = cluster.log(master).length;
  const producer = await RawClient.connected(master.stompPort);
  const send = (i: number): string => `SEND\ndestination:/topic/t\npersistent:true\nreceipt:${i}\n\n${i}\0`;
  const sent = Array.from({ length: messages }, (_, i) => i);
  await producer.pour(sent.map(send).join(''));
  await until('all messages', () => all.every(({ bodies }) => bodies.length >= messages), patienceMs);
  t.ok(
    all.every(({ bodies }) => bodies.join() === sent.join()),
    'each subscriber has all messages, once and in order',
  );
  t.equal(await termOf(master), term, 'the burst causes no election');
  for (const { socket } of all) socket.destroy();
  await until('the broker to notice the disconnects', async () => (await cluster.status(master))?.connections === 1);
  t.equal(await termOf(master), term, 'the disconnects cause no election');
  producer.drop();
  await cluster.kill(master, 'SIGTERM');
  await cluster.logged(master, /"msg":"stopped"/);
  const turns =
    cluster
      .log(master)
      .slice(logged)
      .match(/(?<=a turn took )\d+/g) ?? [];
  t.ok(
    turns.every((ms) => Number(ms) < turnMsMax),
    `the master's longest turns, in ms of CPU time: ${turns.join(', ')}`,
  );
});
