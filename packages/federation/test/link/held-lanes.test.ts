import t from 'tap';

import { HeldLanes } from '../../src/protocol/held-lanes.ts';

t.test('the lanes level off while new topics are refused, whose messages expire before their second retry', (t) => {
  const lanes = new HeldLanes({ ms: 1000, msMax: 60_000 }, 100);
  const transfers = { series: {}, settled: 0, last: 0 };
  const topicsPerSecond = 1000;
  const untried = new Set<string>();
  let sizeMax = 0;
  for (let second = 0; second < 80; second++) {
    const nowMs = second * 1000;
    for (let i = 0; i < topicsPerSecond; i++) {
      untried.add(`/topic/${second}.${i}`);
      lanes.noteRefusal(`/topic/${second}.${i}`, ['lyon'], nowMs);
    }
    for (const { destination } of lanes.advance(transfers, nowMs)) {
      if (!untried.delete(destination)) continue;
      lanes.spend(destination, 'lyon');
      lanes.noteRefusal(destination, ['lyon'], nowMs);
    }
    sizeMax = Math.max(sizeMax, lanes.size);
  }
  t.ok(sizeMax < 40_000, `it has had up to ${sizeMax} lanes`);
  t.end();
});
