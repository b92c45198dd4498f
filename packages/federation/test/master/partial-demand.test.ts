/** Links that send while they know only a part of the demand. */
import t from 'tap';

import { faultTexts } from '../../src/protocol/link-fault.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const tenAtATime = { announcedRoutesMax: 10, announceEveryMs: 20 };
const lineOf = (delayMs: number): { delayMs: number; bytesPerSecond: number } => ({
  delayMs,
  bytesPerSecond: Infinity,
});

function subscribeToMany(site: Site, kind: string, count: number): void {
  site.subscribe('others', Array.from({ length: count }, (_, i) => `/${kind}/n.${i}`).join());
}

/**
 * Subscribes to a queue that is not in the first part of an announcement, so a series with messages for it ends at each
 * reconnect.
 */
function subscribeLate(site: Site): void {
  subscribeToMany(site, 'queue', 30);
  site.net.run(50);
  site.subscribe('worker', '/queue/late');
  site.net.run();
}

function pair(): [Net, Site, Site] {
  const net = new Net('a', 'b');
  net.link('a', 'b', tenAtATime);
  subscribeLate(net.at('b'));
  return [net, net.at('a'), net.at('b')];
}

t.test('a message that ends the connection three times is refused, although its series changes', async (t) => {
  const [net, a, b] = pair();
  a.policies.set('/queue/late', { maxDeliveries: 1 });
  const unread: number[] = [];
  net.tamper = (_, said) => {
    if (said.type === 'handOver' && new TextDecoder().decode(said.message.body) === 'bad') unread.push(said.number);
    return unread.length === 0 ? [said] : [];
  };
  for (const body of ['bad', 'good']) a.publish('/queue/late', body);
  let breaks = 0;
  for (let i = 0; i < 500; i++) {
    net.run(10);
    const refused = unread.pop();
    if (refused === undefined) continue;
    breaks++;
    net.break('a-b', a);
    a.links!.notify('a-b', { type: 'disconnected', reason: 'unreadable', refused });
  }
  t.same([breaks, b.given], [3, ['worker good']]);
});

t.test('a sender on an old copy of its disk is noticed when it ends its series', async (t) => {
  const [net, a, b] = pair();
  b.subscribeDurably('reader', '/topic/news', 'n');
  net.run();
  net.lines.set('a-b', lineOf(10));
  a.publish('/queue/late', 'bound');
  net.run(10);
  const entries = a.applied;
  a.publish('/topic/news', 'first');
  net.run();
  a.startOldCopy(entries);
  net.run(500);
  // The old copy gives this message the same number as `first`, so the receiver would mistake it for a duplicate.
  a.publish('/topic/news', 'second');
  net.run();
  t.equal(a.links!.details[0]!.lastError?.reason, faultTexts['we-went-back']);
  t.match(a.links!.awayBacklogs, [{ broker: 'b', messages: 1 }]);
});

t.test('a receiver on an old copy of its disk is noticed when the series ends', async (t) => {
  const [net, a, b] = pair();
  const entries = b.applied;
  a.publish('/queue/late', 'confirmed');
  net.run();
  net.down.add('a-b');
  net.tamper = (_, said) => (said.type === 'handOver' ? [] : [said]);
  a.publish('/queue/late', 'bound');
  net.run(20);
  b.startOldCopy(entries);
  subscribeLate(b);
  net.down.clear();
  net.run(1000);
  t.equal(a.links!.details[0]!.lastError?.reason, faultTexts['peer-went-back']);
});

t.test('a bridge, which keeps no record of a series, is not taken for an old copy', async (t) => {
  const net = new Net('a', 'activemq:b');
  const [a, b] = [net.at('a'), net.at('activemq:b')];
  net.link('a', b.name);
  b.subscribe('worker', '/queue/q');
  net.run();
  a.publish('/queue/q', 'confirmed');
  net.run();
  net.tamper = (_, said) => {
    if (said.type === 'ended') return [{ ...said, progress: { ...said.progress, received: 0 } }];
    return said.type === 'handOver' ? [] : [said];
  };
  a.publish('/queue/q', 'bound');
  net.run(20);
  net.break(`a-${b.name}`, null);
  b.end('worker');
  a.subscribe('local', '/queue/q');
  net.run(1000);
  t.same([b.given, a.given], [['worker confirmed'], ['local bound']]);
});

t.test('a hub passes transient messages on without waiting for the commit of an interest', async (t) => {
  const net = new Net('a', 'hub', 'b');
  for (const name of ['a', 'b']) net.link(name, 'hub', tenAtATime);
  net.at('b').subscribe('server', '/topic/requests');
  net.run();
  // The hub commits nothing from here on. Transient messages must not wait for it: the hub could keep only a limited
  // number of them, and the link before the hub releases all that it has held at once.
  net.at('hub').isStopped = true;
  net.at('a').subscribe('asker', '/topic/replies');
  net.at('a').publish('/topic/requests', 'request', { persistence: 'no' });
  net.run(50);
  t.same(net.at('b').given, ['server request']);
});

t.test('topic messages take no detour while the neighbours of a new master announce their demand', async (t) => {
  const net = new Net('a', 'b', 'c');
  const [a, c] = [net.at('a'), net.at('c')];
  for (const [from, to, delayMs] of [
    ['a', 'b', 10],
    ['a', 'c', 10],
    ['b', 'c', 40],
  ] as const) {
    net.link(from, to, tenAtATime);
    net.lines.set(`${from}-${to}`, lineOf(delayMs));
  }
  subscribeToMany(net.at('b'), 'queue', 100);
  subscribeToMany(c, 'queue', 40);
  net.run(1000);
  c.subscribeDurably('reader', '/topic/news', 'n');
  net.run();
  a.changeMaster(false);
  const bodies = Array.from({ length: 50 }, (_, i) => `${i}`);
  for (const body of bodies) {
    a.publish('/topic/news', body);
    net.run(10);
  }
  net.run();
  t.same(
    c.given,
    bodies.map((body) => `reader ${body}`),
  );
});

for (const destination of ['/queue/work', '/topic/news'])
  t.test(`a transient message follows those for ${destination} that fill the window while they are held`, async (t) => {
    const net = new Net('a', 'b');
    const [a, b] = [net.at('a'), net.at('b')];
    net.link('a', 'b', { ...tenAtATime, inFlightMax: 2 });
    b.subscribe('worker', '/queue/work');
    b.subscribe('reader', '/topic/news');
    net.run();
    subscribeToMany(a, 'topic', 60);
    for (const body of ['1', '2', '3']) a.publish(destination, body);
    net.run(20);
    a.publish('/topic/news', 'transient', { persistence: 'no' });
    net.run();
    const read = b.given.filter((line) => line.startsWith('reader')).map((line) => line.split(' ')[1]);
    // The transient message must not overtake a topic message that waits for the window.
    t.same(read, destination === '/queue/work' ? ['transient'] : ['1', '2', '3', 'transient']);
  });

/**
 * Gives `hub` a new master, which gets only `passedParts` of its neighbour's announcement until `pass` is called. The
 * subscriber of `/topic/last` is announced last.
 */
function slowlyAnnounced(names: readonly string[], passedParts: number): { net: Net; pass: () => void } {
  const net = new Net('hub', ...names);
  const [neighbour, ...further] = names as [string, ...string[]];
  net.link(neighbour, 'hub', tenAtATime);
  for (const name of further) net.link(name, neighbour, tenAtATime);
  const last = net.at(names.at(-1)!);
  subscribeToMany(last, 'topic', 30);
  net.run();
  last.subscribe('reader', '/topic/last');
  net.run();
  const delayed: Parameters<Net['tamper']>[1][] = [];
  let parts = 0;
  net.tamper = (from, said, link) => {
    if (from.name === 'hub' || link !== `${neighbour}-hub` || said.type === 'hello') return [said];
    if (said.type === 'demand') parts++;
    if (parts <= passedParts && passedParts > 0) return [said];
    delayed.push(said);
    return [];
  };
  net.at('hub').changeMaster(false);
  net.run();
  const pass = (): void => {
    net.tamper = (_, said) => [said];
    for (const said of delayed) net.say(`${neighbour}-hub`, net.at(neighbour), said);
  };
  return { net, pass };
}

function outlastHold(net: Net): void {
  net.nowMs += 600_000;
  net.run();
}

const interestsAt = (site: Site): readonly string[] =>
  [...site.broker.replica.state.links.interests.all()].map(({ destination }) => destination);

for (const [names, passedParts] of [
  [['branch'], 0],
  [['branch'], 1],
  [['relay', 'branch'], 1],
] as const)
  t.test(
    `a subscriber misses nothing while it is being announced: ${names.join()}, ${passedParts} parts`,
    async (t) => {
      const { net, pass } = slowlyAnnounced(names, passedParts);
      outlastHold(net);
      outlastHold(net);
      net.at('hub').publish('/topic/last', 'late');
      net.run();
      pass();
      net.run();
      t.same(net.at('branch').given, ['reader late']);
    },
  );

t.test('interests expire if their broker disconnects in the middle of its announcement', async (t) => {
  const { net } = slowlyAnnounced(['branch'], 1);
  outlastHold(net);
  net.down.add('branch-hub');
  net.break('branch-hub', null);
  net.run();
  outlastHold(net);
  t.same(interestsAt(net.at('hub')), []);
});

for (const sends of [true, false])
  t.test(`an interest expires if its link is up and will not announce it; the link sends: ${sends}`, async (t) => {
    const net = new Net('hub', 'branch');
    const [hub, branch] = [net.at('hub'), net.at('branch')];
    net.link('branch', 'hub');
    branch.subscribe('reader', '/topic/gone');
    net.run();
    t.ok(interestsAt(hub).includes('/topic/gone'));
    net.down.add('branch-hub');
    branch.startOldCopy(0);
    hub.plans[0] = { ...hub.plans[0]!, sends };
    hub.changeMaster(false);
    net.down.clear();
    net.run(2500);
    t.equal(hub.links!.details[0]!.state, 'open');
    outlastHold(net);
    t.notOk(interestsAt(hub).includes('/topic/gone'));
  });
