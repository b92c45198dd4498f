import { fc } from '@lockstep/testkit';
import t from 'tap';
import { BrokerTime } from '../../src/time/broker-time.ts';

const day = 86_400_000;

/** Two clocks that a test sets, and the broker time that is based on them. */
class Clocks {
  wall: number;
  monotonic = 5;
  readonly time: BrokerTime;

  constructor(wall: number) {
    this.wall = wall;
    this.time = new BrokerTime({ wallMs: () => this.wall, monotonicMs: () => this.monotonic });
  }

  pass(ms: number): number {
    this.wall += ms;
    this.monotonic += ms;
    return this.time.now();
  }
}

t.test('after a cold start, the time is the later one of the wall clock and the log', async (t) => {
  const clocks = new Clocks(10 * day);
  clocks.time.startMastership(9 * day);
  t.equal(clocks.pass(100), 10 * day + 100);
  const behind = new Clocks(8 * day);
  behind.time.startMastership(9 * day);
  t.equal(behind.time.now(), 9 * day);
  t.equal(behind.pass(1000), 9 * day + 900, 'the time is slower until the wall clock has caught up');
});

t.test('a new master whose clock is a day off continues from the time of the last master', async (t) => {
  for (const off of [day, -day]) {
    const clocks = new Clocks(10 * day + off);
    clocks.time.setFromMaster(10 * day);
    t.equal(clocks.pass(1000), 10 * day + 1000);
    clocks.time.startMastership(10 * day - 500);
    t.equal(clocks.time.now(), 10 * day + 1000);
    t.equal(
      clocks.pass(1000),
      10 * day + 2000 + Math.sign(off) * 100,
      'the time approaches the master’s own clock by a tenth of the time that passes',
    );
  }
});

t.test('a node that is ahead of a restarted master continues from the time of that master', async (t) => {
  for (const [behindMs, transitMs] of [
    [1500, 0],
    [0, 1500],
  ] as const) {
    const clocks = new Clocks(10 * day);
    clocks.time.setFromMaster(10 * day);
    clocks.time.expectReport();
    clocks.pass(transitMs);
    const masterMs = 10 * day - behindMs;
    clocks.time.setFromMaster(masterMs);
    clocks.pass(1000);
    clocks.time.setFromMaster(masterMs + 1000);
    const ownMs = clocks.pass(500);
    clocks.time.startMastership(masterMs);
    if (behindMs > 0) t.equal(clocks.time.now(), masterMs + 1500);
    else t.equal(clocks.time.now(), ownMs, 'late reports do not set the time back');
  }
});

t.test('a master follows a jump of its wall clock slowly, and other nodes ignore theirs', async (t) => {
  const clocks = new Clocks(10 * day);
  clocks.time.startMastership(0);
  clocks.wall += 500;
  t.equal(clocks.pass(1000), 10 * day + 1100);
  for (let i = 0; i < 10; i++) clocks.pass(1000);
  t.equal(clocks.time.now(), clocks.wall, 'the time has reached the wall clock');
  clocks.time.endMastership();
  clocks.wall += day;
  t.equal(clocks.pass(1000), clocks.wall - day);
});

t.test("a node's time stays within 200 ms of the master's at any rate of its own clock", async (t) => {
  for (const rate of [0.9, 1.1]) {
    const clocks = new Clocks(10 * day);
    clocks.time.setFromMaster(10 * day);
    for (let second = 1; second <= 100; second++) {
      clocks.pass(1000);
      clocks.time.setFromMaster(10 * day + second * 1000 * rate);
    }
    const offMs = clocks.time.now() - (10 * day + 100_000 * rate);
    t.ok(offMs >= 0 && offMs <= 200, `${offMs} ms off`);
  }
});

t.test('the time goes back only as far as a master’s did, and is at most 10 % too fast', async () => {
  const step = fc.oneof(
    fc.nat({ max: 10_000 }).map((ms) => ['pass', ms] as const),
    fc.integer({ min: -day, max: day }).map((ms) => ['jump', ms] as const),
    fc.integer({ min: -2000, max: 2000 }).map((ms) => ['told', ms] as const),
    fc.constantFrom(['lead', 0] as const, ['follow', 0] as const),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const clocks = new Clocks(10 * day);
      clocks.time.setFromMaster(10 * day);
      let last = clocks.time.now();
      let latest = last;
      let [told, wentBackMs] = [last, 0];
      for (const [what, ms] of steps) {
        if (what === 'pass') latest += ms * 1.1;
        if (what === 'told') latest = Math.max(latest, last + ms);
        if (what === 'told') [told, wentBackMs] = [last + ms, Math.max(wentBackMs, told - (last + ms))];
        if (what === 'lead') [last, wentBackMs] = [Math.max(told, last - wentBackMs), 0];
        if (what === 'pass') clocks.pass(ms);
        else if (what === 'jump') clocks.wall += ms;
        else if (what === 'told') clocks.time.setFromMaster(last + ms);
        else if (what === 'lead') clocks.time.startMastership(0);
        else clocks.time.endMastership();
        const now = clocks.time.now();
        if (now < last || now > latest + 1) return false;
        last = now;
      }
      return true;
    }),
  );
});

/** A day in 2027, so that a clock which shows it counts as set. */
const today = 20_823 * day;
const hour = day / 24;

t.test('after a cold start, the time is the earliest set clock of a majority', async (t) => {
  const startWith = (ownMs: number, othersMs: readonly number[]): number => {
    const { time } = new Clocks(ownMs);
    time.setOtherClocks(othersMs, 1);
    time.startMastership(today - hour);
    return time.now();
  };
  t.equal(startWith(today + 2 * hour, [today]), today, 'the own clock is ahead');
  t.equal(startWith(today, [today + 2 * hour]), today, 'the other clock is ahead');
  t.equal(startWith(today, [today - day, today]), today, 'two of three clocks agree');
  t.equal(startWith(today, [today - day]), today - hour, 'another clock does not set the time of the log back');
  t.equal(startWith(today - day, [today, today + 1000]), today, 'two clocks outvote the own one');
  t.equal(startWith(today - day, [today]), today - hour, 'the own clock does not set the time of the log back');
  t.equal(startWith(today - day, [today - day, today]), today - day, 'a majority does');
  t.equal(startWith(today, [0]), today, 'the other clock was never set');
  t.equal(startWith(0, [today + day, today]), today, 'the own clock was never set');
});

t.test('a delay at a slave begins at the time of the master, as far as the wall clock shows it', async (t) => {
  const startWith = (wallMs: number): number => {
    const { time } = new Clocks(wallMs);
    time.setFromMaster(today);
    return time.delayStartMs() - today;
  };
  t.equal(startWith(today + 30), 30, 'the report of the master has taken 30 ms');
  t.equal(startWith(today + hour), 100);
  t.equal(startWith(today - hour), 0);
});

t.test('the time drifts towards the clock of the master only as far as a majority agrees', async (t) => {
  const driftWith = (ownMs: number, othersMs: readonly number[]): number => {
    const clocks = new Clocks(ownMs);
    clocks.time.setFromMaster(today);
    clocks.time.setOtherClocks(othersMs, 1);
    clocks.time.startMastership(today);
    return clocks.pass(day) - day - today;
  };
  t.equal(driftWith(today + hour, [today, today]), 2000);
  t.equal(driftWith(today - hour, [today]), -2000);
  t.equal(driftWith(today + hour, [today, today + hour]), hour);
  t.equal(driftWith(today + hour, []), hour, 'a single node');
});
