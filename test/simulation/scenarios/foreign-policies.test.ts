// The policies that select the behaviour of other brokers, at slaves and through a fail-over.
import { destinationKey } from '@lockstep/config';
import { DestinationPolicies } from '@lockstep/node';
import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';

async function start(entry: object): Promise<ScriptedCluster> {
  const rule = destinationKey.parse(entry);
  return ScriptedCluster.start((options) => ({ ...options, destinations: new DestinationPolicies([rule]) }));
}

async function failOver(sim: ScriptedCluster): Promise<void> {
  const [first, ...slaves] = sim.nodes;
  for (const { name } of slaves) sim.world.wires.cut(first.name, name);
  await sim.until('the next master', () => sim.nodes[0] !== first && sim.cluster.leader !== undefined);
}

t.test('a named queue counts waiting messages only, and then refuses its topic', async (t) => {
  const [destination, limit] = ['/topic/sales', { maxMessages: 2, whenFull: 'reject-publish' }];
  const sim = await start({
    match: '/queue/billing',
    topics: [destination],
    subscribeByName: true,
    ...limit,
    countUnacknowledged: false,
  });
  const [, one, other] = sim.nodes;
  const [consumer, producer] = [await sim.connect(one), await sim.connect(other)];
  const subscriber = await sim.subscribe(other, destination);
  const named = { id: '0', destination, 'x-queue-name': 'billing', ack: 'client', 'prefetch-count': '4' };
  await sim.request(consumer, 'SUBSCRIBE', named);
  for (const body of '123') producer.send('SEND', { destination, persistent: 'false' }, body);
  await sim.until('three messages', () => consumer.bodies.length === 3);
  await failOver(sim);
  await sim.request(producer, 'SEND', { destination }, '4');
  await sim.pass(500);
  for (const body of '567') producer.send('SEND', { destination }, body);
  await sim.until('the ERROR', () => producer.error !== undefined);
  t.match(producer.error, '/queue/billing: the queue is full');
  await sim.request(consumer, 'ACK', { id: consumer.messages.at(-1)!.header('ack')! });
  await sim.pass(1000);
  t.same([consumer.bodies.join(''), subscriber.bodies.join('')], ['123456', '123456']);
  t.equal(consumer.messages[0]!.header('destination'), destination);
});

t.test('the queue of a virtual topic collects for a transaction at a slave, and under the next master', async (t) => {
  const sim = await start({ match: '/queue/>', collectVirtualTopic: true });
  const [queue, destination] = ['/queue/Consumer.A.VirtualTopic.X', '/topic/VirtualTopic.X'];
  const [, slave] = sim.nodes;
  const client = await sim.connect(slave);
  await sim.request(client, 'SEND', { destination: queue }, '1');
  client.send('BEGIN', { transaction: 't' });
  client.send('SEND', { destination, transaction: 't' }, '2');
  await sim.request(client, 'COMMIT', { transaction: 't' });
  await failOver(sim);
  await sim.request(client, 'SEND', { destination, persistent: 'false' }, '3');
  await sim.request(client, 'SUBSCRIBE', { id: '0', destination: queue });
  await sim.pass(500);
  t.same(client.bodies, ['1', '2', '3']);
});

t.test('the next master deletes an idle queue, and keeps one that is used at a slave', async (t) => {
  const sim = await start({ match: '/queue/*-user*', glob: true, deleteIdle: '2s', deleteIdleQueues: true });
  const [gone, used] = ['/queue/errors-user1', '/queue/errors-user2'];
  const [, slave] = sim.nodes;
  const client = await sim.connect(slave);
  await sim.request(client, 'SUBSCRIBE', { id: '0', destination: used, ack: 'client', 'prefetch-count': '1' });
  for (const destination of [gone, used, used]) await sim.request(client, 'SEND', { destination }, destination);
  await failOver(sim);
  await sim.pass(5000);
  await sim.request(client, 'SUBSCRIBE', { id: '1', destination: gone });
  await sim.request(client, 'ACK', { id: client.messages[0]!.header('ack')! });
  await sim.pass(500);
  t.same(client.bodies, [used, used]);
});
