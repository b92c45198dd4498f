import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import type { BrokerPlan } from './network.ts';

const messages = 200;

const topologies: Readonly<Record<string, readonly BrokerPlan[]>> = {
  'a chain': [{ name: 'a' }, { name: 'b', links: ['a'] }, { name: 'c', links: ['b'] }],
  'a triangle': [{ name: 'a' }, { name: 'b', links: ['a'] }, { name: 'c', links: ['a', 'b'] }],
};

for (const [topology, plan] of Object.entries(topologies)) {
  t.test(`in ${topology}, every subscriber receives each topic message once`, async (t) => {
    const network = await Network.start(plan);
    t.teardown(async () => network.stop(!t.passing()));
    const clients = await Promise.all(plan.map(async ({ name }) => RawClient.connected(network.port(name))));
    const bodies = (client: RawClient, kind: string): string[] =>
      client.frames.flatMap(({ command, body }) =>
        command === 'MESSAGE' && body.toString().startsWith(kind) ? [body.toString()] : [],
      );
    for (const client of clients) {
      client.say('SUBSCRIBE\nid:1\ndestination:/topic/prices\nreceipt:subscribed\n\n\0');
      await client.receipt('subscribed');
    }
    // Announcing demand to all brokers takes some time.
    for (const [i, client] of clients.entries()) {
      let probes = 0;
      await until('all subscribers to be known', () => {
        client.say(`SEND\ndestination:/topic/prices\n\nprobe ${i} ${probes++}\0`);
        return clients.every((one) => bodies(one, `probe ${i}`).length > 0);
      });
    }
    for (let i = 0; i < messages; i++) {
      for (const [from, client] of clients.entries()) {
        client.say(`SEND\ndestination:/topic/prices\n\nprice ${from} ${i}\0`);
      }
    }
    const total = messages * clients.length;
    await until('all prices', () => clients.every((one) => new Set(bodies(one, 'price')).size === total));
    // Duplicates would arrive before these messages.
    for (const [i, client] of clients.entries()) client.say(`SEND\ndestination:/topic/prices\n\nlast ${i}\0`);
    await until('the last messages', () => clients.every((one) => bodies(one, 'last').length >= clients.length));
    for (const client of clients) t.equal(bodies(client, 'price').length, total);
  });
}

t.test('a burst of stored and other messages that fills a link arrives whole, and in order', async (t) => {
  const network = await Network.start([{ name: 'a' }, { name: 'b', links: [{ to: 'a', prefetch: 20 }] }]);
  t.teardown(async () => network.stop(!t.passing()));
  const subscriber = await RawClient.connected(network.port('a'));
  const producer = await RawClient.connected(network.port('b'));
  const received = (): string[] =>
    subscriber.frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body.toString()] : []));
  subscriber.say('SUBSCRIBE\nid:1\ndestination:/topic/prices\n\n\0');
  await until('the subscriber to be known', () => {
    producer.say('SEND\ndestination:/topic/prices\n\nprobe\0');
    return received().length > 0;
  });
  const bodies = Array.from({ length: 2001 }, (_, i) => String(i));
  producer.say(
    bodies.map((body, i) => `SEND\ndestination:/topic/prices\npersistent:${i % 2 === 0}\n\n${body}\0`).join(''),
  );
  await until('the last message', () => received().at(-1) === bodies.at(-1));
  t.equal(
    received()
      .filter((body) => body !== 'probe')
      .join(),
    bodies.join(),
  );
});
