import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { EventCounter } from '../event-counter.ts';
import { stepper } from '../run-seed.ts';
import { SimClient } from '../sim-client.ts';
import { LinkWatch } from './link-watch.ts';
import { drawNetwork } from './network-scenario.ts';
import { SimBroker } from './sim-broker.ts';

t.test('the filter of a duplex link also holds for the broker that accepts it', async (t) => {
  const world = new SimWorld('filters');
  const include = ['/queue/public'];
  const links = [{ name: 'l', from: 'a', to: 'b', duplex: true, include, inFlightMax: 10, preferLocal: true }];
  const scenario = { ...drawNetwork(world.simulation.random, { shape: 'pair' }), links };
  const watch = new LinkWatch(links, new EventCounter(), null);
  const context = { world, scenario, watch, log: null };
  const [a, b] = [new SimBroker('a', context), new SimBroker('b', context)];
  for (const { cluster } of [a, b]) for (const node of cluster.nodes) cluster.start(node);
  const clients = world.host('clients').start();
  const received: string[] = [];
  new SimClient('consumer', clients, a.cluster.addresses, {
    connected: (client) =>
      client.send('SUBSCRIBE', [
        ['id', '0'],
        ['destination', '/queue/>'],
      ]),
    frame: (_client, frame) => void received.push(frame.header('destination') ?? frame.command),
    disconnected() {},
  });
  const producer = new SimClient('producer', clients, b.cluster.addresses, {
    connected() {},
    frame() {},
    disconnected() {},
  });
  const step = stepper(a, b);
  await step(() => (a.isLinked && b.isLinked && producer.open ? null : 'the link is down'), 10_000);
  for (const count of [1, 2, 3]) {
    for (const queue of ['/queue/private', '/queue/public']) producer.send('SEND', [['destination', queue]], 'text');
    await step(() => (received.length >= count ? null : 'a message is missing'), 10_000);
  }
  t.same(received, ['/queue/public', '/queue/public', '/queue/public']);
  t.same([...watch.arrivals.get('a')!], include);
});
