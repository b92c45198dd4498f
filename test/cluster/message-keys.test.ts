/** Keys on real processes: at slaves, in a virtual host, through a fail-over, a backup, an import and a link. */
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { Network, ProcessCluster, ReceiptClient } from '../harness/index.ts';
import type { ProcessNode } from '../harness/index.ts';
import { connectToHost, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const cluster = await startWithHosts(3, {});
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.settled();
const [slave, other] = cluster.nodes.filter((one) => one !== master) as [ProcessNode, ProcessNode];
const destination = '/queue/prices';
const adminOf = (node: ProcessNode): string[] => ['--admin', `http://root:guest@127.0.0.1:${node.adminPort}`];

/** Resolves to the result in the RECEIPT. */
async function send(client: ReceiptClient, action: string, key: string, body = ''): Promise<string | undefined> {
  await client.send(destination, body, { 'lockstep-key': key, 'lockstep-key-action': action });
  return client.raw.frames.findLast(({ command }) => command === 'RECEIPT')!.headers['lockstep-key-result'];
}

t.test('a consumer at a slave postpones a message', async (t) => {
  const client = await connectToHost(slave, 'dee', '/');
  await client.send('/queue/busy', 'first');
  await client.ask('SUBSCRIBE', { id: '1', destination: '/queue/busy', ack: 'client-individual' });
  const { headers } = await client.raw.frameWhere('a message', ({ command }) => command === 'MESSAGE');
  t.equal(await client.ask('NACK', { id: headers['ack']!, action: 'postpone', delay: '3600000' }), 'RECEIPT');
  await client.send('/queue/busy', 'second');
  await client.raw.frameWhere('the next message', ({ body }) => body.toString() === 'second');
  t.same(client.bodies, ['first', 'second']);
});

t.test('all nodes know the keys of a host, also after a fail-over', async (t) => {
  const producer = await connectToHost(slave, 'ann', 'shop');
  const asker = await connectToHost(other, 'ann', 'shop');
  for (const key of ['apples', 'pears']) t.equal(await send(producer, 'keep', key, `old ${key}`), 'stored');
  t.equal(await send(asker, 'ask', 'pears'), 'present');
  t.equal(await send(await connectToHost(other, 'dee', '/'), 'ask', 'pears'), 'absent');
  await cluster.kill(master);
  t.equal(await send(asker, 'ask', 'pears'), 'present');
  t.equal(await send(producer, 'keep', 'pears'), 'kept');
  t.equal(await send(producer, 'replace', 'apples', 'new apples'), 'stored');
});

t.test('a restore keeps the keys, and an import gives those that are free', async (t) => {
  const backup = join(cluster.directory, 'backup');
  t.match(await lockstep('backup', backup, ...adminOf(slave)), { code: 0 });
  const next = await ProcessCluster.prepare({ nodes: 1, login: 'root:guest' });
  t.teardown(() => next.stop(!t.passing()));
  const node = next.nodes[0]!;
  t.match(await lockstep('restore', backup, '--data', node.data, '--node', node.id, '--yes'), { code: 0 });
  next.revive(node);
  await next.master();
  const client = await connectToHost(node, 'ann', 'shop');
  t.equal(await send(client, 'keep', 'apples'), 'kept');
  t.equal(await send(client, 'remove', 'pears'), 'removed');

  t.match(await lockstep('import', backup, ...adminOf(node)), { code: 0 });
  await send(client, 'keep', 'end', 'end');
  await client.ask('SUBSCRIBE', { id: '1', destination });
  await client.raw.frameWhere('the last message', ({ body }) => body.toString() === 'end');
  const messages = client.raw.frames.filter(({ command }) => command === 'MESSAGE');
  t.same(
    messages.map(({ body, headers }) => `${body.toString()}: ${headers['lockstep-message-key']}`),
    ['new apples: apples', 'old pears: pears', 'new apples: undefined', 'end: end'],
  );
});

t.test('a message takes a link without its key', async (t) => {
  const network = await Network.start([{ name: 'hub' }, { name: 'branch', links: ['hub'] }]);
  t.teardown(() => network.stop(!t.passing()));
  const producer = await ReceiptClient.accepted(network.port('branch'));
  const consumer = await ReceiptClient.accepted(network.port('hub'));
  for (const body of ['old', 'new']) await send(producer, 'replace', 'apples', body);
  await consumer.ask('SUBSCRIBE', { id: '1', destination, ack: 'client-individual' });
  const { body, headers } = await consumer.raw.frameWhere('a message', ({ command }) => command === 'MESSAGE');
  t.same([body.toString(), headers['lockstep-message-key']], ['new', undefined]);
  t.equal(await send(consumer, 'ask', 'apples'), 'absent');
  t.equal(await send(producer, 'keep', 'apples'), 'stored');
});
