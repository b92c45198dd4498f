/** `NACK action:rollback`, for clients that limit their redeliveries themselves (ADR 0068). */
import { defaultPolicyOf } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import t from 'tap';

import { featurePolicies } from '../features/policies.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

t.test('a rollback at a slave counts a delivery, and only another failure makes a dead letter', async (t) => {
  const policyOf = (name: string): DestinationPolicy => ({ ...defaultPolicyOf(name), maxDeliveries: 2 });
  const sim = await ScriptedCluster.start((plain) => ({
    ...plain,
    destinations: { ...featurePolicies([]), policyOf },
  }));
  const client = await sim.connect(sim.nodes[1]);
  const destination = '/queue/orders,/queue/ActiveMQ.DLQ';
  await sim.request(client, 'SUBSCRIBE', { id: '0', destination, ack: 'client-individual' });
  await sim.request(client, 'SEND', { destination: '/queue/orders' }, 'a');
  for (const [i, action] of ['rollback', 'rollback', 'rollback', 'requeue'].entries()) {
    await sim.until('the next delivery', () => client.messages.length > i);
    await sim.request(client, 'NACK', { id: client.messages[i]!.header('ack')!, action });
  }
  await sim.until('the dead letter', () => client.messages.length > 4);
  const shown = client.messages.map((frame) => frame.header('dead-letter-reason') ?? frame.header('delivery-count'));
  t.same(shown, ['1', '2', '3', '4', 'max-deliveries']);
});
