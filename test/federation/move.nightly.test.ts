/** Moves thousands of messages between Lockstep and another product, with full queues and a SIGKILL on both sides. */
import { connect } from '@lockstep/client';
import type { StompClient } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { startActiveMq, startRabbitMq } from '../compatibility/index.ts';
import type { RestartableServer } from '../compatibility/index.ts';
import { until } from '../harness/until.ts';
import { LinkedLockstep } from './bridged-network.ts';

const prefetch = 100;
/** Sizes by the number of the message. Those above 16 MiB are too large for Lockstep, which has its default limits. */
const largeSizes = new Map(
  isShortRun
    ? [
        [500, 17e6],
        [1200, 15e6],
      ]
    : [
        [10, 1e6],
        [500, 20e6],
        [900, 5e6],
        [2000, 15e6],
        [3000, 17e6],
      ],
);
const tooLarge = isShortRun ? [500] : [500, 3000];
const freeCount = isShortRun ? 2000 : 4000;
const plan = [
  { queue: '/queue/in.free', count: freeCount },
  { queue: '/queue/in.full', count: isShortRun ? 500 : 1000 },
  { queue: '/queue/out.free', count: isShortRun ? 1500 : 4700 },
  { queue: '/queue/out.full', count: 300 },
];

function bodyOf(queue: string, number: number): Buffer {
  const size = (queue.endsWith('.free') ? largeSizes.get(number) : undefined) ?? 1000;
  return Buffer.alloc(queue.includes('/out.') ? Math.min(size, 16e6) : size, `${number} `);
}

async function fill(client: StompClient, queue: string, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, number) => {
    return { body: bodyOf(queue, number), headers: { number: String(number), persistent: 'true' } };
  });
  await client.sendAll(queue, messages);
}

/** Consumes until that many different messages have arrived whole. Resolves with the copies of each number. */
async function consume(client: StompClient, address: string, count: number): Promise<ReadonlyMap<number, number>> {
  const copies = new Map<number, number>();
  for await (const message of await client.subscribe(address)) {
    const number = Number(message.headers.get('number'));
    if (!bodyOf(address, number).equals(message.body)) throw new Error(`message ${number} of ${address} has changed`);
    copies.set(number, (copies.get(number) ?? 0) + 1);
    void message.ack().catch(() => {});
    if (copies.size === count) break;
  }
  return copies;
}

async function testMove(t: Test, remote: RestartableServer, prefix: string): Promise<void> {
  t.teardown(remote.stop);
  const open = async (port: number): Promise<StompClient> => {
    const { host, login, passcode } = remote;
    return connect(`tcp://127.0.0.1:${port}`, { host, login, passcode, connectTimeoutMs: 60_000, heartBeatMs: 0 });
  };
  const link = {
    drain: ['/queue/in.free', '/queue/in.full'],
    static: ['/queue/out.free', '/queue/out.full'],
    prefetch,
  };
  const destinations = [{ match: '/queue/in.full', maxMessages: 200, whenFull: 'wait' }];
  const local = await LinkedLockstep.start(t, remote, link, { destinations });
  const { network } = local;
  await local.run('pause', 'remote');
  const senders = { in: await open(remote.port), out: await open(network.port('local')) };
  for (const { queue, count } of plan) {
    if (queue.includes('/in.')) await fill(senders.in, prefix + queue, count);
    else await fill(senders.out, queue, count);
  }
  await Promise.all([senders.in.close(), senders.out.close()]);

  await local.run('resume', 'remote');
  const drained = async (): Promise<number> => network.depth('local', '/queue/in.free');
  await until('the first messages', async () => (await drained()) > 300);
  await remote.restart();
  const before = await drained();
  await until('further messages', async () => (await drained()) >= Math.min(before + 300, freeCount - tooLarge.length));
  const cluster = network.broker('local');
  await cluster.kill(cluster.nodes[0]!);
  cluster.revive(cluster.nodes[0]!);
  await local.alarm('/queue/in.free', isShortRun ? /too large/ : /2 messages are too large/);
  await local.alarm('/queue/in.full', /maxMessages/);
  await local.alarm('/queue/out.full', /refuses|does not confirm/);

  const [here, there] = [await open(network.port('local')), await open(remote.port)];
  const results = await Promise.all(
    plan.map(async ({ queue, count }) => {
      const moving = queue === '/queue/in.free' ? count - tooLarge.length : count;
      return queue.includes('/in.') ? consume(here, queue, moving) : consume(there, prefix + queue, moving);
    }),
  );
  for (const [i, copies] of results.entries()) {
    const repeated = [...copies.values()].filter((count) => count > 1);
    t.comment(`${plan[i]!.queue}: ${repeated.length} repeated, at most ${Math.max(1, ...repeated)} copies`);
    t.ok(repeated.length <= 3 * prefetch, 'only messages in transfer arrive again: at each SIGKILL and the full queue');
    t.ok(Math.max(1, ...repeated) <= 3, 'none arrives again more often than a broker has failed');
  }
  await local.run('pause', 'remote');
  const left = await consume(there, `${prefix}/queue/in.free`, tooLarge.length);
  t.same(
    [...left.keys()].toSorted((a, b) => a - b),
    tooLarge,
    'the messages that are too large have stayed',
  );
  await Promise.all([here.close(), there.close()]);
}

t.test('a move from and to RabbitMQ 4 loses nothing', async (t) => {
  const settings = 'stomp.max_frame_size = 25000000\nmax_message_size = 25000000';
  const quorum = { 'x-queue-type': 'quorum' };
  const full = { 'x-max-length': 100, 'x-overflow': 'reject-publish' };
  const queues = { 'in.free': quorum, 'in.full': quorum, 'out.free': {}, 'out.full': full };
  await testMove(t, await startRabbitMq(null, { version: 4, settings, queues }), '/amq');
});

t.test('a move from and to ActiveMQ loses nothing', async (t) => {
  const inMemory = '<pendingQueuePolicy><vmQueueCursor/></pendingQueuePolicy>';
  const policies = `<policyEntry queue="out.full" memoryLimit="200kb">${inMemory}</policyEntry>`;
  await testMove(t, await startActiveMq({ advisories: true, syncs: true, policies }), '');
});
