import t from 'tap';
import { defaultPolicy } from '../../src/index.ts';
import {
  Bench,
  delay,
  deliveries,
  end,
  everywhere,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
} from '../support/test-bench.ts';

const q = '/queue/q';

t.test('a message with a delayed NACK returns to its old place when the delay is over', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribe('c', 1, q, 1), ...['a', 'b', 'c'].map((body) => send('p', q, body))));
  const next = bench.do(delay('c', 1, 500, [a!]));
  t.same(deliveries(next), ['c/1 b']);
  t.same(deliveries(bench.pass(499)), []);
  bench.now += 1;
  t.same(deliveries(bench.do(settle('c', 1, 'ack', tags(next)))), ['c/1 a again #2'], 'a comes before c');
});

t.test('a delayed message is redelivered exactly when it is due', async (t) => {
  const bench = new Bench();
  const [a, b] = tags(bench.do(subscribe('c', 1, q), send('p', q, 'a'), send('p', q, 'b')));
  bench.do(delay('c', 1, 700, [a!]), delay('c', 1, 300, [b!]));
  t.same(deliveries(bench.pass(299)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 b again #2']);
  t.same(deliveries(bench.pass(399)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 a again #2']);
  t.equal(bench.broker.nextTimerMs, Infinity);
});

t.test('a delay survives a change of master and a snapshot', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribe('c', 1, q), send('p', q, 'a')));
  bench.do(delay('c', 1, 1000, [a!]));
  t.same(deliveries([...bench.changeMaster(), ...bench.rest(), ...bench.pass(999)]), []);
  t.same(deliveries(bench.pass(1)), ['c/1 a again #2']);
  const other = new Bench();
  const [b] = tags(other.do(subscribe('c', 1, q), send('p', q, 'b')));
  other.do(delay('c', 1, 1000, [b!]));
  const restore = bench.broker.restore(() => {});
  for (const chunk of other.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(bench.broker.replica.digest(), other.broker.replica.digest());
});

t.test('a message with delayed NACKs becomes a dead letter after maxDeliveries deliveries', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 2 }));
  let delivered = bench.do(subscribe('c', 1, q), send('p', q, 'a'));
  bench.do(delay('c', 1, 10, tags(delivered)));
  delivered = bench.pass(10);
  t.same(deliveries(delivered), ['c/1 a again #2']);
  bench.do(delay('c', 1, 10, tags(delivered)));
  t.same(
    bench.broker.status
      .queues()
      .map(({ name, depth }) => `${name} ${depth}`)
      .sort(),
    [`${'/queue/ActiveMQ.DLQ'} 1`, `${q} 0`],
  );
});

/** The time from each return of a message to its next delivery. */
function redeliveryDelays(
  bench: Bench,
  giveBack: (tag: number) => Parameters<Bench['do']>[0],
  times: number,
): number[] {
  let delivered = bench.do(send('p', q, 'm'));
  const waited: number[] = [];
  for (let i = 0; i < times; i++) {
    const from = bench.now;
    delivered = bench.do(giveBack(tags(delivered)[0]!));
    while (tags(delivered).length === 0) {
      bench.now += bench.broker.nextTimerMs;
      delivered = bench.do();
    }
    waited.push(bench.now - from);
  }
  return waited;
}

t.test('the policy sets the redelivery delay, its growth and its maximum', async (t) => {
  const policy = { redeliveryDelay: 100, redeliveryBackoff: 3, redeliveryDelayMax: 1000, maxDeliveries: 99 };
  const bench = new Bench(everywhere(policy));
  bench.do(subscribe('c', 1, q));
  t.same(
    redeliveryDelays(bench, (tag) => settle('c', 1, 'requeue', [tag]), 5),
    [100, 300, 900, 1000, 1000],
  );
});

t.test('the redelivery delay of a consumer or NACK replaces that of the policy', async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelay: 100, maxDeliveries: 99 }));
  bench.do(subscribe('c', 1, q, 10, 1e6, { redeliveryDelayMs: 20, redeliveryBackoff: 2 }));
  t.same(
    redeliveryDelays(bench, (tag) => settle('c', 1, 'requeue', [tag]), 3),
    [20, 40, 80],
  );
  bench.do(unsubscribe('c', 1), subscribe('c', 2, '/queue/other'), subscribe('c', 3, q));
  const delivered = bench.do(send('p', '/queue/other', 'x'));
  bench.do(delay('c', 2, 7, tags(delivered)));
  t.same(deliveries(bench.pass(6)), []);
  t.same(deliveries(bench.pass(1)), ['c/2 x again #2']);
});

t.test('a message that is returned without a counted delivery is not delayed', async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelay: 100 }));
  bench.do(subscribe('c', 1, q), send('p', q, 'a'), send('p', q, 'b'));
  t.same(deliveries(bench.do(unsubscribe('c', 1), subscribe('d', 1, q))), ['d/1 a again', 'd/1 b again']);
  const lost = bench.do(end('d', 'lost'), subscribe('e', 1, q));
  t.same(deliveries(lost), ['e/1 b again'], 'only the delivery of the oldest message counts');
  t.same(deliveries(bench.pass(100)), ['e/1 a again #2']);
});

t.test('the time to live of a delayed message starts when it is due', async (t) => {
  const bench = new Bench();
  const schedule = { delayMs: 1000, periodMs: 0, repeat: 0, cron: '' };
  t.same(
    deliveries(bench.do(subscribe('c', 1, q), send('p', q, 'late', { schedule, ttlMs: 50 }), send('p', q, 'now'))),
    ['c/1 now'],
  );
  t.same(deliveries(bench.pass(999)), []);
  const delivered = bench.pass(1);
  t.same(deliveries(delivered), ['c/1 late'], 'the message is not marked as redelivered');
  t.match(
    delivered.at(-1),
    { message: { attributes: { expiresAtMs: 2050 } } },
    'the time to live starts when the message is due',
  );
});

t.test('a transaction can contain a NACK with a delay', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(subscribe('c', 1, q), send('p', q, 'a')));
  const settlements = [{ subscription: 1, outcome: 'delay' as const, delayMs: 100, tags: [a!] }];
  t.same(deliveries(bench.do({ type: 'commit', session: session('c'), sends: [], settlements })), []);
  t.same(deliveries(bench.pass(99)), []);
  t.same(deliveries(bench.pass(1)), ['c/1 a again #2']);
  t.equal(defaultPolicy.redeliveryDelay, 0);
});
