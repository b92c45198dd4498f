import t from 'tap';

import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { bodiesOf, cut, numbered, send, subscribeFor } from './outage-steps.ts';

const settings = { destinations: [{ match: '/forward/branch', maxMessages: 400, whenFull: 'drop-oldest' }] };
const senders = ['x', 'y', 'z'];

t.test('a hub destroys none of the backlogs that pass it on their way over a slow line', async (t) => {
  const network = await Network.start([
    { name: 'hub', settings },
    { name: 'branch', links: [{ to: 'hub', bytesPerSecond: '300KiB' }] },
    ...senders.map((name) => ({ name, links: ['hub'], settings })),
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const subscriber = await subscribeFor(network, 'branch', '/topic/t', senders);
  const heal = await cut(network, 'branch', 'hub');
  for (const name of senders) await send(network.port(name), '/topic/t', numbered(name, 400), 1000);
  heal();
  await until('all messages', () => bodiesOf(subscriber).length >= 1200);
  for (const name of senders)
    t.same(
      bodiesOf(subscriber).filter((body) => body.startsWith(name)),
      numbered(name, 400),
    );
});
