import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
// oxlint-disable-next-line import/no-nodejs-modules -- paces the load
import { setTimeout as pause } from 'node:timers/promises';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { ControlClients } from '../harness/control-clients.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { faults } from './malformed-frames.ts';
import { underModestLoad } from './modest-load.ts';

const megabyte = 1024 * 1024;
/** Maximum growth of a node's memory in one test. It includes uncollected garbage, but is far below what the clients announce. */
const growthMax = 400 * megabyte;

function residentBytes(node: ProcessNode): number {
  const status = readFileSync(`/proc/${node.process?.pid ?? 0}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024;
}

let inputCount = 0;

/** Runs `sendInput` beside well-behaved clients. No node may end, exceed `growthMax`, or change its role. */
async function testInput(
  t: Test,
  cluster: ProcessCluster,
  sendInput: (controlClients: ControlClients) => Promise<void>,
): Promise<void> {
  const master = await cluster.settled();
  const before = cluster.nodes.map((node) => ({ node, pid: node.process?.pid, bytes: residentBytes(node) }));
  const slave = cluster.nodes.find((node) => node !== master)!;
  const controlClients = await ControlClients.start(slave.stompPort, master.stompPort, `/queue/beside-${++inputCount}`);
  t.teardown(() => controlClients.drop());
  await controlClients.progress(50);
  await sendInput(controlClients);
  await controlClients.progress(50);
  await controlClients.stop();
  t.same(controlClients.problems, [], 'other clients are not disturbed');
  for (const { node, pid, bytes } of before) {
    t.equal(node.process?.pid, pid, `${node.id} is still running`);
    const grown = residentBytes(node) - bytes;
    t.ok(
      grown < growthMax,
      `the memory of ${node.id} grew by ${Math.round(grown / megabyte)} MiB, which is below the limit`,
    );
  }
  t.equal((await cluster.settled()).id, master.id, 'the master is still the master');
}

async function sendInvalidFrames(t: Test, port: number): Promise<void> {
  for (const { name, bytes, error, receipt, halfClose } of faults) {
    const client = await RawClient.connected(port);
    client.say(bytes);
    // Frames after the invalid one must have no effect.
    if (halfClose === true) client.socket.end();
    else client.say('SEND\ndestination:/queue/behind\nreceipt:behind\n\nbehind\0'.repeat(5));
    await client.end();
    const errors = client.frames.filter(({ command }) => command === 'ERROR');
    t.equal(errors.length, 1, `${name}: one ERROR`);
    t.match(errors[0]?.headers['message'], error, name);
    t.equal(client.frames.at(-1)?.command, 'ERROR', `${name}: the ERROR comes last`);
    t.equal(errors[0]?.headers['receipt-id'], receipt, `${name}: receipt-id`);
    t.notOk(client.frames.some(({ headers, command }) => command === 'RECEIPT' && headers['receipt-id'] === 'behind'));
    client.drop();
  }
  const reader = await RawClient.connected(port);
  for (const queue of ['behind', 'x'])
    reader.say(`SUBSCRIBE\nid:${queue}\ndestination:/queue/${queue}\nreceipt:${queue}\n\n\0`);
  await reader.receipt('x');
  t.equal(reader.count('MESSAGE'), 0, 'neither the invalid frames nor later ones took effect');
  reader.drop();
}

async function acknowledgeForeignMessage(t: Test, port: number): Promise<void> {
  const owner = await RawClient.connected(port);
  owner.say('SEND\ndestination:/queue/owned\n\nmine\0');
  owner.say('SUBSCRIBE\nid:0\ndestination:/queue/owned\nack:client-individual\n\n\0');
  const message = await owner.frame('MESSAGE');
  const thief = await RawClient.connected(port);
  thief.say(`ACK\nid:${message.headers['ack'] ?? ''}\nreceipt:r\n\n\0`);
  await thief.receipt('r');
  thief.say('ACK\nid:999999999999\nreceipt:s\n\n\0');
  await thief.end();
  t.match(thief.frames.at(-1)?.headers, { message: /never given/, 'receipt-id': 's' });
  thief.drop();
  owner.drop();
  const next = await RawClient.connected(port);
  next.say('SUBSCRIBE\nid:0\ndestination:/queue/owned\n\n\0');
  t.equal(
    String((await next.frame('MESSAGE')).body),
    'mine',
    'the message still belonged to its owner, and returned to the queue',
  );
  next.drop();
}

/** Opens many connections with incomplete bodies or CONNECT frames. */
async function announceBodies(port: number): Promise<void> {
  const clients: RawClient[] = [];
  while (clients.length < 300) {
    clients.push(...(await Promise.all(Array.from({ length: 20 }, async () => RawClient.connected(port)))));
  }
  for (const client of clients) client.say('SEND\ndestination:/queue/x\ncontent-length:16777216\n\nonly this');
  const silent = await Promise.all(Array.from({ length: 50 }, async () => RawClient.open(port)));
  for (const client of silent) client.say('CONNECT\naccept-version:1.2\nhost:');
  const fresh = await RawClient.connected(port);
  fresh.drop();
  for (const client of [...clients, ...silent]) client.drop();
}

async function resetConnections(port: number): Promise<void> {
  for (let round = 0; round < 20; round++) {
    const clients = await Promise.all(Array.from({ length: 50 }, async () => RawClient.open(port)));
    for (const [i, client] of clients.entries()) {
      if (i % 3 === 0) client.say('CONNECT\naccept-version:1.2\nhost:h\n\n\0SEND\ndestination:/queue/x\n\nhal');
      if (i % 3 === 1) client.say('CONN');
      if (i % 2 === 0) client.socket.resetAndDestroy();
      else client.drop();
    }
  }
}

/** Sends with receipts without reading them for a while. */
async function readReceiptsLate(t: Test, port: number, controlClients: ControlClients): Promise<void> {
  const client = await RawClient.connected(port);
  client.socket.pause();
  const count = 20_000;
  const pad = 'r'.repeat(5000);
  for (let i = 0; i < count; i++) client.say(`SEND\ndestination:/topic/nobody\nreceipt:${i}.${pad}\n\n\0`);
  await controlClients.progress(500);
  t.ok(client.socket.writableLength > 0, 'the broker stops reading from this client');
  client.socket.resume();
  await client.receipt(`${count - 1}.${pad}`);
  t.equal(client.count('RECEIPT'), count, 'every receipt arrives when the client reads again');
  client.drop();
}

async function subscribeWithoutReading(port: number): Promise<void> {
  const reader = await RawClient.connected(port);
  reader.say('SUBSCRIBE\nid:0\ndestination:/queue/heap\nack:client\nprefetch-count:60000\n\n\0');
  reader.say('SUBSCRIBE\nid:1\ndestination:/topic/heap\nprefetch-count:60000\nreceipt:on\n\n\0');
  await reader.receipt('on');
  reader.socket.pause();
  const sender = await RawClient.connected(port);
  const body = 'x'.repeat(100_000);
  for (let i = 0; i < 400; i++) {
    await sender.pour(`SEND\ndestination:/queue/heap\n\n${body}\0SEND\ndestination:/topic/heap\n\n${body}\0`);
  }
  sender.say('SEND\ndestination:/queue/heap\nreceipt:last\n\nlast\0');
  await sender.receipt('last');
  sender.drop();
  reader.drop();
  // Another consumer receives all messages.
  const next = await RawClient.connected(port);
  next.say('SUBSCRIBE\nid:0\ndestination:/queue/heap\n\n\0');
  await until('all messages', () => next.count('MESSAGE') === 401);
  next.say('DISCONNECT\nreceipt:bye\n\n\0');
  await next.receipt('bye');
  next.drop();
}

/** Sends frames byte by byte. */
async function sendSingleBytes(t: Test, port: number): Promise<void> {
  const client = await RawClient.open(port);
  client.socket.setNoDelay(true);
  for (const byte of Buffer.from(
    'CONNECT\r\naccept-version:1.2\r\nhost:h\r\n\r\n\0\n\nSEND\ndestination:/queue/drip\nreceipt:r\n\nä€😀\0',
  )) {
    await client.pour(Uint8Array.of(byte));
    await new Promise((resolve) => setImmediate(resolve));
  }
  await client.receipt('r');
  client.say('SUBSCRIBE\nid:0\ndestination:/queue/drip\n\n\0');
  t.equal((await client.frame('MESSAGE')).body.toString(), 'ä€😀');
  client.drop();
}

async function endInputEarly(t: Test, port: number): Promise<void> {
  const client = await RawClient.connected(port);
  client.say('SEND\ndestination:/queue/half\nreceipt:r\n\nhalf\0');
  client.socket.end();
  await client.end();
  t.same(
    client.frames.map(({ command }) => command),
    ['CONNECTED', 'RECEIPT'],
    'the request before the end of the input is answered',
  );
  client.drop();
}

async function skipConnect(t: Test, port: number): Promise<void> {
  const silent = await RawClient.open(port);
  const early = await RawClient.open(port);
  early.say('SEND\ndestination:/queue/x\nreceipt:r\n\n\0');
  await early.end();
  t.match(early.frames, [{ command: 'ERROR', headers: { message: /not connected/, 'receipt-id': 'r' } }]);
  await silent.end();
  t.match(silent.frames, [{ command: 'ERROR', headers: { message: /No CONNECT/ } }]);
  early.drop();
  silent.drop();
}

/** Sends random bytes to the peer and admin ports. */
async function sendRandomBytes(t: Test, cluster: ProcessCluster): Promise<void> {
  for (const node of cluster.nodes) {
    for (const port of [node.peerPort, node.adminPort]) {
      const noises = [
        Buffer.concat([Buffer.from([255, 255, 255, 255]), randomBytes(100_000)]),
        Buffer.concat([Buffer.from([0, 0, 1, 0]), randomBytes(1_000_000)]),
        Buffer.concat([Buffer.from([0, 0, 0, 0, 0, 0, 0, 0]), randomBytes(1000)]),
        Buffer.from('CONNECT\naccept-version:1.2\nhost:h\n\n\0'),
        Buffer.from(`GET /${'x'.repeat(1_000_000)} HTTP/1.1\r\n\r\n`),
        randomBytes(3_000_000),
      ];
      for (const noise of noises) {
        const client = await RawClient.open(port);
        await client.pour(noise);
        client.drop();
      }
      // Announces the largest possible message on a hundred connections, and sends none.
      const announcing = await Promise.all(Array.from({ length: 100 }, async () => RawClient.open(port)));
      for (const client of announcing) client.say(Uint8Array.of(0, 255, 255, 255, 1));
      for (const client of announcing) client.drop();
    }
    t.ok(await cluster.status(node), `${node.id} answers`);
  }
}

interface Input {
  readonly name: string;
  readonly send: (t: Test, port: number, controlClients: ControlClients) => Promise<void>;
  /**
   * The only node that gets this input in a short run: the master for floods of connections, and a slave for input that
   * it passes on to the master. Default: both.
   */
  readonly shortRunAt?: 'master' | 'slave';
}

const inputs: readonly Input[] = [
  { name: 'each invalid frame causes one ERROR that names the problem, then a close', send: sendInvalidFrames },
  { name: "an ACK of another session's message has no effect", send: acknowledgeForeignMessage },
  { name: 'announced bodies use no memory', send: async (_, port) => announceBodies(port), shortRunAt: 'master' },
  {
    name: 'connections can be opened and reset quickly',
    send: async (_, port) => resetConnections(port),
    shortRunAt: 'master',
  },
  { name: 'a client that does not read its receipts is no longer read', send: readReceiptsLate, shortRunAt: 'slave' },
  {
    name: 'messages for a client that does not read go to the next consumer',
    send: async (_, port) => subscribeWithoutReading(port),
    shortRunAt: 'slave',
  },
  { name: 'frames can arrive one byte at a time', send: sendSingleBytes },
  { name: 'requests before the end of the input are answered', send: endInputEarly },
  { name: 'a client without CONNECT is disconnected with an ERROR', send: skipConnect, shortRunAt: 'master' },
];

t.test('invalid input affects only its own connection', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  for (const where of ['master', 'slave'] as const) {
    await t.test(`invalid input to the ${where} affects only its own connection`, async (t) => {
      const master = await cluster.settled();
      const node = where === 'master' ? master : cluster.nodes.find((one) => one !== master)!;
      const port = node.stompPort;
      for (const { name, send, shortRunAt = where } of inputs) {
        if (isShortRun && shortRunAt !== where) continue;
        await t.test(name, async (t) => testInput(t, cluster, async (controlClients) => send(t, port, controlClients)));
      }
    });
  }
  await t.test('random bytes on the peer and admin ports have no effect', async (t) => {
    await testInput(t, cluster, async () => sendRandomBytes(t, cluster));
  });
});

t.test('invalid input during fail-overs loses no messages of other clients', async (t) => {
  await underModestLoad(t, async ({ cluster, progress, kill }) => {
    let over = false;
    const invalidInput = (async () => {
      for (let i = 0; !over; i++) {
        await pause(20);
        const node = cluster.nodes[i % cluster.nodes.length]!;
        const client = await RawClient.open(node.stompPort).catch(() => null);
        if (client === null) continue;
        client.say('CONNECT\naccept-version:1.2\nhost:h\n\n\0');
        await client.pour(faults[i % faults.length]!.bytes);
        client.drop();
      }
    })();
    try {
      for (let round = 0; round < (isShortRun ? 1 : 2); round++) {
        const master = await cluster.settled();
        await kill(master);
        await progress(200);
        cluster.revive(master);
      }
    } finally {
      over = true;
      await invalidInput;
    }
  });
});
