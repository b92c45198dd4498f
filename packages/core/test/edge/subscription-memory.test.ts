import t from 'tap';

import { defaultPolicy } from '../../src/index.ts';
import type { BrokerOptions, Effect } from '../../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
  withOptions,
} from '../support/test-bench.ts';

/** Subscriptions get about 16 MiB, and so do the objects of topic messages. */
const smallHeap: Partial<BrokerOptions> = {
  heapBytesMax: 8 * 1024 * 1024,
  topicBacklogBytesMax: 8 * 1024 * 1024,
  messageBytesMax: 1024 * 1024,
  checksInvariants: false,
};
/** Its price is half a MiB. */
const longSelector = { selector: 'x'.repeat(32_000) };
/** The bench repeats it in a header, so eighteen messages fill the memory for topic messages. */
const largeBody = 'x'.repeat(500_000);

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const closed = (effects: readonly Effect[]): string[] =>
  effects.flatMap((effect) => (effect.type === 'closeSession' ? [`${effect.session} ${effect.code}`] : []));

/** Returns how many subscriptions the session gets. */
function fill(bench: Bench, of: string, destination: string): number {
  const effects = bench.do(...times(40, (i) => subscribe(of, i + 1, destination, 1, 1, longSelector)));
  return replies(effects).filter((reply) => reply === of).length;
}

t.test('the subscriptions of a session leave room for others, and free theirs when they end', async (t) => {
  const bench = new Bench(smallHeap);
  t.equal(fill(bench, 'a', '/topic/t'), 26);
  t.same(deliveries(bench.do(subscribe('w', 1, '/queue/q'), send('p', '/queue/q', '1'))), ['w/1 1']);
  bench.do(...times(26, (i) => unsubscribe('a', i + 1)));
  t.equal(fill(bench, 'b', '/topic/t'), 26);
  bench.do(end('b', 'lost'));
  t.equal(fill(bench, 'c', '/queue/a,/queue/b'), 13, 'each queue compiles the selector');
});

t.test('the sessions of a host with a limit have one share together', async (t) => {
  const bench = new Bench({ ...smallHeap, hostBytesMax: (host) => (host === 'shop' ? 1000 : Infinity) });
  const counts = [fill(bench, 'a', '/topic@shop/t'), fill(bench, 'b', '/topic@shop/t'), fill(bench, 'c', '/topic/t')];
  t.same(counts, [26, 0, 5]);
});

t.test('a pattern that finds no room for its consumers ends its session, and the others go on', async (t) => {
  const bench = new Bench(smallHeap);
  bench.do(...times(100, (i) => send('p', `/queue/q.${i}`, '1')));
  const many = bench.do(
    subscribe('w', 1, '/queue/q.*', 1),
    ...times(80, (i) => subscribe('a', i + 1, '/queue/q.*', 1)),
  );
  t.same(closed(many), ['a refused']);
  t.same(closed(bench.do(subscribe('b', 1, '/queue/q.*', 1, 1, longSelector))), ['b refused']);
  t.equal(deliveries(bench.do(subscribe('c', 1, '/queue/q.*'))).length, 99);
  t.equal(fill(bench, 'd', '/topic/t'), 26, 'the ended sessions have freed their room');
});

t.test('a full node disconnects the subscriber with the most topic messages', async (t) => {
  const bench = new Bench(smallHeap);
  bench.do(...times(4, (i) => subscribe('stuck', i + 1, `/topic/t${i}`, 1)), subscribe('late', 1, '/topic/t0', 1));
  bench.do(subscribe('silent', 1, '/topic/s', 1000, Infinity));
  const sendAll = (count: number, to: (i: number) => string): Effect[] =>
    times(count, (i) => bench.do(send('p', to(i), largeBody))).flat();
  t.same(closed(sendAll(18, (i) => `/topic/t${i < 2 ? 0 : 1 + (i % 3)}`)), [], 'a shared message counts once');
  t.same(closed(sendAll(1, () => '/topic/t1')), ['stuck slow-consumer']);
  t.same(closed(sendAll(16, () => '/topic/s')), [], 'its messages are free');
  t.same(closed(sendAll(1, () => '/topic/s')), ['silent slow-consumer'], 'unacknowledged messages count');
});

t.test('a full node drops waiting topic messages if their policy allows that', async (t) => {
  const bench = new Bench({ ...smallHeap, policyOf: () => ({ ...defaultPolicy, whenSlow: 'drop-oldest' }) });
  bench.do(...times(4, (i) => subscribe('c', i + 1, `/topic/t${i}`, 1)));
  t.same(closed(times(40, (i) => bench.do(send('p', `/topic/t${i % 4}`, largeBody))).flat()), []);
  t.ok(bench.broker.edge.topics().reduce((sum, { waitingMessages }) => sum + waitingMessages, 0) <= 14);
});

t.test('settled topic messages take no room, and one that is left out can be settled later', async (t) => {
  const bench = new Bench(smallHeap);
  bench.do(subscribe('c', 1, '/topic/t'));
  const first = tags(bench.do(send('p', '/topic/t', 'first')));
  for (let round = 0; round < 30; round++) {
    const effects = bench.do(...times(100, () => send('p', '/topic/t', 'x'.repeat(5000))));
    t.equal(tags(effects).length, 100);
    bench.do(settle('c', 1, 'ack', tags(effects)));
  }
  t.match(deliveries(bench.do(settle('c', 1, 'requeue', first))), [/^c\/1 first again/]);
});

t.test('each level of a pattern has its price, also in a durable subscription', async (t) => {
  const deep = (i: number): string => `/topic/t${i}.${'a.'.repeat(400)}*`;
  const accepted = (effects: readonly Effect[]): number => replies(effects).filter((reply) => reply === 'a').length;
  const count = accepted(new Bench(smallHeap).do(...times(100, (i) => subscribe('a', i + 1, deep(i)))));
  t.ok(count > 55 && count < 70, `${count} take 200 KB each`);
  const bench = new Bench(smallHeap);
  bench.do(withOptions(subscribe('a', 1, deep(0)), { durableName: 'n' }));
  t.ok(bench.broker.replica.state.costs.declarations.heapBytes > 400 * 240);
});

t.test('a browser of a pattern pays for the names of the queues', async (t) => {
  const bench = new Bench(smallHeap);
  bench.do(...times(1000, (i) => send('p', `/queue/q.${i}`, '1')));
  const browsers = times(260, (i) => withOptions(subscribe('a', i + 1, '/queue/none.*', 1), { browser: true }));
  t.equal(replies(bench.do(...browsers)).filter((reply) => reply === 'a').length, 250);
});

t.test('a shared topic message takes a place in each of its subscriptions', async (t) => {
  const bench = new Bench(smallHeap);
  bench.do(...times(1000, (i) => subscribe('stuck', i + 1, '/topic/t', 1)));
  const sendAll = (count: number): Effect[] => bench.do(...times(count, () => send('p', '/topic/t', 'x')));
  t.same(closed(sendAll(1300)), []);
  t.same(closed(sendAll(100)), ['stuck slow-consumer']);
  bench.do(subscribe('late', 1, '/topic/t', 1));
  t.same(closed(sendAll(200)), [], 'its places are free');
});

t.test('an expiry with a token is answered, also if its queue exists', async (t) => {
  const bench = new Bench(smallHeap);
  const expiry = { type: 'expireQueue', session: session('p'), queue: '/queue/q', unusedMs: 9000 } as const;
  for (const pacingToken of [1001, 1002])
    t.same(replies(bench.do({ ...expiry, onlyIfNew: true, isInTransaction: true, pacingToken })), ['p']);
});

t.test('the patterns of a host with a limit leave room for the workers of other hosts', async (t) => {
  const bench = new Bench({ ...smallHeap, hostBytesMax: (host) => (host === 'shop' ? 1e9 : Infinity) });
  bench.do(...times(100, (i) => send('p', `/queue@shop/q.${i}`, '1')));
  bench.do(subscribe('w1', 1, '/queue/q.*'), subscribe('w2', 1, '/queue/q.*'));
  const effects = times(70, (i) => bench.do(subscribe(`s${i}`, 1, '/queue@shop/q.*', 1))).flat();
  t.ok(closed(effects).length > 0, 'the host has reached its share');
  t.same(closed(bench.do(...times(300, (i) => send('p', `/queue/q.${i}`, '1')))), []);
});

t.test('the state and the subscriptions do not both get their whole share', async (t) => {
  const heapBytesMax = 120 * 1024 * 1024;
  const fillSubscriptions = (bench: Bench): number =>
    ['a', 'b', 'c'].reduce((n, of) => n + fill(bench, of, '/topic/t'), 0);
  const first = new Bench({ ...smallHeap, heapBytesMax });
  first.broker.replica.state.costs.all.heapBytes += 0.8 * heapBytesMax;
  t.same(replies(first.do(send('p', '/queue/a', '1'))), ['p']);
  t.ok(fillSubscriptions(first) < 110, 'the state leaves them 35 MiB');
  t.match(replies(first.do(send('p', '/queue/b', '1'))), [/^p .*full/]);
  const second = new Bench({ ...smallHeap, heapBytesMax });
  t.ok(fillSubscriptions(second) > 110, 'their whole share is 65 MiB');
  // As at a slave, whose subscriptions the master does not count.
  second.broker.replica.state.costs.all.heapBytes += heapBytesMax;
  t.equal(fill(second, 'd', '/topic/t'), 0);
  t.same(replies(second.do(subscribe('w', 1, '/queue/a'))), ['w'], 'a worker fits');
});

t.test('patterns give up the consumers of emptied queues before other queues take their room', async (t) => {
  const bench = new Bench(smallHeap);
  const workers = ['a', 'b'];
  const got = workers.map((of) =>
    tags(bench.do(subscribe(of, 1, `/queue/${of}.*`, 1000), ...times(500, (i) => send('p', `/queue/${of}.${i}`, '1')))),
  );
  for (const [i, of] of workers.entries()) bench.do(settle(of, 1, 'ack', got[i]!));
  t.equal(bench.broker.edge.subscriptions(null).length, 1000, 'they stay while the heap has room');
  bench.broker.replica.state.costs.all.heapBytes += 1e9;
  bench.do();
  t.equal(bench.broker.edge.subscriptions(null).length, 0);
  bench.broker.replica.state.costs.all.heapBytes -= 1e9;
  t.same(deliveries(bench.do(send('p', '/queue/a.1', '2'))), ['a/1 2']);
});
