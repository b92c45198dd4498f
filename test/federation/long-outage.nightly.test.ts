/** Lockstep's client sees the gap that a link leaves when it is down for longer than a minute. */
import { connect } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';

import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import type { BrokerPlan } from './network.ts';

const topic = '/topic/prices';

t.setTimeout(0);

t.test('the first message behind the outage has a gap', async (t) =>
  testOutage(t, [{ name: 'hub' }, { name: 'branch', links: ['hub'] }], 'branch>hub'),
);

t.test('it also has a gap behind two one-way links', async (t) => {
  const relay = { name: 'relay', links: [{ to: 'branch', duplex: false, networkTTL: 2 }] };
  const hub = { name: 'hub', links: [{ to: 'relay', duplex: false, networkTTL: 2 }] };
  await testOutage(t, [{ name: 'branch' }, relay, hub], 'hub>relay');
});

/** `cutLink`: the key of the link's proxy. */
async function testOutage(t: Test, plan: readonly BrokerPlan[], cutLink: string): Promise<void> {
  const network = await Network.start(plan);
  const producer = await connect(network.broker('hub').failoverUri);
  const subscriber = await connect(network.broker('branch').failoverUri);
  const seen: string[] = [];
  const messages = await subscriber.subscribe(topic, { ack: 'auto' });
  const reading = (async () => {
    for await (const message of messages) seen.push(`${message.text()}${message.gap ? ' after a gap' : ''}`);
  })();
  t.teardown(async () => {
    await Promise.all([producer.close(), subscriber.close(), reading]);
    await network.stop(!t.passing());
  });
  const sendUntilSeen = (body: string): Promise<unknown> =>
    until(`the message ${body}`, async () => {
      await producer.send(topic, body);
      return seen.includes(body);
    });
  await sendUntilSeen('before');

  const line = network.linkProxies.get(cutLink)!;
  line.cut();
  await producer.send(topic, 'kept');
  // oxlint-disable-next-line no-restricted-globals -- the duration of the outage is the subject
  await new Promise((resolve) => setTimeout(resolve, 70_000));
  await producer.send(topic, 'lost');
  line.heal();
  await sendUntilSeen('later');
  t.same([...new Set(seen)], ['before', 'kept', 'later after a gap', 'later']);
}
