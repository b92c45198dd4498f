/** Tests links to RabbitMQ 3.10 and 4.2 where one of the two brokers can't take a message. */
import { isShortRun } from '@lockstep/testkit';
import { connect } from 'amqplib';
import t from 'tap';
import type { Test } from 'tap';

import { startRabbitMq } from '../compatibility/index.ts';
import type { RabbitMq } from '../compatibility/index.ts';
import { freePorts } from '../harness/free-ports.ts';
import { until } from '../harness/until.ts';
import { Collector } from './bridged-broker.ts';
import { LinkedLockstep, numbered, sendBodies } from './bridged-network.ts';
import { client } from './links-with.ts';

const fragile = { 'x-queue-type': 'quorum', 'x-delivery-limit': 2 };
const queues = {
  large: fragile,
  full: fragile,
  rejecting: { 'x-max-length': 3, 'x-overflow': 'reject-publish' },
  routed: {},
  'amq-reply/1': {},
};
const here = {
  limits: { bodyBytes: '6MiB' },
  destinations: [{ match: '/queue/full', maxMessages: 10, whenFull: 'reject' }],
};
const drain = ['full', 'routed', 'requests', 'brief', 'in/coming', 'forbidden.in', 'blocked.in'];
const statics = [
  'rejecting',
  'frames',
  'odd',
  'plain',
  'out/going',
  'declaring',
  'locked',
  'forbidden.out',
  'blocked.out',
];

/** Resolves with the bodies when that many messages have arrived. */
async function bodiesOf(collector: Collector, count: number): Promise<readonly string[]> {
  await until(`${count} messages`, () => collector.messages.length >= count);
  return collector.bodies;
}

/** All obstacles arise at once, because each alarm takes its time, and none may disturb another destination. */
async function testObstacles(t: Test, remote: RabbitMq, local: LinkedLockstep): Promise<void> {
  const there = async (queue: string): Promise<Collector> => Collector.of(await client(t, remote), queue);
  const [sender, remoteSender] = [await local.client(), await client(t, remote)];
  const plain = await there('/queue/plain');
  await sendBodies(remoteSender, '/amq/queue/full', numbered(200));
  await sendBodies(sender, '/queue/rejecting', numbered(8));
  await sendBodies(sender, '/queue/frames', ['before', 'x'.repeat(5 * 1024 * 1024), 'after']);
  await sendBodies(sender, '/queue/odd', ['odd'], 'timestamp:yesterday\n');
  await sendBodies(sender, '/queue/odd', ['even']);
  await sendBodies(sender, '/queue/forbidden.out', ['1']);
  await sendBodies(sender, '/queue/plain', numbered(300));

  t.match(await local.alarm('/queue/full', /maxMessages/), { code: 'link-cannot-fetch', remedy: /consumers here/ });
  t.match(await local.alarm('/queue/forbidden.in', /access.refused/i), { remedy: /permissions/ });
  t.match(await local.alarm('/queue/rejecting', /refuses/), { code: 'link-refused', remedy: /reject-publish/ });
  t.match(await local.alarm('/queue/forbidden.out', /access.refused/i), { code: 'link-refused' });
  t.match(await local.alarm('/queue/frames', /some messages .* 524\d{4} bytes/), { remedy: /max_frame_size/ });
  await local.alarm('/queue/odd', /some messages/);
  // During each new attempt, the messages are on their way.
  await until('explain names the refusal', async () =>
    (await local.run('explain', '/queue/rejecting')).includes('reject-publish'),
  );

  t.same(await bodiesOf(await there('/queue/frames'), 2), ['before', 'after']);
  t.same(await bodiesOf(await there('/queue/odd'), 1), ['even']);
  for (const queue of ['frames', 'odd', 'forbidden.out']) await local.untilDepth(`/queue/${queue}`, 1);
  const full = await Collector.of(await local.client(), '/queue/full');
  t.same(
    await bodiesOf(full, 200),
    numbered(200),
    'a full queue loses none to the delivery limit, and keeps its order',
  );
  const rejecting = await there('/amq/queue/rejecting');
  await until('the rejected messages', () => new Set(rejecting.bodies).size === 8);
  t.same(await bodiesOf(plain, 300), numbered(300), 'another queue gets each message once');
  t.match(await local.network.links('local'), [{ state: 'open', lastError: null }]);
}

async function testHeaders(t: Test, remote: RabbitMq, local: LinkedLockstep): Promise<void> {
  const [sender, remoteSender] = [await local.client(), await client(t, remote)];
  const collect = async (queue: string): Promise<Collector> => Collector.of(await local.client(), queue);
  const there = async (queue: string): Promise<Collector> => Collector.of(await client(t, remote), queue);

  await sendBodies(remoteSender, '/topic/order.created', ['routed'], 'ttl:1\n');
  t.same(await bodiesOf(await collect('/queue/routed'), 1), ['routed'], 'a message that an exchange has routed');

  await sendBodies(remoteSender, '/queue/in%2Fcoming', ['in'], 'reply-to:/queue/out%2Fgoing\n');
  const incoming = await collect('/queue/in/coming');
  await bodiesOf(incoming, 1);
  t.equal(incoming.messages[0]!.headers['reply-to'], '/queue/out/going');
  await sendBodies(sender, '/queue/out/going', ['out'], 'reply-to:/queue/in/coming\n');
  const outgoing = await there('/queue/out%2Fgoing');
  await bodiesOf(outgoing, 1);
  t.equal(outgoing.messages[0]!.headers['reply-to'], '/queue/in%2Fcoming');

  const requests = await collect('/queue/requests');
  for (const replyTo of ['declaring', '/reply-queue/amq-reply/1', '/temp-queue/a'])
    await sendBodies(remoteSender, '/queue/requests', ['?'], `reply-to:${replyTo}\n`);
  await bodiesOf(requests, 3);
  const [listed = '', unlisted = '', temporary = ''] = requests.messages.map(({ headers }) => headers['reply-to']);
  await sendBodies(sender, listed, ['listed'], 'x-expires:1\nx-message-ttl:0\nexpiration:0\n');
  await sendBodies(sender, unlisted, ['unlisted']);
  await sendBodies(sender, temporary, ['temporary']);
  await local.untilDepth('/queue/declaring', 0);
  t.same(await bodiesOf(await there('/queue/declaring'), 1), ['listed'], 'no header declares the queue');
  t.same(await bodiesOf(await there('/amq/queue/amq-reply%2F1'), 1), ['unlisted']);
  t.equal((await remoteSender.frame('MESSAGE')).body.toString(), 'temporary');

  const owner = await client(t, remote);
  owner.say('SUBSCRIBE\nid:1\ndestination:/queue/locked\nexclusive:true\nreceipt:mine\n\n\0');
  await owner.receipt('mine');
  await sendBodies(sender, '/queue/locked', ['locked']);
  t.equal((await owner.frame('MESSAGE')).body.toString(), 'locked', 'a queue that belongs to one connection');

  const sentSeconds = Math.floor(Date.now() / 1000) - 1000;
  await sendBodies(remoteSender, '/queue/brief', ['waited'], `expiration:3600000\ntimestamp:${sentSeconds}\n`);
  const brief = await collect('/queue/brief');
  await bodiesOf(brief, 1);
  t.equal(Math.floor(Number(brief.messages[0]!.headers['expires']) / 1000), sentSeconds + 3600, 'the lifetime goes on');
}

async function testMemoryAlarm(t: Test, remote: RabbitMq, local: LinkedLockstep): Promise<void> {
  await local.run('pause', 'remote');
  await sendBodies(await client(t, remote), '/queue/blocked.in', numbered(2500));
  await remote.control('set_vm_memory_high_watermark', '0');
  await sendBodies(await local.client(), '/queue/blocked.out', numbered(50));
  await local.run('resume', 'remote');
  await local.untilDepth('/queue/blocked.in', 2500);
  t.match(await local.alarm('/queue/blocked.out', /does not confirm/), { remedy: /memory/ });
  await remote.control('set_vm_memory_high_watermark', '0.6');
  const there = await Collector.of(await client(t, remote), '/queue/blocked.out');
  t.same(await bodiesOf(there, 50), numbered(50));
}

async function testTooLarge(t: Test, remote: RabbitMq): Promise<void> {
  const large = 'x'.repeat(200_000);
  await sendBodies(await client(t, remote), '/amq/queue/large', ['before', large, 'after']);
  const local = await LinkedLockstep.start(t, remote, { drain: ['/queue/large'] }, { limits: { bodyBytes: '1KiB' } });
  t.match(await local.alarm('/queue/large', /too large .* 200\d{3} bytes/), { remedy: /limits\.bodyBytes/ });
  await local.untilDepth('/queue/large', 2);
  t.match(await local.run('links'), /leaves messages of \/queue\/large at the other broker/);
  await local.run('pause', 'remote');
  t.same(await bodiesOf(await Collector.of(await client(t, remote), '/amq/queue/large'), 1), [large]);
}

const exchanges = { chat: 'topic', all: 'fanout' };

async function testExchanges(t: Test, remote: RabbitMq, amqpPort: number): Promise<void> {
  const link = { duplex: true, include: ['/exchange/chat/room.#', '/exchange/all'] };
  const local = await LinkedLockstep.start(t, remote, link, {
    exchanges: Object.entries(exchanges).map(([name, type]) => ({ name, type })),
  });
  const rooms = await Collector.of(await local.client(), '/exchange/chat/room.*');
  const all = await Collector.of(await local.client(), '/exchange/all');
  const outside = await Collector.of(await local.client(), '/topic/outside');
  const connection = await connect(`amqp://127.0.0.1:${amqpPort}`);
  const channel = await connection.createChannel();
  const publish = (exchange: string, key: string, body = 'AMQP'): boolean =>
    channel.publish(exchange, key, Buffer.from(body));
  const seen = ({ messages }: Collector): readonly string[] =>
    messages
      .filter(({ body }) => body.toString() !== 'probe')
      .map(({ headers, body }) => `${headers['destination']} ${body.toString()}`);
  await until('the link to subscribe', () => {
    for (const exchange of Object.keys(exchanges)) publish(exchange, 'room.0', 'probe');
    return rooms.messages.length > 0 && all.messages.length > 0;
  });

  const { queue } = await channel.assertQueue('', { exclusive: true });
  await channel.bindQueue(queue, 'chat', 'room.2');
  await sendBodies(await local.client(), '/exchange/chat/room.2', ['STOMP']);
  const there = await until('the message at RabbitMQ', async () => (await channel.get(queue)) || null);
  t.match(there.fields, { exchange: 'chat', routingKey: 'room.2' }, 'a SEND here reaches the exchange there');

  await channel.bindExchange('chat', 'amq.topic', 'room.bound');
  for (const key of ['lobby', 'room.1', 'room.é:5%/', 'room.*']) publish('chat', key);
  publish('amq.topic', 'room.bound');
  const long = 'k'.repeat(255);
  for (const key of ['', 'a,/topic/outside', 'a\nb', long, 'last']) publish('all', key);
  await until('the messages', () => seen(rooms).length >= 5 && seen(all).at(-1)?.includes('last') === true);
  await connection.close();
  const keys = ['2 STOMP', '1 AMQP', 'é:5%%2F AMQP', '* AMQP', 'bound AMQP'];
  t.same(
    seen(rooms),
    keys.map((key) => `/exchange/chat/room.${key}`),
    'each message comes once, with its key',
  );
  t.same(
    seen(all),
    ['', '/a%2C%2Ftopic%2Foutside', '/a%0Ab', `/${long}`, '/last'].map((key) => `/exchange/all${key} AMQP`),
  );
  t.same(outside.bodies, [], 'no key leads out of its exchange');
}

for (const version of isShortRun ? ([4] as const) : ([3, 4] as const)) {
  t.test(`RabbitMQ ${version}`, async (t) => {
    // RabbitMQ 4 ends the connection without an ERROR at a frame of 4 MiB.
    const settings = version === 3 ? 'max_message_size = 4194304' : 'stomp.hide_server_info = true';
    const [amqpPort] = (await freePorts(1)) as [number];
    const bindings = { 'order.#': 'routed' };
    const remote = await startRabbitMq(null, { version, settings, queues, exchanges, bindings, amqpPort });
    t.teardown(remote.stop);
    t.test('an AMQP producer reaches the subscribers of its exchange here', async (t) =>
      testExchanges(t, remote, amqpPort),
    );
    t.test('a message that is too large for this broker stays at RabbitMQ', async (t) => testTooLarge(t, remote));
    t.test('with one link for many queues', async (t) => {
      const [drained, sent] = [drain, statics].map((names) => names.map((name) => `/queue/${name}`));
      const local = await LinkedLockstep.start(t, remote, { duplex: true, drain: drained, static: sent }, here);
      t.test('names, replies and lifetimes are translated', async (t) => testHeaders(t, remote, local));
      t.test('what one side refuses stays at the other', async (t) => testObstacles(t, remote, local));
      t.test('draining continues while RabbitMQ is out of memory', async (t) => testMemoryAlarm(t, remote, local));
    });
  });
}
