import { passAll, RemoteInterests } from '@lockstep/core';
import type { DemandStamp, RemoteInterest } from '@lockstep/core';
import t from 'tap';

import { NetworkDemand } from '../../src/demand/network-demand.ts';
import { InterestSynchronizer } from '../../src/routing/interest-synchronizer.ts';

const holdMs = 1000;
const noRules = {
  hasFilters: () => false,
  isCutOff: () => false,
  isOfFormerCluster: () => false,
  isAnnouncing: () => false,
};

/** Broker `a`, which reaches broker `c` over a link to `b`. */
class Bench {
  readonly demand = new NetworkDemand({ broker: 'a', incarnation: 1, mastership: 1, networkTtl: 8 });
  readonly interests = new RemoteInterests();
  readonly keeper: InterestSynchronizer;

  constructor(before: readonly RemoteInterest[] = []) {
    for (const interest of before) this.interests.set(interest);
    this.keeper = new InterestSynchronizer(this.demand, this.interests.groups(), holdMs, 0, noRules);
    this.demand.openLink('l', 'b', passAll);
  }

  /** Announces that `c` wants the topic, or no longer wants it (`durable` is null). */
  tell(since: DemandStamp, durable: boolean | null): void {
    const want = durable === null ? null : { credit: null, durable, selectors: null };
    const set = [{ destination: '/topic/t', want, since, path: ['b', 'c'] }];
    this.demand.applyAnnouncement('l', { isComplete: false, brokers: [{ broker: 'c', set, unset: [] }] });
  }

  /** The brokers that get the topic at this time. */
  at(nowMs: number): readonly string[] {
    for (const { destination, broker, interest } of this.keeper.applyChanges(nowMs)) {
      if (interest === null) this.interests.delete(destination, broker);
      else this.interests.set(interest);
    }
    return this.interests.brokersFor('/topic/t');
  }
}

t.test('an interest begins and ends with the demand of its broker', (t) => {
  const bench = new Bench();
  bench.tell([1, 1, 1], false);
  t.same(bench.at(0), ['c']);
  t.same(bench.keeper.applyChanges(0), [], 'a change is returned once');
  bench.tell([1, 1, 2], null);
  t.same(bench.at(0), []);
  t.end();
});

t.test('the interest of an unreachable broker expires, except for a durable subscription', (t) => {
  for (const durable of [false, true]) {
    const bench = new Bench();
    bench.tell([1, 1, 1], durable);
    bench.at(0);
    bench.demand.closeLink('l');
    t.same(bench.at(10), ['c']);
    t.equal(bench.keeper.nextMs, durable ? Infinity : 10 + holdMs);
    t.same(bench.at(10 + holdMs), durable ? ['c'] : []);
  }
  t.end();
});

t.test('a new master keeps the stored interests until newer demand ends them', (t) => {
  const bench = new Bench([{ destination: '/topic/t', broker: 'c', since: [1, 1, 5], durable: false }]);
  t.same(bench.at(500), ['c'], 'the interest stays before the first announcement');
  bench.tell([1, 1, 4], null);
  t.same(bench.at(500), ['c'], 'an end that is older than the interest has no effect');
  bench.tell([1, 1, 5], false);
  t.same(bench.at(5000), ['c'], 'an announced interest does not expire');
  bench.tell([1, 1, 6], null);
  t.same(bench.at(5000), []);
  t.end();
});

t.test('an interest does not expire while demand with an earlier time is announced', (t) => {
  const bench = new Bench([{ destination: '/topic/t', broker: 'c', since: [1, 9, 1], durable: false }]);
  bench.tell([1, 8, 1], false);
  t.same(bench.at(5000), ['c']);
  t.end();
});

/** Passes the announcements of `from` to `to`, in parts of 100 routes. `parts`: how many at most. */
function announce(from: NetworkDemand, to: NetworkDemand, link: string, parts = Infinity): void {
  for (let i = 0; i < parts && from.neighbours.hasAnnouncement(link); i++) {
    const announcement = from.nextAnnouncement(link, 100);
    if (announcement !== null) to.applyAnnouncement(link, announcement);
  }
}

const durable = { credit: null, durable: true, selectors: null };
const brokerNamed = (broker: string, mastership = 1): NetworkDemand =>
  new NetworkDemand({ broker, incarnation: 1, mastership, networkTtl: 8 });

t.test('all interests end that have ended while their broker was away, however many', (t) => {
  const [bench, b] = [new Bench(), brokerNamed('b')];
  const topics = Array.from({ length: 2500 }, (_, i) => `/topic/${i}`);
  for (const topic of ['/topic/t', ...topics]) b.own.setDemand(topic, durable);
  const connect = (): void => {
    b.openLink('l', 'a', passAll);
    bench.demand.openLink('l', 'b', passAll);
    announce(b, bench.demand, 'l');
    do bench.at(0);
    while (bench.keeper.nextMs === 0 || bench.demand.hasMoreChanges);
  };
  connect();
  for (const side of [b, bench.demand]) side.closeLink('l');
  for (const topic of topics) b.own.setDemand(topic, null);
  connect();
  t.same(
    [...bench.interests.all()].map(({ destination }) => destination),
    ['/topic/t'],
  );
  t.end();
});

t.test('a later general route does not overtake the demand before it at a broker that passes it on', (t) => {
  const bench = new Bench([{ destination: '/topic/t', broker: 'c', since: [1, 1, 5], durable: true }]);
  const b = brokerNamed('b');
  const connect = (c: NetworkDemand): void => {
    c.openLink('m', 'b', passAll);
    b.openLink('m', 'c', passAll);
    announce(c, b, 'm');
  };
  const [earlier, later] = [brokerNamed('c'), brokerNamed('c', 2)];
  for (const c of [earlier, later]) {
    c.own.setDemand('/topic/t', durable);
    for (let i = 0; i < 300; i++) c.own.setDemand(`/queue/${i}`, { ...durable, durable: false });
  }
  connect(earlier);
  b.applyAnnouncement('m', { isComplete: false, brokers: [{ broker: 'c', set: [], unset: ['/topic/t'] }] });
  b.openLink('l', 'a', passAll);
  announce(b, bench.demand, 'l', 1);
  connect(later);
  while (b.neighbours.hasAnnouncement('l')) {
    announce(b, bench.demand, 'l', 1);
    t.same(bench.at(0), ['c']);
  }
  t.end();
});
