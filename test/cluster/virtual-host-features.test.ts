/** Streams, links to other products, suggested commands, limits and removal in a virtual host. */
import t from 'tap';

import { connect } from '@lockstep/client';

import { until } from '../harness/index.ts';
import { lockstep } from '../harness/program-runs.ts';
import { ask, connectToHost, get, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const cluster = await startWithHosts(1, {
  virtualHosts: [
    ...hostSettings.virtualHosts,
    { name: 'tiny', groups: ['shop'], maxBytes: 10_000 },
    { name: 'old', groups: ['shop', 'lab'] },
  ],
  permissions: [...hostSettings.permissions, { host: '*', match: '>', read: ['*'], write: ['*'], admin: ['shop'] }],
  destinations: [{ host: '*', match: '/topic/kept.>', retain: 5 }],
});
t.teardown(() => cluster.stop());
const node = cluster.nodes[0]!;
const open = (login: string, host: string, headers = {}) => connectToHost(node, login, host, headers);
const change = (entry: object) => ask(node, 'root', 'POST', '/api/v1/settings/entries', entry);
const depths = async (host: string): Promise<Record<string, number>> => {
  const queues = await get<{ name: string; depth: number }[]>(node, 'root', `/api/v1/queues?host=${host}`);
  return Object.fromEntries(queues.map(({ name, depth }) => [name, depth]));
};
const stream = { 'x-queue-type': 'stream' };
const fromFirst = { 'x-stream-offset': 'first' };

t.test('a stream that x-queue-name names belongs to its host', async (t) => {
  const named = { ...stream, ...fromFirst, 'x-queue-name': 'log', durable: 'true', 'auto-delete': 'false' };
  const clients = { '/': await open('dee', '/'), shop: await open('ann', 'shop'), lab: await open('bob', 'lab') };
  for (const [host, client] of Object.entries(clients)) {
    t.equal(await client.subscribe('/topic/events', named), 'RECEIPT');
    await client.send('/topic/events', host);
  }
  for (const [host, client] of Object.entries(clients)) {
    await until('a message', () => client.bodies.length > 0);
    t.same([client.bodies, Object.values(await depths(host))], [[host], [1]]);
  }
});

t.test('readers of streams and retained topics get only their host, also over WebSocket', async (t) => {
  for (const [host, user] of Object.entries({ '/': 'dee', lab: 'bob', shop: 'ann' })) {
    const client = await open(user, host);
    await client.send('/queue/stream', host, stream);
    await client.send('/topic/kept.a', host);
  }
  const login = { login: 'ann', passcode: 'guest', host: 'shop', connectTimeoutMs: Infinity };
  await using reader = await connect(`ws://127.0.0.1:${node.wsPort}`, login);
  for (const [source, name] of Object.entries({ '/queue/stream': '/queue/stream', '/topic/kept.>': '/topic/kept.a' })) {
    const { value } = await (await reader.subscribe(source, { from: 'first' })).next();
    t.same([value?.text(), value?.headers.get('destination')], ['shop', name]);
  }
});

t.test('suggested commands name the host', async (t) => {
  const ann = await open('ann', 'shop');
  await ann.send('/queue/held', 'x');
  await ask(node, 'ann', 'POST', '/api/v1/queues/held/pause?host=shop');
  const { text: explained } = await ask(node, 'ann', 'GET', '/api/v1/explain?host=shop&subject=held');
  const command = /`lockstep (resume [^`]*)`/.exec(explained)?.[1] ?? explained;
  t.equal(command, 'resume /queue/held --host shop');
  t.match(await lockstep(...command.split(' '), '--admin', `http://ann:guest@127.0.0.1:${node.adminPort}`), {
    code: 0,
  });
  await ann.subscribe('/queue/held', { ack: 'client-individual' });
  const { headers } = await ann.message('x');
  await ann.ask('NACK', { id: headers['ack']!, requeue: 'false' });
  const retry = /`lockstep retry \/queue\/ActiveMQ.DLQ --host shop`/;
  for (const subject of ['/queue/ActiveMQ.DLQ', headers['message-id']!])
    t.match((await ask(node, 'ann', 'GET', `/api/v1/explain?host=shop&subject=${subject}`)).text, retry);
  t.match((await ask(node, 'ann', 'DELETE', '/api/v1/jobs/1?host=shop')).text, '`lockstep jobs --host shop`');
  await ann.send('/exchange/unknown/key', 'x');
  t.match((await ann.raw.frame('ERROR')).body.toString(), 'lockstep exchanges set --host shop unknown type=topic');
});

t.test('the connections of a node together stay within maxBytes', async (t) => {
  const clients = await Promise.all(Array.from({ length: 20 }, () => open('ann', 'tiny')));
  // The node reads all SENDs at once when it continues.
  cluster.signal(node, 'SIGSTOP');
  const sent = clients.map((client) => client.send('/queue/q', 'x'.repeat(3000)));
  cluster.signal(node, 'SIGCONT');
  t.equal((await Promise.all(sent)).filter((answer) => answer === 'RECEIPT').length, 3);
  t.equal(await (await open('bob', 'lab')).send('/queue/q', 'x'.repeat(20_000)), 'RECEIPT');
  await ask(node, 'ann', 'DELETE', '/api/v1/queues/q/messages?host=tiny');
  t.equal(await (await open('ann', 'tiny')).send('/queue/q', 'x'.repeat(9000)), 'RECEIPT');
});

t.test('a link to another product joins one host at each end', async (t) => {
  await (await open('bob', 'lab')).send('/queue/drained', 'over the bridge');
  const values = {
    uri: `tcp://127.0.0.1:${node.stompPort}`,
    peer: 'stomp',
    localHost: 'shop',
    host: 'lab',
    login: 'bob',
    passcode: { secret: 'guest' },
    drain: ['/queue/drained'],
    static: ['/queue/out'],
  };
  t.match(await change({ section: 'links', name: 'bridge', action: 'add', values }), { status: 200 });
  await until('the message', async () => (await depths('shop'))['/queue/drained'] === 1);
  t.equal((await depths('/'))['/queue/drained'], undefined);
  await (await open('dee', '/')).send('/queue/out', 'stays');
  await (await open('ann', 'shop')).send('/queue/out', 'leaves');
  const bob = await open('bob', 'lab');
  await bob.subscribe('/queue/out');
  await bob.message('leaves');
  t.same([bob.bodies, (await depths('/'))['/queue/out']], [['leaves'], 1]);
});

t.test('a host that is removed and added again is empty', async (t) => {
  const durable = { 'activemq.subscriptionName': 'n', ack: 'client' };
  const [ann, bob] = [await open('ann', 'old', { 'client-id': 'c' }), await open('bob', 'lab')];
  await ann.subscribe('/topic/news', durable);
  await ann.subscribe('/queue/empty-stream', { ...stream, 'x-max-age': '1D' });
  await ann.send('/queue/stream', 'x', { ...stream, 'x-expires': '86400000' });
  await ann.send('/topic/kept.a', 'x');
  for (const client of [ann, bob]) await client.send('/queue/once', 'x', { 'duplicate-id': '1' });
  const busy = await open('ann', 'old');
  const creating = (async () => {
    for (let i = 0; (await busy.send(`/queue/new.${i}`, 'x')) === 'RECEIPT'; i++);
  })();
  const entry = { section: 'virtualHosts', name: 'old' };
  t.notMatch((await change({ ...entry, action: 'remove', force: true })).text, /could not be deleted/);
  await creating;
  await change({ ...entry, action: 'add', values: { groups: ['shop', 'lab'] } });
  t.same(await depths('old'), {});
  const next = await open('bob', 'old', { 'client-id': 'c' });
  t.equal(await next.subscribe('/topic/news', durable), 'RECEIPT');
  t.equal(await next.ask('UNSUBSCRIBE', { id: '/topic/news', ...durable }), 'RECEIPT', 'it has a new owner');
  for (const client of [next, bob]) await client.send('/queue/once', 'x', { 'duplicate-id': '1' });
  t.same(await depths('old'), { '/queue/once': 1 });
  t.equal((await depths('lab'))['/queue/once'], 1, 'other hosts keep their ids');
});

t.test("RabbitMQ's API shows a named subscription under its name, with its type", async (t) => {
  const client = await open('ann', 'shop');
  await client.subscribe('/topic/api.a', { ...stream, 'x-queue-name': 'api log' });
  await client.subscribe('/topic/api.b', { 'x-queue-name': 'api' });
  await client.send('/amq/queue/api log', 'direct');
  await until('the message', () => client.bodies.length > 0);
  const show = (name: string) => get(node, 'root', `/api/queues/${name}`);
  t.match(await show('shop/api%20log'), { name: 'api log', type: 'stream', messages: 1 });
  t.match(await show('shop/api'), { name: 'api', type: 'quorum', messages: 0, consumers: 1 });
  t.match(await show('lab/api%20log'), { type: 'quorum', messages: 0 });
  t.match((await ask(node, 'root', 'GET', '/api/v1/backup')).text, /api\.a"[^\n]*"direct"/, 'a backup has it');
});
