import t from 'tap';
import { scheduleCommandTopic, scheduleQueue } from '@lockstep/kernel';
import { endlessRepeat } from '../../src/index.ts';
import type { BrokerOptions, MessageSchedule } from '../../src/index.ts';
import { Bench, deliveries, send, session, subscribe } from '../support/test-bench.ts';

const q = '/queue/q';

function schedule(options: Partial<MessageSchedule>): { readonly schedule: MessageSchedule } {
  return { schedule: { delayMs: 0, periodMs: 0, repeat: 0, cron: '', ...options } };
}

/** A bench whose master finds all records in memory. */
function benchOf(options: Partial<BrokerOptions> = {}): Bench {
  const bench: Bench = new Bench({
    ...options,
    records: {
      payload: (position) => bench.log.commands.find((one) => one.position === position)?.bytes ?? null,
      read: () => {},
    },
  });
  return bench;
}

/**
 * The deliveries of the next `ms` milliseconds. Each begins with its time by the bench's clock, which starts at 1,000.
 */
function timedDeliveries(bench: Bench, ms: number): string[] {
  const delivered: string[] = [];
  for (const until = bench.now + ms; bench.now < until;) {
    const stepMs = Math.max(1, Math.min(bench.broker.nextTimerMs, until - bench.now));
    bench.now += stepMs;
    for (const line of deliveries(bench.do())) delivered.push(`${bench.now} ${line}`);
  }
  return delivered;
}

t.test('a repeated job sends a new message each time', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ delayMs: 100, periodMs: 200, repeat: 2 })));
  t.same(timedDeliveries(bench, 5000), ['1100 c/1 m', '1300 c/1 m', '1500 c/1 m']);
  t.equal(bench.broker.status.describeQueue(q).depth, 3);
  t.equal(bench.broker.nextTimerMs, Infinity);
  t.equal(bench.records.positions.size, 3, 'the record of the finished job is deleted');
});

t.test('a scheduled topic message goes to the subscribers that exist when it is due', async (t) => {
  const bench = benchOf();
  bench.do(
    send('p', '/topic/t', 'm', schedule({ delayMs: 100, periodMs: 100, repeat: 1 })),
    subscribe('c', 1, '/topic/t'),
  );
  t.same(timedDeliveries(bench, 1000), ['1100 c/1 m', '1200 c/1 m']);
  t.equal(bench.records.positions.size, 0);
});

t.test('a job with a crontab sends its messages at each of its times', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ cron: '*/2 * * * *' })));
  t.same(timedDeliveries(bench, 250_000), ['120000 c/1 m', '240000 c/1 m']);
  const series = benchOf();
  series.do(
    subscribe('c', 1, q),
    send('p', q, 'm', schedule({ cron: '* * * * *', delayMs: 1000, periodMs: 500, repeat: 2 })),
  );
  t.same(timedDeliveries(series, 122_000), [
    '61000 c/1 m',
    '61500 c/1 m',
    '62000 c/1 m',
    '121000 c/1 m',
    '121500 c/1 m',
    '122000 c/1 m',
  ]);
});

t.test('a job neither repeats nor omits a message over a change of master', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ delayMs: 100, periodMs: 100, repeat: 5 })));
  const delivered = timedDeliveries(bench, 250);
  // The master proposes the next run, but is replaced before the command is applied.
  bench.now = 1300;
  bench.ask();
  const next = deliveries([...bench.changeMaster(), ...bench.rest()]);
  bench.now = 1450;
  next.push(...deliveries(bench.do()));
  t.same([delivered.length, next.length], [2, 2], 'the messages of 1300 and 1400 are late');
  t.same(timedDeliveries(bench, 1000), ['1500 c/1 m', '1600 c/1 m']);
});

t.test('jobs can be listed and removed', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ delayMs: 100, periodMs: 100, repeat: endlessRepeat })));
  timedDeliveries(bench, 250);
  const [job] = bench.broker.replica.listSchedules();
  t.match(job, { nextMs: 1300 });
  t.notOk(bench.broker.status.queues().some(({ name }) => name === scheduleQueue));
  const removal = bench.broker.master!.queueAdmin!.removeSchedules([job!.position]);
  t.notOk(removal.advance(), 'the removal is proposed, but not applied yet');
  t.same(timedDeliveries(bench, 1000), []);
  t.same(bench.broker.replica.listSchedules(), []);
  t.ok(removal.advance());
});

t.test('a job without an end catches up on at most one minute after an outage', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), send('p', q, 'm', schedule({ delayMs: 1000, periodMs: 1000, repeat: endlessRepeat })));
  t.equal(timedDeliveries(bench, 5000).length, 5);
  bench.now += 3_600_000;
  let count = 0;
  for (let round = 0; round < 100; round++) count += deliveries(bench.do()).length;
  t.ok(count >= 60 && count <= 62, `${count}`);
});

t.test('a transaction can start jobs, and a snapshot contains them', async (t) => {
  const bench = benchOf();
  const request = send('p', q, 'm', schedule({ delayMs: 100, periodMs: 100, repeat: 1 }));
  if (request.type !== 'send') throw new Error('no send');
  const { message } = request;
  const sends = [
    { destination: q, message },
    { destination: '/topic/t', message },
  ];
  bench.do(subscribe('c', 1, q), subscribe('c', 2, '/topic/t'));
  bench.do({ type: 'commit', session: session('p'), sends, settlements: [] });
  t.same(timedDeliveries(bench, 100).sort(), ['1100 c/1 m', '1100 c/2 m']);
  const other = benchOf();
  const restore = other.broker.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(other.broker.replica.digest(), bench.broker.replica.digest());
  t.same(timedDeliveries(bench, 1000).sort(), ['1200 c/1 m', '1200 c/2 m']);
});

t.test('a delayed message to a queue and a topic reaches both when it is due', async (t) => {
  const bench = benchOf();
  bench.do(subscribe('c', 1, q), subscribe('c', 2, '/topic/t'));
  bench.do(send('p', `${q},/topic/t`, 'm', schedule({ delayMs: 100 })));
  t.same(timedDeliveries(bench, 1000).sort(), ['1100 c/1 m', '1100 c/2 m']);
  t.equal(bench.broker.status.describeQueue('/topic/t').depth, 0);
  t.equal(bench.records.positions.size, 1);
});

t.test('a message to the scheduler’s topic ends jobs, even those that are due', async (t) => {
  const ended: Record<string, readonly number[] | 'all'> = { none: [99], all: 'all' };
  const bench = benchOf({ schedulesEndedBy: ({ body }) => ended[Buffer.from(body).toString()] ?? null });
  const endless = schedule({ delayMs: 100, periodMs: 100, repeat: endlessRepeat });
  bench.do(
    subscribe('c', 1, q),
    subscribe('d', 1, scheduleCommandTopic),
    send('p', q, 'm', endless),
    send('p', q, 'n', endless),
  );
  t.same(deliveries(bench.do(send('p', scheduleCommandTopic, 'none'))), []);
  t.same(deliveries(bench.do(send('p', scheduleCommandTopic, 'other'))), ['d/1 other']);
  t.equal(timedDeliveries(bench, 100).length, 2);
  bench.now += 100;
  const proposed = bench.ask();
  t.same(proposed, [], 'both messages are due and proposed');
  const effects = bench.ask(send('p', scheduleCommandTopic, 'all'));
  t.same(effects, [], 'there is no reply before the jobs have ended');
  const rest = bench.rest();
  t.equal(deliveries(rest).length, 2);
  t.equal(rest.filter(({ type }) => type === 'reply').length, 1);
  t.same([bench.broker.replica.listSchedules(), timedDeliveries(bench, 1000)], [[], []]);
});
