import t from 'tap';
import type { Effect } from '../../src/index.ts';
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

function sends(...bodies: string[]): UnsentRequest[] {
  return bodies.map((body) => send('p', q, body));
}

t.test('a message goes to another consumer after the acknowledgement timeout', async (t) => {
  const bench = new Bench();
  t.same(deliveries(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a'), send('p', q, 'b'))), [
    'slow/1 a',
    'slow/1 b',
  ]);
  bench.do(subscribe('other', 1, q));
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['other/1 a again #2', 'other/1 b again']);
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
  const bench = new Bench(everywhere({ redeliveryDelay: 5000 }));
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

  const waiting = new Bench(everywhere({ redeliveryDelay: 5000 }));
  const [b] = tags(waiting.do(subscribeWithTimeout('slow'), send('p', q, 'b')));
  waiting.pass(2000);
  t.same(replies(waiting.do(settle('slow', 1, 'ack', [b!]))), ['slow']);
  t.equal(waiting.broker.status.describeQueue(q).depth, 0);
});

t.test('a late NACK counts no second failure', async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelay: 500 }));
  const [a] = tags(bench.do(subscribeWithTimeout('slow'), send('p', q, 'a')));
  t.same(deliveries(bench.pass(1000)), []);
  const effects = [...bench.do(settle('slow', 1, 'requeue', [a!])), ...bench.pass(500)];
  t.same(deliveries(effects), ['slow/1 a again #2']);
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
  t.same(deliveries(bench.pass(1000)), ['other/1 a again #2', 'other/1 b again']);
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
  const [, , c] = tags(bench.do(subscribeWithTimeout('slow'), ...sends('a', 'b', 'c')));
  bench.do(settle('slow', 1, 'ack', [c!]));
  t.same(deliveries(bench.pass(1000)), ['slow/1 a again #2']);
  bench.do(end('slow', 'lost'));
  t.same(deliveries(bench.do(subscribe('other', 1, q))), ['other/1 a again #2', 'other/1 b again #2']);
});

t.test('the time of a message starts when no older one is open', async (t) => {
  const bench = new Bench();
  const held = tags(bench.do(subscribeWithTimeout('c'), ...sends('a', 'b', 'c', 'd')));
  for (const tag of held.slice(0, 3))
    t.same(deliveries([...bench.pass(999), ...bench.do(settle('c', 1, 'ack', [tag]))]), []);
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 d again #2']);
});

t.test('a job that hangs among others that end times out alone', async (t) => {
  const bench = new Bench();
  const [, b] = tags(bench.do(subscribeWithTimeout('c'), ...sends('a', 'b', 'c')));
  bench.do(subscribe('other', 1, q));
  bench.pass(900);
  bench.do(settle('c', 1, 'ack', [b!]));
  t.same(deliveries(bench.pass(100)), ['other/1 a again #2']);
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['other/1 c again #2']);
});

t.test('a stalled consumer gets one message at a time while the queue has another consumer', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), ...sends('a'));
  bench.do(subscribe('other', 1, q, 1));
  const delivered = [...bench.pass(1000), ...bench.do(...sends('b', 'c', 'd'))];
  t.same(deliveries(delivered), ['other/1 a again #2', 'slow/1 b']);
  t.same(deliveries(bench.do(settle('slow', 1, 'ack', tags(delivered).slice(1)))), ['slow/1 c', 'slow/1 d']);
});

t.test('a returned message waits for a busy consumer rather than go to one that hangs', async (t) => {
  for (const group of ['', 'g']) {
    const bench = new Bench(everywhere({ maxDeliveries: 2 }));
    const held = tags(bench.do(subscribe('busy', 1, q, 1), ...sends('x')));
    bench.do(subscribeWithTimeout('hung', 1, 1), send('p', q, 'a', { group }), send('p', q, 'b', { group }));
    t.same(deliveries([1, 2, 3].flatMap(() => bench.pass(1000))), group === '' ? ['hung/1 b'] : []);
    t.equal(deliveries(bench.do(settle('busy', 1, 'ack', held)))[0], 'busy/1 a again #2');
  }
});

t.test('a new message that tests a hanging consumer keeps its attempts for a healthy one', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  const held = tags(bench.do(subscribe('busy', 1, q, 1), ...sends('x')));
  bench.do(subscribeWithTimeout('hung', 1, 1), ...sends('a', 'b'));
  t.same(deliveries([1, 2, 3].flatMap(() => bench.pass(1000))), ['hung/1 b']);
  t.same(deliveries(bench.do(settle('busy', 1, 'ack', held))), ['busy/1 b again']);
});

t.test('a hanging consumer gets returned messages when the other leaves or stalls, or after a late ACK', async (t) => {
  const events: ((bench: Bench) => Effect[])[] = [
    (bench) => bench.do(end('busy', 'clean')),
    (bench) => bench.pass(500),
    (bench) => bench.do(settle('hung', 1, 'ack', [])),
  ];
  for (const event of events) {
    const bench = new Bench();
    bench.do(subscribeWithTimeout('hung', 1, 1), ...sends('a'));
    bench.pass(500);
    bench.do(subscribeWithTimeout('busy', 1, 1), ...sends('x'));
    t.same(deliveries(bench.pass(500)), []);
    t.match(deliveries(event(bench)).join(), /hung\/1/);
  }
});

t.test('a hanging consumer gets a returned message that no healthy one selects', async (t) => {
  const bench = new Bench({ filterOf: () => ({ matches: () => false }) });
  bench.do(subscribe('picky', 1, q, 1, 1e6, { selector: 'none' }), subscribeWithTimeout('hung'), ...sends('a'));
  t.same(deliveries([...bench.pass(1000), ...bench.pass(1000)]), ['hung/1 a again #2', 'hung/1 a again #3']);
});

/** Gives the consumer `c` the messages a, b and c, each from a queue of its own. Returns their tags. */
function holdThreeQueues(bench: Bench): number[] {
  bench.do(subscribe('c', 1, '/queue/x.*', 10, 1e6, { ackTimeoutMs: 1000 }));
  return ['a', 'b', 'c'].flatMap((name) => tags(bench.do(send('p', `/queue/x.${name}`, name))));
}

t.test('the time of a message starts when no older one of any queue of its subscription is open', async (t) => {
  const bench = new Bench();
  for (const tag of holdThreeQueues(bench).slice(0, 2))
    t.same(deliveries([...bench.pass(999), ...bench.do(settle('c', 1, 'ack', [tag]))]), []);
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 c again #2']);
});

t.test('a job that hangs times out although those of other queues end', async (t) => {
  const bench = new Bench();
  const [, b] = holdThreeQueues(bench);
  bench.pass(900);
  bench.do(settle('c', 1, 'ack', [b!]));
  t.same(deliveries(bench.pass(100)), ['c/1 a again #2']);
});

t.test('a stalled subscription loses the messages of all its queues, and only the oldest counts', async (t) => {
  const bench = new Bench();
  holdThreeQueues(bench);
  t.same(deliveries(bench.pass(1000)).sort(), ['c/1 a again #2', 'c/1 b again', 'c/1 c again']);
  t.same(deliveries(bench.pass(1000)), ['c/1 a again #3'], 'the others would only come to the same client again');
});

t.test('a new master, which does not know the order among the queues, does not count the wait either', async (t) => {
  const bench = new Bench();
  const held = holdThreeQueues(bench);
  bench.changeMaster();
  bench.rest();
  for (const tag of held.toReversed())
    t.same(deliveries([...bench.pass(999), ...bench.do(settle('c', 1, 'ack', [tag]))]), []);
});

t.test('while the only consumer hangs on a message, no other one counts a delivery', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 2, redeliveryDelay: 1500 }));
  bench.do(subscribeWithTimeout('c', 1, 1), ...sends('a', 'b'), subscribe('d', 1, '/queue/ActiveMQ.DLQ'));
  t.same(deliveries([1, 2, 3, 4].flatMap(() => bench.pass(1000))).sort(), [
    'c/1 a again #2',
    'c/1 b',
    'c/1 b again',
    'c/1 b again',
    'd/1 a again #3',
  ]);
});

t.test('the only consumer gets its lost messages again before later ones', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('c', 1, 2), ...sends('a', 'b', 'c'));
  t.same(deliveries(bench.pass(1000)), ['c/1 a again #2', 'c/1 b again']);
});

t.test('a stalled consumer loses its exclusive place, to a candidate or else to the others', async (t) => {
  for (const exclusive of [true, false]) {
    const bench = new Bench();
    bench.do(subscribe('slow', 1, q, 10, 1e6, { ackTimeoutMs: 1000, exclusive: true }), ...sends('a', 'b'));
    bench.do(subscribe('next', 1, q, 10, 1e6, { exclusive }));
    t.same(deliveries([...bench.pass(1000), ...bench.do(...sends('c'))]), [
      'next/1 a again #2',
      'next/1 b again',
      'next/1 c',
    ]);
  }
});

t.test('a stalled consumer loses its groups, also those without open messages', async (t) => {
  const bench = new Bench();
  const inGroup = (group: string): UnsentRequest => send('p', q, group, { group });
  const [g] = tags(bench.do(subscribeWithTimeout('slow'), inGroup('g'), inGroup('h')));
  // The new consumer has a lower priority, so it gets no share of the groups.
  bench.do(settle('slow', 1, 'ack', [g!]), subscribe('other', 1, q, 10, 1e6, { priority: -1 }));
  t.same(deliveries([...bench.pass(1000), ...bench.do(inGroup('g'))]), ['other/1 h again #2', 'other/1 g']);
});

t.test('a late ACK restarts the time of the messages that wait behind it', async (t) => {
  const bench = new Bench();
  const [a, b] = tags(bench.do(subscribeWithTimeout('slow'), ...sends('a', 'b')));
  bench.do(subscribe('other', 1, q, 2));
  t.same(deliveries([...bench.pass(1000), ...bench.do(...sends('c'))]).at(-1), 'slow/1 c');
  // The ACK without tags stands for the ACK of a second copy of a message.
  for (const late of [[a!], [b!], []])
    t.same(deliveries([...bench.pass(999), ...bench.do(settle('slow', 1, 'ack', late))]), []);
  bench.do(subscribe('idle', 1, q));
  t.same(deliveries(bench.pass(999)), []);
  t.same(deliveries(bench.pass(1)), ['idle/1 c again #2']);
});

t.test('the next master does not give a stalled consumer the messages that it has lost uncounted', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), ...sends('a', 'b'));
  const delivered = [...bench.do(subscribe('other', 1, q)), ...bench.pass(1000)];
  bench.changeMaster();
  bench.rest();
  bench.do(settle('other', 1, 'ack', tags(delivered)));
  t.equal(bench.broker.status.describeQueue(q).depth, 0);
});

t.test('messages are marked as redelivered although the master that took them back has failed at once', async (t) => {
  const bench = new Bench();
  bench.do(subscribeWithTimeout('slow'), ...sends('a', 'b'));
  bench.now += 1000;
  bench.ask();
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
  t.same(deliveries(bench.pass(1000)), ['slow/1 a again #2', 'slow/1 b again']);
});

t.test("the consumer's delay does not let a group overtake the message that it has failed on", async (t) => {
  const bench = new Bench();
  const inGroup = (body: string): UnsentRequest => send('p', q, body, { group: 'g' });
  bench.do(subscribe('c', 1, q, 10, 1e6, { redeliveryDelayMs: 1000 }), inGroup('a'), inGroup('b'));
  t.same(deliveries(bench.do(end('c', 'lost'), subscribe('d', 1, q))), ['d/1 a again #2', 'd/1 b again']);
});

t.test("the policy caps the consumer's delays, also the first one", async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelayMax: 1000 }));
  const held = tags(bench.do(subscribe('c', 1, q, 10, 1e6, { redeliveryDelayMs: 3000 }), ...sends('a')));
  t.same(deliveries([...bench.do(settle('c', 1, 'requeue', held)), ...bench.pass(1000)]), ['c/1 a again #2']);
});
