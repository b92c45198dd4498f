import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker, defaultBrokerOptions, defaultPolicy } from '../src/index.ts';
import type { DestinationPolicy } from '../src/index.ts';
import { Bench, deliveries, noRecords, send, session, settle, subscribe, tags } from './support/test-bench.ts';

const policies: Readonly<Record<string, DestinationPolicy>> = {
  '/queue/once': { ...defaultPolicy, maxDeliveries: 1, deadLetterQueue: '/queue/DLQ.once' },
  '/queue/dropping': { ...defaultPolicy, maxDeliveries: 2, deadLetterQueue: null },
  '/queue/patient': { ...defaultPolicy, maxDeliveries: Infinity, deadLetterQueue: '/queue/DLQ.patient' },
  '/queue/DLQ.once': { ...defaultPolicy, maxDeliveries: 1, deadLetterQueue: '/queue/DLQ.DLQ.once' },
};

function benchOf(): Bench {
  return new Bench({ policyOf: (destination) => policies[destination] ?? defaultPolicy });
}

/** Sends a message and requeues it that many times. Returns the last delivery. */
function requeueRepeatedly(bench: Bench, queue: string, times: number): string[] {
  let effects = bench.do(subscribe('c', 1, queue), send('p', queue, 'm'));
  for (let i = 0; i < times; i++) effects = bench.do(settle('c', 1, 'requeue', tags(effects)));
  return deliveries(effects);
}

function depths(bench: Bench): string[] {
  return bench.broker.status
    .queues()
    .filter(({ depth }) => depth > 0)
    .map(({ name, depth }) => `${name} ${depth}`);
}

t.test('each queue has its own delivery limit and dead letter queue', async (t) => {
  const bench = benchOf();
  t.same(requeueRepeatedly(bench, '/queue/once', 1), []);
  t.same(depths(bench), ['/queue/DLQ.once 1']);
  const other = benchOf();
  t.same(requeueRepeatedly(other, '/queue/other', 5), ['c/1 m again #6']);
  t.same(requeueRepeatedly(new Bench(), '/queue/other', 6), []);
});

t.test('without a delivery limit, a message is redelivered each time it is requeued', async (t) => {
  t.same(requeueRepeatedly(benchOf(), '/queue/patient', 40), ['c/1 m again #41']);
});

t.test('without a dead letter queue, messages that would go there are deleted', async (t) => {
  const bench = benchOf();
  t.same(requeueRepeatedly(bench, '/queue/dropping', 2), []);
  bench.do(settle('c', 1, 'dead-letter', tags(bench.do(send('p', '/queue/dropping', 'rejected')))));
  t.same(depths(bench), []);
  t.equal(bench.records.positions.size, 0);
});

t.test('a dead letter stays in its queue, whatever the policy of that queue', async (t) => {
  const bench = benchOf();
  requeueRepeatedly(bench, '/queue/once', 1);
  let effects = bench.do(subscribe('d', 1, '/queue/DLQ.once'));
  for (const outcome of ['requeue', 'dead-letter', 'requeue'] as const) {
    effects = bench.do(settle('d', 1, outcome, tags(effects)));
    if (outcome === 'dead-letter') effects = bench.pass(60_000);
  }
  t.same(deliveries(effects), ['d/1 m again #5']);
  t.match(effects.at(-1), {
    message: { deadLetter: { reason: 'max-deliveries', originalDestination: '/queue/once' } },
  });
});

t.test('a consumer’s own delivery limit replaces the limit of the queue', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('strict', 1, '/queue/q', 1, 1e6, { maxDeliveries: 2 }));
  let effects = bench.do(send('p', '/queue/q', 'm'));
  effects = bench.do(settle('strict', 1, 'requeue', tags(effects)));
  t.same(deliveries(effects), ['strict/1 m again #2']);
  t.same(deliveries(bench.do(settle('strict', 1, 'requeue', tags(effects)))), []);
  t.same(depths(bench), ['/queue/ActiveMQ.DLQ 1']);
  const lenient = benchOf();
  lenient.do(subscribe('c', 1, '/queue/once', 1, 1e6, { maxDeliveries: 3 }));
  const again = lenient.do(settle('c', 1, 'requeue', tags(lenient.do(send('p', '/queue/once', 'm')))));
  t.same(deliveries(again), ['c/1 m again #2']);
});

t.test('a NACK for several messages deletes only those that have reached the delivery limit', async (t) => {
  for (const inTransaction of [false, true]) {
    const bench = benchOf();
    bench.do(subscribe('c', 1, '/queue/dropping', 2), send('p', '/queue/dropping', 'a'));
    let effects = bench.do();
    effects = bench.do(settle('c', 1, 'requeue', [...bench.records.positions]));
    const [first] = tags(effects);
    const [second] = tags(bench.do(send('p', '/queue/dropping', 'b')));
    const settlement = { subscription: 1, outcome: 'requeue' as const, tags: [first!, second!] };
    const again = inTransaction
      ? bench.do({ type: 'commit', session: session('c'), sends: [], settlements: [settlement] })
      : bench.do(settle('c', 1, 'requeue', settlement.tags));
    t.same(deliveries(again), ['c/1 b again #2'], 'the other message has reached the delivery limit');
    t.same(depths(bench), ['/queue/dropping 1']);
  }
});

t.test('a replica with other policies stays equal, because the log contains their results', async (t) => {
  const bench = benchOf();
  for (const queue of ['/queue/once', '/queue/dropping']) requeueRepeatedly(bench, queue, 2);
  const replica = new Broker(defaultBrokerOptions);
  for (const { position, bytes } of bench.log.commands) {
    replica.apply(position as LogPosition, bytes, noRecords, []);
  }
  t.equal(replica.replica.digest(), bench.broker.replica.digest());
});
