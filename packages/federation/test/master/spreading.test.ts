// A producer at a broker with links to two others, and consumers that come and go.
import t from 'tap';

import { Net } from './sites.ts';

function createStar(): Net {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('a', 'c');
  return net;
}

/** Sends messages at `a`, `burst` at a time. Returns how many each broker has delivered, and has got over its link. */
function send(net: Net, count: number, burst: number): Record<'consumed' | 'passed', Record<string, number>> {
  const sites = [...net.sites.values()];
  const entered = (): number[] => sites.map(({ broker }) => broker.status.accountOf('/queue/q')?.entered ?? 0);
  const byName = (counts: readonly number[]): Record<string, number> =>
    Object.fromEntries(counts.flatMap((one, i) => (one > 0 ? [[sites[i]!.name, one]] : [])));
  net.run();
  const before = entered();
  for (let i = 1; i <= count; i++) {
    net.at('a').publish('/queue/q', String(i));
    if (i % burst === 0) net.run(10);
  }
  net.run();
  return {
    consumed: byName(sites.map(({ given }) => given.splice(0).length)),
    passed: byName(entered().map((one, i) => (i === 0 ? 0 : one - before[i]!))),
  };
}

const sum = (counts: Record<string, number>): number => Object.values(counts).reduce((total, one) => total + one, 0);

t.test('messages are spread over the brokers with consumers, and none goes to a broker without one', (t) => {
  const net = createStar();
  for (const site of ['a', 'b']) net.at(site).subscribe('c', '/queue/q', 5);
  const first = send(net, 300, 100);
  t.equal(sum(first.consumed), 300);
  t.same(Object.keys(first.consumed), ['a', 'b']);
  t.same(Object.keys(first.passed), ['b'], 'no message goes to c');

  net.at('c').subscribe('c', '/queue/q', 5);
  t.same(Object.keys(send(net, 300, 100).consumed), ['a', 'b', 'c'], 'c has a consumer now');

  net.at('c').end('c');
  const third = send(net, 300, 100);
  t.equal(sum(third.consumed), 300);
  t.same(Object.keys(third.passed), ['b'], 'no message goes to c after its consumer has left');
  t.end();
});

t.test('no message leaves its broker while a local consumer can take it', (t) => {
  const net = createStar();
  net.at('a').subscribe('c', '/queue/q', 10);
  net.at('b').subscribe('c', '/queue/q', 1000);
  t.same(send(net, 200, 5), { consumed: { a: 200 }, passed: {} });
  t.end();
});

t.test('messages that a consumer leaves behind go to the broker with the next consumer', (t) => {
  const net = createStar();
  net.at('b').subscribe('hoarder', '/queue/q', 50);
  t.same(send(net, 50, 1).passed, { b: 50 });
  net.at('b').end('hoarder');
  net.at('c').subscribe('c', '/queue/q', 10);
  net.run(5000);
  t.equal(new Set(net.at('c').given).size, 50);
  for (const { name, broker } of net.sites.values()) t.equal(broker.status.messageTotals.messages, 0, name);
  t.end();
});
