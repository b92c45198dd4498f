import type { LogPosition } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { DelayedMessages } from '../../../src/master/dispatch/delayed-messages.ts';
import { Timers } from '../../../src/time/timers.ts';

/** A queue whose message at position `i + 1` is due at `times[i]`. */
class Bench {
  now = 0;
  readonly timers = new Timers(() => this.now);
  readonly due: (readonly [position: number, atMs: number])[] = [];
  readonly delayed: DelayedMessages;
  searched = 0;

  constructor(times: readonly number[], isSearchable = true) {
    const list = {
      length: times.length,
      position: 0 as LogPosition,
      notBeforeMs: 0,
      findFrom: (from: number): boolean => {
        this.searched++;
        list.position = Math.max(1, from) as LogPosition;
        list.notBeforeMs = times[list.position - 1] ?? 0;
        return list.position <= times.length;
      },
    };
    const onDue = (position: number): void => void this.due.push([position, this.now]);
    const ports = { now: () => this.now, timers: this.timers, onDue };
    this.delayed = new DelayedMessages({ ...ports, list: isSearchable ? list : null });
    for (const [i, timeMs] of times.entries()) this.delayed.add(i + 1, timeMs);
  }

  runToEnd(): void {
    while (this.timers.nextInMs < Infinity) {
      this.now += this.timers.nextInMs;
      this.timers.run();
    }
  }
}

t.test('each message is reported once, in the order of time and position, and neither early nor late', async (t) => {
  const someTimes = fc
    .constantFrom(1, 7, 100_000)
    .chain((max) => fc.array(fc.integer({ min: 1, max }), { minLength: 300, maxLength: 1500, size: 'max' }));
  await fc.assert(
    fc.property(someTimes, (times) => {
      const bench = new Bench(times);
      t.equal(bench.delayed.nextDueMs, Math.min(...times));
      bench.runToEnd();
      const expected = times.map((_, i) => i + 1).sort((one, other) => times[one - 1]! - times[other - 1]!);
      t.equal(bench.due.map(([position]) => position).join(), expected.join());
      const lateMs = bench.due.map(([position, atMs]) => atMs - times[position - 1]!);
      t.ok(Math.min(...lateMs) >= 0 && Math.max(...lateMs) <= times.length / 128 + 1);
    }),
    { numRuns: 20 },
  );
});

t.test('a long queue has entries for few of its messages, and is searched in several turns', async (t) => {
  const bench = new Bench(Array.from({ length: 64_000 }, () => 100));
  bench.now = 100;
  bench.timers.run();
  t.same([bench.due.length, bench.searched], [2000, 20_001]);
  bench.runToEnd();
  t.ok(bench.due.length === 64_000 && bench.due.every(([position], i) => position === i + 1));
});

t.test('times that the queue does not have are all kept, and become due in several turns', async (t) => {
  const bench = new Bench(
    Array.from({ length: 10_000 }, () => 100),
    false,
  );
  bench.delayed.add(1, 200);
  bench.now = 100;
  bench.timers.run();
  t.equal(bench.due.length, 2500);
  bench.runToEnd();
  t.same([bench.due.length, bench.due.at(-1)], [10_001, [1, 200]]);
});
