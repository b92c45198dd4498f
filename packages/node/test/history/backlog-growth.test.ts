import t from 'tap';

import { findGrowth } from '../../src/history/backlog-growth.ts';
import type { DepthSample } from '../../src/history/backlog-growth.ts';

/** Plays an hour, and returns the minutes at which the verdict changes. `changeAt`: arrivals less capacity in a second. */
function findChanges(changeAt: (second: number) => number, startDepth = 0): readonly number[] {
  const samples: DepthSample[] = [];
  const changes: number[] = [];
  let depth = startDepth;
  for (let second = 0; second < 3600; second++) {
    depth = Math.max(0, depth + changeAt(second));
    if (second % 10 !== 3) continue;
    samples.push({ atMs: 1000 * second, depth });
    const wasGrowing = changes.length % 2 === 1;
    if ((findGrowth(samples, 1000 * second) !== null) !== wasGrowing) changes.push(Math.ceil(second / 60));
  }
  return changes;
}

/** The worker takes ten messages per second. */
const batches = (size: number, seconds: number) => (second: number) => (second % seconds === 0 ? size : 0) - 10;

t.test('batches that outrun their worker are growth, without a pause', async (t) => {
  t.same(findChanges(batches(1000, 60)), [4]);
  t.same(findChanges(batches(660, 60)), [7]);
  t.same(findChanges(batches(5000, 300)), [16]);
});

t.test('a backlog that is worked off, or stays level, does not grow', async (t) => {
  t.same(findChanges(batches(500, 60)), []);
  t.same(findChanges(batches(500, 60), 20_000), []);
  t.same(findChanges(batches(610, 61), 20_000), []);
  t.same(findChanges(batches(8000, 900)), []);
  t.same(
    findChanges((second) => (second === 1000 ? 100_000 : -10)),
    [],
  );
});

t.test('growth ends soon after the senders stop, or a worker is added', async (t) => {
  t.same(
    findChanges((second) => (second < 2400 ? batches(1000, 60)(second) : -10)),
    [4, 41],
  );
  t.same(
    findChanges((second) => batches(1000, 60)(second) - (second < 2400 ? 0 : 10)),
    [4, 42],
  );
});
