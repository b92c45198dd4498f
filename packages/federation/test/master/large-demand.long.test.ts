/** Demand that is too much for one turn of the event loop. */
import t from 'tap';
import { passAll } from '@lockstep/core';

import { presenceDestination } from '../../src/demand/demand-route.ts';
import { NetworkDemand } from '../../src/demand/network-demand.ts';
import { InterestSynchronizer } from '../../src/routing/interest-synchronizer.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const want = { credit: null, durable: false, selectors: null };
const namesOf = (kind: string, count: number): string[] => Array.from({ length: count }, (_, i) => `/${kind}/n.${i}`);
const demandOf = (broker: string): NetworkDemand =>
  new NetworkDemand({ broker, incarnation: 1, mastership: 1, networkTtl: 8 });

for (const isBridge of [false, true])
  t.test(`all queues flow to a branch whose neighbour ${isBridge ? 'is a bridge' : 'takes parts'}`, async (t) => {
    const net = new Net('hub', 'branch');
    const queues = namesOf('queue', 30);
    const parts: string[][] = [];
    net.tamper = ({ name }, said) => {
      if (name === 'branch' && said.type === 'demand')
        parts.push(said.announcement.brokers[0]!.set.map(({ destination }) => destination));
      return [said.type === 'hello' && isBridge ? { ...said, isBridge } : said];
    };
    net.link('branch', 'hub', { announcedRoutesMax: 10, announceEveryMs: 20 });
    net.run();
    net.down.add('branch-hub');
    net.break('branch-hub', null);
    net.run();
    parts.length = 0;
    net.at('branch').subscribe('s', queues.join());
    for (const queue of queues) net.at('hub').publish(queue, queue);
    net.run();
    net.down.clear();
    net.run(3000);
    t.same(
      parts.map(({ length }) => length),
      // The second part has only 8 routes. The hub's own two routes count towards its limit of 10, but are not
      // announced back to the hub.
      isBridge ? [32] : [10, 8, 10, 4],
    );
    t.ok(parts.at(-1)!.includes(presenceDestination), 'the general route comes last');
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
  for (const topic of topics) demand.own.setDemand(topic, want);
  demand.nextAnnouncement('l');
  for (const topic of topics) demand.own.setDemand(topic, { ...want, durable: true });
  demand.nextAnnouncement('l', 1);
  for (const topic of topics) demand.own.setDemand(topic, null);
  const ended = new Set<string>();
  while (demand.neighbours.hasAnnouncement('l'))
    for (const route of demand.nextAnnouncement('l', 100)?.brokers[0]!.set ?? [])
      if (route.want === null) ended.add(route.destination);
  t.equal(ended.size, topics.length);
});

t.test('the routes of a broken link and their interests end in parts', async (t) => {
  const demand = demandOf('a');
  const noRules = {
    hasFilters: () => false,
    isCutOff: () => false,
    isOfFormerCluster: () => false,
    isAnnouncing: () => false,
  };
  const interests = new InterestSynchronizer(demand, [], 100, 0, noRules);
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

const replies = '/remote-temp-queue/1.node.a-0123456789abcdef-1.a';

/** Sends a request from the broker `a`, which has many other subscriptions. */
function request(a: Site, replyTo: string): void {
  a.net.run();
  a.ask({ type: 'registerOwner', session: 'asker', owner: 'node.a-0123456789abcdef-1.a' });
  a.subscribe('others', namesOf('queue', 30).join());
  a.net.run();
  a.subscribe('asker', replyTo);
  a.publish('/queue/requests', 'request');
  a.net.run();
  // A new master knows the subscriptions before it adds the demand for temporary destinations.
  a.changeMaster(false);
  a.net.run();
}

function replyAtOnce(server: Site, replyTo: string): void {
  for (let i = 0; i < 500 && server.given.length === 0; i++) server.net.run(10);
  server.publish(replyTo, 'reply');
  server.net.run(3000);
}

for (const replyTo of [replies, '/topic/replies'])
  t.test(`a request that has waited for the link gets its reply at ${replyTo}`, async (t) => {
    const net = new Net('a', 'b');
    net.link('a', 'b', { announcedRoutesMax: 10, announceEveryMs: 20 });
    net.down.add('a-b');
    net.at('b').subscribe('server', '/queue/requests');
    request(net.at('a'), replyTo);
    net.down.clear();
    replyAtOnce(net.at('b'), replyTo);
    t.same(net.at('a').given, ['asker reply']);
  });

t.test('a request gets its reply while a hub passes on the demand of several branches', async (t) => {
  const net = new Net('x', 'y', 'a', 'hub', 'b');
  for (const name of ['x', 'y', 'a', 'b']) net.link(name, 'hub', { announcedRoutesMax: 10, announceEveryMs: 20 });
  for (const name of ['x', 'y', 'a']) net.down.add(`${name}-hub`);
  for (const name of ['x', 'y']) net.at(name).subscribe('others', namesOf('queue', 30).join());
  net.at('b').subscribe('server', '/queue/requests');
  request(net.at('a'), replies);
  net.down.clear();
  replyAtOnce(net.at('b'), replies);
  t.same(net.at('a').given, ['asker reply']);
});

t.test('a broker whose backlog is discarded during its announcement keeps all its subscriptions', async (t) => {
  const net = new Net('a', 'b');
  const [a, topics] = [net.at('a'), namesOf('topic', 10)];
  net.link('b', 'a', { announceEveryMs: 100 });
  for (const [i, topic] of topics.entries()) net.at('b').subscribeDurably(`s${i}`, topic, `s${i}`);
  net.run(300);
  t.match(a.links!.awayBacklogs, [{ broker: 'b' }]);
  t.ok(a.links!.discardBacklog('b', '/'));
  net.run(1000);
  for (const topic of topics) a.publish(topic, 'x');
  net.run();
  t.equal(net.at('b').given.length, topics.length);
});

t.test('an exclusive consumer keeps its queue if its link breaks while its changes are passed on', async (t) => {
  const net = new Net('a', 'b', 'c');
  const queues = namesOf('queue', 12);
  net.link('b', 'a', { announceEveryMs: 20 });
  net.link('c', 'b', { announcedRoutesMax: 100 });
  for (const name of ['c', 'a']) {
    for (const [i, queue] of queues.entries()) net.at(name).subscribe(`s${i}`, queue, 10, { exclusive: true });
    net.run(1000);
  }
  for (const [i, queue] of queues.entries()) net.at('c').subscribe(`standby${i}`, queue, 10, { exclusive: true });
  net.run(10);
  net.down.add('c-b');
  net.break('c-b', null);
  net.run(500);
  for (const queue of queues) net.at('a').publish(queue, 'x');
  net.run(500);
  net.down.clear();
  net.run(4000);
  t.same([net.at('a').given.length, net.at('c').given.length], [0, 12]);
});

const tenAtATime = { announcedRoutesMax: 10, announceEveryMs: 20 };

for (const large of ['a', 'b'])
  t.test(`topic messages of both kinds arrive in order while ${large} announces its demand again`, async (t) => {
    const net = new Net('a', 'b');
    const [a, topics] = [net.at('a'), ['/topic/early', '/topic/late']];
    net.link('a', 'b', tenAtATime);
    net.run(20);
    net.at('b').subscribe('early', topics[0]!);
    net.run(20);
    net.at(large).subscribe('others', namesOf('queue', 40).join());
    net.run(20);
    net.at('b').subscribe('late', topics[1]!);
    net.run();
    net.break('a-b', null);
    net.run(10);
    const [sent, passed]: [string[], string[]] = [['waiting'], []];
    net.tamper = (_, said) => {
      if ('message' in said) passed.push(new TextDecoder().decode(said.message.body));
      return [said];
    };
    a.publish(topics[1]!, 'waiting');
    while (a.links!.details[0]!.state !== 'open') net.run(10);
    for (let i = 0; i < 12; i++) {
      a.publish(topics[i % 2]!, `${i}`, i % 3 === 2 ? null : { persistence: 'no' });
      sent.push(`${i}`);
      net.run(10);
    }
    net.run(100);
    t.same(passed, sent);
    t.equal(net.at('b').given.length, sent.length);
  });

for (const isWanted of [true, false])
  t.test(`a bound message ${isWanted ? 'follows demand in a late part' : 'without demand stays'}`, async (t) => {
    const net = new Net('a', 'b');
    const [a, b] = [net.at('a'), net.at('b')];
    net.link('a', 'b', tenAtATime);
    b.subscribe('others', namesOf('queue', 30).join());
    net.run();
    b.subscribe('worker', '/queue/late');
    net.run(50);
    let transfers = 0;
    net.tamper = (_, said) => (said.type === 'handOver' && ++transfers === 1 ? [] : [said]);
    a.publish('/queue/late', 'x');
    net.run(10);
    net.break('a-b', null);
    if (!isWanted) b.end('worker');
    net.run();
    a.subscribe('local', '/queue/late');
    net.run(50);
    t.same([transfers, a.given, b.given], isWanted ? [2, [], ['worker x']] : [1, ['local x'], []]);
  });

/** The broker `a` reaches a server over a hub. The branch `x` announces all its demand at once. */
function serverBehindHub(requests: string): Net {
  const net = new Net('x', 'a', 'hub', 'b');
  net.link('x', 'hub', { announcedRoutesMax: 1000 });
  for (const name of ['a', 'b']) net.link(name, 'hub', tenAtATime);
  net.at('b').subscribe('server', requests);
  net.run(100);
  return net;
}

for (const [site, count] of [
  ['x', 40],
  ['a', 40],
  ['a', 1],
] as const)
  for (const requests of ['/queue/requests', '/topic/requests'])
    t.test(`a request to ${requests} follows its subscription behind ${count} others of ${site}`, async (t) => {
      const net = serverBehindHub(requests);
      const [a, b, startMs] = [net.at('a'), net.at('b'), net.nowMs];
      net.at(site).subscribe('others', namesOf('queue', count).join());
      net.run(10);
      a.subscribe('asker', '/topic/replies');
      a.publish(requests, 'request', requests.startsWith('/topic') ? { persistence: 'no' } : null);
      for (let i = 0; i < 500 && b.given.length === 0; i++) if (!net.step()) net.nowMs += 10;
      if (count === 1) t.equal(net.nowMs, startMs + 10, 'a small announcement delays no message');
      b.publish('/topic/replies', 'reply');
      net.run(100);
      t.same(a.given, ['asker reply']);
    });

t.test('a transient request is delivered only when the subscription before it is committed', async (t) => {
  const net = serverBehindHub('/topic/requests');
  const [a, b] = [net.at('a'), net.at('b')];
  b.isStopped = true;
  a.subscribe('asker', '/topic/replies');
  a.publish('/topic/requests', 'request', { persistence: 'no' });
  net.run(50);
  t.same(b.given, []);
  b.isStopped = false;
  net.run(10);
  t.same(b.given, ['server request']);
});

t.test('messages wait for no demand of queues, and transient ones wait for that of topics', async (t) => {
  const net = serverBehindHub('/topic/news');
  const [hub, b] = [net.at('hub'), net.at('b')];
  const countAfter = (body: string): number => {
    hub.publish('/topic/news', body, { persistence: 'no' });
    net.run(10);
    return b.given.length;
  };
  net.at('x').subscribe('others', namesOf('queue', 60).join());
  net.run(10);
  t.equal(countAfter('small'), 1);
  hub.subscribe('reader', '/topic/other');
  t.equal(countAfter('waits'), 1);
  net.run(2000);
  t.equal(b.given.length, 2);
});
