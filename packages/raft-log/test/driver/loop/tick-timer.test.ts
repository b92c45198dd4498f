import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { TickTimer } from '../../../src/driver/loop/tick-timer.ts';
import type { TickPace } from '../../../src/driver/loop/tick-timer.ts';

/** A timer whose ticks schedule the next one at the same pace. */
function setup(
  pace: TickPace,
  startMs: number,
): { readonly timer: TickTimer; readonly ticks: number[]; readonly passTo: (ms: number) => void } {
  let nowMs = startMs;
  let next: { readonly dueMs: number; readonly callback: () => void } | null = null;
  const ticks: number[] = [];
  const clock = {
    monotonicMs: () => nowMs,
    setTimer: (delayMs: number, callback: () => void) => {
      const own = { dueMs: nowMs + delayMs, callback };
      next = own;
      return { cancel: () => void (next = next === own ? null : next) };
    },
  } as unknown as Clock;
  const timer = new TickTimer(clock, { tickMs: 20, heartbeatMs: 100, electionMs: 500 }, () => {
    ticks.push(nowMs);
    timer.schedule(pace);
  });
  timer.schedule(pace);
  const passTo = (ms: number): void => {
    for (; next !== null && next.dueMs <= ms; next.callback()) nowMs = next.dueMs;
    nowMs = ms;
  };
  return { timer, ticks, passTo };
}

t.test('the ticks of members in contact fall on the same times as other periodic work', async (t) => {
  const leader = setup('leading', 130);
  leader.passTo(500);
  t.same(leader.ticks, [200, 300, 400, 500]);
  const follower = setup('following', 130);
  follower.passTo(1300);
  t.same(follower.ticks, [400, 800, 1200]);
});

t.test('a follower never waits longer than an election timeout after its last heartbeat', async (t) => {
  for (let startMs = 0; startMs < 400; startMs += 7) {
    const { ticks, passTo } = setup('following', startMs);
    passTo(startMs + 400);
    t.ok(ticks[0]! - startMs <= 400, `from ${startMs} to ${ticks[0]}`);
  }
});

t.test('the next tick comes soon after a turn without contact', async (t) => {
  const { timer, ticks, passTo } = setup('following', 0);
  passTo(50);
  timer.hasten();
  timer.hasten();
  passTo(70);
  t.same(ticks, [70]);
});
