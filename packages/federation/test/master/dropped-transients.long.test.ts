// Each topic message with `persistent:false` either arrives at another broker, or is counted as missed by it.
import t from 'tap';

import { LinkFilter } from '@lockstep/core';

import type { BrokerLink } from '../../src/broker-links.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const topic = '/topic/t';
/** Messages of `sendLarge` that fit into the buffer of a link, if its connection holds half of the limit. */
const largeMax = 8;
const halfOfLimit = 16 << 20;

/** A chain in which `b` and `c` subscribe. The options are those of its two links. */
function createChain(first: Partial<BrokerLink> = {}, second: Partial<BrokerLink> = {}): [Net, Site, Site, Site] {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', first);
  net.link('b', 'c', second);
  for (const site of ['b', 'c']) net.at(site).subscribe('s', topic);
  net.run();
  return [net, net.at('a'), net.at('b'), net.at('c')];
}

function sendTransients(site: Site, count: number, destination: string = topic): void {
  for (let i = 0; i < count; i++) site.publish(destination, 'transient', { persistence: 'no' });
}

/** Sends large messages. Each has 2 MiB, because the header block repeats the body of 1 MiB. */
function sendLarge(site: Site, count: number): void {
  for (let i = 0; i < count; i++) site.publish(topic, 'x'.repeat(1 << 20), { persistence: 'no' });
}

function missedBy(cause: string, ...brokers: readonly string[]): readonly string[] {
  return brokers.map((broker) => `${topic} ${cause} ${broker}`);
}

t.test('a mixed burst that fills the windows arrives whole, and in order', async (t) => {
  const [net, a, b, c] = createChain({ inFlightMax: 3 }, { inFlightMax: 2 });
  const bodies = Array.from({ length: 60 }, (_, i) => String(i));
  // Stored and transient messages alternate in sequences of several lengths, and transient messages come last.
  for (const [i, body] of bodies.entries())
    a.publish(topic, body, i % 7 > 3 || i % 5 === 0 || i > 56 ? { persistence: 'no' } : null);
  net.run();
  const expected = bodies.map((body) => `s ${body}`);
  t.same([b.given, c.given, a.drops, b.drops], [expected, expected, [], []]);
});

t.test(
  'messages behind a full window count beyond the buffer, once for each broker, and when the link breaks',
  async (t) => {
    const [net, a, b] = createChain({ inFlightMax: 1 });
    a.unsentBytes = halfOfLimit;
    b.isStopped = true;
    for (const body of ['in flight', 'waiting']) a.publish(topic, body);
    sendLarge(a, largeMax + 1);
    net.run();
    t.same(a.drops.splice(0), missedBy('link-full', 'b', 'c'));
    net.break('a-b', null);
    net.run();
    t.same([a.drops.length, [...new Set(a.drops)]], [2 * largeMax, missedBy('link-down', 'b', 'c')]);
  },
);

t.test('messages that wait for the window or an announcement count when the master resigns', async (t) => {
  const [net, a, b] = createChain({ inFlightMax: 1, announceEveryMs: 20 });
  net.run(100);
  b.isStopped = true;
  a.subscribe('others', Array.from({ length: 60 }, (_, i) => `/topic/n.${i}`).join());
  sendTransients(a, 1);
  a.publish(topic, 'stored');
  sendTransients(a, 1);
  net.run(20);
  t.same(a.drops, []);
  a.changeMaster(false);
  t.same(a.drops, missedBy('link-down', 'b', 'c', 'b', 'c'));
});

t.test('a full link does not hold up the transient messages for another one', async (t) => {
  const net = new Net('a', 'b', 'c');
  const [a, b, c] = [net.at('a'), net.at('b'), net.at('c')];
  net.link('a', 'b', { inFlightMax: 1 });
  net.link('a', 'c');
  for (const site of [b, c]) site.subscribe('s', topic);
  net.run();
  b.isStopped = true;
  for (const body of ['1', '2']) a.publish(topic, body);
  sendTransients(a, 1);
  net.run();
  t.same([b.given, c.given], [[], ['s 1', 's 2', 's transient']]);
  b.isStopped = false;
  net.run();
  t.same([b.given, a.drops], [c.given, []]);
});

t.test('a rate limit counts at the broker that relays', async (t) => {
  const [net, a, b, c] = createChain({}, { bytesPerSecondMax: 100 });
  sendTransients(a, 20);
  net.run();
  t.same([a.drops, b.given.length, c.given.length + b.drops.length], [[], 20, 20]);
  t.same([...new Set(b.drops)], missedBy('link-full', 'c'));
});

t.test('no more messages wait for a full window than the rate limit lets through in a second', async (t) => {
  const [net, a, b] = createChain({ inFlightMax: 1, bytesPerSecondMax: 100 });
  b.isStopped = true;
  for (const body of ['in flight', 'waiting']) a.publish(topic, body);
  for (let i = 0; i < 20; i++) {
    sendTransients(a, 1);
    net.run(1000);
  }
  b.isStopped = false;
  net.run();
  // Each message has 21 bytes, and the message that reaches the limit is accepted.
  t.same([b.given.length, a.drops.length], [2 + 5, 2 * 15]);
});

t.test('a broker that can’t be reached counts, and one that gets the message does not', async (t) => {
  const [net, a, b] = createChain();
  net.down.add('b-c');
  net.break('b-c', null);
  net.run();
  sendTransients(a, 1);
  net.run();
  t.same([a.drops, b.drops, b.given], [missedBy('link-down', 'c'), [], ['s transient']]);
});

t.test('a link that has not begun to send is not full', async (t) => {
  const [net, a] = createChain();
  net.tamper = (_, said) => (said.type === 'progress' ? [] : [said]);
  net.break('a-b', null);
  net.run(1000);
  sendTransients(a, 1);
  net.run();
  t.same(a.drops, missedBy('link-down', 'b', 'c'));
});

t.test('a message that is too large for a link counts in its virtual host', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { messageBytesMax: 5, filter: new LinkFilter({ include: [], exclude: [] }, 'shop') });
  net.at('b').subscribe('s', '/topic@shop/t');
  net.run();
  sendTransients(net.at('a'), 1, '/topic@shop/t');
  sendTransients(net.at('a'), 1);
  net.run();
  t.same(net.at('a').drops, ['/topic@shop/t link-refused b']);
});

t.test('messages behind one that is being bound count when the link breaks', async (t) => {
  const [net, a] = createChain();
  a.publish(topic, 'stored');
  while (a.log.commands.length === a.applied) a.turn();
  a.apply();
  a.isStopped = true;
  sendTransients(a, 1);
  net.run();
  t.same(a.drops, []);
  net.break('a-b', null);
  net.run();
  t.same(a.drops, missedBy('link-down', 'b', 'c'));
});

t.test('a message that waits for an announcement counts when the link breaks', async (t) => {
  const [net, a, b] = createChain({ announceEveryMs: 20 });
  a.subscribe('others', Array.from({ length: 60 }, (_, i) => `/topic/n.${i}`).join());
  sendTransients(a, 1);
  net.run(20);
  t.same(a.drops, []);
  net.break('a-b', null);
  net.run(1000);
  t.same([a.drops, b.given], [missedBy('link-down', 'b', 'c'), []]);
});

t.test('a slow line takes stored messages, and no transient ones beyond its limit of memory', async (t) => {
  const [net, a, b] = createChain();
  a.unsentBytes = 33 << 20;
  sendTransients(a, 1);
  a.publish(topic, 'stored');
  net.run();
  a.unsentBytes = 31 << 20;
  // Together the messages exceed the limit, but each of them leaves before the next.
  for (let i = 0; i < 4; i++) {
    sendLarge(a, 1);
    net.run();
  }
  t.same([a.drops, b.given[0], b.given.length], [missedBy('link-full', 'b', 'c'), 's stored', 5]);
});

t.test('large messages behind one that is being bound have a limit of bytes', async (t) => {
  const [net, a, b] = createChain();
  a.unsentBytes = halfOfLimit;
  for (const round of [1, 2]) {
    a.publish(topic, 'stored');
    while (a.log.commands.length === a.applied) a.turn();
    a.apply();
    a.isStopped = true;
    sendLarge(a, largeMax + 1);
    net.run();
    a.isStopped = false;
    net.run();
    t.same([a.drops.splice(0), b.given.length], [missedBy('link-full', 'b', 'c'), round * (largeMax + 1)]);
  }
});

t.test('large relayed messages that wait for the log have a limit of bytes', async (t) => {
  const [net, a, b, c] = createChain();
  b.unsentBytes = halfOfLimit;
  for (const round of [1, 2]) {
    b.isStopped = true;
    a.publish(topic, 'stored');
    net.run();
    sendLarge(a, largeMax + 1);
    net.run();
    t.same(b.drops.splice(0), missedBy('link-full', 'c'));
    b.isStopped = false;
    net.run();
    t.equal(c.given.length, round * (largeMax + 1));
  }
});

t.test('received messages behind one that the log does not accept have a limit of bytes', async (t) => {
  const [net, a, b, c] = createChain();
  // All that waited arrives at once, which is more than a subscriber may fall behind.
  for (const site of [b, c]) site.policies.set(topic, { slowSubscriber: 'drop-oldest' });
  for (const round of [1, 2]) {
    b.log.isRefusing = true;
    a.publish(topic, 'stored');
    for (let i = 0; i < 2 * largeMax + 1; i++) {
      sendLarge(a, 1);
      for (let step = 0; step < 10; step++) net.step();
    }
    t.same([a.drops, b.drops.splice(0)], [[], missedBy('link-full', 'b', 'c')], `round ${round}`);
    b.log.isRefusing = false;
    net.run();
    t.equal(b.given.splice(0).length + b.drops.splice(0).length, 1 + 2 * largeMax);
  }
  b.changeMaster(false);
  t.same(b.drops, []);
});

t.test('received messages behind one that the log does not accept count when the master resigns', async (t) => {
  const [net, a, b] = createChain();
  b.log.isRefusing = true;
  a.publish(topic, 'stored');
  sendTransients(a, 1);
  for (let step = 0; step < 20; step++) net.step();
  t.same(b.drops, []);
  b.changeMaster(false);
  t.same(b.drops, missedBy('link-down', 'b', 'c'));
});

t.test('with a full witness, a received message bypasses the log, or counts if it would overtake', async (t) => {
  const [net, a, b, c] = createChain();
  b.isWitnessFull = true;
  const entries = b.log.commands.length;
  sendTransients(a, 1);
  net.run();
  t.same([b.given.splice(0), b.drops, b.log.commands.length], [['s transient'], [], entries]);

  b.log.isRefusing = true;
  a.publish(topic, 'stored');
  sendTransients(a, 2);
  for (let step = 0; step < 20; step++) net.step();
  b.log.isRefusing = false;
  net.run();
  t.same([b.given, b.drops], [['s stored'], missedBy('link-full', 'b', 'b')]);
  t.equal(c.given.length, 4, 'the next broker misses nothing');
});
