import t from 'tap';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const q = '/queue/q';

function subscribeWithTimeout(of: string, subscription = 1, prefetch = 10): UnsentRequest {
  return subscribe(of, subscription, q, prefetch, 1e6, { ackTimeoutMs: 1000 });
}

t.test('a message goes to another consumer after the acknowledgement timeout', async (t) => {
  const bench = new Bench();
  t.same(deliveries(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'), send('p', q, 'b'))), [
    'slow/1 a',
    'slow/1 b',
  ]);
  bench.do(subscribe('other', 1, q));
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['other/1 a again #2', 'other/1 b again #2']);
  t.same(deliveries(bench.pass(10_000)), [], 'a consumer without a timeout keeps its messages');
  t.equal(bench.broker.nextTimerMs, Infinity);
});

t.test('a consumer that leaves ends its timer', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribeWithTimeout('c'), send('p', q, 'a')));
  t.equal(bench.broker.nextTimerMs, 1000);
  bench.do(settle('c', 1, 'ack', [a!]), end('c', 'clean'));
  t.equal(bench.broker.nextTimerMs, Infinity);
});

t.test('the acknowledgement timeout applies to each message separately', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribeWithTimeout('c'), send('p', q, 'a')));
  bench.pass(600);
  bench.do(send('p', q, 'b'), settle('c', 1, 'ack', [a!]));
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 b again #2'], 'there is no other consumer');
});

t.test('an acknowledgement timeout makes room in the prefetch window', async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelayMs: 5000 }));
  t.same(deliveries(bench.do(subscribeWithTimeout('c', 1, 1), send('p', q, 'a'), send('p', q, 'b'))), ['c/1 a']);
  t.same(deliveries(bench.pass(1000)), ['c/1 b']);
});

t.test('a late ACK is confirmed, and settles the message unless another consumer has it', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a')));
  const delivered = [...bench.do(subscribe('other', 1, q)), ...bench.pass(1000)];
  t.same(deliveries(delivered), ['other/1 a again #2']);
  t.same(replies(bench.do(settle('slow', 1, 'ack', [a!]))), ['slow']);
  t.equal(bench.broker.status.describeQueue(q).depth, 1);
  t.same(replies(bench.do(settle('other', 1, 'ack', tags(delivered)))), ['other']);
  t.equal(bench.broker.status.describeQueue(q).depth, 0);

  const waiting = new Bench(everywhere({ redeliveryDelayMs: 5000 }));
  const [b] = tags(waiting.do(subscribeWithTimeout('slow'), send('p', q, 'b')));
  waiting.pass(2000);
  t.same(replies(waiting.do(settle('slow', 1, 'ack', [b!]))), ['slow']);
  t.equal(waiting.broker.status.describeQueue(q).depth, 0);
});

t.test('a transaction is refused if another consumer has one of its messages after a timeout', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a')));
  bench.do(subscribe('other', 1, q));
  bench.pass(1000);
  const settlements = [{ subscription: 1, outcome: 'ack' as const, tags: [a!] }];
  t.same(replies(bench.do({ type: 'commit', session: session('slow'), sends: [], settlements })), [
    'slow no-such-message',
  ]);
});

t.test('after a timeout, a consumer gets messages only if no other has room', async (t) => {
  const bench = new Bench();
  const [a, b] = tags(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'), send('p', q, 'b')));
  bench.do(subscribe('other', 1, q, 3));
  t.same(deliveries(bench.pass(1000)), ['other/1 a again #2', 'other/1 b again #2']);
  t.same(deliveries(bench.do(send('p', q, 'c'), send('p', q, 'd'))), ['other/1 c', 'slow/1 d']);
  bench.do(settle('other', 1, 'ack', [a!, b!]), settle('slow', 1, 'ack', [tags(bench.do(send('p', q, 'e')))[0]!]));
  t.ok(a);
});

t.test('a message becomes a dead letter after maxDeliveries timeouts', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 2 }));
  bench.do(subscribeWithTimeout('c'), send('p', q, 'a'), subscribe('d', 1, '/queue/ActiveMQ.DLQ'));
  const delivered = bench.pass(2000);
  t.same(deliveries(delivered), ['c/1 a again #2', 'd/1 a again #3']);
  t.match(delivered.at(-1), { message: { deadLetter: { reason: 'max-deliveries' } } });
});

t.test('after a change of master, a message belongs to the consumer that got it last', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a')));
  const delivered = [...bench.do(subscribe('other', 1, q)), ...bench.pass(1000)];
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
  t.same(replies(bench.do(settle('slow', 1, 'ack', [a!]))), ['slow']);
  t.equal(bench.broker.status.describeQueue(q).depth, 1, 'the late ACK has no effect');
  bench.do(settle('other', 1, 'ack', tags(delivered)));
  t.equal(bench.broker.status.describeQueue(q).depth, 0);
});

t.test('the acknowledgement timeout starts over after a change of master', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'), subscribe('other', 1, q));
  bench.pass(500);
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['other/1 a again #2']);
});

t.test('the acknowledgement timeout applies to non-persistent messages', async (t) => {
  const bench = new Bench();
  const [a] = tags(
    bench.do(subscribeWithTimeout('slow'), send('p', q, 'a', { persistence: 'no' }), subscribe('other', 1, q)),
  );
  const delivered = bench.pass(1000);
  t.same(deliveries(delivered), ['other/1 a again #2']);
  bench.do(settle('slow', 1, 'ack', [a!]));
  t.equal(bench.broker.status.describeQueue(q).depth, 1);
  bench.do(settle('other', 1, 'ack', tags(delivered)));
  t.equal(bench.broker.status.describeQueue(q).depth, 0);
});

t.test('a lost connection does not count a delivery that has already timed out', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'), subscribe('other', 1, q));
  const delivered = bench.pass(1000);
  bench.do(end('slow', 'lost'));
  t.same(deliveries(bench.do(settle('other', 1, 'requeue', tags(delivered)))), ['other/1 a again #3']);
});

t.test('a lost connection counts the oldest delivery, not the message that was sent first', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'));
  bench.pass(500);
  bench.do(send('p', q, 'b'));
  t.same(deliveries(bench.pass(700)), ['slow/1 a again #2']);
  bench.do(end('slow', 'lost'));
  t.same(deliveries(bench.do(subscribe('other', 1, q))), ['other/1 a again #2', 'other/1 b again #2']);
});
