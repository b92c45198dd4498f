import t from 'tap';

import { startActiveMq } from '../compatibility/index.ts';
import { Authority } from '../harness/certificates.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { bridgedTo, Collector, linkOf, linkTo } from './bridged-broker.ts';
import { LinkedLockstep, numbered, sendBodies } from './bridged-network.ts';
import { client, count, findMissing, localClient, sendAll, testLinksWith } from './links-with.ts';
import { testLostAcksWith } from './lost-acks-with.ts';
import { Network } from './network.ts';
import { testOperationsWith } from './operations-with.ts';

const [authority, directory] = [await Authority.create('ours'), t.testdir()];
const own = await authority.certify(directory, 'local');
// Without syncs, ActiveMQ confirms messages that it has not written, and loses them on SIGKILL.
const certificate = await authority.certify(directory, 'remote');
const remote = await startActiveMq({ advisories: true, syncs: true, certificate });
t.teardown(remote.stop);

// This test comes first: after a SIGKILL, ActiveMQ may put duplicates into its dead letter queue.
t.test('dead letters of ActiveMQ keep their original destination, and `retry` returns them', async (t) => {
  const rejecting = await client(t, remote);
  await sendBodies(rejecting, '/queue/poison', ['dead']);
  rejecting.say('SUBSCRIBE\nid:1\ndestination:/queue/poison\nack:client-individual\n\n\0');
  const { headers } = await rejecting.frame('MESSAGE');
  rejecting.say(`NACK\nid:${headers['ack']}\n\n\0UNSUBSCRIBE\nid:1\nreceipt:gone\n\n\0`);
  await rejecting.receipt('gone');
  const local = await LinkedLockstep.start(t, remote, { drain: ['/queue/ActiveMQ.DLQ'] });
  await local.untilDepth('/queue/ActiveMQ.DLQ', 1);
  await local.run('retry', '/queue/ActiveMQ.DLQ');
  const here = await Collector.of(await local.client(), '/queue/poison');
  await until('the message', () => here.messages.length > 0);
  t.same(here.bodies, ['dead']);
});

testLinksWith(remote);
testLostAcksWith(remote);
testOperationsWith(remote, own);

t.test('messages go to ActiveMQ only while it has consumers for them', async (t) => {
  const local = await bridgedTo(remote, []);
  t.teardown(async () => local.stop(!t.passing()));
  const sender = await localClient(local);
  const send = async (body: string): Promise<void> => {
    sender.say(`SEND\ndestination:/queue/demand\nreceipt:${body}\n\n${body}\0`);
    await sender.receipt(body);
  };
  await send('1');
  t.match(await linkOf(local), { state: 'open', bound: 0, handedOver: 0 });
  const consumer = await client(t, remote);
  const there = await Collector.of(consumer, '/queue/demand');
  await until('the message to arrive at ActiveMQ', () => there.bodies.includes('1'));
  consumer.say('UNSUBSCRIBE\nid:1\nreceipt:gone\n\n\0');
  await consumer.receipt('gone');
  // Demand for this queue is announced after the end of the previous consumer.
  const other = await Collector.of(await client(t, remote), '/queue/after-demand');
  sender.say('SEND\ndestination:/queue/after-demand\n\nx\0');
  await until('the next consumer to be known', () => other.bodies.length === 1);
  await send('2');
  const here = await Collector.of(await localClient(local), '/queue/demand');
  await until('the message to be delivered here', () => here.bodies.includes('2'));
  await until('the link to have all receipts', async () => (await linkOf(local))?.bound === 0);
  t.match(await linkOf(local), { handedOver: 2, taken: 0 });
});

t.test(
  'a disconnected durable subscriber of ActiveMQ receives messages sent here, also after a fail-over',
  async (t) => {
    const local = await bridgedTo(remote, []);
    t.teardown(async () => local.stop(!t.passing()));
    const connect = async (): Promise<Collector> => {
      const client = await RawClient.open(remote.port);
      t.teardown(() => client.drop());
      const login = `login:${remote.login}\npasscode:${remote.passcode}`;
      client.say(`CONNECT\naccept-version:1.2\nhost:${remote.host}\n${login}\nclient-id:audit\n\n\0`);
      await client.frame('CONNECTED');
      client.say(
        'SUBSCRIBE\nid:1\ndestination:/topic/prices\nack:client-individual\nactivemq.subscriptionName:audit\nreceipt:1\n\n\0',
      );
      await client.receipt('1');
      left = async () => {
        client.say('DISCONNECT\nreceipt:bye\n\n\0');
        await client.receipt('bye');
      };
      return new Collector(client);
    };
    let left = async (): Promise<void> => {};
    const send = async (body: string): Promise<void> => {
      const sender = await localClient(local);
      sender.say(`SEND\ndestination:/topic/prices\nreceipt:${body}\n\n${body}\0`);
      await sender.receipt(body);
      sender.drop();
    };
    const before = await connect();
    await until('the subscription to be known', async () => {
      await send('early');
      return before.bodies.length > 0;
    });
    await left();
    // Demand for this queue is announced after the end of the subscriber.
    const other = await Collector.of(await client(t, remote), '/queue/after-durable');
    const sender = await localClient(local);
    sender.say('SEND\ndestination:/queue/after-durable\n\nx\0');
    await until('the next consumer to be known', () => other.bodies.length === 1);
    await send('1');

    const [node] = local.nodes;
    await local.kill(node!);
    local.revive(node!);
    await until('the link to be up', async () => (await linkOf(local))?.state === 'open');
    await send('2');
    const after = await connect();
    await until('all messages', () => after.bodies.includes('2'));
    const bodies = new Set(after.bodies.filter((body) => body !== 'early'));
    t.same([...bodies], ['1', '2'], 'in order; a message in flight when the master died may arrive twice');
  },
);

t.test('SIGKILL of ActiveMQ loses no message of a one-way link, which sends in transactions', async (t) => {
  const network = await Network.start([{ name: 'local', links: [{ ...linkTo(remote, []), duplex: false }] }]);
  t.teardown(async () => network.stop(!t.passing()));
  const before = await Collector.of(await client(t, remote), '/queue/one-way');
  const sending = sendAll(await RawClient.connected(network.port('local')), '/queue/one-way');
  await until('the first messages at ActiveMQ', () => before.messages.length > 0);
  await remote.restart();
  await sending;
  const after = await Collector.of(await client(t, remote), '/queue/one-way');
  await until('all messages', () => findMissing([before, after]).length === 0);
});

t.test('queues that match a pattern are drained without local consumers, and no message returns', async (t) => {
  const link = { ...linkTo(remote, []), duplex: false, drain: ['/queue/old.>'] };
  const network = await Network.start([{ name: 'local', links: [link] }]);
  t.teardown(async () => network.stop(!t.passing()));
  await sendAll(await client(t, remote), '/queue/old.orders');
  await until('all messages to be drained', async () => (await network.depth('local', '/queue/old.orders')) === count);
  t.match(await linkOf(network.broker('local')), { drained: [{ queue: '/queue/old.>', messages: count }] });
  const there = await Collector.of(await client(t, remote), '/queue/old.orders');
  const other = await Collector.of(await client(t, remote), '/queue/after-drain');
  const sender = await RawClient.connected(network.port('local'));
  sender.say('SEND\ndestination:/queue/after-drain\n\nx\0');
  await until('consumers there to be known', () => other.bodies.length === 1);
  t.same([await network.depth('local', '/queue/old.orders'), there.bodies], [count, []]);
});

t.test('a full queue and a message that is too large do not hold up the other queues of a pattern', async (t) => {
  const sender = await client(t, remote);
  await sendBodies(sender, '/queue/shop.full', numbered(60));
  const destinations = [{ match: '/queue/shop.full', maxMessages: 5, whenFull: 'reject' }];
  const settings = { destinations, limits: { bodyBytes: '1KiB' } };
  const local = await LinkedLockstep.start(t, remote, { drain: ['/queue/shop.>'], prefetch: 10 }, settings);
  await local.untilDepth('/queue/shop.full', 5);
  const large = 'x'.repeat(200_000);
  await sendBodies(sender, '/queue/shop.other', [large, ...numbered(30)]);
  await local.untilDepth('/queue/shop.other', 30);
  await local.alarm('/queue/shop.other', /too large/);
  const here = await Collector.of(await local.client(), '/queue/shop.full');
  await until('all messages', () => here.messages.length >= 60);
  t.same(here.bodies, numbered(60));
  await local.run('pause', 'remote');
  const there = await Collector.of(await client(t, remote), '/queue/shop.other');
  await until('the large message', () => there.messages.length > 0);
  t.same(there.bodies, [large]);
});

t.test('copies of a message that patterns get from composite destinations arrive once each', async (t) => {
  const link = { duplex: true, drain: ['/queue/copies.>'], prefetch: 10 };
  const local = await LinkedLockstep.start(t, remote, link);
  const all = await Collector.of(await local.client(), '/topic/copies.*.x');
  const some = await Collector.of(await local.client(), '/topic/copies.a.*');
  const sender = await client(t, remote);
  await until('both subscriptions at ActiveMQ', async () => {
    await sendBodies(sender, '/topic/copies.probe.x', ['probe']);
    await sendBodies(sender, '/topic/copies.a.probe', ['probe']);
    return all.messages.length > 0 && some.messages.length > 0;
  });
  const bodies = [...numbered(40), 'last'];
  await sendBodies(sender, '/topic/copies.a.x,/topic/copies.b.x', numbered(40));
  await sendBodies(sender, '/queue/copies.a,/queue/copies.b', numbered(40));
  const queues: Collector[] = [];
  for (const name of ['a', 'b']) {
    await sendBodies(sender, `/topic/copies.${name}.x`, ['last']);
    await sendBodies(sender, `/queue/copies.${name}`, ['last']);
    queues.push(await Collector.of(await local.client(), `/queue/copies.${name}`));
  }
  const messages = (): readonly RawFrame[] => [all, ...queues].flatMap((one) => one.messages);
  await until(
    'all copies',
    () => messages().filter(({ body }) => String(body) !== 'probe').length >= 4 * bodies.length,
  );
  // Without `strictOrderDispatch`, ActiveMQ may reorder the messages that it takes back.
  for (const name of ['/topic/copies.a.x', '/topic/copies.b.x', '/queue/copies.a', '/queue/copies.b']) {
    const arrived = messages().filter(({ headers }) => headers['destination'] === name);
    t.same(arrived.map(({ body }) => String(body)).toSorted(), bodies.toSorted(), name);
  }
});

t.test('a map message arrives as JSON, and a text message unchanged', async (t) => {
  const sender = await client(t, remote);
  const map = '<map><entry><string>colour</string><string>red</string></entry></map>';
  const local = await LinkedLockstep.start(t, remote, { duplex: true, drain: ['/queue/maps'] });
  for (const destination of ['/queue/maps', '/queue/wanted-maps']) {
    const here = await Collector.of(await local.client(), destination);
    await until('the subscription of the link', async () => {
      await sendBodies(sender, destination, ['probe']);
      return here.messages.length > 0;
    });
    await sendBodies(sender, destination, [map], 'transformation:jms-map-xml\n');
    await sendBodies(sender, destination, ['text']);
    await until('both messages', () => here.bodies.includes('text'));
    t.match(here.bodies.slice(-2), [/^{"map":.*"colour","red"/, 'text'], destination);
    t.same(
      here.messages.slice(-2).map(({ headers }) => headers['transformation']),
      ['jms-map-json', undefined],
    );
  }
});
