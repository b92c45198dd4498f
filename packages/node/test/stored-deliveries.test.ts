import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import type { OutputPoolOptions } from '../src/memory/output-pool.ts';
import { RunnerBench } from './runner-bench.ts';

const kib = 1024;

/** A queue with messages 2 … `count` + 1, of which none is in memory. */
async function backlog(count: number, bytes = 10, limits: Partial<OutputPoolOptions> = {}): Promise<RunnerBench> {
  const bench = await RunnerBench.start(1e9, limits);
  for (let token = 1; token <= count; token++) bench.send('p', token, bytes);
  await bench.commit();
  bench.inMemory = () => false;
  return bench;
}

t.test('messages in memory are delivered at once, and the others are read together and follow in order', async (t) => {
  const bench = await backlog(5);
  bench.inMemory = (position) => position <= 3;
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commitAll();
  t.same(endpoint.seen, ['r1', 'd2', 'd3']);
  t.same(
    bench.reads.map(({ messages }) => messages),
    [[4, 5, 6]],
  );
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd2', 'd3', 'd4', 'd5', 'd6']);
  const [first] = endpoint.effects.slice(1);
  t.match(first, { redelivered: false, deliveryCount: 1, message: { destination: '/queue/q' } });
});

t.test('a pending read delays later effects of its session, but not other sessions', async (t) => {
  const bench = await backlog(2);
  bench.inMemory = (position) => position !== 2;
  const slow = bench.attach('c');
  bench.subscribe('c', 1, 1);
  await bench.commitAll();
  bench.subscribe('c', 2, 1000, '/queue/r', 2);
  bench.send('c', 3, 10, '/queue/r');
  const other = bench.attach('o');
  bench.subscribe('o', 1);
  await bench.commitAll();
  t.same(slow.seen, ['r1']);
  t.same(other.seen, ['r1', 'd3']);
  await bench.answer();
  t.same(slow.seen, ['r1', 'd2', 'r2', 'r3', 'd4']);
});

t.test('messages are delivered in order even if their reads finish out of order', async (t) => {
  const bench = await backlog(4, 400 * kib);
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commitAll();
  t.same(
    bench.reads.map(({ messages }) => messages),
    [
      [2, 3],
      [4, 5],
    ],
    'large messages are read in several batches',
  );
  bench.reads.pop()!.answer();
  await bench.turn();
  t.same(endpoint.seen, ['r1']);
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd2', 'd3', 'd4', 'd5']);
});

t.test('a message with a lost record is logged once and frees its place in the prefetch window', async (t) => {
  const bench = await backlog(5);
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1, 2);
  await bench.commitAll();
  t.same(bench.reads[0]?.messages, [2, 3]);
  await bench.answer({ 2: 'lost' });
  t.same(endpoint.seen, ['r1', 'd3']);
  t.equal(bench.errors.length, 1);
  t.match(
    bench.errors[0]?.message,
    /message \d+ in \/queue\/q can't be read: .* damaged on this node and on every member/,
  );
  t.same(bench.reads[0]?.messages, [4], 'the next message takes the free place');
  await bench.answer();
  bench.ack('c', 2, [3, 4]);
  await bench.turn();
  await bench.commit();
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd3', 'd4', 'd5', 'd6', 'r2']);
  bench.runner.submit({ type: 'endSession', session: 'c' as SessionId, how: 'clean' });
  const next = bench.attach('n');
  bench.subscribe('n', 1);
  await bench.commitAll();
  await bench.answer();
  t.same(next.seen, ['r1', 'd5', 'd6'], 'the other consumer does not get the lost message');
  await bench.follow();
  await bench.lead();
  await bench.answer();
  t.same(next.seen, ['r1', 'd5', 'd6', 'd2'], 'the next master reads the message again');
  t.equal(bench.errors.length, 1);
});

t.test('a session that ends while its messages are read gets none of them', async (t) => {
  const bench = await backlog(2);
  const gone = bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commitAll();
  bench.runner.submit({ type: 'endSession', session: 'c' as SessionId, how: 'clean' });
  const next = bench.attach('n');
  bench.subscribe('n', 1);
  await bench.commitAll();
  await bench.answer();
  t.same(gone.seen, ['r1']);
  await bench.answer();
  t.same(next.seen, ['r1', 'd2', 'd3'], 'another session gets the messages');
});

t.test('the session of a slow topic subscriber is closed without waiting for its reads', async (t) => {
  const bench = await backlog(1, 10);
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1);
  bench.runner.submit({
    type: 'subscribe',
    session: 'c' as SessionId,
    token: 2,
    subscription: 2,
    destination: '/topic/t',
    prefetchMessages: 1,
    prefetchBytes: 1,
    attributes: null,
    options: null,
  });
  await bench.commitAll();
  for (let token = 1; token <= 20; token++) bench.send('p', token, kib * kib, '/topic/t');
  await bench.turn();
  t.same(endpoint.seen, ['r1', 'r2', 'closeSession']);
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'r2', 'closeSession']);
});

t.test('a message whose read outlasts the mastership is delivered by the next master', async (t) => {
  const bench = await backlog(2);
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commitAll();
  await bench.follow();
  await bench.answer();
  t.same(endpoint.seen, ['r1']);
  await bench.lead();
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd2', 'd3']);
});

t.test('messages that were dispatched before the majority was lost are still delivered', async (t) => {
  const bench = await backlog(2);
  const endpoint = bench.attach('c');
  bench.subscribe('c', 1);
  await bench.commitAll();
  bench.leading = false;
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd2', 'd3']);
});

t.test('unsent deliveries of all sessions have a common limit, with a guaranteed share for each', async (t) => {
  const limits = { sharedBytesMax: 100 * kib, askedBytesMax: 1e9, sessionShareBytes: 20 * kib };
  const bench = await backlog(60, 10 * kib, limits);
  bench.inMemory = () => true;
  const stalled = bench.attach('a');
  stalled.stalled = true;
  bench.subscribe('a', 1, 40);
  await bench.commitAll();
  t.equal(stalled.seen.length - 1, 10, 'the first session uses the whole limit');
  const other = bench.attach('b');
  other.stalled = true;
  bench.subscribe('b', 1, 20);
  await bench.commitAll();
  t.equal(other.seen.length - 1, 2, 'the second session gets its guaranteed share');
  // The first client reads everything that was sent to it.
  stalled.stalled = false;
  stalled.unsentBytes = 0;
  bench.runner.notifyOutputDrained('a' as SessionId);
  await bench.turn();
  t.equal(stalled.seen.length - 1, 40);
  t.same(
    stalled.seen.slice(1),
    Array.from({ length: 40 }, (_, i) => `d${i + 2}`),
  );
  t.equal(other.seen.length - 1, 10, 'the second session gets the freed capacity');
  other.stalled = false;
  other.unsentBytes = 0;
  bench.runner.notifyOutputDrained('b' as SessionId);
  await bench.turn();
  t.equal(other.seen.length - 1, 20);
});

t.test('the number of bytes that are read at the same time is limited', async (t) => {
  const limits = { sharedBytesMax: 1e9, askedBytesMax: 50 * kib, sessionShareBytes: 1 };
  const bench = await backlog(20, 10 * kib, limits);
  const endpoint = bench.attach('a');
  bench.subscribe('a', 1);
  await bench.commitAll();
  let read = 0;
  while (bench.reads.length > 0) {
    const asked = bench.reads.reduce((sum, { messages }) => sum + messages.length, 0);
    t.ok(asked <= 6, `${asked} at a time`);
    read += bench.reads[0]!.messages.length;
    await bench.answer();
  }
  t.equal(read, 20);
  t.equal(endpoint.seen.length, 21);
});

t.test('a session can acknowledge messages and end while it receives deliveries', async (t) => {
  const bench = await backlog(5);
  const endpoint = bench.attach('c');
  endpoint.onEffect = (effect) => {
    if (effect.type !== 'deliver') return;
    const message = bench.numberOf(effect.tag);
    bench.ack('c', 10 + message, [message]);
    if (message === 4) bench.runner.submit({ type: 'endSession', session: 'c' as SessionId, how: 'clean' });
  };
  bench.subscribe('c', 1, 4);
  await bench.commitAll();
  await bench.answer();
  t.same(endpoint.seen, ['r1', 'd2', 'd3', 'd4']);
  await bench.commitAll();
  t.match(bench.broker.status.queues(), [{ depth: 2 }]);
});

t.test('a session that ends while it receives deliveries frees its capacity for other sessions', async (t) => {
  const limits = { sharedBytesMax: 50 * kib, askedBytesMax: 1e9, sessionShareBytes: 1 };
  const bench = await backlog(20, 10 * kib, limits);
  bench.inMemory = () => true;
  for (const name of ['a', 'b', 'c']) {
    const endpoint = bench.attach(name);
    endpoint.stalled = true;
    endpoint.onEffect = () => {
      if (endpoint.seen.length < 6) return;
      endpoint.dropUnread();
      bench.runner.submit({ type: 'endSession', session: name as SessionId, how: 'clean' });
    };
    bench.subscribe(name, 1);
    await bench.commitAll();
    t.equal(endpoint.seen.length, 6, name);
  }
});

t.test('a client that leaves, and any client of a node that stops, gets no more messages from queues', async (t) => {
  for (const isStopping of [false, true]) {
    const bench = await backlog(2);
    const endpoint = bench.attach('c');
    bench.subscribe('c', 1);
    await bench.commitAll();
    if (isStopping) bench.runner.stopReading();
    else endpoint.isReceiving = false;
    await bench.answer();
    bench.inMemory = () => true;
    bench.send('p', 3);
    await bench.commitAll();
    t.same(endpoint.seen, ['r1']);
  }
});
