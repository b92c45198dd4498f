// What subscribers, workers and operators see when a link or a whole broker is away.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { bodiesOf, cut, run, send, subscribe } from './outage-steps.ts';

const settings = { hosts: ['h', '127.0.0.1'], virtualHosts: [{ name: 'shop', groups: ['*'] }] };
const network = await Network.start([
  { name: 'hub', settings: { ...settings, journal: { snapshotBytes: '64KiB' } } },
  { name: 'rome', settings, links: ['hub', { to: 'hub', name: 'shop', host: 'shop', localHost: 'shop' }] },
]);
t.teardown(async () => network.stop(!t.passing()));

async function connect(broker: string, host: string, lines: string = ''): Promise<RawClient> {
  return RawClient.accepted(network.port(broker), `CONNECT\naccept-version:1.2\nhost:${host}\n${lines}\n\0`);
}

let receipts = 0;

async function publish(client: RawClient, destination: string, body: string, lines: string = ''): Promise<void> {
  const receipt = `r${++receipts}`;
  client.say(`SEND\ndestination:${destination}\nreceipt:${receipt}\n${lines}\n${body}\0`);
  await client.receipt(receipt);
}

/** Resolves when the producer's broker knows the subscription. Probes of an earlier topic may still be on their way. */
async function probe(producer: RawClient, topic: string, subscriber: RawClient): Promise<void> {
  await until('the subscriber to be known', async () => {
    await publish(producer, topic, 'probe');
    return subscriber.frames.some(({ headers }) => headers['destination'] === topic);
  });
}

t.test('a subscriber gets a gap for a message that is dropped in a short outage', async (t) => {
  const producer = await connect('hub', 'shop');
  const subscriber = await connect('rome', 'shop');
  const topics = ['/topic/prices', '/topic/orders'];
  for (const topic of topics) {
    subscriber.say(`SUBSCRIBE\nid:${topic}\ndestination:${topic}\n\n\0`);
    await probe(producer, topic, subscriber);
  }
  const heal = await cut(network, 'rome', 'hub');
  await publish(producer, '/topic/prices', 'dropped', 'persistent:false\n');
  for (const topic of topics) await publish(producer, topic, topic);
  heal();
  await until('the stored messages', () => bodiesOf(subscriber).length === topics.length);
  const marked = subscriber.frames.filter(({ headers }) => headers['gap'] === 'true');
  // A link keeps the order only within each topic.
  t.same(bodiesOf(subscriber).toSorted(), topics.toSorted());
  t.same(
    marked.map(({ body }) => String(body)),
    ['/topic/prices'],
  );
  await network.linked('rome');
});

t.test('a group stays behind its link when all nodes of its broker restart', async (t) => {
  const group = 'JMSXGroupID:g\n';
  const far = await subscribe(network.port('rome'), '/queue/jobs', 'ack:client-individual\n');
  await publish(await connect('hub', 'h'), '/queue/jobs', 'first', group);
  await far.frame('MESSAGE');
  // The restarted node does not apply the entries that its snapshot includes.
  const hub = network.broker('hub');
  await send(network.port('hub'), '/queue/filler', ['large'], 100_000);
  await until('a snapshot', async () => {
    const files = await readdir(join(hub.nodes[0]!.data, 'snapshot')).catch(() => []);
    return files.some((name) => name.endsWith('.snap'));
  });
  const heal = await cut(network, 'rome', 'hub');
  await hub.kill(hub.nodes[0]!, 'SIGTERM');
  hub.revive(hub.nodes[0]!);
  const near = await subscribe(network.port('hub'), '/queue/jobs');
  await publish(near, '/queue/jobs', 'second', group);
  heal();
  await until('the second message', () => far.count('MESSAGE') + near.count('MESSAGE') === 2);
  t.same([bodiesOf(far), bodiesOf(near)], [['first', 'second'], []]);
  await network.linked('rome');
});

t.test('the backlog of a broker is discarded only in the named virtual host', async (t) => {
  for (const host of ['h', 'shop']) {
    const subscriber = await connect('rome', host, 'client-id:c\n');
    subscriber.say('SUBSCRIBE\nid:1\ndestination:/topic/news\nactivemq.subscriptionName:n\n\n\0');
    await probe(await connect('hub', host), '/topic/news', subscriber);
  }
  await cut(network, 'rome', 'hub');
  await send(network.port('hub'), '/topic/news', ['a', 'b']);
  await publish(await connect('hub', 'shop'), '/topic/news', 'c');
  t.match(
    await run(network, 'hub', 'links'),
    /rome of virtual host shop can't .*`lockstep links discard rome --host shop`/,
  );

  const hub = network.broker('hub');
  const outdated = await hub.ask(hub.nodes[0]!, '/api/v1/backlogs/rome?host=shop&messages=0', { method: 'DELETE' });
  t.match(
    [outdated.status, await outdated.text()],
    [409, /nothing was deleted, because broker rome of virtual host shop/],
  );
  t.match(await run(network, 'hub', 'links', 'discard', 'rome'), /for broker rome are deleted/);
  await until('the default host to be empty', async () => (await network.depth('hub', '/forward/rome')) === 0);
  t.match(await run(network, 'hub', 'links', 'discard', 'rome'), /nothing is kept .* use --host shop/);
  const backlogs = (await network.ask('hub', '/api/v1/backlogs')) as readonly { durableSubscriptions: number }[];
  t.match(
    backlogs.filter(({ durableSubscriptions }) => durableSubscriptions > 0),
    { length: 1, 0: { broker: 'rome', localHost: 'shop' } },
  );
  t.match(await run(network, 'hub', 'links', 'discard', 'rome', '--host', 'shop'), /of virtual host shop \w+ deleted/);
});
