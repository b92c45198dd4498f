// A refusal holds only the messages of one destination for one broker: ADR 0061.
import t from 'tap';

import { MessageRouter } from '../../src/routing/message-router.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const refusing = { whenFull: 'reject', rejectsTopics: true } as const;

function bodiesOf(site: Site, prefix = ''): string[] {
  return site.given.map((line) => line.split(' ')[1]!).filter((body) => body.startsWith(prefix));
}

/** Runs the network until the site has had that many messages. */
function runUntilGiven(site: Site, count: number): void {
  for (let left = 600; left > 0 && site.given.length < count; left--) site.net.run(100);
}

/** A hub with three branches. Nice has the pauses of the product. */
function star(): Record<'hub' | 'nice' | 'metz' | 'lyon', Site> & { net: Net } {
  const net = new Net('hub', 'nice', 'metz', 'lyon');
  net.link('nice', 'hub', { refusalPause: { ms: 1000, msMax: 60_000 } });
  for (const name of ['metz', 'lyon']) net.link(name, 'hub');
  return { net, hub: net.at('hub'), nice: net.at('nice'), metz: net.at('metz'), lyon: net.at('lyon') };
}

/** Counts the transfers that the site sends from now on. */
function countTransfers(site: Site): () => number {
  let transfers = 0;
  site.net.tamper = (from, message) => {
    if (from === site && message.type === 'handOver') transfers++;
    return [message];
  };
  return () => transfers;
}

/** Gives the site a queue for these topics that has no consumer, and refuses more than that many messages. */
function collect(site: Site, topic: string, maxMessages: number): void {
  site.policies.set('/queue/full', { maxMessages, ...refusing });
  site.collectors = [{ queue: '/queue/full', topic, selector: '' }];
  site.net.run();
  site.broker.master!.handlePolicyChange();
  site.net.run();
}

/** Gives each topic a lane of its own at the sender, as many small queues would. */
function withoutSharedLanes(net: Net): void {
  net.tamper = (_, said) => [said.type === 'taken' ? { ...said, shared: [] } : said];
}

t.test('the topics of a full queue share one lane, and those of a wider queue with room pass', (t) => {
  const { net, hub, nice } = star();
  collect(hub, '/topic/order.>', 50);
  hub.policies.set('/queue/all', { maxMessages: 1000, ...refusing });
  hub.collectors = [...hub.collectors, { queue: '/queue/all', topic: '/topic/>', selector: '' }];
  hub.broker.master!.handlePolicyChange();
  hub.subscribe('all', '/queue/all');
  net.run();
  for (const body of numbered('m', 300)) nice.publish(`/topic/order.${body}`, body);
  nice.publish('/topic/news', 'news');
  net.run(100);
  t.same(bodiesOf(hub), [...numbered('m', 50), 'news']);
  t.match(nice.links!.refusals, { length: 1, 0: { destination: '/topic/order.m50', topics: ['/topic/order.>'] } });

  const transfers = countTransfers(nice);
  const routings = t.capture(MessageRouter.prototype, 'linkTo', MessageRouter.prototype.linkTo);
  net.run(4000);
  t.same([transfers(), routings().length], [2, 4], 'after each pause, the link sends one message and examines two');
  hub.end('all');
  hub.given = [];
  hub.subscribe('c', '/queue/full');
  runUntilGiven(hub, 300);
  t.same([bodiesOf(hub), nice.links!.refusals], [numbered('m', 300), []]);
  t.end();
});

t.test('a message that exceeds the limit of an empty queue holds up only its own topic', (t) => {
  const { net, hub, nice } = star();
  collect(hub, '/topic/order.>', 50);
  hub.policies.set('/queue/full', { maxBytes: 100, ...refusing });
  hub.subscribe('c', '/queue/full');
  nice.publish('/topic/order.large', 'x'.repeat(200));
  nice.publish('/topic/order.small', 'small');
  net.run();
  t.same(bodiesOf(hub), ['small']);
  t.end();
});

t.test('a slow branch behind a full queue of a hub holds up nobody else', (t) => {
  const { net, hub, nice, metz, lyon } = star();
  hub.policies.set('/forward/lyon', { maxMessages: 200, whenFull: 'drop-oldest' });
  for (const site of [hub, metz]) site.subscribeDurably('s', '/topic/alerts', 'd');
  lyon.subscribeDurably('s', '/topic/alerts,/topic/prices', 'd');
  net.run();
  net.lines.set('lyon-hub', { delayMs: 20, bytesPerSecond: 100_000 });
  for (const body of numbered('p', 200)) hub.publish('/topic/prices', body.padEnd(2000));
  net.run(50);
  for (const body of numbered('a', 30)) {
    nice.publish('/topic/alerts', body);
    net.run(10);
  }
  t.same(
    [hub, metz, lyon].map((site) => bodiesOf(site, 'a')),
    [numbered('a', 30), numbered('a', 30), []],
  );
  t.match(nice.links!.refusals, { length: 1, 0: { destination: '/topic/alerts', broker: 'hub', addressee: 'lyon' } });
  runUntilGiven(lyon, 230);
  t.same([bodiesOf(lyon, 'a'), bodiesOf(lyon, 'p').length, nice.links!.refusals], [numbered('a', 30), 200, []]);
  t.end();
});

t.test('a full subscription at the hub does not keep its topic from a branch', (t) => {
  const { net, hub, nice, metz } = star();
  metz.subscribeDurably('s', '/topic/t', 'd');
  collect(hub, '/topic/t', 5);
  for (const body of numbered('m', 50)) nice.publish('/topic/t', body);
  net.run(100);
  t.same(bodiesOf(metz), numbered('m', 50));
  const transfers = countTransfers(nice);
  net.run(4000);
  t.equal(transfers(), 2, 'one message crosses the line after each pause');
  hub.subscribe('c', '/queue/full');
  runUntilGiven(hub, 50);
  t.same(bodiesOf(hub), numbered('m', 50));
  t.end();
});

t.test('a full subscription at a branch holds up only its own topic', (t) => {
  const { net, hub, nice, lyon } = star();
  hub.policies.set('/forward/lyon', { maxMessages: 20, whenFull: 'drop-oldest' });
  lyon.subscribeDurably('s', '/topic/other', 'd');
  collect(lyon, '/topic/t', 1);
  for (const body of numbered('m', 40)) nice.publish('/topic/t', body);
  net.run(2000);
  for (const body of numbered('o', 5)) nice.publish('/topic/other', body);
  net.run(100);
  t.same(bodiesOf(lyon), numbered('o', 5));
  t.equal(hub.broker.status.accountOf('/forward/lyon')!.left.displaced, 0);
  t.end();
});

for (const own of [0, 20])
  t.test(`topics that pass refused ones displace no message, beside ${own} of the hub's own`, (t) => {
    const { net, hub, nice, lyon } = star();
    hub.policies.set('/forward/lyon', { maxMessages: 20, whenFull: 'drop-oldest' });
    withoutSharedLanes(net);
    collect(lyon, '/topic/>', 1);
    for (const body of numbered('h', own)) hub.publish('/topic/own', body);
    for (const body of numbered('n', 30)) {
      nice.publish(`/topic/${body}`, body);
      net.run(10);
    }
    if (own === 0) for (const body of numbered('h', 5)) hub.publish('/topic/own', body);
    net.run(10);
    t.equal(hub.broker.status.accountOf('/forward/lyon')!.left.displaced, 0);
    t.end();
  });

t.test('a topic that was refused once does not wait behind the retries of many others', (t) => {
  const { net, hub, nice } = star();
  withoutSharedLanes(net);
  hub.subscribeDurably('s', '/topic/other', 'd');
  collect(hub, '/topic/d.>', 1);
  for (const body of numbered('m', 160)) nice.publish(`/topic/d.${body}`, body);
  net.run(100);
  hub.full = 'the disk is full';
  nice.publish('/topic/other', 'o');
  net.run(20);
  hub.full = null;
  net.run(1200);
  t.same(bodiesOf(hub), ['o']);
  t.end();
});

t.test('the repeated retries of many topics take turns, and all follow at once when there is room', (t) => {
  const { net, hub, nice } = star();
  hub.subscribeDurably('s', '/topic/>', 'd');
  net.run();
  hub.full = 'the disk is full';
  for (const body of numbered('m', 160)) nice.publish(`/topic/${body}`, body);
  net.run(2500);
  const transfers = countTransfers(nice);
  net.run(1000);
  t.equal(transfers(), 50);
  hub.full = null;
  net.run(1000);
  t.equal(bodiesOf(hub).length, 110, 'all whose pause is over');
  net.run(3000);
  t.same(bodiesOf(hub).toSorted(), numbered('m', 160).toSorted());
  t.end();
});

t.test('a lane opens again when its refused messages are gone, and for a new master of the sender', (t) => {
  const { net, hub, nice } = star();
  hub.subscribeDurably('s', '/topic/t', 'd');
  net.run();
  hub.full = 'the disk is full';
  nice.publish('/topic/t', 'expires', { ttlMs: 100 });
  net.run(500);
  hub.full = null;
  nice.replace();
  net.run(500);
  for (const body of numbered('m', 3)) nice.publish('/topic/t', body);
  net.run(1500);
  t.same([bodiesOf(hub), nice.links!.refusals], [numbered('m', 3), []]);
  t.end();
});

t.test('the backlog of a returning branch leaves room for the others on its line', (t) => {
  const { net, nice, metz, lyon } = star();
  for (const site of [metz, lyon]) site.subscribeDurably('s', '/topic/t', 'd');
  net.run();
  net.down.add('lyon-hub');
  net.break('lyon-hub', null);
  net.run();
  for (const body of numbered('b', 300)) nice.publish('/topic/t', body.padEnd(2000));
  net.run();
  net.lines.set('nice-hub', { delayMs: 20, bytesPerSecond: 200_000 });
  net.down.clear();
  while (lyon.given.length === 0) net.run(10);
  nice.publish('/topic/t', 'new');
  while (bodiesOf(metz, 'new').length === 0) net.run(10);
  t.ok(lyon.given.length < 150, `it has followed ${lyon.given.length} messages of the backlog`);
  runUntilGiven(lyon, 301);
  t.same(bodiesOf(lyon), [...numbered('b', 300), 'new']);
  t.end();
});

t.test('topics that take another link cost a turn nothing', (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', { bytesPerSecondMax: 1 });
  for (const name of 'ab') net.link(name, 'c');
  const a = net.at('a');
  Object.assign(a.options, { checksInvariants: false });
  a.replace();
  net.at('b').subscribeDurably('s', '/topic/>', 'd');
  net.run(500);
  for (const body of numbered('m', 200)) a.publish(`/topic/${body}`, body);
  net.run(50);
  const routings = t.capture(MessageRouter.prototype, 'linkTo', MessageRouter.prototype.linkTo);
  a.turn();
  t.same([a.forwardCount > 190, routings().length], [true, 1], 'only the next message for the slow link is examined');
  t.end();
});

t.test('a queue that misses messages of a link is reported for ten minutes', (t) => {
  const { net, hub, nice } = star();
  collect(hub, '/topic/t', 5);
  hub.policies.set('/queue/full', { maxMessages: 5 });
  for (const [i, body] of numbered('m', 10).entries()) {
    (i < 8 ? nice : hub).publish('/topic/t', body);
    net.run(20);
  }
  t.match(hub.links!.overflows, { length: 1, 0: { queue: '/queue/full', broker: 'nice', messages: 3 } });
  net.nowMs += 600_000;
  t.same(hub.links!.overflows, []);
  t.end();
});

t.test('a broker lists each link between other brokers once', (t) => {
  const net = new Net('a', 'b', 'c', 'd');
  for (const [from, to] of ['ab', 'bc', 'ca', 'cd']) net.link(from!, to!);
  net.run();
  const further = [...net.at('a').links!.furtherLinks.values()].flat();
  t.same(further.map(({ from, to }) => [from, to].toSorted().join('')).toSorted(), ['bc', 'cd']);
  t.end();
});
