// oxlint-disable-next-line import/no-nodejs-modules -- it counts objects of this process, and touches nothing outside
import { queryObjects } from 'node:v8';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { Timers } from '../../src/time/timers.ts';
import type { Cancel } from '../../src/time/timers.ts';

t.test('timers run once, when they are due, in the order of their times', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat({ max: 50 }), { maxLength: 40 }),
      fc.array(fc.nat({ max: 20 }), { maxLength: 20 }),
      (delays, steps) => {
        let now = 7;
        const timers = new Timers(() => now);
        const ran: number[] = [];
        for (const delay of delays) timers.after(delay, () => ran.push(delay));
        for (const step of [...steps, 100]) {
          now += step;
          timers.run();
          const due = delays.filter((delay) => delay <= now - 7).sort((a, b) => a - b);
          if (ran.join() !== due.join()) return false;
          const next = Math.min(...delays.filter((delay) => delay > now - 7)) - (now - 7);
          if (timers.nextInMs !== next) return false;
        }
        return true;
      },
    ),
  );
});

t.test('a cancelled timer does not run, and does not affect nextInMs', async (t) => {
  let now = 0;
  const timers = new Timers(() => now);
  const ran: string[] = [];
  const cancel = timers.after(5, () => ran.push('a'));
  // This timer cancels another one that is due as well.
  timers.after(6, () => cancelLast());
  const cancelLast = timers.after(7, () => ran.push('c'));
  cancel();
  t.equal(timers.nextInMs, 6);
  now = 10;
  timers.run();
  t.same(ran, []);
  cancel();
  t.equal(timers.nextInMs, Infinity);
});

t.test('a cancelled timer keeps nothing in memory until it is due', async (t) => {
  class Held {
    readonly name = 'held';
  }
  const timers = new Timers(() => 0);
  timers.after(1, () => {});
  const start = (): Cancel => {
    const held = new Held();
    return timers.after(1000, () => t.fail(held.name));
  };
  const cancel = start();
  t.equal(queryObjects(Held), 1);
  cancel();
  t.equal(queryObjects(Held), 0);
  t.equal(timers.nextInMs, 1);
});

t.test('cancelled timers do not pile up until they are due', async (t) => {
  const timers = new Timers(() => 0);
  timers.after(1, () => {});
  const before = queryObjects(Object, { format: 'count' });
  for (let i = 0; i < 20_000; i++) timers.after(1000, () => {})();
  t.ok(queryObjects(Object, { format: 'count' }) - before < 5000);
  t.equal(timers.nextInMs, 1);
});

t.test('a timer that another one starts runs at the next call', async (t) => {
  const timers = new Timers(() => 0);
  let runs = 0;
  const again = (): void => {
    runs++;
    timers.after(0, again);
  };
  again();
  timers.run();
  timers.run();
  t.equal(runs, 3);
  timers.clear();
  timers.run();
  t.equal(runs, 3);
  t.equal(timers.nextInMs, Infinity);
});
