import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { defaultPolicy, indexBytesOf } from '../src/index.ts';
import type { BrokerOptions, Effect, RecordPort } from '../src/index.ts';
import { depthOf, got, hour, refusalOf, restart, topics, write } from './support/stream-readers.ts';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

const limitedShop: Partial<BrokerOptions> = {
  hostBytesMax: (host) => (host === 'shop' ? 10 * kibibyte : Infinity),
  limitedHostCount: () => 1,
};

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const messageOf = (bytes: number) => ({
  envelope: 7,
  headerBlock: new Uint8Array(),
  body: new Uint8Array(bytes),
  attributes: null,
});
const sendBytes = (from: string, destination: string, bytes: number): UnsentRequest => ({
  type: 'send',
  session: session(from),
  destination,
  message: messageOf(bytes),
});
const durable = (of: string, topic: string, durableName: string): UnsentRequest =>
  withOptions(subscribe(of, 1, topic), { durableName });
const after = (delayMs: number, repeat = 0) => ({ schedule: { delayMs, periodMs: 1000, repeat, cron: '' } });
const countReceipts = (effects: readonly Effect[]): number =>
  replies(effects).filter((one) => !one.includes(' ')).length;

function swap(of: string, tag: number, ...sends: (readonly [destination: string, bytes: number])[]): UnsentRequest {
  return {
    type: 'commit',
    session: session(of),
    sends: sends.map(([destination, bytes]) => ({ destination, message: messageOf(bytes) })),
    settlements: [{ subscription: 1, outcome: 'ack', tags: [tag] }],
  };
}

t.test('streams get half of a disk that has no configured limit', async (t) => {
  const room = { capacityBytes: 100 * kibibyte, spareBytes: 0 };
  const bench = new Bench({ ...topics({ retainFor: hour }), storeBytesMax: Infinity, diskRoom: () => room });
  const effects = bench.do(...times(100, () => sendBytes('p', '/topic/t', 960)));
  t.equal(refusalOf(effects), '/topic/t: streams take 50% of the disk; try again later');
  t.equal(countReceipts(effects), 50);
  t.same(replies(bench.do(sendBytes('q', '/queue/q', 40 * kibibyte))), ['q']);
});

t.test('messages for A::A wait in that queue while the streams have their share', async (t) => {
  let capacityBytes = 100 * kibibyte;
  const bench = new Bench({ diskRoom: () => ({ capacityBytes, spareBytes: 0 }) });
  bench.do(write('first'));
  for (let i = 0; i < 80; i++) bench.do(sendBytes('p', '/queue/s::s', kibibyte));
  t.ok(depthOf(bench, '/queue/s::s') >= 30);
  capacityBytes = mebibyte;
  bench.pass(1000);
  t.equal(depthOf(bench, '/queue/s'), 81);
});

t.test('the name of a queue counts in the store, because each record contains it', async (t) => {
  const bench = new Bench({ storeBytesMax: 10 * kibibyte });
  t.equal(countReceipts(bench.do(...times(200, () => sendBytes('p', `/queue/${'n'.repeat(217)}`, 0)))), 40);
});

t.test('messages in flight to new queues count with their queues', async (t) => {
  const bench = new Bench({ indexBytesMax: indexBytesOf(10, 10) });
  t.equal(countReceipts(bench.do(...times(100, (i) => send('p', `/queue/${i}`, 'x')))), 10);
});

t.test('a host with maxBytes leaves half of the index and of the store to the others', async (t) => {
  for (const [options, limit] of [
    [{ indexBytesMax: 100 * kibibyte }, 'limits.indexBytes'],
    [{ storeBytesMax: 100 * kibibyte }, 'journal.hardLimitBytes'],
  ] as const) {
    const bench = new Bench({ ...limitedShop, ...options });
    const effects = bench.do(...times(4000, () => sendBytes('p', '/queue@shop/q', 0)));
    t.equal(refusalOf(effects), `virtual host shop is full (its share of ${limit}); try again later`);
    t.equal(countReceipts(bench.do(...times(700, () => sendBytes('q', '/queue@blog/q', 0)))), 700);
  }
});

t.test('a message for the subscriptions of a limited host counts with all of them', async (t) => {
  const bench = new Bench({ ...limitedShop, indexBytesMax: 100 * kibibyte });
  bench.do(...times(250, (i) => durable(`c${i}`, '/topic@shop/t', `s${i}`)));
  t.same(replies(bench.do(sendBytes('p', '/topic@shop/t', 1))), ['p host-full']);
  t.same(replies(bench.do(sendBytes('q', '/queue/q', 1))), ['q']);
});

t.test('maxBytes is exact, and admits one message whose copies exceed it', async (t) => {
  const bench = new Bench(limitedShop);
  t.equal(countReceipts(bench.do(...times(20, () => sendBytes('p', '/queue@shop/q', kibibyte)))), 10);
  t.same(replies(bench.do(sendBytes('u', '/topic@shop/nobody', 100))), ['u'], 'a message that nothing stores');
  const other = new Bench(limitedShop);
  other.do(...times(20, (i) => durable(`c${i}`, '/topic@shop/t', `s${i}`)));
  t.same(replies(other.do(...times(2, (i) => sendBytes(`p${i}`, '/topic@shop/t', kibibyte)))).toSorted(), [
    'p0',
    'p1 host-full',
  ]);
});

t.test('a repeated message passes the limit of its host, but is not written to a full disk', async (t) => {
  let isDiskFull = false;
  const bench = new Bench({ ...limitedShop, sendsRefused: () => (isDiskFull ? 'the disk is full' : null) });
  const repeat = (from: string): readonly string[] =>
    replies(bench.do(send(from, '/queue@shop/q', 'x'.repeat(3 * kibibyte), { duplicateId: 'id' })));
  t.same([...repeat('p'), ...repeat('q')], ['p', 'q']);
  isDiskFull = true;
  t.same(repeat('r'), ['r host-full']);
});

t.test('small hosts share one half, and owners together never take everything', async (t) => {
  const indexBytesMax = 128 * kibibyte;
  const bench = new Bench({ hostBytesMax: () => 1, limitedHostCount: () => 4, indexBytesMax });
  for (const host of 'abcd') bench.do(...times(1000, () => sendBytes(host, `/queue@${host}/q`, 0)));
  t.equal(bench.broker.replica.indexBytes, indexBytesMax / 2);
  bench.do(...times(2500, () => write('')));
  t.same(replies(bench.do(sendBytes('q', '/queue/q', 1))), ['q']);
});

t.test('a transaction that frees as much as it adds passes every limit', async (t) => {
  let isDiskFull = false;
  const room = { capacityBytes: Infinity, spareBytes: mebibyte };
  const cases: Readonly<Record<string, Partial<BrokerOptions>>> = {
    host: limitedShop,
    store: { storeBytesMax: 10 * (kibibyte + 64) },
    index: { indexBytesMax: indexBytesOf(10, 1) },
    queue: { ...everywhere({ maxMessages: 10, whenFull: 'reject' }), hasQueueLimits: () => true },
    disk: { sendsRefused: () => (isDiskFull ? 'the disk is full' : null), diskRoom: () => room },
  };
  for (const [name, options] of Object.entries(cases)) {
    const bench = new Bench(options);
    const [from, to] = ['/queue@shop/from', '/queue@shop/to'];
    isDiskFull = false;
    bench.do(...times(10, () => sendBytes('p', from, kibibyte)));
    isDiskFull = true;
    t.ok(refusalOf(bench.do(sendBytes('p', from, 1))), `${name}: it is full`);
    const [held] = tags(bench.do(subscribe('greedy', 1, from, 1)));
    t.ok(refusalOf(bench.do(swap('greedy', held!, [from, kibibyte], [from, 1]))), `${name}: growth is refused`);
    const [first, ...rest] = tags(bench.do(end('greedy', 'clean'), subscribe('w', 1, from)));
    const effects = bench.do(swap('w', first!, [from, kibibyte]));
    effects.push(...bench.do(...[...rest, ...tags(effects)].map((tag) => swap('w', tag, [to, 300]))));
    t.same([countReceipts(effects), depthOf(bench, from), depthOf(bench, to)], [11, 0, 10], name);
  }
});

t.test(
  'transactions open only a few queues beyond the limits, and write only what a full disk can spare',
  async (t) => {
    const bench = new Bench({ indexBytesMax: indexBytesOf(100, 1) });
    const held = tags(bench.do(...times(100, () => sendBytes('p', '/queue/q', 1)), subscribe('w', 1, '/queue/q')));
    t.equal(countReceipts(bench.do(...held.map((tag) => swap('w', tag, [`/queue/${tag}`, 1])))), 64);

    let [reason, room] = [null as string | null, { capacityBytes: Infinity, spareBytes: 2500 }];
    const full = new Bench({ sendsRefused: () => reason, diskRoom: () => room });
    const work = (worker: string): number =>
      countReceipts(
        full.do(
          ...tags(full.do(subscribe(worker, 1, '/queue/q'))).map((tag) => swap(worker, tag, ['/queue/to', 1000])),
        ),
      );
    full.do(...times(10, () => sendBytes('p', '/queue/q', 1000)));
    reason = 'the disk is full';
    t.equal(work('first'), 2);
    full.do(end('first', 'clean'));
    room = { ...room };
    t.equal(work('second'), 2, 'after the next measurement');
  },
);

t.test('declarations get half of the heap, and those that exist keep working', async (t) => {
  const bench = new Bench({ heapBytesMax: 100 * kibibyte });
  const owned = (of: string, name: string): UnsentRequest =>
    withOptions(subscribe(of, 1, '/topic/t'), { durableName: name, owner: 'ann' });
  const effects = times(100, (i) => bench.do(owned(`c${i}`, `s${i}`))).flat();
  t.match(refusalOf(effects), /subscriptions and declared queues take their share of the heap/);
  const { costs, declarations } = bench.broker.replica.state;
  t.ok(costs.declarations.heapBytes <= 50 * kibibyte);
  t.equal(declarations.size, 2 * countReceipts(effects), 'each has its owner, and a refused one leaves nothing');
  bench.do(end('c0', 'clean'));
  t.same(replies(bench.do(owned('again', 's0'), sendBytes('p', '/queue/q', 1))).toSorted(), ['again', 'p']);
  const { memoryBytes } = costs;
  restart(bench);
  t.equal(bench.broker.replica.state.costs.memoryBytes, memoryBytes, 'a snapshot gives the same account');
});

t.test('jobs count towards the heap, and those that have filled it still run', async (t) => {
  const bench = new Bench({ heapBytesMax: 16 * kibibyte });
  const effects = bench.do(subscribe('c', 1, '/topic/t'), ...times(200, () => send('p', '/topic/t', 'x', after(100))));
  t.match(refusalOf(effects), /share of the heap/);
  t.equal(deliveries(bench.pass(1000)).length, countReceipts(effects) - 1);
  t.equal(bench.broker.replica.state.costs.all.heapBytes, 0);
});

t.test('jobs that wait for a full destination hold back no others, and run in their order later', async (t) => {
  let maxMessages = Infinity;
  const policyOf = (name: string) =>
    name === '/queue/full' ? { ...defaultPolicy, maxMessages, whenFull: 'reject' as const } : defaultPolicy;
  const bench = new Bench({ policyOf, hasQueueLimits: () => true });
  const bodies = times(300, String);
  bench.do(
    send('p', '/queue/full', 'first'),
    ...bodies.map((body) =>
      send('p', '/queue/full', body, { schedule: { delayMs: 100, periodMs: hour, repeat: 1, cron: '' } }),
    ),
  );
  maxMessages = 1;
  bench.do(subscribe('c', 1, '/topic/t'), send('p', '/topic/t', 'other', after(500)));
  t.equal(got(bench.pass(1000)), 'other');
  maxMessages = Infinity;
  bench.pass(1000);
  t.equal(got(bench.do(subscribe('d', 1, '/queue/full'))), ['first', ...bodies].join(' '));
});

t.test('when a full disk has room again, waiting jobs write only what it can spare at a time', async (t) => {
  let isDiskFull = false;
  const room = { capacityBytes: mebibyte, spareBytes: 2500 };
  const bench = new Bench({ sendsRefused: () => (isDiskFull ? 'the disk is full' : null), diskRoom: () => room });
  const job = { schedule: { delayMs: 100, periodMs: hour, repeat: 1, cron: '' } };
  const depthAfterWrite = (): number => {
    bench.broker.master!.proposer.bytesAfter(Infinity);
    bench.pass(1000);
    return depthOf(bench, '/queue/q');
  };
  bench.do(...times(10, () => send('p', '/queue/q', 'x'.repeat(1000), job)));
  isDiskFull = true;
  t.equal(depthAfterWrite(), 0);
  isDiskFull = false;
  t.same(times(5, depthAfterWrite), [2, 4, 6, 8, 10]);
});

t.test('waiting jobs run although their records together exceed the cache', async (t) => {
  let limited: readonly string[] = [];
  const policyOf = (name: string) =>
    limited.includes(name) ? { ...defaultPolicy, maxBytes: 1, whenFull: 'reject' as const } : defaultPolicy;
  const requested: LogPosition[] = [];
  const records: RecordPort = { payload: () => null, read: (positions) => void requested.push(...positions) };
  const bench = new Bench({ records, policyOf, hasQueueLimits: () => true });
  /** Returns the most records that were requested together. */
  const passAndRead = (rounds: number): number => {
    let most = 0;
    for (let round = 0; round < rounds; round++) {
      bench.pass(200);
      most = Math.max(most, requested.length);
      for (const one of requested.splice(0)) bench.broker.master!.recordsRead([one], [bench.log.record(one)!]);
    }
    return most;
  };
  const message = { ...newMessage('', after(100, 1)), body: new Uint8Array(6 * mebibyte) };
  const queues = times(6, (i) => `/queue/${i}`);
  for (const destination of queues) bench.do({ type: 'send', session: session('p'), destination, message });
  limited = queues;
  passAndRead(8);
  limited = queues.filter((queue) => queue !== '/queue/1');
  t.ok(passAndRead(30) <= 1, 'few are read at a time');
  t.equal(depthOf(bench, '/queue/1'), 2);
});

t.test('300 delayed messages for a full stream hold back no other job', async (t) => {
  const bench = new Bench({ indexBytesMax: indexBytesOf(2000, 0) });
  bench.do(write('declares'), ...times(300, () => send('p', '/queue/s', 'late', after(100))));
  t.match(refusalOf(bench.do(...times(1000, () => send('filler', '/queue/s', 'x')))), /streams take 50%/);
  bench.do(subscribe('c', 1, '/topic/t'), send('p', '/topic/t', 'other', after(500)));
  t.equal(got(bench.pass(1000)), 'other');
  t.equal(depthOf(bench, '/scheduled/jobs'), 300);
});

t.test('delayed messages that fill a host still come, and repeated ones wait', async (t) => {
  const bench = new Bench({ ...limitedShop, indexBytesMax: 16 * kibibyte });
  bench.do(durable('c', '/topic@shop/t', 's'));
  const accepted = countReceipts(bench.do(...times(300, () => send('p', '/topic@shop/t', '', after(100)))));
  t.ok(accepted > 100 && accepted < 300);
  t.equal(deliveries(bench.pass(1000)).length, accepted);

  const other = new Bench(limitedShop);
  other.do(send('p', '/queue@shop/q', 'x'.repeat(1000), after(100, 100)));
  other.pass(20_000);
  t.equal(depthOf(other, '/queue@shop/q'), 4);
});

t.test('jobs leave room for a run, however many queues their topic has', async (t) => {
  const bench = new Bench({ ...limitedShop, indexBytesMax: 2 * indexBytesOf(170, 71) });
  const job = (): UnsentRequest => send('p', '/topic@shop/t', '', after(100));
  bench.do(...times(70, (i) => durable(`c${i}`, '/topic@shop/t', `s${i}`)));
  const effects = bench.do(...times(3000, job));
  t.same([countReceipts(effects), replies(effects).includes('p host-full')], [100, true]);
  t.equal(deliveries(bench.pass(1000)).length, 70, 'the first has run');
});

t.test('a topic message that is larger than the backlog can wait for a busy subscriber', async (t) => {
  const bench = new Bench({ topicBacklogBytesMax: 4 * kibibyte });
  const large = (): UnsentRequest => sendBytes('p', '/topic/t', 4 * kibibyte);
  const first = bench.do(subscribe('c', 1, '/topic/t', 1), large(), large(), sendBytes('p', '/topic/t', 1));
  const second = bench.do(settle('c', 1, 'ack', tags(first)));
  t.same([tags(first).length, tags(second).length], [1, 1]);
  const isClosed = (effects: readonly Effect[]): boolean => effects.some(({ type }) => type === 'closeSession');
  t.same([isClosed(bench.do(large())), isClosed(bench.do(large()))], [false, true], 'but only one');
});
