import t from 'tap';

import { runInTurns, sortInSteps } from '../src/turn-budget.ts';

t.test('a long list is sorted in many turns, and equal items keep their order', async (t) => {
  const items = Array.from({ length: 20_001 }, (_, i) => ({ key: (i * 7919) % 1000, i }));
  const comparisons = [0];
  const compare = (a: { key: number }, b: { key: number }): number => {
    comparisons[comparisons.length - 1]!++;
    return a.key - b.key;
  };
  const atNextTurn = (callback: () => void): void => {
    comparisons.push(0);
    callback();
  };
  const sorted = await runInTurns({ atNextTurn }, sortInSteps(items, compare));
  t.ok(Math.max(...comparisons) < 40_000, comparisons.join(' '));
  t.equal(JSON.stringify(sorted), JSON.stringify(items.toSorted(compare)));
});
