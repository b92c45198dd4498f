import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

/** A consumer with a prefetch window of ten messages, which the test acknowledges. */
async function consumer(port: number): Promise<RawClient> {
  const client = await RawClient.connected(port);
  client.say(
    'SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client-individual\nprefetch-count:10\nreceipt:subscribed\n\n\0',
  );
  await client.receipt('subscribed');
  return client;
}

function bodies(client: RawClient): string[] {
  return client.frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [body.toString()] : []));
}

function acknowledge(client: RawClient): void {
  for (const { command, headers } of client.frames) {
    if (command === 'MESSAGE') client.say(`ACK\nid:${headers['ack']}\n\n\0`);
  }
}

t.test('messages go only to brokers with consumers, and prefer local ones', async (t) => {
  const network = await Network.start([{ name: 'a' }, { name: 'b', links: ['a'] }, { name: 'c', links: ['a', 'b'] }]);
  t.teardown(async () => network.stop(!t.passing()));
  const publisher = await RawClient.connected(network.port('a'));
  let sent = 0;
  const send = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      publisher.say(`SEND\ndestination:/queue/orders\nreceipt:${sent}\n\n${sent}\0`);
      sent++;
    }
    await publisher.receipt(String(sent - 1));
  };

  const local = await consumer(network.port('a'));
  const remote = await consumer(network.port('b'));
  await send(10);
  await until('the local consumer to receive all messages', () => bodies(local).length === 10);
  t.equal(bodies(remote).length, 0, 'no message leaves while the local consumer has space in its window');

  await send(10);
  await until('the remote consumer to receive the next messages', () => bodies(remote).length === 10);
  t.equal(await network.depth('c', '/queue/orders'), 0, 'no message goes to a broker without consumers');

  const third = await consumer(network.port('c'));
  await send(10);
  await until('the newest consumer to receive its messages', () => bodies(third).length === 10);

  acknowledge(third);
  third.say('UNSUBSCRIBE\nid:1\nreceipt:gone\n\n\0');
  await third.receipt('gone');
  await send(10);
  acknowledge(local);
  await until('the remaining consumers to receive the rest', () => bodies(local).length + bodies(remote).length === 30);
  t.equal(bodies(third).length, 10);
  // Messages may have reached `c` before the others knew that its demand had ended. They stay at `c` until the next
  // broker has confirmed them.
  await until(
    'the broker without consumers to be empty',
    async () => (await network.depth('c', '/queue/orders')) === 0,
  );
  const all = [local, remote, third]
    .flatMap(bodies)
    .map(Number)
    .toSorted((one, other) => one - other);
  t.same(
    all,
    Array.from({ length: sent }, (_, i) => i),
    'each message arrives once',
  );
});
