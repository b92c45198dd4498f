import type { BrokerNodeOptions } from '@lockstep/node';
import { defaultPolicy } from '@lockstep/core';
import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

const destination = '/queue/q';
const transient = { destination, persistent: 'false' };

function withLimit(options: BrokerNodeOptions): BrokerNodeOptions {
  const policy = { ...defaultPolicy, maxMessages: 2, whenFull: 'reject' } as const;
  return { ...options, destinations: { ...options.destinations!, limitsQueues: true, policyOf: () => policy } };
}

/** A master that is cut off confirms two messages. The next master fills the queue before they reach it. */
async function confirmAndFill(sim: ScriptedCluster): Promise<ScriptedClient> {
  const [first, slave] = sim.nodes;
  const [producer, other] = [await sim.connect(first), await sim.connect(slave)];
  for (const { name } of sim.nodes.slice(1)) sim.world.wires.cut(first.name, name);
  for (const body of ['a', 'b']) await sim.request(producer, 'SEND', transient, body);
  await sim.until('the next master', () => sim.nodes[0] !== first);
  for (const body of ['1', '2']) await sim.request(other, 'SEND', { destination }, body);
  sim.world.wires.healAll();
  await sim.pass(4000);
  return producer;
}

t.test('the next master stores confirmed messages beyond the limit of their queue', async (t) => {
  const sim = await ScriptedCluster.start(withLimit);
  const producer = await confirmAndFill(sim);
  producer.send('SEND', transient, 'c');
  await sim.until('the ERROR', () => producer.error !== undefined);
  t.equal(producer.error, 'SEND /queue/q: the queue is full: 2 messages are allowed (maxMessages)');
  const consumer = await sim.subscribe(sim.nodes[0], destination);
  await sim.pass(500);
  t.same(consumer.bodies, ['1', '2', 'a', 'b']);
});
