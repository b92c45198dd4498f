import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { RateMeter, withoutFirstReading } from '../../src/watch/rates.ts';

t.test('rates per second are computed from the counts since the last update', async (t) => {
  const [a, b] = ['a', 'b'] as [NodeId, NodeId];
  const figures = (node: NodeId, received: number, delivered: number) => ({
    node,
    received,
    delivered,
    connections: 0,
    disk: null,
  });
  const meter = new RateMeter();
  const none = { receivedPerSecond: 0, deliveredPerSecond: 0 };
  t.same([...meter.update([figures(a, 500, 7)], 1000)], [[a, none]], 'the first update has no earlier counts');
  t.same(
    [...meter.update([figures(a, 700, 7), figures(b, 9, 9)], 3000)],
    [
      [a, { receivedPerSecond: 100, deliveredPerSecond: 0 }],
      [b, none],
    ],
  );
  t.same(
    [...meter.update([figures(a, 50, 1)], 4000)],
    [[a, { receivedPerSecond: 50, deliveredPerSecond: 1 }]],
    'a restarted node counts from zero',
  );
  t.same(
    [...meter.update([figures(b, 29, 9)], 5000)],
    [[b, { receivedPerSecond: 10, deliveredPerSecond: 0 }]],
    'a node that has missed a measurement has its rates since the one before',
  );
});

t.test('a reading without a recent one before it is left out', async (t) => {
  let nowMs = 0;
  const read = withoutFirstReading(async () => nowMs, { monotonicMs: () => nowMs });
  const readings: (number | null)[] = [];
  for (nowMs of [0, 1000, 60_000, 61_000]) readings.push(await read());
  t.same(readings, [null, 1000, null, 61_000]);
});
