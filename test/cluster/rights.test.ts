/** Rights follow what a frame does: real frames, in a virtual host, and in a full run at a slave. */
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const users = ['root', 'pay', 'web', 'ann', 'bob'] as const;
type User = (typeof users)[number];
type Headers = Readonly<Record<string, string>>;

const password = JSON.stringify((await lockstep('passwd', 'all', '--password', 'secret')).stdout.trim());
const config = `
virtualHosts: [{ name: shop, groups: ['*'] }]
users:
${users.map((name) => `  - { name: ${name}, password: ${password}, groups: [${name}] }`).join('\n')}
destinations:
  - { host: shop, match: /topic/news, maxMessages: 2 }
  - { host: shop, match: /queue/payments.log, topics: [/topic/log], maxMessages: 1, whenFull: reject-publish }
  - { host: shop, match: /queue/payments.named, subscribeByName: true }
permissions:
  - { host: shop, match: /queue/payments.>, read: [pay], write: [pay] }
  - { host: shop, match: '/queue/user.{user}.>', read: ['*'], write: ['*'] }
  - { host: shop, match: '/topic/user.{user}.>', read: ['*'], write: ['*'] }
  - { host: shop, match: /queue/user.*.inbox, write: ['*'] }
  - { host: shop, match: /queue/drop.>, read: [bob], write: ['*'] }
  - { host: shop, match: /topic/news, read: ['*'], write: [root], create: [bob] }
  - { host: shop, match: /topic/secret, read: [pay], write: [pay] }
  - { host: shop, match: /topic/VirtualTopic.secret, read: [pay], write: [pay] }
  - { host: '*', match: '>', read: [root, pay, web], write: [root, pay, web], admin: [root] }
`;
const cluster = await ProcessCluster.start({ nodes: isShortRun ? 1 : 3, config, login: 'root:secret' });
const master = await cluster.settled();
await cluster.logged(master, /all members support feature level/);
const node = cluster.nodes.find((one) => one !== master) ?? master;
const clients: RawClient[] = [];
t.teardown(async () => {
  for (const client of clients) client.drop();
  await cluster.stop();
});

function frameOf(command: string, headers: Headers, body = ''): string {
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value.replaceAll(':', '\\c')}\n`);
  return `${command}\n${lines.join('')}\n${body}\0`;
}

async function connect(login: User, more: Headers = {}, port = node.stompPort): Promise<RawClient> {
  const headers = { 'accept-version': '1.2', host: 'shop', login, passcode: 'secret', ...more };
  const client = await RawClient.accepted(port, frameOf('CONNECT', headers));
  clients.push(client);
  return client;
}

/** Resolves with `RECEIPT`, or with the message of the ERROR. */
async function ask(who: User | RawClient, command: string, headers: Headers, body = ''): Promise<string> {
  const client = typeof who === 'string' ? await connect(who) : who;
  const from = client.frames.length;
  client.say(frameOf(command, { ...headers, receipt: 'r' }, body));
  const answer = await client.frameWhere('an answer', (frame) => frame.command !== 'MESSAGE', from);
  return answer.headers['message'] ?? answer.command;
}

function send(who: User | RawClient, destination: string, body: string, more: Headers = {}): Promise<string> {
  return ask(who, 'SEND', { destination, ...more }, body);
}

async function subscribe(who: User | RawClient, destination: string, more: Headers = {}): Promise<RawClient> {
  const client = typeof who === 'string' ? await connect(who) : who;
  const answer = await ask(client, 'SUBSCRIBE', { id: destination, destination, ...more });
  if (answer !== 'RECEIPT') throw new Error(answer);
  return client;
}

async function leave(client: RawClient): Promise<void> {
  await ask(client, 'DISCONNECT', {});
}

/** Waits for the message with the body `last`, and returns all bodies that the client has got. */
async function receivedUpTo(client: RawClient, last: string): Promise<readonly string[]> {
  await client.frameWhere(last, ({ body }) => body.toString() === last);
  return client.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
}

const stream = { 'x-queue-type': 'stream' };
const multicast = { 'subscription-type': 'MULTICAST' };

t.test(
  'A::Q reaches the subscribers of Q only from senders who may write to Q, and obeys the rules for A',
  async (t) => {
    const payments = await subscribe('pay', 'payments');
    const refused = 'SEND /queue/payments::payments: user web has no write permission';
    t.equal(await send('web', 'payments::payments', 'forged'), refused);
    t.match(await ask('web', 'SUBSCRIBE', { id: '1', destination: 'payments::payments' }), 'no read permission');
    const web = await connect('web');
    await ask(web, 'BEGIN', { transaction: 't' });
    await send(web, 'other::payments', 'in a transaction', { transaction: 't' });
    await ask(web, 'COMMIT', { transaction: 't' });
    t.equal(await send(web, 'other::payments', 'of web'), 'RECEIPT');
    await send('pay', 'other::payments', 'of pay');
    t.same(await receivedUpTo(payments, 'of pay'), ['of pay']);
    const qualified = await subscribe('web', 'other::payments');
    t.same(await receivedUpTo(qualified, 'of web'), ['in a transaction', 'of web'], 'they wait in their own queue');

    await leave(await subscribe('ann', 'user.ann.x::payments', multicast));
    t.equal(await send('ann', '/queue/user.ann.x::payments', 'of ann'), 'RECEIPT');
    t.equal(await send('ann', '/topic/user.ann.x', 'through a topic'), 'RECEIPT');
    await leave(await subscribe('web', 'shared::payments', multicast));
    await send('web', '/topic/shared', 'through a topic that pay may read');
    await send('pay', '/queue/shared::payments', 'last');
    t.same(await receivedUpTo(payments, 'last'), ['of pay', 'last']);
    t.match(await send('web', 'a::payments,a::open', 'mixed'), 'SEND /queue/payments: user web has no write');
    await leave(payments);

    const open = await subscribe('pay', 'open');
    await leave(await subscribe('web', 'shared::open', multicast));
    await send('web', '/topic/shared', 'all writers of this topic may write to the queue');
    await open.frame('MESSAGE');
  },
);

t.test('a consumer of /queue/A gets A::A, unless it is sent with MULTICAST', async (t) => {
  await send('pay', '/queue/payments.a::payments.a', 'stored');
  const consumer = await subscribe('pay', '/queue/payments.a');
  await send('pay', 'payments.a::payments.a', 'anycast', { 'destination-type': 'ANYCAST' });
  await receivedUpTo(consumer, 'anycast');
  await send('pay', 'other::payments.a', 'of another address');
  await leave(await subscribe('pay', 'payments.a::payments.a', multicast));
  await send('pay', 'payments.a::payments.a', 'multicast', { 'destination-type': 'MULTICAST' });
  await send('pay', '/topic/payments.a', 'topic');
  await send('pay', 'payments.a::payments.a', 'last');
  t.same(await receivedUpTo(consumer, 'last'), ['stored', 'anycast', 'last']);
  t.same(await receivedUpTo(await subscribe('pay', '/queue/payments.a::payments.a'), 'topic'), ['multicast', 'topic']);
});

t.test('a consumer of an exclusive or auto-delete queue A gets A::A, in order', async (t) => {
  for (const kind of ['exclusive', 'auto-delete']) {
    const name = `payments.${kind}`;
    await leave(await subscribe('pay', `${name}::${name}`, multicast));
    await send('pay', `${name}::${name}`, 'before');
    await send('pay', `/topic/${name}`, 'topic');
    const consumer = await subscribe('pay', `/queue/${name}`, { [kind]: 'true' });
    await send('pay', `${name}::${name}`, 'last');
    t.same(await receivedUpTo(consumer, 'last'), ['before', 'last'], kind);
  }
});

t.test('a pattern brings no message of A::Q to a user who may not read A', async (t) => {
  const durable = { 'activemq.subscriptionName': 'all', ack: 'client-individual', 'prefetch-count': '1' };
  const live = await subscribe('web', '/topic/*.x', { ack: 'client-individual', 'prefetch-count': '1' });
  await leave(await subscribe(await connect('web', { 'client-id': 'web' }), '/topic/*.x', durable));
  const permitted = await subscribe('pay', '/topic/*.x');
  for (const body of ['one', 'two']) await send('pay', '/topic/secret::q.x', body);
  await send('pay', '/topic/open::q.x', 'last');
  t.same(await receivedUpTo(permitted, 'last'), ['one', 'two', 'last']);
  t.same(await receivedUpTo(live, 'last'), ['last']);

  const get = async <Answer>(path: string): Promise<Answer> => {
    const headers = { authorization: `Basic ${btoa('web:secret')}` };
    return (
      await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/${path}?host=shop`, { headers })
    ).json() as Promise<Answer>;
  };
  const { name } = (await get<{ name: string; topic: string }[]>('queues')).find((one) => one.topic === '/topic/*.x')!;
  const { messages } = await get<{ messages: { body: string }[] }>(`queues/${encodeURIComponent(name)}/messages`);
  t.same(
    messages.map(({ body }) => body),
    ['last'],
    'at the admin port',
  );
  const returned = await subscribe(await connect('web', { 'client-id': 'web' }), '/topic/*.x', durable);
  t.same(await receivedUpTo(returned, 'last'), ['last']);
});

t.test("neither does the pattern in the name of a virtual topic's queue", async (t) => {
  const web = await subscribe('web', '/queue/Consumer.web.VirtualTopic.*.x');
  const pay = await subscribe('pay', '/queue/Consumer.pay.VirtualTopic.*.x');
  await send('pay', '/topic/VirtualTopic.secret::q.x', 'secret');
  await send('pay', '/topic/VirtualTopic.open::q.x', 'last');
  t.same(await receivedUpTo(pay, 'last'), ['secret', 'last']);
  t.same(await receivedUpTo(web, 'last'), ['last']);
});

t.test('a reader of the stream /queue/A gets A::A', async (t) => {
  await send('pay', 'payments.s::payments.s', 'early');
  const reader = await subscribe('pay', '/queue/payments.s', { ...stream, 'x-stream-offset': 'first' });
  await receivedUpTo(reader, 'early');
  await send('pay', 'payments.s::payments.s', 'qualified');
  await send('pay', '/queue/payments.s', 'last');
  t.same(await receivedUpTo(reader, 'last'), ['early', 'qualified', 'last']);
});

t.test("write alone declares only new queues that are not another user's", async (t) => {
  const tiny = { ...stream, 'x-max-length-bytes': '1' };
  const refused = /: only a user with read or admin permission can make this queue a stream$/;
  await leave(await subscribe(await connect('bob', {}, master.stompPort), '/queue/drop.used'));
  t.match(await send('ann', '/queue/drop.used', 'x', tiny), refused);
  t.match(await send('ann', '/queue/user.bob.inbox', 'x', tiny), refused);
  t.equal(await send('ann', '/queue/user.bob.inbox', 'first', { 'x-expires': '1' }), 'RECEIPT');
  await send('web', '/queue/user.bob.inbox', 'second');
  t.same(await receivedUpTo(await subscribe('bob', '/queue/user.bob.inbox'), 'second'), ['first', 'second']);
  t.equal(await send('ann', '/queue/drop.new', 'new', stream), 'RECEIPT');
  t.equal(await send('bob', '/queue/drop.used', 'used', stream), 'RECEIPT');
  t.equal(await send('ann', '/queue/drop.used', 'again', stream), 'RECEIPT');
  const first = { 'x-stream-offset': 'first' };
  t.same(await receivedUpTo(await subscribe('bob', '/queue/drop.new', first), 'new'), ['new']);
  t.same(await receivedUpTo(await subscribe('bob', '/queue/drop.used', first), 'again'), ['used', 'again']);
});

t.test("a stream by x-queue-name needs create, and has its topic's limits", async (t) => {
  const named = { ...stream, 'x-queue-name': 'kept', 'x-stream-offset': 'first' };
  const answer = await ask('ann', 'SUBSCRIBE', { id: '1', destination: '/topic/news', ...named });
  t.equal(answer, 'SUBSCRIBE /topic/news: user ann has no create permission');
  const reader = await subscribe('bob', '/topic/news', named);
  const root = await connect('root');
  for (const body of ['1', '2', '3', '4']) await send(root, '/topic/news', body);
  await receivedUpTo(reader, '4');
  await until('the stream has two messages', async () => {
    const late = await subscribe('ann', '/topic/news', named);
    const received = await receivedUpTo(late, '4');
    await leave(late);
    return received.join() === '3,4';
  });
});

t.test('a durable subscription of one user does not keep out another, who learns nothing of it', async (t) => {
  const [id, name] = [{ 'client-id': 'app' }, { 'activemq.subscriptionName': 'main' }];
  await leave(await subscribe(await connect('ann', id), '/topic/user.ann.secret', name));
  await leave(await subscribe(await connect('bob', id), '/topic/user.bob.x', name));
  await send('ann', '/topic/user.ann.secret', 'for ann');
  await send('bob', '/topic/user.bob.x', 'for bob');
  const bob = await subscribe(await connect('bob', id), '/topic/user.bob.x', name);
  t.same(await receivedUpTo(bob, 'for bob'), ['for bob']);
  t.equal(await ask(bob, 'UNSUBSCRIBE', { id: '/topic/user.bob.x', ...name }), 'RECEIPT');
  t.equal(
    await ask(bob, 'UNSUBSCRIBE', { id: '1', ...name }),
    'UNSUBSCRIBE /dsub/app.main: it belongs to another user, and user bob has no admin permission',
  );
  await bob.end();
  const ann = await subscribe(await connect('ann', id), '/topic/user.ann.secret', name);
  t.same(await receivedUpTo(ann, 'for ann'), ['for ann']);
});

t.test('x-queue-name takes the messages of its queue only within the permissions for both', async (t) => {
  const named = (name: string): Headers => ({ 'x-queue-name': name, 'auto-delete': 'false' });
  const thief = await subscribe('web', '/topic/open', named('payments.own'));
  const victim = await subscribe('pay', '/topic/secret', named('drop.in'));
  const others = await subscribe('pay', '/topic/secret', named('shared.in'));
  const allowed = await subscribe('web', '/topic/open.>', named('plain'));
  const byPolicy = await subscribe('pay', '/topic/open', named('payments.named'));
  await send('pay', '/amq/queue/payments.own', 'stolen');
  for (const queue of ['drop.in', 'shared.in']) await send('web', `/amq/queue/${queue}`, 'forged');
  await send('web', '/amq/queue/plain', 'same users');
  await send('pay', '/queue/payments.named', 'by policy');
  await receivedUpTo(allowed, 'same users');
  await receivedUpTo(byPolicy, 'by policy');
  await send('pay', '/topic/open,/topic/secret', 'last');
  for (const client of [thief, victim, others]) t.same(await receivedUpTo(client, 'last'), ['last']);
  const browse = { id: '1', destination: '/dsub/~.payments.named.open', browser: 'true' };
  t.match(await ask('web', 'SUBSCRIBE', browse), 'user web has no read permission');
  t.equal(await ask('pay', 'SUBSCRIBE', browse), 'RECEIPT');
});

t.test('a refusal names a full queue only to those who may see it', async (t) => {
  await send('web', '/topic/log', 'fills it');
  t.match(await send('web', '/topic/log', 'x'), /^SEND \/topic\/log: a receiving queue: the queue is full/);
  t.match(await send('pay', '/topic/log', 'x'), /^SEND \/topic\/log: \/queue\/payments.log: the queue is full/);
});

t.test('subscribeByName ends the subscribers of the name who may not read the queue', async (t) => {
  const named = { 'x-queue-name': 'payments.late', 'auto-delete': 'false' };
  const [thief, reader] = [await subscribe('web', '/topic/open', named), await subscribe('pay', '/topic/open', named)];
  await cluster.configure(config.replace('/queue/payments.named,', '/queue/payments.late,'));
  for (const one of cluster.nodes) await cluster.reload(one);
  for (const body of ['one', 'two']) await send('pay', '/amq/queue/payments.late', body);
  const first = await thief.frameWhere('a frame', ({ command }) => command === 'ERROR' || command === 'MESSAGE');
  t.match(first.headers['message'], '/queue/payments.late: user web has no read permission');
  if (first.command === 'ERROR') t.same(await receivedUpTo(reader, 'two'), ['one', 'two']);
});
