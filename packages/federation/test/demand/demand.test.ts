import { LinkFilter, passAll } from '@lockstep/core';
import type { LinkFilterOptions } from '@lockstep/core';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import type { BrokerDemand } from '../../src/demand/demand-route.ts';
import { NetworkDemand } from '../../src/demand/network-demand.ts';

const want: BrokerDemand = { credit: 10, durable: false, selectors: null };

function broker(name: string, networkTtl: number = 8): NetworkDemand {
  return new NetworkDemand({ broker: name, incarnation: 1, mastership: 1, networkTtl });
}

/** Brokers by name, and links named after the brokers at both ends. */
class Net {
  readonly brokers: Record<string, NetworkDemand> = {};
  readonly links: string[] = [];
  /** The number of announced routes. */
  announced = 0;
  /** The number of announced routes that their receivers have not kept. */
  dropped = 0;
  /** Whether the hello of a broker has its `networkTtl`. */
  statesTtl = false;

  constructor(links: readonly string[], networkTtl: number = 8) {
    for (const name of links.join('')) this.brokers[name] ??= broker(name, networkTtl);
    for (const link of links) this.open(link);
    this.runUntilIdle();
  }

  open(link: string, filter: LinkFilterOptions = { include: [], exclude: [] }): void {
    const [one = '', other = ''] = link;
    const helloOf = (name: string) => (this.statesTtl ? this.brokers[name]!.options : {});
    this.brokers[one]!.openLink(link, other, new LinkFilter(filter), true, helloOf(other));
    this.brokers[other]!.openLink(link, one, passAll, true, helloOf(one));
    this.links.push(link);
  }

  close(link: string): void {
    for (const name of link) this.brokers[name]!.closeLink(link);
    this.links.splice(this.links.indexOf(link), 1);
  }

  /** Exchanges announcements until there are no more. */
  runUntilIdle(): void {
    for (let said = true; said;) {
      said = false;
      for (const link of this.links) {
        const [one = '', other = ''] = link;
        for (const [from, to] of [
          [one, other],
          [other, one],
        ] as const) {
          const advert = this.brokers[from]!.neighbours.hasAnnouncement(link)
            ? this.brokers[from]!.nextAnnouncement(link)
            : null;
          if (advert === null) continue;
          said = true;
          for (const { set, unset } of advert.brokers) this.announced += set.length + unset.length;
          const routes = advert.brokers.flatMap(({ set }) => set);
          this.dropped += routes.filter((route) => !this.brokers[to]!.mayUse(link, route)).length;
          this.brokers[to]!.applyAnnouncement(link, advert);
        }
      }
    }
  }

  /** The paths from a broker to all brokers that want a destination. */
  paths(from: string, destination: string): readonly string[] {
    return this.brokers[from]!.routesFor(destination)
      .map(({ route }) => route.path.join(''))
      .toSorted();
  }
}

t.test('in a ring, each broker has one route to a consumer, and it is the shortest', (t) => {
  const net = new Net(['ab', 'bc', 'cd', 'de', 'ea']);
  net.brokers['c']!.own.setDemand('/queue/q', want);
  net.runUntilIdle();
  t.same(
    ['a', 'b', 'd', 'e'].map((name) => net.paths(name, '/queue/q')),
    [['bc'], ['c'], ['c'], ['dc']],
  );
  t.same(net.paths('c', '/queue/q'), [], 'a broker has no route to itself');
  t.end();
});

t.test('the end of demand reaches all brokers of a ring, also after a link has closed', (t) => {
  const net = new Net(['ab', 'bc', 'cd', 'de', 'ea']);
  net.brokers['c']!.own.setDemand('/queue/q', want);
  net.runUntilIdle();
  net.close('bc');
  net.runUntilIdle();
  t.same(net.paths('b', '/queue/q'), ['aedc'], 'the route uses the other half of the ring');
  net.brokers['c']!.own.setDemand('/queue/q', null);
  net.runUntilIdle();
  for (const name of 'abde') t.same(net.paths(name, '/queue/q'), [], name);
  t.end();
});

t.test('demand is announced over no more links than networkTTL', (t) => {
  const net = new Net(['ab', 'bc', 'cd', 'de'], 2);
  net.brokers['a']!.own.setDemand('/queue/q', want);
  net.runUntilIdle();
  t.same(
    ['b', 'c', 'd', 'e'].map((name) => net.paths(name, '/queue/q')),
    [['a'], ['ba'], [], []],
  );
  t.end();
});

t.test('a destination that one link excludes is reached over another link', (t) => {
  const net = new Net(['bc', 'ad', 'dc']);
  net.open('ab', { include: [], exclude: ['/queue/private.>'] });
  net.brokers['c']!.own.setDemand('/queue/private.x', want);
  net.brokers['c']!.own.setDemand('/queue/open', want);
  net.runUntilIdle();
  t.same(net.paths('a', '/queue/private.x'), ['dc']);
  t.same(net.paths('a', '/queue/open'), ['bc']);
  t.end();
});

t.test('demand for a pattern gives a route for each matching destination', (t) => {
  const net = new Net(['ab']);
  net.brokers['b']!.own.setDemand('/queue/orders.>', want);
  net.runUntilIdle();
  t.same(net.paths('a', '/queue/orders.new'), ['b']);
  t.same(net.paths('a', '/queue/bills'), []);
  t.end();
});

t.test('a change announces only its own destination, and a reconnect announces all', (t) => {
  const net = new Net(['ab', 'bc']);
  for (let i = 0; i < 10_000; i++) net.brokers['a']!.own.setDemand(`/queue/q${i}`, want);
  net.runUntilIdle();
  net.announced = 0;
  net.brokers['a']!.own.setDemand('/queue/q77', { ...want, credit: 11 });
  net.runUntilIdle();
  t.equal(net.announced, 2, 'one announcement over each link');
  net.brokers['a']!.own.setDemand('/queue/q77', { ...want, credit: 11 });
  t.notOk(net.brokers['a']!.neighbours.hasAnnouncement('ab'), 'unchanged demand is not announced');
  net.announced = 0;
  net.close('ab');
  net.open('ab');
  net.runUntilIdle();
  t.ok(net.announced > 10_000);
  t.same(net.paths('c', '/queue/q9999'), ['ba']);
  t.end();
});

t.test('the end of the demand for a topic is announced to a broker that was disconnected', (t) => {
  const net = new Net(['ab', 'bc']);
  net.brokers['a']!.own.setDemand('/topic/t', want);
  net.runUntilIdle();
  net.close('bc');
  net.brokers['a']!.own.setDemand('/topic/t', null);
  net.runUntilIdle();
  net.open('bc');
  net.runUntilIdle();
  t.equal(net.brokers['c']!.findRoute('/topic/t', 'a')?.route.want, null);
  t.same(net.paths('c', '/topic/t'), [], 'there is no route for the topic');
  t.end();
});

t.test('a broker that states its networkTtl keeps the same routes, and is told of none that it drops', async () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const links = names.flatMap((one, i) => names.slice(i + 1).map((other) => one + other));
  const limits = fc.array(fc.constantFrom(1, 1, 2, 3, 8), { minLength: names.length, maxLength: names.length });
  const steps = fc.array(fc.constantFrom(...links, ...links, ...names), { minLength: 10, maxLength: 30 });
  const property = fc.property(limits, steps, (ttls, toggled) => {
    const [silent, stating] = [false, true].map((statesTtl) => {
      const net = new Net([]);
      net.statesTtl = statesTtl;
      for (const [i, name] of names.entries()) net.brokers[name] = broker(name, ttls[i]);
      return net;
    });
    return toggled.every((step) => {
      const [one, other] = [silent!, stating!].map((net) => {
        const site = net.brokers[step];
        if (site !== undefined) site.own.setDemand('/topic/t', site.own.demandFor('/topic/t') === null ? want : null);
        else if (net.links.includes(step)) net.close(step);
        else net.open(step);
        net.runUntilIdle();
        return JSON.stringify(names.map((name) => net.paths(name, '/topic/t')));
      });
      return one === other && stating!.dropped === 0;
    });
  });
  await fc.assert(property);
});
