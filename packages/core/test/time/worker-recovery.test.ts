/** Workers after a hiccup, behind a backlog, and beside a job that kills them. */
import t from 'tap';
import type { Effect } from '../../src/index.ts';
import { Bench, bodyOf, deliveries, end, everywhere, send, settle, subscribe, tags } from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const [q, other, dead] = ['/queue/q', '/queue/other', '/queue/ActiveMQ.DLQ'];

interface Terms {
  readonly prefetch?: number;
  readonly ackTimeoutMs?: number;
  readonly isWorker?: boolean;
}

function consume(of: string, subscription: number, destination: string, terms: Terms = {}): UnsentRequest {
  const { prefetch = 1000, ackTimeoutMs = 1000, isWorker = false } = terms;
  const request = subscribe(of, subscription, destination, prefetch, 1e6, { ackTimeoutMs });
  return { ...request, acknowledges: true, isWorker } as UnsentRequest;
}

function sends(destination: string, ...bodies: string[]): UnsentRequest[] {
  return bodies.map((body) => send('p', destination, body));
}

function passSeconds(bench: Bench, seconds: number): string[] {
  return Array.from({ length: seconds }).flatMap(() => deliveries(bench.pass(1000)));
}

t.test('workers that have all stalled share the jobs again after a late ACK', async (t) => {
  for (const destination of [q, '/queue/>']) {
    const bench = new Bench();
    const workers = ['x', 'y', 'z'];
    bench.do(...workers.map((name) => consume(name, 1, destination)));
    bench.do(...sends(q, 'a', 'b', 'c'));
    const again = bench.pass(1000).filter((effect) => effect.type === 'deliver');
    for (const { session, tag } of again) bench.do(settle(session, 1, 'ack', [tag]));
    bench.do(...sends(q, '1', '2', '3', '4', '5', '6'));
    const { consumers } = bench.broker.status.describeQueue(q).dispatch!;
    t.same([again.length, consumers.map(({ messages }) => messages)], [3, [2, 2, 2]], destination);
  }
  const bench = new Bench();
  const [a] = tags(bench.do(consume('slow', 1, q), ...sends(q, 'a')));
  bench.do(consume('quick', 1, q));
  bench.do(settle('quick', 1, 'ack', tags(bench.pass(1000))));
  bench.do(settle('slow', 1, 'ack', [a!]));
  t.equal(deliveries(bench.do(...sends(q, '1', '2', '3', '4'))).filter((line) => line.startsWith('slow')).length, 2);
});

t.test('a worker that has skipped its last job still gets its share', async (t) => {
  const bench = new Bench();
  const [, b] = tags(bench.do(consume('x', 1, q), ...sends(q, 'a', 'b')));
  bench.do(consume('y', 1, q), settle('x', 1, 'ack', [b!]));
  t.same(passSeconds(bench, 1), ['y/1 a again #2']);
  t.same(deliveries(bench.do(...sends(q, 'c', 'd'))), ['x/1 c', 'y/1 d']);
});

t.test('the only worker gets its buffer again once, and then one message for each timeout', async (t) => {
  const bench = new Bench();
  bench.do(consume('c', 1, q), ...sends(q, 'a', 'b', 'c'));
  t.same(passSeconds(bench, 3), ['c/1 a again #2', 'c/1 b again', 'c/1 c again', 'c/1 a again #3', 'c/1 a again #4']);
  bench.do(consume('rival', 1, q));
  t.same(passSeconds(bench, 1), ['rival/1 a again #5', 'rival/1 b again', 'rival/1 c again']);
});

t.test(
  'a delayed message that the only worker hangs on becomes a dead letter although the window is full',
  async (t) => {
    const bench = new Bench(everywhere({ maxDeliveries: 3, redeliveryDelay: 500 }));
    bench.do(consume('c', 1, q, { prefetch: 2 }), ...sends(q, 'a', 'b', 'c'), subscribe('d', 1, dead));
    t.same(passSeconds(bench, 3), ['c/1 b again', 'c/1 c', 'd/1 a again #4']);
  },
);

t.test('the only worker gets all messages that it has dropped in its stall with one more timeout', async (t) => {
  const bench = new Bench();
  const [a] = tags(bench.do(consume('c', 1, q), ...sends(q, 'a', 'b', 'c', 'd')));
  passSeconds(bench, 2);
  bench.do(settle('c', 1, 'ack', [a!]));
  t.same(passSeconds(bench, 1), ['c/1 b again #2', 'c/1 c again', 'c/1 d again']);
});

t.test('an ACK of a message that came twice restarts the time, since it may mean the lost delivery', async (t) => {
  const bench = new Bench();
  const [, b, c] = tags(bench.do(consume('c', 1, q), ...sends(q, 'a', 'b', 'c')));
  bench.pass(1000);
  for (const tag of [b!, c!]) t.same(deliveries([...bench.pass(999), ...bench.do(settle('c', 1, 'ack', [tag]))]), []);
  t.same(passSeconds(bench, 1), ['c/1 a again #3']);
});

/** A connection with three jobs of one subscription, and one job of another behind them. Returns the tags of the three. */
function holdBacklog(bench: Bench, first: Terms, second: Terms = {}): number[] {
  const backlog = tags(bench.do(consume('c', 1, q, first), consume('c', 2, other, second), ...sends(q, 'a', 'b', 'c')));
  bench.do(...sends(other, 'x'));
  return backlog;
}

t.test('the time of a message waits while its connection works through older ones', async (t) => {
  for (const [ackTimeoutMs, jobMs] of [
    [1000, 900],
    [5000, 4000],
    [0, 900],
  ] as const) {
    for (const changesMaster of ackTimeoutMs === 5000 ? [false] : [false, true]) {
      const bench = new Bench();
      const backlog = holdBacklog(bench, { ackTimeoutMs });
      if (changesMaster) t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
      for (const tag of backlog)
        t.same(deliveries([...bench.pass(jobMs), ...bench.do(settle('c', 1, 'ack', [tag]))]), []);
      t.same(deliveries(bench.pass(999)), []);
      t.same(deliveries(bench.pass(1)), ['c/2 x again #2'], `behind a timeout of ${ackTimeoutMs} ms`);
    }
  }
});

t.test('a worker keeps its own time', async (t) => {
  const bench = new Bench();
  const [a] = holdBacklog(bench, {}, { isWorker: true });
  bench.pass(900);
  bench.do(settle('c', 1, 'ack', [a!]));
  t.same(deliveries(bench.pass(100)), ['c/2 x again #2']);
});

t.test('a subscription that hangs, or settles newer messages, keeps no other one from its timeout', async (t) => {
  const hanging = new Bench();
  holdBacklog(hanging, {});
  t.match(passSeconds(hanging, 2).join(), /c\/2 x again #2/);

  const busy = new Bench();
  busy.do(consume('c', 1, q), consume('c', 2, other), ...sends(other, 'x'));
  const newer = tags(busy.do(...sends(q, 'a')));
  busy.pass(900);
  busy.do(settle('c', 1, 'ack', newer));
  t.same(deliveries(busy.pass(100)), ['c/2 x again #2']);
});

t.test('only the job that kills its worker becomes a dead letter', async (t) => {
  const jobs = ['a', 'b', 'c', 'd', 'e', 'f'];
  const cases = [q, `${q},${other}`].flatMap((destination) =>
    [2, 3, 6].map((maxDeliveries) => ({ destination, maxDeliveries })),
  );
  for (const { destination, maxDeliveries } of cases) {
    for (const culprit of jobs.slice(0, 4)) {
      const bench = new Bench(everywhere({ maxDeliveries }));
      for (const [i, job] of jobs.entries()) bench.do(...sends(destination === q || i % 2 === 0 ? q : other, job));
      const finished: string[] = [];
      for (let life = 0; life < 14; life++) {
        const name = `worker${life}`;
        const take = (effects: Effect[]) => effects.filter((effect) => effect.type === 'deliver');
        const running = take(bench.do(consume(name, 1, destination, { prefetch: 4, ackTimeoutMs: 0, isWorker: true })));
        if (life === 1) running.push(...take([...bench.changeMaster(), ...bench.rest()]));
        while (running.length > 0 && running.every(({ message }) => bodyOf(message) !== culprit)) {
          const { message, tag } = running.shift()!;
          finished.push(bodyOf(message));
          running.push(...take(bench.do(settle(name, 1, 'ack', [tag]))));
        }
        bench.do(end(name, 'lost'));
      }
      t.same(
        finished.sort(),
        jobs.filter((job) => job !== culprit),
        `${culprit} in ${destination}, with ${maxDeliveries} attempts`,
      );
      t.equal(bench.broker.status.describeQueue(dead).depth, 1);
    }
  }
});

t.test('a job runs alone from its second lost connection, or in its last attempt after one', async (t) => {
  const cases = [
    { losses: 1, policy: 6, isAlone: false },
    { losses: 1, policy: 3, isAlone: false },
    { losses: 2, policy: 6, isAlone: true },
    { losses: 1, policy: 2, isAlone: true },
    { losses: 0, policy: 1, isAlone: false },
    { losses: 1, policy: 6, own: 2, isAlone: true },
    { losses: 1, policy: 2, own: 6, isAlone: false },
  ];
  for (const { losses, policy, own = null, isAlone } of cases) {
    const bench = new Bench(everywhere({ maxDeliveries: policy }));
    const startWorker = (life: number): Effect[] => {
      const request = subscribe(`worker${life}`, 1, `${q},${other}`, 10, 1e6, { maxDeliveries: own });
      return bench.do({ ...request, acknowledges: true, isWorker: true } as UnsentRequest);
    };
    bench.do(...sends(q, 'long'));
    for (let life = 0; life < losses; life++) {
      startWorker(life);
      bench.do(end(`worker${life}`, 'lost'));
    }
    const long = tags(startWorker(losses));
    const beside = deliveries(bench.do(...sends(q, 'a'), ...sends(other, 'b'))).length;
    const isNamed = [q, other].map(
      (name) => 'runsAlone' in bench.broker.status.describeQueue(name).dispatch!.consumers[0]!,
    );
    const after = deliveries(bench.do(settle(`worker${losses}`, 1, 'ack', long))).length;
    t.same(
      { beside, isNamed, after },
      { beside: isAlone ? 0 : 2, isNamed: [isAlone, isAlone], after: isAlone ? 2 : 0 },
      `${losses} losses, and ${own ?? policy} attempts`,
    );
  }
});

t.test("a busy worker's overdue job returns with its group, in order, and only the job counts", async (t) => {
  for (const successor of ['x', 'y']) {
    const bench = new Bench();
    const jobs = ['g1', 'g2', 'h1', 'i1'].map((body) => send('p', q, body, { group: body[0]! }));
    const held = tags(bench.do(consume('x', 1, q, { isWorker: true }), ...jobs));
    bench.do(settle('x', 1, 'ack', held.slice(3)));
    // The consumer `y` has a lower priority, so it gets no share of the groups.
    if (successor === 'y') bench.do(subscribe('y', 1, q, 10, 1e6, { priority: -1 }));
    t.same(deliveries(bench.pass(1000)), [`${successor}/1 g1 again #2`, `${successor}/1 g2 again`]);
  }
});
