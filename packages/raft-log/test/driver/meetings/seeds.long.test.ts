import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { rareStates, runEpisodes } from './episodes.ts';

const range = process.env['MEETING_SEEDS'] ?? (isShortRun ? '1-8' : '1-200');
const [first, last = first] = range.split('-').map(Number) as [number, number?];
/** So many seeds reach each rare state several times. */
const manySeeds = 200;

t.test('removed, stale, empty and restored nodes keep running and return', async (t) => {
  const reached: string[] = [];
  for (let seed = first; seed <= last; seed++) {
    const run = runEpisodes(seed).then((states) => reached.push(...states));
    await t.resolves(run, `MEETING_SEEDS=${seed}`);
  }
  if (last - first + 1 < manySeeds) return;
  for (const state of rareStates) {
    const { length } = reached.filter((one) => one === state);
    t.ok(length > 0, `${state}: ${length} seeds`);
  }
});

t.test('a restored node adds the empty nodes although an operator has added another one at once', async (t) => {
  await t.resolves(runEpisodes(700_414));
});
