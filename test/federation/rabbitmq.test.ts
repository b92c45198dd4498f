import t from 'tap';

import { startRabbitMq } from '../compatibility/index.ts';
import { Authority } from '../harness/certificates.ts';
import { until } from '../harness/until.ts';
import { bridgedTo, Collector, linkOf } from './bridged-broker.ts';
import { LinkedLockstep } from './bridged-network.ts';
import { subscribeDurably, testDurableTopicsWith, untilLinked } from './durable-topics-with.ts';
import { client, count, findMissing, localClient, sendAll, testLinksWith } from './links-with.ts';
import { testOperationsWith } from './operations-with.ts';

const [authority, directory] = [await Authority.create('ours'), t.testdir()];
const own = await authority.certify(directory, 'local');
const remote = await startRabbitMq(await authority.certify(directory, 'remote'));
t.teardown(remote.stop);

testLinksWith(remote);
testDurableTopicsWith(remote, async (_, topic) => async () => {
  const bindings = await remote.control('list_bindings', 'destination_name', 'routing_key');
  const key = topic.slice('/topic/'.length);
  return bindings.split('\n').filter((line) => line.includes('lockstep~') && line.endsWith(key)).length;
});
testOperationsWith(remote, own);

t.test('messages pass to queues with their own arguments, and with a user-id', async (t) => {
  const declaring = await client(t, remote);
  declaring.say('SUBSCRIBE\nid:1\ndestination:/queue/brief\nx-message-ttl:600000\nreceipt:made\n\n\0');
  await declaring.receipt('made');
  declaring.say('UNSUBSCRIBE\nid:1\nreceipt:left\n\n\0');
  await declaring.receipt('left');
  const local = await bridgedTo(remote, ['/queue/brief', '/queue/plain']);
  t.teardown(async () => local.stop(!t.passing()));
  const sender = await localClient(local);
  for (const body of ['1', '2', '3']) {
    for (const queue of ['brief', 'plain']) {
      sender.say(`SEND\ndestination:/queue/${queue}\nuser-id:joe\nreceipt:${queue}${body}\n\n${body}\0`);
      await sender.receipt(`${queue}${body}`);
    }
  }
  for (const address of ['/amq/queue/brief', '/queue/plain']) {
    const there = await Collector.of(await client(t, remote), address);
    await until(`messages in ${address}`, () => new Set(there.bodies).size === 3);
  }
  // RabbitMQ sends the receipts after the messages.
  await until('the link to have all receipts', async () => (await linkOf(local))?.bound === 0);
  t.match(await linkOf(local), { state: 'open', lastError: null });
});

t.test('a login that may not subscribe durably gets topic messages all the same, and an alarm', async (t) => {
  await remote.control('set_permissions', remote.login, '^(?!.*lockstep~)', '.*', '.*');
  t.teardown(async () => remote.control('set_permissions', remote.login, '.*', '.*', '.*'));
  const local = await LinkedLockstep.start(t, remote, { duplex: true, include: ['/topic/refused'] });
  const here = await subscribeDurably(local, 'refused', '/topic/refused');
  await untilLinked(await client(t, remote), '/topic/refused', here);
  t.match((await local.alarm('/topic/refused', /has no durable subscription/)).reason, /access/i);
});

t.test('when consumers leave, unconsumed messages return to RabbitMQ without a reconnect', async (t) => {
  const local = await bridgedTo(remote, ['/queue/many']);
  t.teardown(async () => local.stop(!t.passing()));
  await sendAll(await client(t, remote), '/queue/many');
  const first = await localClient(local);
  first.say('SUBSCRIBE\nid:1\ndestination:/queue/many\nack:client-individual\nprefetch-count:5\n\n\0');
  await until('the first messages', () => first.count('MESSAGE') === 5);
  first.say('DISCONNECT\nreceipt:bye\n\n\0');
  await first.receipt('bye');
  const there = await Collector.of(await client(t, remote), '/queue/many');
  await until('all messages', () => findMissing([there]).length === 0);
  t.equal(there.messages.length, count, 'no message arrives twice');
  t.match(await linkOf(local), { state: 'open', lastError: null });
});
