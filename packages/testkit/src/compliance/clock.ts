import { sleep } from '@lockstep/kernel';
import type { Clock, Random } from '@lockstep/kernel';
import type { Test } from 'tap';

import type { MakePortSetup, PortSetup } from './port-setup.ts';

type ClockTest = (t: Test, clock: Clock) => Promise<void>;

function turnEnd(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.atTurnEnd(resolve);
  });
}

const tests: Readonly<Record<string, ClockTest>> = {
  async 'a timer calls back once, not in the call that set it, and not early'(t, clock) {
    for (const delayMs of [0, 0.4, 1, 2.7, 12]) {
      const start = clock.monotonicMs();
      let calls = 0;
      const fired = new Promise<number>((resolve) => {
        clock.setTimer(delayMs, () => {
          calls++;
          resolve(clock.monotonicMs() - start);
        });
      });
      t.equal(calls, 0);
      t.ok((await fired) >= delayMs, `not before ${delayMs} ms`);
      await sleep(clock, 1);
      t.equal(calls, 1);
    }
  },

  async 'a timer that was cancelled does not call back'(t, clock) {
    let calls = 0;
    const timer = clock.setTimer(1, () => calls++);
    timer.cancel();
    timer.cancel();
    await sleep(clock, 5);
    t.equal(calls, 0);
  },

  async 'cancelling a timer that has called back is harmless'(t, clock) {
    let calls = 0;
    const timer = clock.setTimer(0, () => calls++);
    await sleep(clock, 5);
    timer.cancel();
    t.equal(calls, 1);
  },

  async 'a timer can be set for a time years ahead'(t, clock) {
    let calls = 0;
    const timer = clock.setTimer(1e11, () => calls++);
    await sleep(clock, 5);
    t.equal(calls, 0);
    timer.cancel();
  },

  async 'monotonic time never decreases, and advances'(t, clock) {
    let last = clock.monotonicMs();
    const start = last;
    for (let i = 0; i < 20; i++) {
      await sleep(clock, 0.2);
      const now = clock.monotonicMs();
      t.ok(now >= last);
      last = now;
    }
    t.ok(last > start);
  },

  async 'the wall clock counts from 1970'(t, clock) {
    t.ok(clock.wallMs() > 1_700_000_000_000);
  },

  async 'the end of a turn comes after promises that settle in it'(t, clock) {
    await turnEnd(clock);
    const seen: string[] = [];
    clock.atTurnEnd(() => seen.push('first'));
    clock.atTurnEnd(() => seen.push('second'));
    for (let i = 0; i < 10; i++) await Promise.resolve();
    t.same(seen, []);
    await turnEnd(clock);
    t.same(seen, ['first', 'second']);
    await turnEnd(clock);
    t.same(seen, ['first', 'second'], 'each callback is called once');
  },

  async 'atTurnEnd accepts another callback during the end of a turn'(t, clock) {
    await new Promise<void>((resolve) => {
      clock.atTurnEnd(() => clock.atTurnEnd(resolve));
    });
    t.pass('called back');
  },

  async 'the next turn comes after everything that this one triggers'(t, clock) {
    const seen: string[] = [];
    for (const isAtEnd of [false, true]) {
      if (isAtEnd) await turnEnd(clock);
      const next = new Promise<void>((resolve) => {
        clock.atNextTurn(() => {
          seen.push('next turn');
          resolve();
        });
      });
      clock.atTurnEnd(() => {
        seen.push('turn end');
        clock.atTurnEnd(() => seen.push('second turn end'));
      });
      await next;
      t.same(seen.splice(0), ['turn end', 'second turn end', 'next turn']);
    }
  },
};

/** Tests that every `Clock` implementation must pass. */
export function clockCompliance(t: Test, make: MakePortSetup<PortSetup<Clock>>): void {
  for (const [name, body] of Object.entries(tests)) {
    t.test(name, async (t) => {
      const { port, run } = await make(t);
      await run(() => body(t, port));
    });
  }
}

/** Tests that every `Random` implementation must pass. */
export function randomCompliance(t: Test, random: Random): void {
  t.test('fractions lie in [0, 1), and differ', async (t) => {
    const drawn = Array.from({ length: 5000 }, () => random.fraction());
    t.ok(drawn.every((fraction) => fraction >= 0 && fraction < 1));
    t.equal(new Set(drawn).size, drawn.length);
    const mean = drawn.reduce((sum, fraction) => sum + fraction, 0) / drawn.length;
    t.ok(mean > 0.45 && mean < 0.55, `mean ${mean}`);
  });

  t.test('integers lie in [0, bound), and all of them occur', async (t) => {
    const drawn = new Set(Array.from({ length: 2000 }, () => random.below(7)));
    t.same(drawn, new Set([0, 1, 2, 3, 4, 5, 6]));
    t.equal(random.below(1), 0);
    const large = Array.from({ length: 100 }, () => random.below(2 ** 48));
    t.ok(large.some((one) => one > 2 ** 40) && large.every((one) => Number.isInteger(one) && one < 2 ** 48));
  });

  t.test('bytes have the requested length and never repeat', async (t) => {
    t.equal(random.bytes(0).length, 0);
    t.equal(random.bytes(33).length, 33);
    t.notSame(random.bytes(16), random.bytes(16));
    t.ok(new Set(random.bytes(2000)).size > 200);
  });
}
