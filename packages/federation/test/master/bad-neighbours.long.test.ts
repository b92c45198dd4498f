/** Links and remote brokers that misbehave, as docs/reference/links.md describes them, tested with real brokers. */
import type { ForwardedMessage } from '@lockstep/core';
import t from 'tap';

import { faultTexts } from '../../src/protocol/link-fault.ts';
import type { LinkMessage } from '../../src/protocol/messages.ts';
import { Net } from './sites.ts';

const bodies = ['1', '2', '3', '4', '5', '6'];

/** The messages delivered to all sessions at all brokers, sorted. */
function deliveriesOf(net: Net): readonly string[] {
  return [...net.sites.values()].flatMap((site) => site.given).toSorted();
}

/** `a`, which has the messages, and `b`, which has a consumer of them. */
function pair(): Net {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.at('b').subscribe('c', '/queue/q');
  net.run();
  return net;
}

const all = bodies.map((body) => `c ${body}`);

t.test('a link that keeps breaking delivers each message once', async (t) => {
  for (let every = 3; every < 12; every++) {
    const net = pair();
    for (const body of bodies) net.at('a').publish('/queue/q', body);
    for (let i = 0; i < 20; i++) {
      for (let step = 0; step < every; step++) net.step();
      net.break('a-b', null);
      net.nowMs += 100;
    }
    net.run(5000);
    t.same(deliveriesOf(net), all, `broken after every ${every} steps`);
  }
});

t.test('a full broker gets no messages over links, and other consumers get them', async (t) => {
  const net = pair();
  net.at('b').full = 'the disk is full';
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run(1000);
  t.equal(net.at('a').broker.status.describeQueue('/queue/q').depth, bodies.length, 'the messages stay in their queue');
  net.at('a').subscribe('near', '/queue/q', 2);
  net.run();
  net.at('a').end('near');
  net.at('b').full = null;
  net.at('a').publish('/queue/q', 'last');
  net.run(5000);
  t.same(
    net.at('a').given,
    bodies.map((body) => `near ${body}`),
  );
  t.same(net.at('b').given, ['c last'], 'the broker gets messages again');
});

t.test('messages that a broker got by announcing false demand return when there is a real consumer', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const liar = net.at('b');
  liar.subscribe('c', '/queue/q');
  net.run();
  // The liar always announces a consumer with credit, and never the end of its demand.
  const room = { type: 'grant', limits: [['/queue/q', 1_000_000]] } as const;
  net.tamper = (from, message) => {
    if (from !== liar) return [message];
    return message.type === 'demand' ? [] : [message, room];
  };
  liar.end('c');
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run(1000);
  t.same(deliveriesOf(net), []);
  t.equal(liar.broker.status.describeQueue('/queue/q').depth, bodies.length);
  net.at('a').subscribe('near', '/queue/q');
  net.run(5000);
  t.same(
    deliveriesOf(net),
    bodies.map((body) => `near ${body}`),
  );
});

t.test('messages that a remote broker repeats on a link, even late, take effect once', async (t) => {
  for (const side of ['a', 'b']) {
    const net = pair();
    const said: LinkMessage<ForwardedMessage>[] = [];
    net.tamper = (from, message) => {
      if (from !== net.at(side) || !['handOver', 'taken', 'progress', 'grant'].includes(message.type)) return [message];
      said.push(message);
      return [message, ...said];
    };
    for (const body of bodies) {
      net.at('a').publish('/queue/q', body);
      net.run(50);
    }
    net.run(2000);
    t.ok(said.length > 0);
    t.same(deliveriesOf(net), all, `${side} repeats itself`);
    t.equal(net.at('a').broker.replica.storeBytes, 0);
  }
});

t.test('two links between the same brokers deliver each message once, even if one of them fails', async (t) => {
  const destinations = ['/queue/q', '/topic/t'];
  const expected = destinations.flatMap((to) => bodies.map((body) => `c-${to} ${body}`));
  for (const link of ['a-b', 'b-a']) {
    for (let steps = 0; steps < 12; steps++) {
      const net = new Net('a', 'b');
      net.link('a', 'b');
      net.link('b', 'a');
      for (const destination of destinations) net.at('b').subscribe(`c-${destination}`, destination);
      net.run();
      for (const body of bodies) for (const to of destinations) net.at('a').publish(to, body);
      for (let step = 0; step < steps; step++) net.step();
      net.down.add(link);
      net.break(link, null);
      net.run(10_000);
      net.down.delete(link);
      net.run(10_000);
      t.same(deliveriesOf(net), expected, `${link} breaks after step ${steps}`);
    }
  }
});

/** The consumer's broker fails after it has committed `taken` messages, and returns under another name. */
function rename(taken: number): Net {
  const net = pair();
  const renamed = net.at('b');
  renamed.isStopped = true;
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run();
  renamed.apply(taken);
  renamed.name = 'd';
  renamed.changeMaster(true);
  renamed.isStopped = false;
  net.run(20_000);
  return net;
}

t.test('a broker that returns under another name keeps its messages, and gets the rest', async (t) => {
  for (let taken = 1; taken <= bodies.length; taken++)
    t.same(deliveriesOf(rename(taken)), all, `${taken} messages were committed`);
});

t.test('messages wait for an operator if their broker is renamed before it has stored any', async (t) => {
  const net = rename(0);
  const { links } = net.at('a');
  t.match(links!.details, [{ bound: bodies.length, lastError: { reason: faultTexts['bound-to-another'] } }]);
  t.ok(links!.release('a-b'));
  net.run(20_000);
  t.same(deliveriesOf(net), all);
});

t.test('a broker keeps its incarnation if another one claims to know an impossible one', (t) => {
  const net = pair();
  const { self } = net.at('a').broker.replica.state.links;
  const laterIncarnation = Number.MAX_SAFE_INTEGER;
  net.tamper = (from, said) => [from.name === 'b' && said.type === 'begin' ? { ...said, laterIncarnation } : said];
  net.break('a-b', null);
  net.run();
  t.equal(net.at('a').links!.details[0]!.lastError?.reason, faultTexts.protocol);
  t.same(net.at('a').broker.replica.state.links.self, self);
  t.end();
});

t.test('a second hello ends the connection', (t) => {
  const net = pair();
  net.tamper = (from, said) => (from.name === 'b' && said.type === 'hello' ? [said, { ...said, broker: 'c' }] : [said]);
  net.break('a-b', null);
  net.run();
  t.equal(net.at('a').links!.details[0]!.lastError?.reason, faultTexts.protocol);
  t.end();
});

t.test('a message of a queue without a number ends the connection, and is not stored', (t) => {
  const net = pair();
  net.tamper = (_, said) => [
    said.type === 'handOver' ? { type: 'pass', creditKey: null, message: said.message } : said,
  ];
  net.at('a').publish('/queue/q', '1');
  net.run();
  t.same([net.at('b').links!.details[0]!.lastError?.reason, deliveriesOf(net)], [faultTexts.protocol, []]);
  t.end();
});
