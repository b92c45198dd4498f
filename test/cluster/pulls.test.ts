/** Pulls and kept messages on real processes: at a slave, in a virtual host, through a fail-over and over a link. */
import { connect } from '@lockstep/client';
import type { StompClient } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Network, ReceiptClient } from '../harness/index.ts';
import type { FrameHeaders, ProcessNode } from '../harness/index.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { frameBytes } from '../harness/receipt-client.ts';
import { connectToHost, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

// `eve` may read only `/topic/*.x`, which also matches `/topic/secret::q.x`.
const permissions = [
  { host: '/', match: '/topic/*.x', read: ['narrow'], write: ['default'] },
  ...hostSettings.permissions,
];
const users = [...hostSettings.users, { ...hostSettings.users[0], name: 'eve', groups: ['narrow'], link: false }];
const cluster = await startWithHosts(3, { users, permissions });
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.settled();
const [slave, other] = cluster.nodes.filter((one) => one !== master) as [ProcessNode, ProcessNode];
const login = { login: 'ann', passcode: 'guest', host: 'shop' };
const manual = { ack: 'client-individual' };

function nthMessage({ raw }: ReceiptClient, count: number): Promise<RawFrame> {
  const find = (): RawFrame | undefined => raw.frames.filter(({ command }) => command === 'MESSAGE')[count - 1];
  return raw.frameWhere(`message ${count}`, (frame) => frame === find());
}

async function pull(client: ReceiptClient, destination: string, more: FrameHeaders = {}): Promise<string> {
  const count = client.bodies.length + 1;
  await client.subscribe(destination, { ...manual, 'lockstep-pull': 0, ...more });
  const { headers, body } = await nthMessage(client, count);
  return headers['lockstep-pull'] ?? body.toString();
}

t.test('at a slave, each pull without a wait gets a message while the queue has one', async (t) => {
  const count = isShortRun ? 100 : 10_000;
  const client = await connect(cluster.uriOf(slave), login);
  t.teardown(() => client.close());
  const numbers = Array.from({ length: count }, (_, i) => String(i));
  await client.sendAll(
    '/queue/filled',
    numbers.map((body) => ({ body })),
  );
  const bodies: (string | undefined)[] = [];
  for (let i = 0; i < count; i++) {
    const message = await client.pull('/queue/filled');
    bodies.push(message?.redelivered === false ? message.text() : undefined);
    await message?.ack();
  }
  t.same(bodies, numbers);
  t.equal(await client.pull('/queue/filled', { waitMs: 10 }), null);
});

t.test('a pull with another selector gets no message of the first one', async (t) => {
  const client = await connectToHost(slave, 'ann', 'shop');
  for (const body of ['1', '2', '3', '4']) await client.send('/queue/customers', body, { customer: 'ann' });
  const own = { selector: "customer = 'ann'" };
  t.equal(await pull(client, '/queue/customers', own), '1');
  t.same([await pull(client, '/queue/customers', own), await pull(client, '/queue/customers')], ['2', '3']);
  const other = { ...manual, 'lockstep-pull': 0, selector: "customer = 'bob'" };
  t.match(await client.subscribe('/queue/customers', other), 'pulls with another selector');
});

t.test('the queues of a pattern or a list take turns, also if one has another consumer', async (t) => {
  const [client, second] = [await connect(cluster.uriOf(slave), login), await connect(cluster.uriOf(slave), login)];
  t.teardown(() => Promise.all([client.close(), second.close()]));
  for (const [name, count] of Object.entries({ a: 6, b: 1, c: 6 }))
    await client.sendAll(`/queue/tenant.${name}`, Array<string>(count).fill(name));
  await client.subscribe('/queue/tenant.c', { headers: { selector: 'JMSPriority = 9' } });
  const pullAll = async (destination: string, ...clients: readonly StompClient[]): Promise<string> => {
    let names = '';
    for (const one of clients) {
      const message = await one.pull(destination);
      await message?.ack();
      names += message?.text();
    }
    return names;
  };
  t.equal(await pullAll('/queue/tenant.*', ...Array<StompClient>(6).fill(client), second), 'abcacac');
  t.equal(await pullAll('/queue/tenant.c,/queue/tenant.a', ...Array<StompClient>(4).fill(client)), 'caca');
});

t.test('a puller that asks for nothing takes no group from a worker', async (t) => {
  const [worker, puller] = [await connectToHost(slave, 'ann', 'shop'), await connectToHost(other, 'ann', 'shop')];
  const workOnEachGroup = async (): Promise<void> => {
    const done = worker.bodies.length;
    for (const group of 'wxyz')
      await worker.confirm('SEND', { destination: '/queue/groups', JMSXGroupID: group }, group);
    for (let i = 1; i <= 4; i++)
      await worker.confirm('ACK', { id: (await nthMessage(worker, done + i)).headers['ack']! });
  };
  await worker.subscribe('/queue/groups', { ...manual, 'prefetch-count': 1 });
  await workOnEachGroup();
  await puller.subscribe('/queue/groups', { ...manual, 'lockstep-pull': 'none' });
  await workOnEachGroup();
  t.equal(worker.bodies.join(''), 'wxyzwxyz');
});

t.test('a message that is hidden from its user answers no pull', async (t) => {
  const [producer, reader] = [await connectToHost(other, 'dee', '/'), await connectToHost(slave, 'eve', '/')];
  t.equal(await pull(reader, '/topic/*.x'), 'empty');
  for (const topic of ['/topic/secret::q.x', '/topic/open.x', '/topic/secret::q.x'])
    await producer.confirm('SEND', { destination: topic }, topic);
  t.same([await pull(reader, '/topic/*.x'), await pull(reader, '/topic/*.x')], ['/topic/open.x', 'empty']);
});

t.test('waiting pulls and kept messages outlast a killed master', async (t) => {
  const survivor = await connect(cluster.uriOf(slave), login);
  const moving = await connect(`failover:(${cluster.uriOf(master)},${cluster.uriOf(other)})?randomize=false`, login);
  t.teardown(() => Promise.all([survivor.close(), moving.close()]));
  const pulls = [survivor, moving].map((client) => client.pull('/queue/awaited', { waitMs: Infinity }));
  const keeper = await connectToHost(slave, 'ann', 'shop');
  for (const body of 'abcdef') await keeper.send('/queue/kept', body);
  await keeper.subscribe('/queue/kept', { ...manual, 'prefetch-count': 1 });
  await keeper.confirm('BEGIN', { transaction: 't' });
  const keep = async (count: number): Promise<void> => {
    const id = (await nthMessage(keeper, count)).headers['ack']!;
    keeper.raw.say(frameBytes('ACK', { id, transaction: 't' }));
    await keeper.confirm('NACK', { id, action: 'keep' });
  };
  for (const count of [1, 2]) await keep(count);
  await nthMessage(keeper, 3);
  await cluster.kill(master);
  for (const count of [3, 4]) await keep(count);
  await nthMessage(keeper, 5);
  await keeper.confirm('COMMIT', { transaction: 't' });
  const lastSeen = (await nthMessage(keeper, 4)).headers['message-id']!;
  await keeper.confirm('UNSUBSCRIBE', { id: '/queue/kept', 'lockstep-last-seen': lastSeen });
  t.equal(keeper.bodies.join(''), 'abcde');
  t.equal((await survivor.pull('/queue/kept'))?.text(), 'e');
  for (const body of ['one', 'two']) await survivor.send('/queue/awaited', body);
  t.same(new Set((await Promise.all(pulls)).map((message) => message?.text())), new Set(['one', 'two']));
});

t.test('a link brings a waiting pull its message, and leaves the others at their broker', async (t) => {
  const network = await Network.start([{ name: 'hub' }, { name: 'branch', links: ['hub'] }]);
  t.teardown(() => network.stop(!t.passing()));
  const producer = await ReceiptClient.accepted(network.port('branch'));
  const consumer = await ReceiptClient.accepted(network.port('hub'));
  for (const body of 'abcdef') await producer.send('/queue/far', body);
  for (const body of 'ab') t.equal(await pull(consumer, '/queue/far', { 'lockstep-pull': 'forever' }), body);
  t.equal(await pull(producer, '/queue/far', { selector: 'JMSPriority = 4' }), 'c');
});
