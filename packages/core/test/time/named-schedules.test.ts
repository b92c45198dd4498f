import t from 'tap';
import { checkState } from '../../src/state/check-state.ts';
import { ClockBench, day, hour } from '../support/clock-bench.ts';
import { defineSchedule } from '../support/named-schedules.ts';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  replies,
  send,
  session,
  subscribe,
  withOptions,
} from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const q = '/queue/q';
const nextRuns = ({ broker }: Bench): number[] => broker.replica.listSchedules().map(({ nextMs }) => nextMs);

function commit(...requests: UnsentRequest[]): UnsentRequest {
  const sends = requests.flatMap((one) => (one.type === 'send' ? [one] : []));
  return { type: 'commit', session: session('p'), sends, settlements: [] };
}

t.test('the same definition changes nothing, and another one replaces it without a new phase', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, q), defineSchedule({ periodMs: 300 }));
  const jobs = bench.broker.replica.listSchedules();
  t.match(jobs, [{ nextMs: 1200 }]);
  bench.pass(150);
  t.same(replies(bench.do(defineSchedule({ periodMs: 300 }))), ['p']);
  t.same(bench.broker.replica.listSchedules(), jobs);
  bench.do(defineSchedule({ periodMs: 300, body: 'new' }));
  t.same(nextRuns(bench), [1200]);
  t.equal(bench.records.positions.size, 1);
  t.same(deliveries(bench.pass(400)), ['c/1 new', 'c/1 new']);
  bench.do(defineSchedule({ periodMs: 1000 }));
  t.same(nextRuns(bench), [2000]);
});

t.test('a name belongs to its destination, and a removal frees everything', async (t) => {
  const bench = new Bench();
  const { costs } = bench.broker.replica.state;
  const all = [{}, { name: 'other' }, { destination: '/queue/r' }, { destination: '/topic/q' }];
  bench.do(...all.map((one) => defineSchedule({ ...one, periodMs: 5000 })));
  t.equal(nextRuns(bench).length, 4);
  t.same(replies(bench.do(defineSchedule({}), defineSchedule({}))), ['p', 'p']);
  t.equal(nextRuns(bench).length, 3);
  bench.do(defineSchedule({ name: 'other' }));
  bench.broker.master!.queueAdmin!.removeSchedules('all').advance();
  bench.pass(10_000);
  t.same([bench.records.positions.size, costs.all.heapBytes, costs.all.bytes], [0, 0, 0]);
  bench.do(defineSchedule({ destination: '/queue/r', periodMs: 5000 }));
  t.same(nextRuns(bench), [15_000], 'a name whose job an operator has removed is free');
});

t.test('a transaction replaces and removes in its order, also for a topic with a route', async (t) => {
  const bench = new Bench();
  const destination = '/topic/t';
  const durable = withOptions(subscribe('d', 1, destination, 1, 1000, { selector: 'a = 1' }), { durableName: 'd' });
  bench.do(subscribe('c', 1, destination), durable, defineSchedule({ destination, periodMs: 100 }));
  bench.do(end('d', 'clean'), defineSchedule({ periodMs: 100 }));
  bench.do(
    commit(
      ...['first', 'second'].map((body) => defineSchedule({ destination, periodMs: 100, body })),
      defineSchedule({}),
    ),
  );
  t.same(deliveries(bench.pass(100)), ['c/1 second']);
  t.equal(nextRuns(bench).length, 1);
  checkState(bench.broker.replica.state);
});

t.test('a repeated SEND with a duplicate id does not undo a later definition', async (t) => {
  const bench = new Bench();
  const first = defineSchedule({ periodMs: 100, duplicateId: '1' });
  bench.do(first, defineSchedule({ periodMs: 700 }), first);
  t.same(nextRuns(bench), [1400]);
});

t.test('a full broker accepts the same definition, a smaller one and a removal', async (t) => {
  const bench = new Bench({ storeBytesMax: 2000 });
  const body = 'x'.repeat(200);
  bench.do(defineSchedule({ periodMs: 5000, body }));
  for (let i = 0; i < 40; i++) bench.do(send(`filler${i}`, q, 'x'));
  const answer = (request: UnsentRequest): string => {
    const [reply] = replies(bench.do({ ...request, session: session(`s${bench.token}`) }));
    return reply!.split(' ')[1] ?? 'accepted';
  };
  t.equal(answer(defineSchedule({ periodMs: 5000, name: 'other' })), 'store-full');
  t.equal(answer(defineSchedule({ periodMs: 5000, body: body + body })), 'store-full');
  t.equal(answer(defineSchedule({ periodMs: 5000, body })), 'accepted');
  t.equal(answer(commit(defineSchedule({}), defineSchedule({}), send('p', q, body + body))), 'store-full');
  t.equal(answer(defineSchedule({ periodMs: 6000, body })), 'accepted');
  t.equal(answer(defineSchedule({})), 'accepted');
  t.same(nextRuns(bench), []);
});

t.test('a full queue accepts definitions, and a run that waits for it passes to the next definition', async (t) => {
  const policy = { maxMessages: 1, whenFull: 'reject', countUnacknowledged: false } as const;
  const bench = new Bench({ ...everywhere(policy), hasQueueLimits: () => true });
  bench.do(send('p', q, 'filler'));
  t.same(replies(bench.do(defineSchedule({ periodMs: 2000 }))), ['p']);
  bench.pass(1500);
  t.same(replies(bench.do(defineSchedule({ periodMs: 9000, body: 'new' }))), ['p']);
  t.same(nextRuns(bench), [2000]);
  t.same(deliveries([...bench.do(subscribe('c', 1, q)), ...bench.pass(1000)]), ['c/1 filler', 'c/1 new']);
});

t.test('after an outage, the first missed run is sent and those of the last minute', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, q), defineSchedule({ periodMs: 20_000 }));
  bench.now += hour;
  t.equal(deliveries(bench.do()).length, 4);
});

t.test('schedules in a zone that the master does not know wait, and hold back no others', async (t) => {
  const bench = new Bench();
  const unknown = (_: unknown, i: number) => defineSchedule({ name: `${i}`, cron: '* * * * *', zone: 'Mars/Olympus' });
  bench.do(subscribe('c', 1, q), ...Array.from({ length: 300 }, unknown));
  bench.do(defineSchedule({ cron: '* * * * *', zone: 'Asia/Tokyo', body: 'known' }));
  t.same(deliveries(bench.pass(60_000)), ['c/1 known']);
  t.equal(nextRuns(bench).length, 301);
});

t.test('a schedule and its replacement follow the time when that is set back', async (t) => {
  const clocks = new ClockBench(30 * day);
  const { bench } = clocks;
  bench.do(subscribe('c', 1, q), defineSchedule({ periodMs: 5000 }));
  t.same(deliveries(bench.pass(5000)), ['c/1 m']);
  clocks.offMs = 0;
  t.ok(bench.broker.setTime());
  t.same(deliveries(bench.pass(2000)), []);
  bench.do(defineSchedule({ periodMs: 5000, body: 'new' }));
  t.same(deliveries(bench.pass(8000)), ['c/1 new', 'c/1 new']);
});
