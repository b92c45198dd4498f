/** Older clients and the calls of management, with users and while nodes fail. `oracle.test.ts` compares the calls. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { access } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';
import { olderClientVersions, startJava } from './java.ts';
import {
  describeMessage,
  JmsClient,
  nextMessage,
  nextText,
  outcomeOfCall,
  textsBefore,
  untilExpired,
} from './jms-client.ts';
import { depthAt, failoverUriOf, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { browseJobs, commandScheduler, followDestinations } from './oracle/tool-sequences.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Java } from './java.ts';
import type { JavaMessage, SessionMode } from './jms-api.ts';
import type { JmsSession } from './jms-client.ts';

const [operator] = access.users;
const users = [operator, ...['shop', 'bank', 'sender'].map((name) => ({ ...operator, name, groups: [name] }))];
const permissions = [
  { match: '/queue/shop.own', read: ['shop'], write: ['shop'], admin: ['shop'] },
  { match: '/queue/shop.>', read: ['shop'], write: ['shop', 'sender'] },
  { match: '/queue/bank.>', read: ['bank'], write: ['bank'] },
  { match: '/topic/bank.>', read: ['bank'], write: ['bank'] },
  { match: '/topic/ActiveMQ.Scheduler.Management', write: ['shop', 'bank', 'sender'] },
  { match: '>', admin: ['ops'] },
];

t.setTimeout(0);
const cluster = await startJmsCluster({
  nodes: 3,
  config: JSON.stringify({ users, permissions }),
  login: 'operator:test',
});
t.teardown(async () => cluster.stop());

async function findSlave(): Promise<ProcessNode> {
  const master = await cluster.settled();
  return cluster.nodes.find((node) => node !== master)!;
}

/** The client begins at the node `first`. */
async function logIn(java: Java, user: string, first: ProcessNode, mode: SessionMode = 'auto'): Promise<JmsSession> {
  const uri = failoverUriOf([first, ...cluster.nodes.filter((node) => node !== first)].map(openWireUriOf));
  // An acknowledgement that is still on its way would be lost with a killed node.
  const options = { sendAcksAsync: false };
  return (await JmsClient.connect(java, uri, { login: [user, 'test'], options })).session(mode);
}

async function textsOf(messages: Promise<readonly JavaMessage[]>): Promise<readonly string[]> {
  return (await Promise.all((await messages).map(async (message) => message.getText()))).toSorted();
}

t.test('a user manages only its own destinations', async (t) => {
  const java = startJava(t, '6');
  const slave = await findSlave();
  const [shop, bank] = [await logIn(java, 'shop', slave), await logIn(java, 'bank', slave)];
  const sender = await logIn(java, 'sender', slave);
  const later = { properties: { AMQ_SCHEDULED_DELAY: 3_600_000, JMSXUserID: 'shop' } };
  await shop.send('shop.reminders', 'of the shop', later);
  await bank.send('bank.reminders', 'of the bank', { properties: { AMQ_SCHEDULED_DELAY: 3_600_000 } });
  await bank.send('topic://bank.rates', 'rates', { properties: { AMQ_SCHEDULED_DELAY: 3_600_000 } });

  await t.test('BROWSE needs read, and REMOVE write', async (t) => {
    t.strictSame(await textsOf(browseJobs(bank)), ['of the bank', 'rates']);
    t.strictSame(await textsOf(browseJobs(sender)), []);
    const [job] = await browseJobs(shop);
    t.equal((await describeMessage(java, job!)).headers['JMSXUserID'], 'null', 'a copy does not name the sender');
    const id = { scheduledJobId: await job!.getStringProperty('scheduledJobId') };
    t.match(await outcomeOfCall(commandScheduler(bank, 'REMOVE', id)), /^JMSSecurityException: .*write permission/);
    await commandScheduler(sender, 'REMOVE', id);
    t.strictSame(await textsOf(browseJobs(shop)), []);
    t.strictSame(await textsOf(browseJobs(bank)), ['of the bank', 'rates']);
  });

  await t.test('a schedule needs write for its destination', async (t) => {
    // Schedules come before delayed messages.
    const [rates] = await browseJobs(bank);
    const id = { scheduledJobId: await rates!.getStringProperty('scheduledJobId') };
    t.match(await outcomeOfCall(commandScheduler(shop, 'REMOVE', id)), /^JMSSecurityException: .*deleting schedule/);
    await commandScheduler(shop, 'REMOVEALL');
    t.strictSame(await textsOf(browseJobs(bank)), ['of the bank', 'rates']);
    await commandScheduler(bank, 'REMOVE', id);
    t.strictSame(await textsOf(browseJobs(bank)), ['of the bank']);
  });

  await t.test('a BROWSE of more jobs than one batch', async (t) => {
    const batch = await shop.client.session('transacted');
    const message = await batch.send('shop.many', 'text', later);
    for (let i = 1; i < 300; i++) await batch.send('shop.many', message);
    await batch.jms.commit();
    t.equal((await browseJobs(shop)).length, 300);
  });

  await t.test('Jolokia shows only the destinations of the user', async (t) => {
    const search = `http://127.0.0.1:${slave.adminPort}/api/jolokia/search/*:destinationName=*,*`;
    const answer = await fetch(search, { headers: { authorization: `Basic ${btoa('bank:test')}` } });
    const { value } = (await answer.json()) as { value: readonly string[] };
    t.strictSame(
      value.map((name) => /destinationName=([^,]+)/.exec(name)![1]),
      ['bank.reminders'],
    );
    const stranger = await fetch(search);
    t.match([stranger.status, stranger.headers.get('www-authenticate')], [401, /^Basic/]);
  });

  await t.test('a DestinationSource goes on after a fail-over, and destroyDestination needs admin', async (t) => {
    const destroy = async (name: string): Promise<string> =>
      outcomeOfCall(shop.client.connection.destroyDestination(await shop.destination(name)));
    const { names } = await followDestinations(shop);
    await cluster.kill(slave);
    await shop.send('shop.own', 'text');
    await until('the new queue', () => names.has('queue://shop.own'));
    t.match(await destroy('shop.many'), /^JMSSecurityException: .*admin permission/);
    t.equal(await destroy('shop.own'), 'ok');
    await until('the deletion', () => !names.has('queue://shop.own'));
    const queues = [...names].filter((name) => !name.startsWith('temp-'));
    t.strictSame(queues.toSorted(), ['queue://shop.many', 'queue://shop.reminders']);
    const audited = (): readonly unknown[] =>
      cluster.nodes
        .flatMap((node) => cluster.log(node).split('\n'))
        .filter((line) => line.includes('"action":"delete"'))
        .map((line) => JSON.parse(line) as unknown);
    await until('two lines of the audit trail', () => audited().length === 2);
    t.match(audited(), [
      { msg: 'audit', user: 'shop', subject: '/queue/shop.many', result: 'refused', reason: /admin permission/ },
      { msg: 'audit', user: 'shop', subject: '/queue/shop.own', result: 'done', messages: 1, address: /^127\./ },
    ]);
    cluster.revive(slave);
  });
});

for (const version of isShortRun ? (['5.13', '5.11'] as const) : olderClientVersions) {
  t.test(`client ${version} passes a transaction, a request and a fail-over`, async (t) => {
    const java = startJava(t, version);
    const slave = await findSlave();
    const queue = `shop.orders.${version}`;
    const [worker, caller] = [await logIn(java, 'shop', slave, 'transacted'), await logIn(java, 'shop', slave)];
    const replyTo = await caller.jms.createTemporaryQueue();
    const [requests, replies] = [await worker.consumer(queue), await caller.consumer(replyTo)];
    const answer = async (): Promise<void> => {
      const request = await nextMessage(requests);
      await worker.send(await request.getJMSReplyTo(), `${await request.getText()} done`);
    };
    await caller.send(queue, 'first', { replyTo });
    await answer();
    await worker.jms.rollback();
    await answer();
    await worker.jms.commit();
    t.equal(await nextText(replies), 'first done');

    await cluster.kill(slave);
    await caller.send(queue, 'second', { replyTo });
    await answer();
    await worker.jms.commit();
    t.equal(await nextText(replies), 'second done');
    t.equal(await depthAt(cluster, queue), 0);
    t.strictSame([...worker.client.heard, ...caller.client.heard], []);
    cluster.revive(slave);
  });
}

t.test('messages expire in the buffer of the client 5.9, which does not say so', async (t) => {
  const session = await logIn(startJava(t, '5.9'), 'shop', await cluster.master(), 'transacted');
  const sender = await session.client.session();
  const consumer = await session.consumer('shop.expiring');
  const sent: JavaMessage[] = [];
  for (const text of ['stale', 'one', 'stale', 'last'])
    sent.push(await sender.send('shop.expiring', text, { ttlMs: text === 'stale' ? 1000 : 0 }));
  await untilExpired(sent[2]!);
  t.strictSame(await textsBefore('last', consumer), ['one']);
  t.equal(await outcomeOfCall(session.jms.commit()), 'ok');
  await until('the expired messages to leave', async () => (await depthAt(cluster, 'shop.expiring')) === 0);
});
