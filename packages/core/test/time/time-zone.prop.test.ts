/* oxlint-disable no-restricted-globals -- Date is the calendar to compare with here, and no clock */
import { deepStrictEqual } from 'node:assert';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { Cron } from '../../src/schedule/cron.ts';
import { isTimeZone, TimeZone } from '../../src/schedule/time-zone.ts';

const minuteMs = 60_000;
const dayMs = 1440 * minuteMs;

function runsBetween(zone: string, text: string, fromMs: number, toMs: number): number[] {
  const [cron, runs] = [Cron.parse(text)!, [] as number[]];
  for (let ms = fromMs; (ms = TimeZone.named(zone)!.after(cron, ms)!) <= toMs;) runs.push(ms);
  return runs;
}

t.test(
  'a skipped time runs at the change, a repeated one once, and an hourly crontab keeps its intervals',
  async (t) => {
    for (const [text, from, to, expected] of [
      ['30 2 * * *', '03-29T00:00', '03-31T01:00', '03-29T01:30 03-30T01:00 03-31T00:30'],
      ['0,30 2,3 * * *', '03-30T00:00', '03-30T05:00', '03-30T01:00 03-30T01:30'],
      ['30 2 * * *', '10-26T00:00', '10-27T02:00', '10-26T00:30 10-27T01:30'],
      ['30 * * * *', '03-30T00:00', '03-30T02:00', '03-30T00:30 03-30T01:30'],
      ['30 * * * *', '10-26T00:00', '10-26T03:00', '10-26T00:30 10-26T01:30 10-26T02:30'],
      ['0 9 1 1,7 *', '01-01T00:00', '12-31T00:00', '01-01T08:00 07-01T07:00'],
    ]) {
      const runs = runsBetween('Europe/Berlin', text!, Date.parse(`2025-${from}Z`), Date.parse(`2025-${to}Z`));
      t.equal(runs.map((ms) => new Date(ms).toISOString().slice(5, 16)).join(' '), expected, `${text} from ${from}`);
    }
  },
);

t.test('zones are IANA names in any letter case', async (t) => {
  for (const name of ['', 'UTC', 'europe/berlin', 'Etc/GMT+5', 'America/Port-au-Prince']) t.ok(isTimeZone(name), name);
  for (const name of ['Berlin', '+02:00', '+02', 'Europe/']) t.notOk(isTimeZone(name), name);
});

/** Changes by an hour, by half an hour, by two hours, at midnight, and by a whole day. They are past, so the data is final. */
const changes = [
  ['Europe/Berlin', '2024-03-31', '2024-10-27'],
  ['America/St_Johns', '2024-03-10', '2024-11-03'],
  ['Australia/Lord_Howe', '2024-04-06', '2024-10-05'],
  ['Antarctica/Troll', '2024-03-31', '2024-10-27'],
  ['America/Santiago', '2024-04-07', '2024-09-08'],
  ['Pacific/Apia', '2011-12-30'],
].flatMap(([zone, ...days]) => {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone: zone!, dateStyle: 'short', timeStyle: 'short' });
  return days.map((day) => {
    // What the clocks show at each quarter of an hour.
    const clocks = Array.from({ length: 3 * 96 }, (_, i) => {
      const ms = Date.parse(day) - dayMs + i * 15 * minuteMs;
      return { ms, localMs: Date.parse(`${format.format(ms).replace(' ', 'T')}Z`) };
    });
    return { zone: zone!, clocks, [fc.toStringMethod]: () => `${zone} ${day}` };
  });
});

t.test('the runs around a change are those of somebody who watches the clocks', async () => {
  const some = (values: number[]) => fc.subarray(values, { minLength: 1 }).map(String);
  const hours = fc.oneof(fc.constant('*'), some([0, 1, 2, 3, 4, 12, 23]));
  const texts = fc.tuple(some([0, 15, 30, 45]), hours, fc.constant('* *'), fc.constantFrom('*', '*', 'sun', 'sat'));
  const property = fc.property(
    fc.constantFrom(...changes),
    texts,
    fc.nat(2 * dayMs),
    ({ zone, clocks }, fields, ms) => {
      const cron = Cron.parse(fields.join(' '))!;
      let latestMs = clocks[0]!.localMs;
      const due = clocks.filter(({ localMs }) => {
        const afterMs = fields[1] === '*' ? localMs - 1 : latestMs;
        latestMs = Math.max(latestMs, localMs);
        return cron.after(afterMs)! <= localMs;
      });
      const fromMs = clocks[0]!.ms + ms;
      const expected = due.map((one) => one.ms).filter((dueMs) => dueMs > fromMs);
      deepStrictEqual(runsBetween(zone, fields.join(' '), fromMs, clocks.at(-1)!.ms), expected);
    },
  );
  await fc.assert(property, { numRuns: 200 });
});
