import t from 'tap';

import { Network } from '../federation/network.ts';
import { bodiesOf, cut, numbered, send, subscribe, subscribeFor } from '../federation/outage-steps.ts';
import { buildReleased, isBefore, testedReleases } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const settings = { journal: { hardLimitBytes: '8MiB', segmentBytes: '1MiB' } };
const names = ['hub', 'branch'];

for (const version of testedReleases.filter((one) => !isBefore(one, '0.5.0')))
  t.test(`backlogs that fill both ends of a link under ${version} drain after the upgrade`, async (t) => {
    const launch = { build: await buildReleased(version) };
    const network = await Network.start([
      { name: 'hub', launch, settings },
      { name: 'branch', links: ['hub'], launch, settings },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    await subscribeFor(network, 'hub', '/topic/to-hub', ['branch']);
    await subscribeFor(network, 'branch', '/topic/to-branch', ['hub']);
    const heal = await cut(network, 'branch', 'hub');
    const sent = [
      await send(network.port('branch'), '/topic/to-hub', numbered('b', 1000), 20_000),
      await send(network.port('hub'), '/topic/to-branch', numbered('h', 1000), 20_000),
    ].map(({ confirmed }) => confirmed);
    // Forward queues have had a share of the store since 0.7.0. Before, they could fill all of it.
    const [least, most] = isBefore(version, '0.7.0') ? [300, 999] : [100, 300];
    t.ok(
      sent.every(({ length }) => length > least && length <= most),
      `the backlogs are full, with ${sent.map(({ length }) => length).join(' and ')} messages`,
    );

    for (const broker of names.map((name) => network.broker(name))) {
      const node = broker.nodes[0]!;
      await broker.kill(node, 'SIGTERM');
      node.launch = {};
      broker.revive(node);
      await broker.settled();
    }
    const subscribers = await Promise.all(
      names.map(async (name) => subscribe(network.port(name), `/topic/to-${name}`)),
    );
    heal();
    await until('both backlogs', () => subscribers.every((one, i) => bodiesOf(one).length >= sent[i]!.length));
    t.same(subscribers.map(bodiesOf), sent);
    await until('the hub to serve', async () => (await send(network.port('hub'), '/queue/q', ['m'])).refusal === null);
  });
