import t from 'tap';

import { patientSettings as settings } from '../harness/patient-settings.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { Network } from './network.ts';
import { Way } from './ways/way.ts';

const network = await Network.start([
  { name: 'hub', settings },
  { name: 'branch', nodes: 3, links: ['hub'], settings },
]);
t.teardown(async () => network.stop(!t.passing()));
const branch = network.broker('branch');
const master = await branch.settled();
const ends = { near: branch.nodes.find((node) => node !== master)!, far: network.broker('hub').nodes[0]! };

t.test('topic messages from a slave reach a subscriber beyond a link in order', async (t) => {
  const way = new Way('order', ends, async () => {});
  t.teardown(() => way.close());
  const [subscriber, consumer] = [await way.consumer('far', {}, '/topic/order.>'), await way.consumer('far')];
  // The topic's demand was announced before the queue's, so it is known once the queue's message has arrived.
  await (await way.connect('near')).send(way.queue, 'first');
  await consumer.next();
  const producer = await RawClient.connected(ends.near.stompPort);
  t.teardown(() => producer.drop());
  const bodies: string[] = [];
  const send = (destination: string, lines: string): string =>
    `SEND\ndestination:${destination}\n${lines}\n${bodies[bodies.push(`m${bodies.length}`) - 1]}\0`;
  const frames: string[] = [];
  const [stored, unstored] = ['', 'persistent:false\n'];
  for (const mix of [[stored], [unstored], [stored, unstored]]) {
    for (let i = 0; i < 10; i++) {
      const lines = mix[i % mix.length]!;
      frames.push(
        send('/topic/order.a,/queue/local', lines),
        send('/topic/order.a', lines),
        send('/topic/order.b', lines),
      );
      const inTransaction = send('/topic/order.a', `${lines}transaction:t\n`);
      frames.push('BEGIN\ntransaction:t\n\n\0', inTransaction, 'COMMIT\ntransaction:t\n\n\0');
    }
    producer.say(frames.splice(0).join(''));
    t.equal(await subscriber.bodiesUpTo(bodies.at(-1)!), bodies.join(' '));
  }
});

t.test('a dead letter of a durable subscription goes over a link, comes back, and returns to it', async (t) => {
  const way = new Way('dead', ends, async () => {});
  t.teardown(() => way.close());
  const dead = '/queue/ActiveMQ.DLQ';
  const run = async (end: 'near' | 'far', ...args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await lockstep(...args, '--admin', `127.0.0.1:${ends[end].adminPort}`);
    return (stdout + stderr).replaceAll(/\s+/g, ' ');
  };
  const fetchTo = async (end: 'near' | 'far'): Promise<string> => {
    const reader = await way.consumer(end, {}, dead);
    const { headers } = await reader.next();
    t.match(headers, { 'original-destination': '/topic/dead.eu', 'dead-letter-reason': 'rejected' });
    await reader.leave();
    return headers['message-id']!;
  };
  const subscriber = await way.connect('near', { 'client-id': 'billing' });
  await subscriber.subscribe('/topic/dead.>', { 'activemq.subscriptionName': 'all' });
  await subscriber.send('/topic/dead.eu', 'bad');
  await subscriber.settle('NACK', await subscriber.next(), { requeue: false });
  const id = await fetchTo('far');
  t.match(await run('far', 'retry'), /0 dead letters returned.*left 1 dead letter .* at another broker/);
  t.match(
    await run('far', 'explain', dead),
    'returns none of them, because /dsub/billing.all belongs to broker branch',
  );
  t.match(await run('far', 'explain', id), 'leaves it here, because /dsub/billing.all belongs to broker branch');
  await fetchTo('near');
  t.match(await run('near', 'explain', dead), `lockstep retry ${dead}`);
  t.match(await run('near', 'retry'), '1 dead letter returned');
  t.match((await subscriber.next()).headers, { destination: '/topic/dead.eu', redelivered: 'true' });
});
