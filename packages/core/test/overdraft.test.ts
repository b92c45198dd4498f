import t from 'tap';

import { defaultPolicy, indexBytesOf } from '../src/index.ts';
import type { Effect } from '../src/index.ts';
import { depthOf, got, hour, read, refusalOf, topics } from './support/stream-readers.ts';
import { Bench, deliveries, end, replies, send, session, settle } from './support/test-bench.ts';
import { newMessage, subscribe, tags, withOptions } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const kibibyte = 1024;
const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const after = (delayMs: number, repeat = 0) => ({ schedule: { delayMs, periodMs: 1000, repeat, cron: '' } });
const heapOf = (bench: Bench): number => bench.broker.replica.state.costs.all.heapBytes;
const errors = (effects: readonly Effect[]): string[] =>
  effects.flatMap((one) => (one.type === 'closeSession' ? [one.message] : []));
const shop = {
  hostBytesMax: (host: string) => (host === 'shop' ? 10 * kibibyte : Infinity),
  limitedHostCount: () => 1,
};

function commit(of: string, acked: readonly number[], destinations: readonly string[]): UnsentRequest {
  return {
    type: 'commit',
    session: session(of),
    sends: destinations.map((destination) => ({ destination, message: newMessage('x') })),
    settlements: acked.length === 0 ? [] : [{ subscription: 1, outcome: 'ack', tags: acked }],
  };
}

function expire(of: string, queue: string, onlyIfNew: boolean): UnsentRequest {
  return { type: 'expireQueue', session: session(of), queue, unusedMs: hour, onlyIfNew };
}

t.test('refused messages leave streams of their topics only within the share of streams', async (t) => {
  const bench = new Bench({ ...topics({ retainFor: hour }), heapBytesMax: 64 * kibibyte });
  const rooms = times(200, (i) => `/topic/room.${i}`);
  t.match(refusalOf(bench.do(commit('p', [], rooms))), /heap/);
  t.ok(heapOf(bench) <= 32 * kibibyte, `${heapOf(bench)} bytes`);
  t.same(replies(bench.do(send('q', '/queue/q', 'x'))), ['q']);
  t.match(refusalOf(bench.do(send('r', '/topic/new', 'x'))), /streams take 50% of the heap/, 'none passes unretained');
  bench.pass(5000);
  t.same(replies(bench.do(send('s', '/topic/new', 'kept'))), ['s']);
  t.equal(got(bench.do(read('/topic/new', 'first'))), 'kept');
});

t.test('a job runs although its topic has gained more queues than the limits allow, one run at a time', async (t) => {
  const bench = new Bench({ indexBytesMax: indexBytesOf(50, 50) });
  const durable = (i: number): UnsentRequest =>
    withOptions(subscribe(`c${i}`, 1, '/topic/t'), { durableName: `s${i}` });
  bench.do(send('p', '/topic/t', 'first', after(100)), send('p', '/topic/t', 'second', after(200)));
  bench.do(...times(100, durable));
  const first = bench.pass(1000);
  t.equal(got(first), times(100, () => 'first').join(' '));
  bench.do(...times(100, (i) => settle(`c${i}`, 1, 'ack', [tags(first)[0]!])));
  t.equal(got(bench.pass(1000)), times(100, () => 'second').join(' '));
});

t.test('a repeated job that fills its host runs, and its dead letters take no further room', async (t) => {
  const bench = new Bench({ ...shop, policyOf: () => ({ ...defaultPolicy, deadLetterQueue: '/queue@shop/dead' }) });
  bench.do(send('p', '/queue@shop/q', 'x'.repeat(3 * kibibyte), after(100, 100)), subscribe('c', 1, '/queue@shop/q'));
  const run = (outcome: 'ack' | 'dead-letter'): number => {
    const held = tags(bench.pass(1000));
    if (held.length > 0) bench.do(settle('c', 1, outcome, held));
    return held.length;
  };
  t.same([run('ack'), run('dead-letter'), run('ack'), run('ack')], [1, 1, 0, 0]);
  bench.do(settle('d', 1, 'ack', tags(bench.do(subscribe('d', 1, '/queue@shop/dead')))));
  t.equal(run('ack'), 1);
});

t.test('dead letters do not renew the overdraft of transactions', async (t) => {
  const bench = new Bench({ indexBytesMax: indexBytesOf(100, 1) });
  bench.do(...times(100, () => send('p', '/queue/q', 'x')));
  const queues = times(20, (i) => `/queue/to.${i}`);
  const round = (name: string): boolean => {
    const held = tags(bench.do(subscribe(name, 1, '/queue/q', 1)));
    const isRefused = refusalOf(bench.do(commit(name, held, queues))) !== undefined;
    for (const [i, queue] of queues.entries())
      bench.do(settle(name, i + 2, 'dead-letter', tags(bench.do(subscribe(name, i + 2, queue)))));
    bench.do(end(name, 'clean'));
    return !isRefused;
  };
  t.same(
    times(5, (i) => round(`w${i}`)),
    [true, true, true, false, false],
  );
  const dead = defaultPolicy.deadLetterQueue!;
  t.equal(depthOf(bench, dead), 60);
  bench.do(settle('d', 1, 'ack', tags(bench.do(subscribe('d', 1, dead)))));
  t.ok(round('again'), 'a consumer of the dead letters does');
});

t.test('a worker can drain the queue of a virtual topic although there is no room for its binding', async (t) => {
  const bench = new Bench({ heapBytesMax: 16 * kibibyte });
  const queueOf = (i: number): string => `/queue/Consumer.${i}.VirtualTopic.t`;
  bench.do(send('p', queueOf(0), 'x'));
  const ofEmpty = times(30, (i) => bench.do(subscribe(`c${i}`, 1, queueOf(i + 1))));
  t.match(refusalOf(ofEmpty.at(-1)!), /share of the heap/);
  t.equal(deliveries(bench.do(subscribe('w', 1, queueOf(0)))).length, 1);
});

t.test('x-expires gets an ERROR if there is no room for it, except from the worker of a filled queue', async (t) => {
  const bench = new Bench({ heapBytesMax: 16 * kibibyte });
  const { declarations } = bench.broker.replica.state;
  bench.do(send('p', '/queue/work', 'x'));
  const closed = errors(times(20, (i) => bench.do(expire(`c${i}`, `/queue/old.${i}`, false))).flat());
  t.match(closed[0], /^x-expires: .*take their share of the heap/);
  t.equal(declarations.size, 20 - closed.length);

  const effects = bench.do(
    send('q', '/queue/work', 'y'),
    expire('q', '/queue/new', true),
    send('q', '/queue/new', 'x'),
  );
  t.same([replies(effects), depthOf(bench, '/queue/new')], [['q', 'q store-full'], 0], 'the SEND has no effect');
  const ofTransaction = { ...expire('tx', '/queue/new', true), isInTransaction: true };
  const inTransaction = bench.do(ofTransaction, send('tx', '/queue/work', 'z'));
  t.same([errors(inTransaction).length, replies(inTransaction)], [1, []], 'no other SEND gets its refusal');

  const working = bench.do(subscribe('w', 1, '/queue/work'), expire('w', '/queue/work', false));
  t.same([errors(working), deliveries(working).length], [[], 2]);
  t.ok(declarations.expiryOf('/queue/work'));
});
