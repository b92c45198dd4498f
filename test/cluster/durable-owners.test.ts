/** A durable subscription keeps its messages for its owner and the owner's successors, even if others use its name. */
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';

t.setTimeout(0);

const login = 'root:secret';
const launch = { variables: { LOCKSTEP_USERS: `${login}:lockstep-admins` } };
const cluster = await ProcessCluster.start({ nodes: 1, age: null, launch, login, config: '' });
t.teardown(() => cluster.stop(!t.passing()));
const node = await cluster.settled();
await cluster.logged(node, /all members support feature level/);

async function run(command: string): Promise<string> {
  const admin = `http://${login}@127.0.0.1:${node.adminPort}`;
  const { code, stdout, stderr } = await lockstep(...command.split(' '), '--admin', admin);
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
  return stdout;
}

function connect(user: string, more: Readonly<Record<string, string>> = {}): Promise<ReceiptClient> {
  return ReceiptClient.accepted(node.stompPort, { login: user, passcode: 'secret', ...more });
}

let marks = 0;

/** Subscribes by the same names for each user. */
async function subscribe(user: string, clientId: string, topic: string): Promise<ReceiptClient> {
  const client = await connect(user, { 'client-id': clientId });
  const headers = { ack: 'client', 'activemq.subscriptionName': 'main' };
  await client.confirm('SUBSCRIBE', { id: '1', destination: topic, ...headers });
  return client;
}

/** Subscribes, and returns the stored messages. It acknowledges none of them. */
async function findStored(user: string, clientId = 'desk', topic = '/topic/orders'): Promise<readonly string[]> {
  const client = await subscribe(user, clientId, topic);
  const mark = `mark ${++marks}`;
  await client.send(topic, mark);
  await client.message(mark);
  await client.leave();
  return client.bodies.filter((body) => !body.startsWith('mark'));
}

/** Returns the ERROR for the SUBSCRIBE of `subscribe`. */
async function findRefusal(user: string, clientId = 'desk', topic = '/topic/orders'): Promise<string> {
  const client = await connect(user, { 'client-id': clientId });
  const answer = await client.subscribe(topic, { ack: 'client', 'activemq.subscriptionName': 'main' });
  client.raw.drop();
  return answer;
}

const remedy = /belongs to another user, .*; use another name, or get `read` for this one$/;

await run('permissions set > read=* write=* admin=lockstep-admins');
for (const user of ['shop', 'web', 'mail', 'audit']) await run(`users add ${user} --group ${user} --password secret`);

t.test('another user gets an ERROR instead of an empty subscription, and the messages after a grant', async (t) => {
  t.same(await findStored('shop'), []);
  const web = await connect('web');
  await web.send('/topic/orders', 'order');
  t.match(await findRefusal('web'), remedy);
  t.match(await run('queues'), /^\/dsub\/desk\.main .* owner shop$/m);
  t.notMatch(await run('queues'), '~web');
  await run('permissions set /dsub/desk.main read=web --yes');
  t.same(await findStored('web'), ['order']);
  await run('permissions remove /dsub/desk.main --yes');
  t.equal(await web.subscribe('/dsub/desk.main', { browser: 'true' }), 'RECEIPT');
  t.match(await web.ask('SUBSCRIBE', { id: '2', destination: '/dsub/desk.main' }), 'it belongs to another user');
  t.same(await findStored('root'), ['order']);
  t.same(await findStored('shop'), ['order']);
});

t.test("the removed owner's groups still decide after a crash", async (t) => {
  await run('users add shop2 --group shop --password secret');
  await run('users remove shop');
  await cluster.kill(node);
  cluster.revive(node);
  await cluster.settled();
  t.match(await findRefusal('mail'), remedy);
  t.same(await findStored('shop2'), ['order']);
});

t.test('a successor keeps the subscription in another group, also after a backup and an import', async (t) => {
  await run('users remove shop2');
  await run('users add shop2 --group store --password secret');
  const backup = join(cluster.directory, 'backup');
  await run(`backup ${backup}`);
  await run('delete /dsub/desk.main --force');
  await run(`import ${backup}`);
  t.match(await findRefusal('audit'), remedy);
  t.same(await findStored('shop2'), ['order']);
});

t.test('a consumer is disconnected when it loses the right to a subscription', async (t) => {
  const grant = 'permissions set /dsub/till.> read=mail --yes';
  const revoke = 'permissions remove /dsub/till.> --yes';
  const owner = await subscribe('web', 'till', '/topic/sales');
  await run(grant);
  await run(revoke);
  t.equal(await owner.send('/topic/other', ''), 'RECEIPT', 'the owner stays');
  await owner.leave();

  await run(grant);
  const byName = await subscribe('mail', 'till', '/topic/sales');
  await run(revoke);
  t.match(await byName.send('/topic/other', ''), 'it belongs to another user');

  await run(grant);
  const byQueue = await connect('mail');
  t.equal(await byQueue.subscribe('/dsub/till.main'), 'RECEIPT');
  await run(revoke);
  t.match(await byQueue.send('/topic/other', ''), 'it belongs to another user');
});

t.test('a separate subscription serves its user and the successors, also after the usual one has ended', async (t) => {
  t.same(await findStored('mail', 'till', '/topic/tips'), []);
  await (await connect('web')).send('/topic/tips', 'tip');
  for (const user of ['mail2', 'mail3']) await run(`users add ${user} --group mail --password secret`);
  t.same(await findStored('mail2', 'till', '/topic/tips'), ['tip']);
  await run('delete /dsub/till.main --force');
  t.same(await findStored('mail3', 'till', '/topic/tips'), ['tip']);
  t.match(await findRefusal('audit', 'till', '/topic/tips'), remedy, 'a user of another group is refused');
  await run('users add mail4 --group mail --password secret');
  t.same(await findStored('mail4', 'till', '/topic/returns'), [], 'a successor with another topic gets a new one');
  await findStored('mail4', 'till', '/topic/tips');
  t.same(await findStored('mail', 'till', '/topic/tips'), ['tip'], 'although the usual one has its topic now');
  t.match(await run('queues'), /^\/dsub\/till\.main~mail .* owner mail$/m);
});

t.test('users of different groups share a subscription while its topic has sharedSubscriptions', async (t) => {
  await run('policies set /topic/prices sharedSubscriptions=true --yes');
  await findStored('web', 'board', '/topic/prices');
  const web = await connect('web');
  await web.send('/topic/prices', 'price');
  t.same(await findStored('mail', 'board', '/topic/prices'), ['price']);
  t.equal(await web.subscribe('/dsub/board.main', { ack: 'client' }), 'RECEIPT');
  const mail = await subscribe('mail', 'board', '/topic/prices');
  await run('policies set /topic/prices sharedSubscriptions=false --yes');
  t.match(await mail.send('/topic/other', ''), 'it belongs to another user');
  await web.leave();
  t.match(await findRefusal('mail', 'board', '/topic/prices'), remedy);
  t.same(await findStored('web', 'board', '/topic/prices'), ['price']);
});
