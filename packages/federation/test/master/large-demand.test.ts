/** Demand that is too much for one turn of the event loop. */
import t from 'tap';

import { NetworkDemand } from '../../src/demand/network-demand.ts';
import { passAll, presenceDestination } from '../../src/index.ts';
import { InterestSynchronizer } from '../../src/routing/interest-synchronizer.ts';
import { Net } from './sites.ts';

const want = { credit: null, durable: false, selectors: null };
const namesOf = (kind: string, count: number): string[] => Array.from({ length: count }, (_, i) => `/${kind}/n.${i}`);
const demandOf = (broker: string): NetworkDemand =>
  new NetworkDemand({ broker, incarnation: 1, mastership: 1, networkTtl: 8 });

for (const takesParts of [true, false])
  t.test(`all queues flow to a branch whose neighbour ${takesParts ? 'takes' : 'does not take'} parts`, async (t) => {
    const net = new Net('hub', 'branch');
    const queues = namesOf('queue', 30);
    const parts: string[][] = [];
    let partsBeforeBegin = 0;
    net.tamper = ({ name }, said) => {
      if (name === 'branch' && said.type === 'demand')
        parts.push(said.announcement.brokers[0]!.set.map(({ destination }) => destination));
      if (name === 'hub' && said.type === 'begin') partsBeforeBegin = parts.length;
      return [said.type === 'hello' ? { ...said, takesParts } : said];
    };
    net.link('branch', 'hub', { announcedRoutesMax: 10, announceEveryMs: 20 });
    net.down.add('branch-hub');
    net.run();
    net.at('branch').subscribe('s', queues.join());
    for (const queue of queues) net.at('hub').publish(queue, queue);
    net.run();
    net.down.clear();
    net.run(3000);
    t.same(
      parts.map(({ length }) => length),
      takesParts ? [10, 10, 10, 2] : [32],
    );
    t.ok(parts.at(-1)!.includes(presenceDestination), 'the general route comes last');
    t.equal(partsBeforeBegin, parts.length, 'the hub sends nothing before it knows all demand');
    t.equal(net.at('branch').given.length, queues.length);
  });

t.test('an exclusive consumer two links away keeps its queue while its routes end and return in parts', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('b', 'a', { announceEveryMs: 20 });
  net.link('c', 'b', { announceEveryMs: 20 });
  for (const [i, queue] of namesOf('queue', 12).entries())
    net.at('c').subscribe(`s${i}`, queue, 10, { exclusive: true });
  net.run(1000);
  for (const [i, queue] of namesOf('queue', 12).entries())
    net.at('a').subscribe(`s${i}`, queue, 10, { exclusive: true });
  net.run(1000);
  for (let round = 0; round < 2; round++) {
    net.down.add('c-b');
    net.break('c-b', null);
    net.run(10);
    for (const queue of namesOf('queue', 12)) net.at('a').publish(queue, 'x');
    net.run(1000);
    net.down.clear();
    net.run(4000);
  }
  t.same([net.at('a').given.length, net.at('c').given.length], [0, 24]);
});

t.test('a neighbour learns of the end of a topic that is forgotten while its change waits', async (t) => {
  const demand = demandOf('a');
  const topics = namesOf('topic', 1010);
  demand.openLink('l', 'b', passAll);
  for (const topic of topics) demand.setDemand(topic, want);
  demand.nextAnnouncement('l');
  for (const topic of topics) demand.setDemand(topic, { ...want, durable: true });
  demand.nextAnnouncement('l', 1);
  for (const topic of topics) demand.setDemand(topic, null);
  const ended = new Set<string>();
  while (demand.hasAnnouncement('l'))
    for (const route of demand.nextAnnouncement('l', 100)?.brokers[0]!.set ?? [])
      if (route.want === null) ended.add(route.destination);
  t.equal(ended.size, topics.length);
});

t.test('the routes of a broken link and their interests end in parts', async (t) => {
  const demand = demandOf('a');
  const interests = new InterestSynchronizer(demand, [], 100, 0);
  const set = namesOf('topic', 2500).map(
    (destination) => ({ destination, want, since: [1, 1, 1], path: ['b'] }) as const,
  );
  demand.openLink('l', 'b', passAll);
  demand.applyAnnouncement('l', { isComplete: true, brokers: [{ broker: 'b', set, unset: [] }] });
  interests.applyChanges(0);
  demand.closeLink('l');
  const [broken, expired]: [number[], number[]] = [[], []];
  while (demand.hasMoreChanges) {
    const changes = demand.takeChanges();
    broken.push(changes.length);
    interests.applyChanges(0, changes);
  }
  while (interests.nextMs <= 100) expired.push(interests.applyChanges(100).length);
  t.same(broken, [2000, 500]);
  t.same(expired, [1000, 1000, 500]);
});
