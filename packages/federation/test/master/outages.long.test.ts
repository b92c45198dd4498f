// Long outages, and the time after them: ADR 0055.
import { Broker, LinkFilter, forecastLosses, defaultPolicy, noConsumerAttributes } from '@lockstep/core';
import type { BrokerOptions } from '@lockstep/core';
import { inHost } from '@lockstep/kernel';
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

/** `pairs`: each is the names of two brokers, of one letter each. */
function network(pairs: string, limits: Partial<BrokerOptions> = {}, host = '/'): Net {
  const net = new Net(...new Set(pairs.replaceAll(' ', '')));
  const filter = new LinkFilter({ include: [], exclude: [] }, host);
  for (const [from, to] of pairs.split(' ')) net.link(from!, to!, { filter });
  for (const site of net.sites.values()) {
    Object.assign(site.options, limits);
    startEmpty(site);
  }
  net.run();
  return net;
}

/** Replaces the broker's data by an empty directory. Returns a function that starts it with the former data again. */
function startEmpty(site: Site): () => void {
  const former = [...site.log.commands];
  site.startOldCopy(0);
  return () => {
    site.log.commands.splice(0, Infinity, ...former);
    site.startOldCopy(former.length);
  };
}

function cut(net: Net, ...links: readonly string[]): void {
  for (const link of links) {
    net.down.add(link);
    net.break(link, null);
  }
  net.run();
}

function heal(net: Net, ms = 5000): void {
  net.down.clear();
  net.run(ms);
}

const depthOf = (site: Site, queue: string): number => site.broker.replica.state.queues.get(queue)?.list.length ?? 0;
const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const bodiesOf = (site: Site): string[] => site.given.map((line) => line.split(' ')[1]!);

/** Publishes until the broker refuses a message, and returns the bodies of the others. */
function fill(site: Site, topic: string, prefix: string, padding = 200): string[] {
  const accepted: string[] = [];
  for (;;) {
    const before = site.broker.replica.state.costs.forwards.messages;
    const body = `${prefix}${accepted.length}`.padEnd(padding, '.');
    site.publish(topic, body);
    while (site.net.step());
    if (site.broker.replica.state.costs.forwards.messages === before) break;
    accepted.push(body);
  }
  site.end('p');
  site.net.run(10);
  return accepted;
}

const smallLimits = {
  storeBytes: { storeBytesMax: 60_000 },
  indexBytes: { indexBytesMax: 30_000 },
  heapBytes: { heapBytesMax: 40_000 },
} as const;

for (const [resource, limits] of Object.entries(smallLimits))
  t.test(`absent brokers take only their share of ${resource}, and get every accepted message`, (t) => {
    const net = network('ha hb hc hd', limits);
    const hub = net.at('h');
    for (const name of 'abc') net.at(name).subscribeDurably('s', '/topic/t', 'd');
    net.at('d').subscribeDurably('s', '/topic/other', 'd');
    hub.subscribe('local', '/queue/q');
    net.run();
    cut(net, 'h-a', 'h-b', 'h-c');
    const accepted = fill(hub, '/topic/t', 'm');
    const share = hub.broker.replica.state.costs.forwards[resource as 'storeBytes'] / Object.values(limits)[0]!;
    t.ok(share > 0.45 && share <= 0.5, `${accepted.length} messages take ${share}`);
    t.match(hub.broker.master!.admission.reachedQuotas, [{ owner: 'forwards', resource }]);
    hub.replace();
    hub.subscribe('local', '/queue/q');
    net.run(3000);

    hub.publish('/queue/q', 'local');
    hub.publish('/topic/other', 'connected');
    net.run();
    t.same([bodiesOf(hub), bodiesOf(net.at('d'))], [['local'], ['connected']]);
    heal(net);
    for (const name of 'abc') t.same(bodiesOf(net.at(name)), accepted);
    t.equal(hub.broker.replica.state.costs.forwards.heapBytes, 0);
    t.same(hub.broker.master!.admission.reachedQuotas, []);
    t.end();
  });

t.test('a waiting message costs little heap for each further broker', (t) => {
  const net = network('ha hb hc');
  for (const name of 'abc') net.at(name).subscribeDurably('s', '/topic/t', 'd');
  net.run();
  cut(net, 'h-a', 'h-b', 'h-c');
  for (const body of numbered('m', 1000)) net.at('h').publish('/topic/t', body);
  net.run();
  t.ok(net.at('h').broker.replica.state.costs.forwards.heapBytes < 1000 * 3 * 32);
  t.end();
});

t.test('a queue that replaces its oldest message is not refused at the share', (t) => {
  const net = network('ha hb', smallLimits.storeBytes);
  const hub = net.at('h');
  hub.policies.set('/forward/a', { maxMessages: 2, whenFull: 'drop-oldest' });
  for (const name of 'ab') net.at(name).subscribeDurably('s', `/topic/${name}`, 'd');
  net.run();
  cut(net, 'h-a', 'h-b');
  const publish = (bodies: readonly string[]): void => {
    for (const body of bodies) hub.publish('/topic/a', body.repeat(400));
    net.run();
  };
  publish(['1', '2']);
  fill(hub, '/topic/b', 'm');
  publish(['3']);
  heal(net);
  t.same(bodiesOf(net.at('a')), ['2'.repeat(400), '3'.repeat(400)]);
  t.end();
});

for (const host of ['/', 'shop'])
  t.test(`two brokers that are full of messages for each other drain, in host ${host}`, (t) => {
    const net = network('ab', host === '/' ? smallLimits.storeBytes : { hostBytesMax: () => 60_000 }, host);
    const [a, b, topic] = [net.at('a'), net.at('b'), inHost(host, '/topic/t')];
    for (const site of [a, b]) site.subscribeDurably('s', topic, 'd');
    net.run();
    cut(net, 'a-b');
    const [ofA, ofB] = [fill(a, topic, 'a'), fill(b, topic, 'b')];
    t.ok(ofA.length > 20);
    heal(net);
    t.same(bodiesOf(a), [...ofA, ...ofB]);
    t.same(bodiesOf(b), [...ofB, ...ofA]);
    t.end();
  });

t.test('backlogs that fill both stores drain, as after an upgrade', (t) => {
  const net = network('ab');
  const [a, b] = [net.at('a'), net.at('b')];
  for (const site of [a, b]) site.subscribeDurably('s', `/topic/${site.name}`, 'd');
  net.run();
  cut(net, 'a-b');
  for (const body of numbered('m', 200)) {
    a.publish('/topic/b', body);
    b.publish('/topic/a', body);
  }
  net.run();
  for (const site of [a, b]) {
    site.broker = new Broker({ ...site.options, storeBytesMax: site.broker.replica.storeBytes });
    site.applied = 0;
    site.changeMaster(false);
    site.subscribeDurably('s', `/topic/${site.name}`, 'd');
  }
  heal(net, 10_000);
  t.same([bodiesOf(a), bodiesOf(b)], [numbered('m', 200), numbered('m', 200)]);
  t.end();
});

for (const pairs of ['ag gh hb', 'ab bc cd de ef fa'])
  t.test(`brokers at their share do not block each other: ${pairs}`, (t) => {
    const net = network(pairs, smallLimits.storeBytes);
    const sites = [...net.sites.values()];
    for (const site of sites) site.subscribeDurably('s', '/topic/t', 'd');
    net.run();
    cut(net, ...pairs.split(' ').map(([from, to]) => `${from}-${to}`));
    const sent = sites.map((site) => fill(site, '/topic/t', site.name, 600));
    heal(net, 30_000);
    for (const site of sites)
      t.same(
        sites.map(({ name }) => bodiesOf(site).filter((body) => body.startsWith(name))),
        sent,
      );
    t.end();
  });

/** Three senders have 40 messages each for `b`, which is behind the hub `h` and a slow line. */
function backlogsBehindHub(whenFull: 'drop-oldest' | 'dead-letter' | 'wait' | 'reject'): Net {
  const net = network('xh yh zh hb ho');
  for (const site of net.sites.values()) site.policies.set('/forward/b', { maxMessages: 40, whenFull });
  net.at('b').subscribeDurably('s', '/topic/t', 'd');
  net.run();
  cut(net, 'h-b');
  for (const name of 'xyz') for (const body of numbered(name, 40)) net.at(name).publish('/topic/t', body.padEnd(2000));
  net.run();
  net.lines.set('h-b', { delayMs: 20, bytesPerSecond: 100_000 });
  return net;
}

function expectAllAtBranch(t: { same(found: unknown, wanted: unknown): unknown }, net: Net): void {
  for (const name of 'xyz')
    t.same(
      bodiesOf(net.at('b')).filter((body) => body.startsWith(name)),
      numbered(name, 40),
    );
}

for (const whenFull of ['drop-oldest', 'dead-letter', 'wait', 'reject'] as const)
  t.test(`a hub with ${whenFull} leaves messages in transit at their senders, and has room for its own`, (t) => {
    const net = backlogsBehindHub(whenFull);
    heal(net, 0);
    while (net.at('b').given.length === 0) net.run(10);
    for (const body of numbered('h', 20)) net.at('h').publish('/topic/t', body);
    net.run(300);
    cut(net, 'h-b');
    heal(net, 20_000);
    expectAllAtBranch(t, net);
    t.equal(net.at('b').given.length, 140);
    t.end();
  });

t.test('refused messages keep their order if a slow disk makes the sender repeat their transfers', (t) => {
  const net = network('xh hb');
  const hub = net.at('h');
  hub.policies.set('/forward/b', { maxMessages: 20, whenFull: 'drop-oldest' });
  net.at('b').subscribeDurably('s', '/topic/t', 'd');
  net.run();
  net.lines.set('x-h', { delayMs: 20, bytesPerSecond: 2000 });
  hub.isStopped = true;
  for (const body of numbered('m', 15)) net.at('x').publish('/topic/t', body);
  let firstTransfers = 0;
  net.tamper = (from, message) => {
    if (message.type === 'progress') hub.isStopped = false;
    if (from.name === 'x' && message.type === 'handOver' && message.number === 1) firstTransfers++;
    return [message];
  };
  const isRepeated = (): boolean => firstTransfers === 2;
  while (!isRepeated()) net.run(10);
  for (const body of numbered('m', 30).slice(15)) net.at('x').publish('/topic/t', body);
  net.run(3000);
  t.same(bodiesOf(net.at('b')), numbered('m', 30));
  t.end();
});

for (const cause of ['paused', 'full'])
  t.test(`a branch that takes nothing does not stop the topic for others: ${cause}`, (t) => {
    const net = network('xh hb ho');
    const hub = net.at('h');
    hub.policies.set('/forward/b', { maxMessages: 10, whenFull: 'drop-oldest' });
    for (const name of 'bo') net.at(name).subscribeDurably('s', '/topic/t', 'd');
    net.run();
    if (cause === 'full') net.at('b').full = 'the disk is full';
    else hub.broker.master!.queueAdmin!.pause('/forward/b', true);
    net.run();
    for (const body of numbered('m', 30)) net.at('x').publish('/topic/t', body);
    net.run(cause === 'full' ? 40_000 : 1000);
    t.same(bodiesOf(net.at('o')), numbered('m', 30));
    t.equal(depthOf(hub, '/forward/b') + hub.links!.details.find(({ name }) => name === 'h-b')!.bound <= 20, true);
    t.end();
  });

t.test('an ordinary queue with drop-oldest destroys no message in transit', (t) => {
  const net = network('xh hb');
  net.at('h').policies.set('/queue/q', { maxMessages: 10, whenFull: 'drop-oldest' });
  net.lines.set('h-b', { delayMs: 20, bytesPerSecond: 200_000 });
  net.at('b').subscribe('c', '/queue/q');
  net.run();
  for (const body of numbered('m', 100)) net.at('x').publish('/queue/q', body.padEnd(4000));
  net.run(30_000);
  t.same(bodiesOf(net.at('b')), numbered('m', 100));
  t.end();
});

for (const limit of [{ maxMessages: 3 }, { maxBytes: 350 }])
  t.test(`a backlog passes a queue with drop-oldest and ${JSON.stringify(limit)} without growing pauses`, async (t) => {
    const net = network('xh hb');
    net.at('h').policies.set('/queue/q', { ...limit, whenFull: 'drop-oldest' });
    for (const body of numbered('m', 100)) net.at('x').publish('/queue/q', body.padEnd(100));
    net.at('b').subscribe('c', '/queue/q');
    net.run('maxMessages' in limit ? 900 : 100_000);
    t.same(bodiesOf(net.at('b')), numbered('m', 100));
  });

for (const [when, policy, stays] of [
  ['without dead letters', { deadLetterQueue: null }, '/queue/q'],
  ['without a limit of deliveries', { maxDeliveries: Infinity }, '/queue/q'],
  ['as a dead letter', {}, '/queue/ActiveMQ.DLQ'],
] as const)
  t.test(`a message that is too large for the neighbour waits ${when}`, async (t) => {
    const net = network('ab');
    const [a, b] = [net.at('a'), net.at('b')];
    Object.assign(b.options, { messageBytesMax: 1000 });
    b.replace();
    a.policies.set('/queue/q', policy);
    b.subscribe('c', '/queue/q,/queue/ActiveMQ.DLQ');
    net.run(5000);
    const { applied } = b;
    for (const body of ['large'.padEnd(2000), 'small']) a.publish('/queue/q', body);
    net.run(130_000);
    t.same(bodiesOf(b), ['small']);
    t.match(a.links!.oversized, [{ destination: stays, broker: 'b', messages: 1 }]);
    t.ok(b.applied - applied < 30, 'its transfers pause');
    Object.assign(b.options, { messageBytesMax: 9000 });
    b.replace();
    b.subscribe('d', stays);
    net.run(75_000);
    t.same([bodiesOf(b).includes('large'), a.links!.oversized], [true, []]);
  });

t.test('the forecast of a filter counts what it later destroys', (t) => {
  for (const demand of ['/topic/a,/topic/b', '/topic/>']) {
    const net = network('hb');
    const hub = net.at('h');
    net.at('b').subscribeDurably('s', demand, 'd');
    net.run();
    cut(net, 'h-b');
    for (const topic of 'aabab') hub.publish(`/topic/${topic}`, topic);
    net.run();
    const filter = new LinkFilter({ include: ['/topic/b'], exclude: [] });
    const policies = { rules: [], policyOf: () => defaultPolicy, collectsTopics: () => false };
    const steps = forecastLosses(hub.broker, policies, policies, [], new Map([['h-b', filter]]));
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    t.match(step.value, { destroyed: 3, losses: [{ queue: '/forward/b', key: 'links', present: 5 }] });
    for (const site of net.sites.values()) site.links!.add({ ...site.plans[0]!, filter });
    heal(net, 15_000);
    t.same([hub.broker.status.accountOf('/forward/b')!.left.dropped, bodiesOf(net.at('b'))], [3, ['b', 'b']]);
  }
  t.end();
});

/** `b` has started without its data, while messages wait for it at its neighbour `h` and at `x` behind that. */
function replacedBranch(): { net: Net; startFormer: () => void } {
  const net = network('xh bh');
  net.at('b').subscribeDurably('s', '/topic/t,/topic/u', 'd');
  net.run();
  // This message is in transfer when the link breaks.
  net.lines.set('b-h', { delayMs: 100, bytesPerSecond: Infinity });
  net.at('h').publish('/topic/t', 'h0');
  net.run(20);
  cut(net, 'b-h');
  net.lines.clear();
  net.at('x').publish('/topic/t', 'x0');
  net.run();
  const startFormer = startEmpty(net.at('b'));
  heal(net);
  return { net, startFormer };
}

t.test('a broker without its data gets new messages, and its former cluster gets the backlog', (t) => {
  const { net, startFormer } = replacedBranch();
  const [hub, x, b] = [net.at('h'), net.at('x'), net.at('b')];
  for (const site of [hub, x]) t.match(site.links!.awayBacklogs, [{ broker: 'b', messages: 1, isReplaced: true }]);
  b.subscribeDurably('new', '/topic/t', 'd');
  b.subscribe('worker', '/queue/q');
  net.run();
  hub.replace();
  net.run(3000);
  for (const site of [hub, x])
    for (const name of ['/topic/t', '/topic/u', '/queue/q']) site.publish(name, `${site.name}-${name.at(-1)}`);
  net.run();
  t.same(bodiesOf(b).toSorted(), ['h-q', 'h-t', 'x-q', 'x-t']);

  b.given = [];
  startFormer();
  b.subscribeDurably('s', '/topic/t,/topic/u', 'd');
  net.run(10_000);
  t.same(bodiesOf(b).toSorted(), ['h-u', 'h0', 'x-u', 'x0']);
  for (const site of [hub, x]) t.same([site.links!.awayBacklogs, site.forwardCount], [[], 0]);
  t.equal(hub.broker.replica.state.links.foundings.size, 1, 'only its own is left');
  t.end();
});

t.test('a discard ends what is kept for a former cluster, and nothing of the new one', (t) => {
  const { net } = replacedBranch();
  const [hub, b] = [net.at('h'), net.at('b')];
  b.subscribeDurably('new', '/topic/t', 'd');
  net.run();
  hub.publish('/topic/t', 'during');
  t.ok(hub.links!.discardBacklog('b', '/'));
  net.run();
  t.same([hub.links!.awayBacklogs, hub.forwardCount, bodiesOf(b)], [[], 0, ['during']]);
  t.same(hub.broker.replica.state.links.brokersFor('/topic/u'), []);
  cut(net, 'b-h');
  hub.publish('/topic/t', 'away');
  net.run();
  heal(net);
  t.same(bodiesOf(b), ['during', 'away']);
  t.end();
});

t.test('a new cluster is handed the kept messages that it durably wants, and no others', (t) => {
  const { net } = replacedBranch();
  const [hub, b] = [net.at('h'), net.at('b')];
  hub.publish('/topic/u', 'u0');
  net.run();
  // The messages up to here are kept from the next cluster.
  startEmpty(b);
  b.subscribe('watcher', '/topic/u');
  net.run(5000);
  t.equal(hub.links!.handOverBacklog('b', '/'), 0);
  b.subscribeDurably('new', '/topic/t', 'd');
  net.run();
  for (const topic of 'tu') hub.publish(`/topic/${topic}`, `${topic}1`);
  net.run();
  t.equal(hub.links!.handOverBacklog('b', '/'), 1);
  net.run();
  hub.publish('/topic/u', 'u2');
  net.run();
  t.same(bodiesOf(b).toSorted(), ['h0', 't1', 'u1', 'u2']);
  t.match(hub.links!.awayBacklogs, [{ broker: 'b', messages: 1, isReplaced: true }]);

  const x = net.at('x');
  x.links!.handOverBacklog('b', '/');
  net.run();
  t.same([bodiesOf(b).at(-1), x.links!.awayBacklogs], ['x0', []], 'nothing is left at the other sender');
  t.same([hub.links!.endedSubscriptions, x.links!.endedSubscriptions], [[], []]);
  t.end();
});

t.test('an empty broker for which nothing waits ends its former subscriptions, and that is reported', (t) => {
  const net = network('bh');
  net.at('b').subscribeDurably('s', '/topic/t', 'd');
  net.run();
  startEmpty(net.at('b'));
  net.run(5000);
  t.same([net.at('h').links!.awayBacklogs, net.at('h').broker.replica.state.links.brokersFor('/topic/t')], [[], []]);
  t.same(net.at('h').links!.endedSubscriptions, [{ broker: 'b', topics: 1 }]);
  net.nowMs += 600_000;
  t.same(net.at('h').links!.endedSubscriptions, []);
  t.end();
});

function collect(site: Site, topics: readonly string[]): void {
  site.collectors = topics.map((topic) => ({ queue: '/queue/q', topic, selector: '' }));
  site.broker.master!.handlePolicyChange();
  site.net.run();
}

t.test('a collecting queue gets back the messages that a worker has left at another broker', (t) => {
  const net = network('hm mb');
  const [hub, b] = [net.at('h'), net.at('b')];
  collect(hub, ['/topic/t']);
  b.subscribe('hoarder', '/queue/q', 5);
  net.run();
  for (const body of numbered('m', 20)) hub.publish('/topic/t', body);
  net.run();
  hub.subscribe('c', '/queue/q');
  b.end('hoarder');
  net.run(2000);
  t.same(bodiesOf(hub).toSorted(), numbered('m', 20).toSorted());
  t.end();
});

t.test('a broker keeps its own copies from another collector, until it ceases to collect', (t) => {
  const net = network('ab');
  const [a, b] = [net.at('a'), net.at('b')];
  for (const site of [a, b]) collect(site, ['/topic/t']);
  b.subscribe('c', '/queue/q');
  a.publish('/topic/t', 'm');
  net.run(2000);
  t.same([bodiesOf(b), a.links!.remoteDemand('/queue/q')], [['m'], []]);
  collect(a, []);
  t.same(bodiesOf(b), ['m', 'm']);
  t.end();
});

t.test('a bridge learns nothing of a collecting queue', (t) => {
  const net = network('ab');
  net.tamper = (_, message) => [message.type === 'hello' ? { ...message, isBridge: true } : message];
  net.break('a-b', null);
  collect(net.at('b'), ['/topic/t']);
  net.at('b').subscribe('c', '/queue/q');
  net.run(2000);
  t.same([net.at('a').links!.details[0]!.state, net.at('a').links!.remoteDemand('/queue/q')], ['open', []]);
  t.end();
});

for (const order of ['group', 'exclusive'])
  t.test(`a draining worker keeps its place until its job has ended: ${order}`, (t) => {
    const net = network('hb ho');
    const [hub, b, other] = [net.at('h'), net.at('b'), net.at('o')];
    const attributes = { ...noConsumerAttributes, exclusive: order === 'exclusive' };
    const publish = (body: string): void => hub.publish('/queue/q', body, order === 'group' ? { group: 'g' } : null);
    const worker = { session: 'hoarder', subscription: 1, destination: '/queue/q', acknowledges: true };
    b.ask({ type: 'subscribe', ...worker, prefetchMessages: 1, prefetchBytes: 1000, attributes, options: null });
    net.run();
    publish('first');
    net.run();
    other.subscribe('c', '/queue/q', 10, attributes);
    b.ask({ type: 'drain', session: 'hoarder', subscription: 1, withdrawn: [] });
    net.run();
    publish('second');
    net.run(20_000);
    t.same([bodiesOf(b), bodiesOf(other)], [['first'], []]);
    b.ask({ type: 'settle', session: 'hoarder', settlement: { subscription: 1, outcome: 'ack', tags: [b.last!.tag] } });
    b.end('hoarder');
    net.run();
    t.same(bodiesOf(other), ['second']);
    t.end();
  });
