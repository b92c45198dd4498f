import t from 'tap';
import { defaultBrokerOptions, endlessRepeat } from '../../src/index.ts';
import type { DestinationPolicy, MessageSchedule, Request } from '../../src/index.ts';
import type { BrokerTime } from '../../src/time/broker-time.ts';
import { ClockBench, day, hour } from '../support/clock-bench.ts';
import { Cluster } from '../support/cluster.ts';
import {
  delay,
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
} from '../support/test-bench.ts';

const q = '/queue/q';
function schedule(options: Partial<MessageSchedule>): { readonly schedule: MessageSchedule } {
  return { schedule: { delayMs: 0, periodMs: 0, repeat: 0, cron: '', ...options } };
}

t.test('a cold start corrects the time after a clock was ahead', async (t) => {
  const clocks = new ClockBench(30 * day);
  const { bench } = clocks;
  t.equal(clocks.errorMs, 30 * day);
  bench.pass(60_000);
  clocks.offMs = 0;
  bench.pass(60_000);
  t.ok(clocks.errorMs > 29 * day, 'without a cold start, the time is corrected slowly');
  clocks.restart();
  t.equal(clocks.errorMs, 0);
  const soon = { expiresAtMs: bench.broker.time.now() + 60_000 };
  t.same(deliveries(bench.do(subscribe('c', 1, q), send('p', q, 'm', soon))), ['c/1 m']);
});

t.test('delayed messages keep their remaining delays when the time is set back', async (t) => {
  for (const how of ['set', 'restart'] as const) {
    const clocks = new ClockBench(30 * day);
    const { bench } = clocks;
    const delivered = bench.do(
      subscribe('c', 1, q),
      send('p', q, 'a'),
      send('p', q, 'transient', { persistence: 'no' }),
    );
    bench.do(
      delay('c', 1, 5000, tags(delivered)),
      send('p', q, 'later', schedule({ delayMs: 8000 })),
      end('c', 'clean'),
    );
    clocks.offMs = 0;
    if (how === 'restart') clocks.restart();
    else t.ok(bench.broker.setTime());
    t.equal(clocks.errorMs, 0);
    t.same(deliveries(bench.do(subscribe('d', 1, q))), []);
    t.same(deliveries(bench.pass(4900)), []);
    const redelivered = deliveries(bench.pass(200));
    t.match(redelivered, how === 'set' ? [/^d.1 a again/, /^d.1 transient again/] : [/^d.1 a again/]);
    t.match(deliveries(bench.pass(3000)), [/^d.1 later/]);
  }
});

t.test('messages keep their remaining lifetimes when the time is set back', async (t) => {
  const policyOf = (name: string): DestinationPolicy => ({
    ...defaultBrokerOptions.policyOf(name),
    ...(name === '/queue/policy' && { timeToLive: 7000 }),
  });
  for (const how of ['set', 'restart'] as const) {
    const clocks = new ClockBench(30 * day, { policyOf, timeToLiveOf: () => 10_000 });
    const { bench } = clocks;
    const depths = (): number[] => [q, '/queue/policy'].map((name) => bench.broker.status.describeQueue(name).depth);
    bench.do(...Array.from({ length: 600 }, (_, i) => send('p', q, 'm', { ttlMs: 10_000, priority: i % 2 })));
    bench.do(
      send('p', q, 'delayed', { ttlMs: 10_000, ...schedule({ delayMs: 5000 }) }),
      send('p', '/queue/policy', 'm'),
    );
    clocks.offMs = 0;
    if (how === 'restart') clocks.restart();
    else t.ok(bench.broker.setTime());
    const seen = [6900, 1200, 1800, 1200, 3800, 1200].map((ms) => {
      for (let passedMs = 0; passedMs < ms; passedMs += 100) bench.pass(100);
      return depths().join();
    });
    t.same(seen, ['601,1', '601,0', '601,0', '1,0', '1,0', '0,0'], how);
  }
});

t.test('setting the time back moves no expiry that may be right', async (t) => {
  const clocks = new ClockBench(0, { timeToLiveOf: () => 3 * hour });
  const { bench } = clocks;
  const expiries = (): number[] =>
    Array.from(bench.broker.replica.messages(), ({ position }) => {
      const { list } = bench.broker.replica.state.queues.get(q)!;
      return list.find(position) ? list.expiresAtMs : NaN;
    });
  bench.do(send('p', q, 'sent before the clock went wrong', { ttlMs: 3 * hour }));
  clocks.offMs = hour;
  clocks.restart();
  bench.do(send('p', q, "by the sender's clock", { expiresAtMs: bench.broker.time.now() + 2 * hour }));
  bench.do(send('p', q, 'by the wrong clock', { ttlMs: 3 * hour }));
  const [old, senders, wrong] = expiries() as [number, number, number];
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  bench.do(send('p', q, 'by the new time', { ttlMs: 3 * hour }));
  const fresh = expiries()[3];
  for (let i = 0; i < 30; i++) bench.pass(100);
  t.same(expiries(), [old, senders, wrong - hour, fresh]);
});

t.test('the correction of a delay counts no delivery', async (t) => {
  const clocks = new ClockBench(hour);
  const { bench } = clocks;
  bench.do(send('p', q, 'later', schedule({ delayMs: 8000 })));
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  bench.do(subscribe('c', 1, q));
  const [position] = tags(bench.pass(8100));
  const { list } = bench.broker.replica.state.queues.get(q)!;
  t.ok(list.find(position!));
  t.equal(list.count, 0);
});

t.test("a delay does not end early if the node's time is a little behind", async (t) => {
  const clocks = new ClockBench();
  const { bench } = clocks;
  clocks.offMs = 50;
  bench.do(send('p', q, 'later', schedule({ delayMs: 1000 })));
  bench.pass(999);
  t.same(deliveries(bench.do(subscribe('c', 1, q))), []);
  t.same(deliveries(bench.pass(1)), ['c/1 later']);
});

t.test('the remaining delays survive a fail-over just after the time was set back', async (t) => {
  for (const how of ['set', 'restart'] as const) {
    const clocks = new ClockBench(30 * day);
    const { bench } = clocks;
    bench.do(
      send('p', q, 'once', schedule({ delayMs: 5000 })),
      send('p', q, 'twice', schedule({ delayMs: 6000, periodMs: 1000, repeat: 1 })),
    );
    clocks.offMs = 0;
    if (how === 'restart') clocks.restart();
    else t.ok(bench.broker.setTime());
    bench.pass(50);
    bench.changeMaster();
    t.same(deliveries([...bench.do(subscribe('c', 1, q)), ...bench.pass(4900)]), [], how);
    t.match(deliveries(bench.pass(2200)).join(), /^c.1 once[^,]*,c.1 twice,c.1 twice$/);
  }
});

t.test('only messages with the old time are corrected, also if they arrive after it was set back', async (t) => {
  const clocks = new ClockBench(hour);
  const { bench } = clocks;
  const held = tags(bench.do(subscribe('c', 1, q), send('p', q, 'returned')));
  bench.do(send('p', q, 'job', schedule({ delayMs: 2 * hour, periodMs: day, repeat: 1 })));
  // The producer's node has given this message its timestamp, but the master has not received the message yet.
  bench.broker.edge.handle(
    { ...send('p', q, 'late', schedule({ delayMs: 20_000 })), token: ++bench.token } as Request,
    [],
  );
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  bench.pass(100);
  bench.do(delay('c', 1, 10_000, held));
  const bodiesUntil = (ms: number): string[] =>
    deliveries(bench.pass(1000 + ms - bench.now)).map((line) => line.split(' ')[1]!);
  const times = [10_000, 10_200, 19_900, 20_100, 2 * hour - 100, 2 * hour + 100];
  t.same(times.map(bodiesUntil), [[], ['returned'], [], ['late'], [], ['job']]);
});

t.test('messages and jobs that are overdue stay due when the time is set back', async (t) => {
  for (const how of ['set', 'restart'] as const) {
    const clocks = new ClockBench(30 * day, {
      ...everywhere({ maxMessages: 1, whenFull: 'reject' }),
      hasQueueLimits: () => true,
    });
    const { bench } = clocks;
    bench.do(send('p', q, 'thrice', schedule({ delayMs: 200, periodMs: 60_000, repeat: 2 })));
    // This message fills the queue, so the schedule cannot run.
    bench.do(send('p', q, 'due', schedule({ delayMs: 100 })));
    bench.pass(1000);
    bench.do(send('p', '/queue/other', 'the latest time in the log'));
    clocks.offMs = 0;
    if (how === 'restart') clocks.restart();
    else t.ok(bench.broker.setTime());
    bench.do(send('p', '/queue/new', 'new', schedule({ delayMs: 30_000 })));
    bench.pass(2000);
    const bodies: string[] = [];
    const consumeFor = (seconds: number): string[] => {
      let effects = bench.do(subscribe('c', 1, q));
      for (let second = 0; second < seconds; second++) {
        bodies.push(...deliveries(effects).map((line) => line.split(' ')[1]!));
        effects = [...bench.do(settle('c', 1, 'ack', tags(effects))), ...bench.pass(1000)];
      }
      bench.do(end('c', 'clean'));
      return bodies.splice(0);
    };
    t.same(consumeFor(10), ['due', 'thrice'], how);
    t.same(deliveries(bench.do(subscribe('d', 1, '/queue/new'))), [], 'a message with the new time keeps its delay');
    bench.do(end('d', 'clean'));
    t.same(consumeFor(200), ['thrice', 'thrice']);
  }
});

t.test('a message that is held while the time is set back is due when it returns', async (t) => {
  const clocks = new ClockBench(30 * day);
  const { bench } = clocks;
  bench.do(
    subscribe('c', 1, q),
    ...['returned', 'delayed'].map((body) => send('p', q, body, schedule({ delayMs: 100 }))),
  );
  const held = tags(bench.pass(1000));
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  bench.pass(10_000);
  bench.do(delay('c', 1, 20_000, held.slice(1)), end('c', 'clean'));
  t.match(deliveries([...bench.do(subscribe('d', 1, q)), ...bench.pass(19_000)]).join(), /^d.1 returned[^,]*$/);
  t.match(deliveries(bench.pass(2000)), [/^d.1 delayed/], 'a delay by the new time stays as it is');
});

t.test('jobs keep their crontabs and remaining repetitions when the time is set back', async (t) => {
  const clocks = new ClockBench(30 * day + 17 * 60_000);
  const { bench } = clocks;
  bench.do(subscribe('c', 1, q), subscribe('c', 2, '/topic/t'));
  bench.do(send('p', q, 'hourly', schedule({ cron: '0 * * * *' })));
  bench.do(send('p', '/topic/t', 'thrice', schedule({ delayMs: 100, periodMs: 10_000, repeat: 2 })));
  const endless = send('p', q, 'ever', schedule({ delayMs: 500, periodMs: 20_000, repeat: endlessRepeat }));
  t.same(deliveries([...bench.do(endless), ...bench.pass(1000)]).toSorted(), ['c/1 ever', 'c/2 thrice']);
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  t.notOk(bench.broker.setTime(), 'the time was set a moment ago');
  t.same(deliveries(bench.pass(30_000)).toSorted(), ['c/1 ever', 'c/2 thrice', 'c/2 thrice']);
  const delivered = deliveries(bench.pass(hour - bench.now + 500));
  t.equal(delivered.filter((line) => line === 'c/1 hourly').length, 1);
  t.equal(delivered.filter((line) => line === 'c/2 thrice').length, 0);
  t.equal(delivered.filter((line) => line === 'c/1 ever').length, Math.floor((bench.now - 1500) / 20_000) - 1);
});

t.test('delayed messages are not early when the time is set forward', async (t) => {
  const clocks = new ClockBench(-2 * day);
  const { bench } = clocks;
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ delayMs: 5000 })));
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  t.equal(clocks.errorMs, 0);
  t.same(deliveries(bench.pass(4900)), []);
  t.equal(deliveries(bench.pass(200)).length, 1);
  t.ok(bench.broker.isMaster, 'the broker is still the master after it has started a new mastership');
  clocks.offMs = -hour;
  clocks.restart();
  t.equal(clocks.errorMs, -hour, 'the log’s time is ignored if it is more than ten minutes ahead');
});

t.test('the correction of jobs leaves the capacity of the store as it was', async (t) => {
  const countAccepted = (setsTime: boolean): number => {
    const clocks = new ClockBench(30 * day, { storeBytesMax: 4000 });
    const { bench } = clocks;
    for (let job = 0; job < 10; job++) bench.do(send('p', q, 'hourly', schedule({ cron: '0 * * * *' })));
    clocks.offMs = 0;
    if (setsTime) bench.broker.setTime();
    bench.pass(1000);
    const answers = replies(bench.do(...Array.from({ length: 100 }, () => send('p', q, 'm'))));
    return answers.filter((answer) => answer === 'p').length;
  };
  t.ok(countAccepted(false) < 100);
  t.equal(countAccepted(true), countAccepted(false));
});

t.test('large jobs are read a few at a time when the time is set', async (t) => {
  const reads: number[] = [];
  const records = { payload: () => null, read: (positions: readonly number[]) => void reads.push(positions.length) };
  const clocks = new ClockBench(30 * day, { records });
  const message = { ...newMessage('', schedule({ delayMs: hour })), body: new Uint8Array(4 * 1024 * 1024) };
  for (let i = 0; i < 5; i++)
    clocks.bench.do({ type: 'send', session: session('p'), destination: '/topic/t', message });
  clocks.offMs = 0;
  clocks.bench.broker.setTime();
  clocks.bench.pass(1000);
  t.same(reads, [2]);
});

for (const isAttached of [true, false])
  t.test(
    `a slave that is ${isAttached ? 'attached' : 'away'} follows a time that is set back by minutes`,
    async (t) => {
      const delivered: string[] = [];
      const cluster = Cluster.started({ onEffects: (effects) => delivered.push(...deliveries(effects)) });
      const time = cluster.master.broker.time as BrokerTime;
      time.setFromMaster(cluster.nowMs + 300_000);
      cluster.pass(2000);
      time.setToWallClock();
      if (isAttached) cluster.pass(1000);
      else {
        // The master's next report is later than the last one that the slave has.
        cluster.master.resign();
        cluster.nowMs += 400_000;
        cluster.changeMaster(0, 0);
      }
      cluster.handle(1, { ...subscribe('c', 1, q), token: 1 } as Request);
      cluster.handle(0, { ...send('p', q, 'm', { expiresAtMs: cluster.nowMs + 60_000 }), token: 2 } as Request);
      cluster.rest();
      t.same(delivered, ['c/1 m']);
    },
  );
