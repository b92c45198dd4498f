import { existsSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { connect } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';

import { BrokerError, createBroker } from '../../src/embedded/index.ts';
import type { CreateBrokerOptions, EmbeddedBroker } from '../../src/embedded/index.ts';

/** Closes the broker at the end of the test. */
async function started(t: Test, options?: CreateBrokerOptions): Promise<EmbeddedBroker> {
  const broker = await createBroker(options);
  t.teardown(() => broker.close());
  return broker;
}

async function send(broker: EmbeddedBroker, destination: string, ...bodies: readonly string[]): Promise<void> {
  const client = await connect(broker.url);
  await Promise.all(bodies.map((body) => client.send(destination, Buffer.from(body))));
  await client.close();
}

t.test('a broker without options serves clients on free ports, and leaves nothing behind', async (t) => {
  const before = process.getActiveResourcesInfo().filter((name) => name.endsWith('Wrap') || name === 'Timeout');
  const broker = await createBroker();
  const other = await createBroker();
  t.match(broker.urls, [/^tcp:\/\/127\.0\.0\.1:\d+$/, /^ws:\/\/127\.0\.0\.1:\d+$/]);
  t.equal(broker.url, broker.urls[0]);
  t.not(broker.url, other.url);
  t.equal(broker.adminUrl, null);
  await send(broker, '/queue/orders', '{"id":7}');
  t.ok(existsSync(broker.data));
  await Promise.all([broker.close(), other.close()]);
  t.notOk(existsSync(broker.data));
  const after = process.getActiveResourcesInfo().filter((name) => name.endsWith('Wrap') || name === 'Timeout');
  t.same(after, before);
  await t.rejects(broker.queues(), { message: 'the broker is closed' });
});

t.test('queues and messages can be read and deleted', async (t) => {
  const broker = await started(t);
  t.match(await broker.queue('orders'), { name: '/queue/orders', messages: 0 });
  t.same(await broker.messages('orders'), []);
  const bodies = Array.from({ length: 1001 }, (_, i) => JSON.stringify({ id: i }));
  await send(broker, '/queue/orders', ...bodies);
  const queue = { name: '/queue/orders', messages: 1001, unacknowledged: 0, consumers: 0 };
  t.match(await broker.queues(), [queue]);
  t.match(await broker.queue('/queue/orders'), queue);
  const messages = await broker.messages('/queue/orders');
  t.same(
    messages.map((message) => message.text()),
    bodies,
  );
  t.same(messages[7]?.json(), { id: 7 });
  t.equal(messages[7]?.headers.get('destination'), '/queue/orders');
  t.equal((await broker.messages('/queue/orders', { limit: 3 })).length, 3);
  t.equal(await broker.purge('/queue/orders'), 1001);
  t.equal((await broker.queue('/queue/orders')).messages, 0);
  t.equal(await broker.purge('/queue/none'), 0);
  await t.rejects(broker.messages('/topic/news'), {
    message: "'/topic/news' is not a queue: write /queue/NAME or NAME",
  });
});

t.test('a named data directory keeps its messages', async (t) => {
  const data = t.testdir({});
  const first = await createBroker({ data });
  await send(first, '/queue/orders', 'tea');
  await first.close();
  const second = await started(t, { data });
  t.same(
    (await second.messages('orders')).map((message) => message.text()),
    ['tea'],
  );
});

t.test('the admin port opens if the options contain it', async (t) => {
  const broker = await started(t, { admin: 0 });
  const health = await fetch(`${broker.adminUrl}/healthz`);
  t.equal(health.status, 200);
});

t.test('a wrong option is refused with its key and the remedy', async (t) => {
  const refused = async (options: unknown, message: RegExp): Promise<void> => {
    const error: unknown = await createBroker(options as CreateBrokerOptions).catch((reason: unknown) => reason);
    t.ok(error instanceof BrokerError);
    t.match((error as Error).message, message);
  };
  await refused({ limits: { bodyByte: 7 } }, /^createBroker: limits\.bodyByte: .*did you mean 'bodyBytes'\?$/);
  await refused({ keepAlive: 'long' }, /^createBroker: keepAlive: 'long': must be a time of at least 1s/);
  await refused(61613, /^createBroker: the options must be an object with keys of the configuration/);
  await refused({ log: () => {} }, /^createBroker: the options must be plain data/);
  const data = join(t.testdir({}), 'file');
  writeFileSync(data, '');
  await refused({ data }, /^createBroker: data: .* cannot be used: it is a file: name another directory with `data`$/);
  const { data: used } = await started(t);
  await refused({ data: used }, /^createBroker: data: .* is in use by .*, or name another directory with `data`;/);
  const other = t.testdir({ 'owner.json': '{"broker":"lockstep","node":"z"}' });
  await refused({ data: other }, /belongs to node 'z' .*: name another directory with `data`, or start the node/);
});

t.test('a port that is in use is refused with its key, and everything else is released', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const data = t.testdir({});
  const options = { data, listeners: [{ ws: 0 }, { stomp: port }] };
  await t.rejects(createBroker(options), {
    name: 'BrokerError',
    message: `createBroker: listeners.1.stomp 127.0.0.1:${port}: the port is in use by another program: listeners.1.stomp selects another port; port 0 selects a free one`,
  });
  const broker = await started(t, { data });
  t.ok(broker.url);
});

t.test('a member without the others reports which members it waits for', async (t) => {
  const members = { a: '127.0.0.1:9', b: '127.0.0.1:8', c: '127.0.0.1:7' };
  const broker = await started(t, { cluster: { members, listen: 0 } });
  await t.rejects(broker.ready(AbortSignal.abort()), {
    message: /^the broker is not ready: .*no contact yet with b, c/,
  });
  const waiting = broker.ready();
  const closed = broker.close();
  await t.rejects(waiting, { message: 'the broker is closed' });
  await closed;
});

t.test('the option host selects a virtual host', async (t) => {
  const broker = await started(t, { hosts: ['127.0.0.1'], virtualHosts: [{ name: 'shop', groups: ['*'] }] });
  await send(broker, '/queue/orders', 'default');
  await using client = await connect(broker.url, { host: 'shop' });
  await client.send('/queue/orders', 'shop');
  const shop = { host: 'shop' };
  t.match(await broker.queues(shop), { length: 1, 0: { name: '/queue/orders', messages: 1 } });
  const [message] = await broker.messages('orders', shop);
  t.same([message!.text(), message!.headers.get('destination')], ['shop', '/queue/orders']);
  t.equal(await broker.purge('orders', shop), 1);
  t.same([(await broker.queue('orders', shop)).messages, (await broker.queue('orders')).messages], [0, 1]);
  await t.rejects(broker.queues({ host: 'lab' }), /there is no virtual host 'lab'/);
});
