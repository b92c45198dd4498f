import t from 'tap';
import {
  Bench,
  deliveries,
  everywhere,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  turn,
} from '../support/test-bench.ts';
import type { LogPosition } from '@lockstep/kernel';
import type { BrokerEffect, Effect } from '../../src/index.ts';

const q = '/queue/q';
const dead = '/queue/ActiveMQ.DLQ';

function depths(bench: Bench): string[] {
  return bench.broker.status
    .queues()
    .filter(({ depth }) => depth > 0)
    .map(({ name, depth }) => `${name} ${depth}`)
    .sort();
}

function expiries(effects: readonly Effect[]): (number | undefined)[] {
  return effects.flatMap((one) => (one.type === 'deliver' ? [one.message.attributes?.expiresAtMs] : []));
}

t.test('only messages that have not expired are delivered', async (t) => {
  const bench = new Bench();
  bench.do(send('p', q, 'short', { ttlMs: 100 }), send('p', q, 'long', { ttlMs: 300 }), send('p', q, 'ever'));
  bench.now += 100;
  const effects = bench.do(subscribe('c', 1, q));
  t.same(deliveries(effects), ['c/1 long', 'c/1 ever']);
  t.same(expiries(effects), [1300, undefined]);
});

t.test('a message that expires while the prefetch window is full is not delivered', async (t) => {
  const bench = new Bench();
  const first = bench.do(
    subscribe('c', 1, q, 1),
    send('p', q, 'a'),
    send('p', q, 'b', { ttlMs: 50 }),
    send('p', q, 'c'),
  );
  t.same(deliveries(first), ['c/1 a']);
  bench.now += 50;
  t.same(deliveries(bench.do(settle('c', 1, 'ack', tags(first)))), ['c/1 c']);
});

t.test('expired messages are deleted within two seconds from queues without consumers', async (t) => {
  const bench = new Bench();
  bench.do(...Array.from({ length: 2000 }, (_, i) => send('p', q, `${i}`, { ttlMs: 500, priority: i % 3 })));
  bench.do(send('p', q, 'ever'), send('p', '/queue/r', 'later', { ttlMs: 5000 }));
  bench.pass(400);
  t.same(depths(bench), ['/queue/q 2001', '/queue/r 1']);
  bench.pass(1700);
  t.same(depths(bench), ['/queue/q 1', '/queue/r 1']);
  bench.pass(5000);
  t.same(depths(bench), ['/queue/q 1']);
  t.equal(bench.records.positions.size, 1);
  bench.pass(5000);
  t.equal(bench.broker.nextTimerMs, Infinity, 'there is no timer if no message can expire');
});

t.test('messages that expire among others do not count as unacknowledged any more', async (t) => {
  const bench = new Bench();
  const ttl = { ttlMs: 100 };
  bench.do(...Array.from({ length: 4000 }, (_, i) => send('p', q, `${i}`, i % 10 === 0 ? null : ttl)));
  bench.pass(2000);
  t.match(bench.broker.status.queues(), [{ name: q, depth: 400, unsettled: 0 }]);
});

t.test('an unacknowledged message expires only when it is returned', async (t) => {
  const bench = new Bench();
  const held = bench.do(subscribe('c', 1, q), send('p', q, 'a', { ttlMs: 50 }), send('p', q, 'b', { ttlMs: 50 }));
  bench.pass(5000);
  t.same(depths(bench), ['/queue/q 2']);
  const [a, b] = tags(held);
  t.same(replies(bench.do(settle('c', 1, 'ack', [a!]))), ['c']);
  t.same(deliveries([...bench.do(settle('c', 1, 'requeue', [b!])), ...bench.pass(2000)]), []);
  t.same(depths(bench), []);
});

t.test('an expired message becomes a dead letter if its sender or the policy says so', async (t) => {
  const sends = [
    send('p', q, 'unsaid', { ttlMs: 50 }),
    send('p', q, 'yes', { ttlMs: 50, persistence: 'yes' }),
    send('p', q, 'no', { ttlMs: 50, persistence: 'no' }),
  ];
  for (const [expired, expected] of [
    ['asked', ['yes']],
    ['dead-letter', ['unsaid', 'yes']],
    ['discard', []],
  ] as const) {
    const bench = new Bench(everywhere({ expired }));
    bench.do(...sends);
    bench.pass(2000);
    const effects = bench.do(subscribe('c', 1, dead));
    t.same(
      deliveries(effects).sort(),
      expected.map((body) => `c/1 ${body}`),
      expired,
    );
    for (const one of effects) {
      if (one.type !== 'deliver') continue;
      t.same(one.message.deadLetter, { reason: 'expired', originalDestination: q });
      t.equal(one.deliveryCount, 1, 'the message was never delivered before');
    }
  }
});

t.test('a dead letter does not expire', async (t) => {
  const bench = new Bench();
  const delivered = bench.do(subscribe('c', 1, q), send('p', q, 'm', { ttlMs: 500 }));
  bench.do(settle('c', 1, 'dead-letter', tags(delivered)));
  bench.pass(10_000);
  t.same(deliveries(bench.do(subscribe('d', 1, dead))), ['d/1 m again #2']);
});

t.test('the policy’s time to live applies to messages without one, and limits longer ones', async (t) => {
  const bench = new Bench(everywhere({ timeToLive: 1000 }));
  const sends = [
    send('p', q, 'unsaid'),
    send('p', q, 'short', { ttlMs: 10 }),
    send('p', q, 'long', { ttlMs: 9000 }),
    send('p', q, 'far', { expiresAtMs: 99_999 }),
    send('p', '/topic/t', 'topic'),
  ];
  t.same(
    expiries(bench.do(subscribe('c', 1, q), subscribe('c', 2, '/topic/t'), ...sends)).sort((a = 0, b = 0) => a - b),
    [1010, 2000, 2000, 2000, 2000],
  );
});

t.test('a message with a time to live and an expiry time expires at the earlier one', async (t) => {
  const bench = new Bench();
  const sends = [
    send('p', q, 'a', { ttlMs: 10, expiresAtMs: 9000 }),
    send('p', q, 'b', { ttlMs: 9000, expiresAtMs: 1005 }),
  ];
  t.same(expiries(bench.do(subscribe('c', 1, q), ...sends)), [1010, 1005]);
});

t.test('messages expire after a change of master, and their expiry times are in snapshots', async (t) => {
  const bench = new Bench();
  bench.do(send('p', q, 'a', { ttlMs: 3000 }), send('p', q, 'b', { ttlMs: 500_000, persistence: 'yes' }));
  bench.changeMaster();
  bench.rest();
  bench.pass(5000);
  t.same(depths(bench), ['/queue/q 1']);
  const restored = new Bench().broker;
  const restore = restored.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(restored.replica.digest(), bench.broker.replica.digest());
});

t.test('a topic message that expires while it waits for a subscriber is not delivered', async (t) => {
  const bench = new Bench();
  const first = bench.do(
    subscribe('c', 1, '/topic/t', 1),
    send('p', '/topic/t', 'a'),
    send('p', '/topic/t', 'b', { ttlMs: 50 }),
    send('p', '/topic/t', 'c'),
  );
  t.same(deliveries(first), ['c/1 a']);
  bench.now += 50;
  const next = bench.do(settle('c', 1, 'ack', tags(first)));
  t.same(deliveries(next), ['c/1 c']);
});

t.test('the time to live of a message in a transaction starts at the COMMIT', async (t) => {
  const bench = new Bench();
  const message = (body: string, ttlMs: number) => {
    const request = send('p', q, body, { ttlMs });
    if (request.type !== 'send') throw new Error('no send');
    return { destination: q, message: request.message };
  };
  bench.do({ type: 'commit', session: session('p'), sends: [message('a', 10), message('b', 1000)], settlements: [] });
  bench.now += 10;
  t.same(deliveries(bench.do(subscribe('c', 1, q))), ['c/1 b']);
});

t.test('a message that expires while its record is read is not delivered', async (t) => {
  const bench = new Bench();
  const effects: BrokerEffect[] = [];
  bench.do(subscribe('c', 1, q, 1));
  bench.ask(send('p', q, 'a', { ttlMs: 50 }));
  // The host needs some time to read the record.
  const { position, bytes } = bench.log.commands[bench.applied++]!;
  bench.broker.apply(position as LogPosition, bytes, bench.records, effects);
  turn(bench.broker, bench.options.node, effects, true);
  bench.now += 50;
  t.same(deliveries(bench.readStoredDeliveries(effects)), []);
  t.same(deliveries([...bench.do(send('p', q, 'b')), ...bench.pass(2000)]), ['c/1 b']);
  t.same(depths(bench), ['/queue/q 1']);
});

t.test('expired messages are counted for each queue and in total', async (t) => {
  const bench = new Bench();
  bench.do(send('p', q, 'a', { ttlMs: 100 }), send('p', q, 'b', { ttlMs: 100, persistence: 'yes' }));
  bench.do(send('p', '/queue/r', 'c', { ttlMs: 100, persistence: 'no' }), send('p', q, 'd'));
  bench.pass(3000);
  t.same([bench.broker.status.describeQueue(q).dispatch?.expired, bench.broker.expiredMessages], [2, 3]);
  bench.changeMaster();
  t.equal(bench.broker.expiredMessages, 3);
});
