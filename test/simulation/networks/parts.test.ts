/** Networks whose brokers announce their demand in parts of two routes. */
import { defaultHost } from '@lockstep/kernel';
import { isShortRun, SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { EventCounter } from '../event-counter.ts';
import { stepper } from '../run-seed.ts';
import { drawScenario } from '../scenario.ts';
import type { Scenario } from '../scenario.ts';
import { bodyText, SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import { LinkWatch } from './link-watch.ts';
import { drawNetwork } from './network-scenario.ts';
import { runNetwork } from './run-network.ts';
import { SimBroker } from './sim-broker.ts';

t.setTimeout(1_800_000);

const namesOf = (prefix: string): string[] => Array.from({ length: 30 }, (_, i) => `${prefix}.${i}`);

function subscribe(client: SimClient, destinations: readonly string[]): void {
  for (const destination of destinations)
    client.send('SUBSCRIBE', [
      ['id', destination],
      ['destination', destination],
      ['receipt', destination],
    ]);
}

for (const host of [undefined, 'shop'])
  t.test(`demand crosses the relay of a slave in parts, in ${host ?? 'the default host'}`, async (t) => {
    const world = new SimWorld('parts');
    const { random } = world.simulation;
    const clusterOf = (nodes: readonly string[]): Scenario => {
      const drawn = drawScenario(random, nodes.length === 1 ? 1 : 3);
      const load = { ...drawn.load, features: ['virtual hosts'] as const };
      return { ...drawn, nodes, spares: [], old: [], witnesses: [], load };
    };
    const link = { name: 'l', from: 'a', to: 'b', duplex: true, include: [], inFlightMax: 100, preferLocal: true };
    const links = [host === undefined ? link : { ...link, host }];
    const events = new EventCounter();
    const watch = new LinkWatch(links, events, null);
    const start = (id: string, nodesOfB: readonly string[]): SimBroker => {
      const brokers = new Map([
        ['a', clusterOf(['a1'])],
        ['b', clusterOf(nodesOfB)],
      ]);
      const scenario = { ...drawNetwork(random, { shape: 'pair', announcedRoutesMax: 2 }), brokers, links };
      const broker = new SimBroker(id, { world, scenario, watch, log: null });
      for (const node of broker.cluster.nodes)
        world.simulation.schedule(0, 'start', null, () => broker.cluster.start(node));
      return broker;
    };
    const clients = world.host('clients').start();
    const queues = namesOf('/queue/work');

    const b = start('b', ['b1', 'b2', 'b3']);
    await stepper(b)(() => (b.master === null ? 'b has no master' : null), 20_000);
    let receipts = 0;
    const server: ClientScript = {
      connected: (client) => subscribe(client, queues),
      frame: (client, frame) => {
        if (frame.command === 'RECEIPT') receipts++;
        else client.send('SEND', [['destination', frame.header('reply-to')!]], bodyText(frame));
      },
      disconnected() {},
    };
    new SimClient('server', clients, b.cluster.addresses, server, host);
    await stepper(b)(() => (receipts < queues.length ? 'the server has not subscribed' : null), 20_000);

    // The link knows only the address of a slave.
    const slave = b.cluster.nodes.find((node) => node !== b.cluster.leader)!;
    const a = start('a', [slave.name]);
    const replies: string[] = [];
    const asker: ClientScript = {
      connected: (client) => {
        subscribe(client, namesOf('/topic/replies'));
        for (const [i, queue] of queues.entries()) {
          const replyTo = `/topic/replies.${queues.length - 1 - i}`;
          client.send('SEND', Object.entries({ destination: queue, 'reply-to': replyTo }), queue);
        }
      },
      frame: (_client, frame) => {
        if (frame.command !== 'RECEIPT') replies.push(bodyText(frame));
      },
      disconnected() {},
    };
    new SimClient('asker', clients, a.cluster.addresses, asker, host);
    await stepper(a, b)(() => (replies.length < queues.length ? `${replies.length} replies` : null), 20_000);
    t.same(replies.toSorted(), queues.toSorted());
    t.ok(events.counts.get('announcements in parts'));
    t.equal(slave.node!.services.linkListener.incoming.length, 1, 'the slave relays the link');
    t.equal(b.master!.services.nodeLinks.hostOf('a/l'), host ?? defaultHost);
  });

t.test('a network delivers every message once, while links break and announce in parts', async (t) => {
  const shapes = ['line', 'pair', 'ring', 'twins'] as const;
  for (const [i, shape] of shapes.slice(0, isShortRun ? 2 : Infinity).entries()) {
    const choices = { shape, faults: ['breakLink', 'cutLink', 'kill'], intervention: null, announcedRoutesMax: 2 };
    const { violation, seen } = await runNetwork({ seed: i + 1, choices });
    t.equal(violation, null, `${shape}: ${violation?.detail ?? 'no violation'}`);
    t.ok(seen['announcements in parts']);
  }
});
