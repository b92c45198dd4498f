import { memorySteps } from '@lockstep/kernel';
import t from 'tap';

import { defaultPolicy } from '../../src/index.ts';
import type { BrokerEffect, BrokerOptions, Effect } from '../../src/index.ts';
import {
  Bench,
  deliveries,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  withOptions,
} from '../support/test-bench.ts';

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const closed = (effects: readonly (BrokerEffect | Effect)[]): string[] =>
  effects.flatMap((effect) => (effect.type === 'closeSession' ? [`${effect.session} ${effect.code}`] : []));

function start(options: Partial<BrokerOptions> = {}): [Bench, { share: number; nowMs: number }] {
  const node = { share: 0, nowMs: 0 };
  const ports = { memoryShare: () => node.share, monotonicMs: () => node.nowMs };
  return [new Bench({ checksInvariants: false, ...ports, ...options }), node];
}

t.test('a node that is short of memory takes only the subscriptions of workers', async (t) => {
  const [bench, node] = start();
  bench.do(...['/queue/full', '/queue/p.1', '/queue/p.2'].map((queue) => send('p', queue, '1')));
  node.share = memorySteps.refusing;
  const isTaken = (request: ReturnType<typeof subscribe>): boolean =>
    !/store-full/.test(replies(bench.do(request)).join());
  t.notOk(isTaken(subscribe('a', 1, '/topic/t')));
  t.notOk(isTaken(subscribe('b', 1, '/queue/empty')));
  t.notOk(isTaken(withOptions(subscribe('c', 1, '/queue/full'), { browser: true })));
  t.notOk(isTaken(withOptions(subscribe('d', 1, '/topic/t'), { durableName: 'new' })));
  t.equal(times(20, (i) => isTaken(subscribe(`w${i}`, 1, '/queue/full'))).filter(Boolean).length, 8);
  t.equal(deliveries(bench.do(subscribe('first', 1, '/queue/p.*'))).length, 2);
  t.same(closed(bench.do(subscribe('second', 1, '/queue/p.*'))), ['second refused']);
  t.equal(times(20, (i) => isTaken(subscribe('e', i + 1, `/queue/none.${i}.*`))).filter(Boolean).length, 4);
  node.share = memorySteps.slowing;
  t.ok(isTaken(subscribe('f', 1, '/topic/t')));
});

t.test('a host with a limit is refused before the producers of other hosts wait', async (t) => {
  const [bench, node] = start({ hostBytesMax: (host) => (host === 'shop' ? 1e9 : Infinity) });
  node.share = memorySteps.limitingHosts;
  t.match(replies(bench.do(subscribe('a', 1, '/topic@shop/t'))), [/store-full/]);
  t.match(replies(bench.do(subscribe('b', 1, '/queue@shop/q'))), [/store-full/]);
  t.same(replies(bench.do(subscribe('c', 1, '/topic/t'), subscribe('c', 2, '/queue/q'))), ['c', 'c']);
});

t.test('a master that is out of memory refuses what would take more of its heap', async (t) => {
  const [bench, node] = start();
  bench.do(send('p', '/queue/old', '1'));
  node.share = memorySteps.closing;
  t.same(replies(bench.do(send('p', '/queue/old', '2'))), ['p']);
  t.match(replies(bench.do(send('p', '/queue/new', '3'))), [/store-full/]);
});

for (const destination of ['/queue/q', '/queue/*', '/topic/t']) {
  t.test(`a frozen window of ${destination} shrinks, and grows again afterwards`, async (t) => {
    const [bench] = start({ checksInvariants: true });
    const sendAll = (count: number): Effect[] =>
      bench.do(...times(count, () => send('p', destination.replace('*', 'q'), 'x')));
    const freeze = (freezesWindows: boolean): Effect[] => {
      bench.broker.edge.setPressure({ freezesWindows, refusesConsumers: false });
      return bench.do();
    };
    bench.do(subscribe('c', 1, destination, 1000));
    const held = tags(sendAll(30));
    freeze(true);
    t.same(deliveries(sendAll(100)), []);
    t.equal(deliveries(bench.do(settle('c', 1, 'ack', held))).length, 16);
    t.equal(deliveries(freeze(false)).length, 84);
  });
}

/** Relieves now, and after the subscribers have had time to read. */
function relieve(bench: Bench, node: { nowMs: number }, between: () => void = () => {}): string[] {
  const effects: BrokerEffect[] = [];
  bench.broker.edge.relieveTopics('stalled', 10_000, effects);
  node.nowMs += 1000;
  between();
  bench.broker.edge.relieveTopics('stalled', 10_000, effects);
  return closed(effects);
}

t.test('a relief disconnects the largest subscriber that does not read, and no reader', async (t) => {
  const [bench, node] = start();
  bench.do(...['small', 'large', 'reader'].map((name) => subscribe(name, 1, `/topic/${name}`, 1)));
  const sendAll = (count: number, to: string): Effect[] => bench.do(...times(count, () => send('p', to, 'x')));
  sendAll(50, '/topic/small');
  sendAll(100, '/topic/large');
  const first = tags(sendAll(200, '/topic/reader'));
  const read = (): void => void bench.do(settle('reader', 1, 'ack', first));
  t.same(relieve(bench, node, read), ['large slow-consumer']);
});

t.test('a relief spares subscribers that wait for their turn, or that settle without getting more', async (t) => {
  const [bench, node] = start();
  bench.do(subscribe('settling', 1, '/topic/a'), subscribe('waiting', 1, '/topic/b', 1));
  const [held, first] = ['/topic/a', '/topic/b'].map((to) => tags(bench.do(...times(100, () => send('p', to, 'x')))));
  // No turn follows these requests.
  const ack = (of: string, acked: readonly number[]): void => {
    const settlement = { subscription: 1, outcome: 'ack', tags: acked } as const;
    bench.broker.edge.handle({ type: 'settle', session: session(of), token: 9999, settlement }, []);
  };
  const read = (): void => ack('settling', held!.slice(0, 1));
  ack('waiting', first!);
  t.same(relieve(bench, node, read), []);
  const effects: BrokerEffect[] = [];
  for (let i = 0; i < 2; i++) bench.broker.edge.relieveTopics('lagging', 10_000, effects);
  t.same(closed(effects), ['settling slow-consumer'], 'a subscriber that waits for its turn does not lag');
});

t.test('a relief drops waiting topic messages if their policy allows that', async (t) => {
  const [bench, node] = start({ policyOf: () => ({ ...defaultPolicy, slowSubscriber: 'drop-oldest' }) });
  bench.do(subscribe('c', 1, '/topic/t', 1), ...times(101, () => send('p', '/topic/t', 'x')));
  t.same(relieve(bench, node), []);
  t.equal(bench.broker.edge.topics()[0]!.waitingMessages, 50);
});

t.test('a topic message counts once, with a place for each of its subscribers', async (t) => {
  const [bench] = start();
  bench.do(...times(10, (i) => subscribe(`s${i}`, 1, '/topic/t', 1)), send('p', '/topic/t', 'x'.repeat(50_000)));
  const bytes = [...bench.broker.edge.topicBytesBySession().values()].reduce((sum, one) => sum + one, 0);
  // The bench repeats the body in a header, so the message has twice the size of its body.
  t.ok(bytes > 100_000 && bytes < 101_000, `${bytes}`);
});

t.test('a topic message that is left out can be settled after many later ones', async (t) => {
  const [bench] = start();
  bench.do(subscribe('c', 1, '/topic/t'));
  const first = tags(bench.do(send('p', '/topic/t', 'first')));
  for (let round = 0; round < 30; round++) {
    const effects = bench.do(...times(100, () => send('p', '/topic/t', 'x')));
    t.equal(tags(effects).length, 100);
    bench.do(settle('c', 1, 'ack', tags(effects)));
  }
  t.match(deliveries(bench.do(settle('c', 1, 'requeue', first))), [/^c\/1 first again/]);
});

t.test('each level of the pattern of a durable subscription has its price', async (t) => {
  const [bench] = start();
  bench.do(withOptions(subscribe('a', 1, `/topic/t.${'a.'.repeat(400)}*`), { durableName: 'n' }));
  t.ok(bench.broker.replica.state.costs.declarations.heapBytes > 400 * 240);
});

t.test('an expiry with a token is answered, also if its queue exists', async (t) => {
  const [bench] = start({ heapBytesMax: 8 * 1024 * 1024 });
  const expiry = { type: 'expireQueue', session: session('p'), queue: '/queue/q', unusedMs: 9000 } as const;
  for (const pacingToken of [1001, 1002])
    t.same(replies(bench.do({ ...expiry, onlyIfNew: true, isInTransaction: true, pacingToken })), ['p']);
});

t.test('patterns give up the consumers of emptied queues when memory is short', async (t) => {
  const [bench, node] = start();
  const workers = ['a', 'b'];
  const got = workers.map((of) =>
    tags(bench.do(subscribe(of, 1, `/queue/${of}.*`, 1000), ...times(500, (i) => send('p', `/queue/${of}.${i}`, '1')))),
  );
  for (const [i, of] of workers.entries()) bench.do(settle(of, 1, 'ack', got[i]!));
  t.equal(bench.broker.edge.subscriptions(null).length, 1000, 'they stay while the memory has room');
  node.share = memorySteps.slowing;
  bench.do();
  t.equal(bench.broker.edge.subscriptions(null).length, 0);
  t.same(deliveries(bench.do(send('p', '/queue/a.1', '2'))), ['a/1 2']);
});
