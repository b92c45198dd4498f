// A producer that does not wait, and a subscriber beyond a link.
import { noAttributes } from '@lockstep/core';
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

function createChain(): Net {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('b', 'c');
  return net;
}

function commit(site: Site, destinations: readonly string[], body: string): void {
  const bytes = { headerBlock: new Uint8Array(0), body: new TextEncoder().encode(body) };
  const message = { envelope: 0, ...bytes, attributes: noAttributes };
  const sends = destinations.map((destination) => ({ destination, message }));
  site.ask({ type: 'commit', session: 'p', sends, settlements: [] });
}

function toSend(destination: string, body: number, persistence: 'yes' | 'no'): object {
  const bytes = { headerBlock: new Uint8Array(0), body: new TextEncoder().encode(String(body)) };
  return { destination, message: { envelope: 0, ...bytes, attributes: { ...noAttributes, persistence } } };
}

const senders: Readonly<Record<string, (site: Site, destinations: readonly string[], body: string) => void>> = {
  'lists of destinations': (site, destinations, body) => site.publish(destinations.join(), body),
  'persistent:false': (site, destinations, body) => site.publish(destinations.join(), body, { persistence: 'no' }),
  transactions: commit,
  'transactions and single messages': (site, destinations, body) =>
    destinations.length === 1 ? site.publish(destinations[0]!, body) : commit(site, destinations, body),
};

for (const [name, send] of Object.entries(senders)) {
  t.test(`${name} keep their order for a topic and for a pattern`, (t) => {
    for (const [subscribed, second] of [
      ['/topic/t', '/topic/t'],
      ['/topic/>', '/topic/u'],
    ] as const) {
      const net = createChain();
      for (const site of ['b', 'c']) net.at(site).subscribe('s', subscribed);
      net.run();
      send(net.at('a'), ['/topic/t', '/queue/q'], '1');
      send(net.at('a'), [second], '2');
      send(net.at('a'), ['/topic/t', '/queue/q'], '3');
      net.run();
      for (const site of ['b', 'c']) t.same(net.at(site).given, ['s 1', 's 2', 's 3'], `${subscribed} at ${site}`);
    }
    t.end();
  });
}

t.test('a subscription that appears while messages wait at their node gets them in order', (t) => {
  for (const [subscriber, ends] of [
    ['b', false],
    ['b', true],
    ['a', false],
  ] as const) {
    const net = createChain();
    const a = net.at('a');
    net.run();
    a.isStopped = true;
    net.at(subscriber).subscribeDurably('s', '/topic/t', 's');
    net.run();
    const subscribed = a.log.commands.length - a.applied;
    a.publish('/topic/t,/queue/q', '1');
    a.publish('/topic/t', '2');
    a.apply(subscribed);
    a.publish('/topic/t,/queue/q', '3');
    a.publish('/queue/q', '4');
    a.publish('/topic/t', '5');
    if (ends) a.end('p');
    a.isStopped = false;
    net.run();
    t.same(net.at(subscriber).given.splice(0), ['s 1', 's 2', 's 3', 's 5'], `at ${subscriber}`);
    a.subscribe('c', '/queue/q');
    net.run();
    t.same(a.given, ['c 1', 'c 3', 'c 4']);
  }
  t.end();
});

t.test('a message for two links keeps its place on both, also while one of them is full', (t) => {
  for (const inFlightMax of [100, 1]) {
    const net = new Net('a', 'b', 'c');
    net.link('a', 'b');
    net.link('a', 'c', { inFlightMax });
    net.at('b').subscribe('s', '/topic/t');
    net.at('c').subscribe('s', '/topic/>');
    net.run();
    for (const [i, topic] of 'tututtu'.split('').entries()) net.at('a').publish(`/topic/${topic}`, String(i));
    net.run();
    t.equal(net.at('b').given.join(), 's 0,s 2,s 4,s 5');
    t.equal(net.at('c').given.join(), 's 0,s 1,s 2,s 3,s 4,s 5,s 6');
  }
  t.end();
});

t.test('stored and other messages keep their order over two links, in bursts and one at a time', (t) => {
  for (const steps of [0, 1, 2, 3, 5]) {
    const net = createChain();
    const a = net.at('a');
    for (const site of ['b', 'c']) net.at(site).subscribe('s', '/topic/t');
    net.run();
    const expected: string[] = [];
    // The sequence puts each kind of message directly after each other kind.
    for (const [i, kind] of 'ppnnPPNNpPnNPpNnPNpn'.split('').entries()) {
      const destination = kind === kind.toUpperCase() ? '/topic/t,/queue/q' : '/topic/t';
      a.publish(destination, String(i), { persistence: kind.toLowerCase() === 'p' ? 'yes' : 'no' });
      expected.push(`s ${i}`);
      for (let step = 0; step < steps; step++) net.step();
    }
    net.run();
    for (const site of ['b', 'c']) t.same(net.at(site).given, expected, `${steps} steps between them, at ${site}`);
  }
  t.end();
});

t.test('a transaction keeps the order of its persistent and non-persistent messages', (t) => {
  const net = createChain();
  for (const site of ['b', 'c']) net.at(site).subscribe('s', '/topic/t');
  net.run();
  const sends = (['no', 'yes', 'no', 'yes', 'no'] as const).map((persistence, i) => toSend('/topic/t', i, persistence));
  net.at('a').ask({ type: 'commit', session: 'p', sends, settlements: [] });
  net.run();
  for (const site of ['b', 'c']) t.equal(net.at(site).given.join(), 's 0,s 1,s 2,s 3,s 4', `at ${site}`);
  t.end();
});

t.test('a non-persistent message waits behind a stored one that the log does not accept yet', (t) => {
  const net = createChain();
  for (const site of ['b', 'c']) net.at(site).subscribe('s', '/topic/t');
  net.run();
  net.at('b').log.isRefusing = true;
  net.at('a').publish('/topic/t', '0', { persistence: 'yes' });
  net.at('a').publish('/topic/t', '1', { persistence: 'no' });
  for (let step = 0; step < 20; step++) net.step();
  net.at('b').log.isRefusing = false;
  net.run();
  for (const site of ['b', 'c']) t.same(net.at(site).given, ['s 0', 's 1'], `at ${site}`);
  t.end();
});

t.test('a new subscription to a pattern gets the two topics of a transaction in order', (t) => {
  const net = createChain();
  const a = net.at('a');
  net.at('c').subscribe('earlier', '/topic/u');
  net.run();
  a.isStopped = true;
  net.at('b').subscribe('s', '/topic/>');
  net.run();
  const sends = [toSend('/topic/t', 0, 'yes'), toSend('/topic/u', 1, 'yes')];
  a.ask({ type: 'commit', session: 'p', sends, settlements: [] });
  a.isStopped = false;
  net.run();
  t.same(net.at('b').given, ['s 0', 's 1']);
  t.end();
});

t.test('a new subscription to a pattern gets a message that waits at its node before a later one', (t) => {
  const net = createChain();
  const a = net.at('a');
  net.at('c').subscribe('earlier', '/topic/u');
  net.run();
  a.isStopped = true;
  net.at('b').subscribe('s', '/topic/>');
  net.run();
  // The first topic message waits behind the queue's, and no broker has asked for it yet. The second is wanted.
  a.publish('/queue/q', 'queued');
  a.publish('/topic/t', '1');
  a.publish('/topic/u', '2');
  a.isStopped = false;
  net.run();
  t.same(net.at('b').given, ['s 1', 's 2']);
  t.end();
});

t.test('messages that return from a series keep their place before those that wait for the link', (t) => {
  const net = new Net('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  net.link('a', 'b', { inFlightMax: 3 });
  b.subscribe('s', '/topic/t');
  b.subscribe('c', '/queue/q');
  net.run();
  net.tamper = (_, said) => (said.type === 'handOver' ? [] : [said]);
  a.publish('/queue/q', 'unwanted');
  net.run();
  for (const body of '01234') a.publish('/topic/t', body);
  net.run();
  // The series ends, because nobody wants its first message.
  b.end('c');
  net.run();
  net.tamper = (_, said) => [said];
  net.break('a-b', null);
  net.run(1000);
  t.equal(b.given.join(), 's 0,s 1,s 2,s 3,s 4');
  t.end();
});

t.test('a rate limit that ends within a turn lets no message overtake a stored one', (t) => {
  const net = new Net('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  net.link('a', 'b', { inFlightMax: 2, bytesPerSecondMax: 100_000 });
  b.subscribe('s', '/topic/t');
  net.run();
  b.isStopped = true;
  // The third message exceeds the limit, and holds up the next ones.
  for (const body of ['0', '1', 'x'.repeat(50_000), '3', '4']) a.publish('/topic/t', body);
  a.publish('/topic/t', '5', { persistence: 'no' });
  net.run();
  b.isStopped = false;
  net.msPerReading = 1;
  net.run(5000);
  t.equal(b.given.map((line) => line[2]).join(''), '01x345');
  t.end();
});

t.test('a further subscription that is first announced over a detour does not change the route', (t) => {
  const net = createChain();
  const [a, b] = [net.at('a'), net.at('b')];
  net.link('a', 'c');
  net.lines.set('a-b', { delayMs: 100, bytesPerSecond: Infinity });
  b.subscribe('s', '/topic/>');
  net.run(1000);
  a.publish('/topic/t', '1');
  b.subscribe('other', '/topic/t');
  net.run(20);
  a.publish('/topic/t', '2');
  net.run(1000);
  t.same(
    b.given.filter((line) => line.startsWith('s ')),
    ['s 1', 's 2'],
  );
  t.end();
});
