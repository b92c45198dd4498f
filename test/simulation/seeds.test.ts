import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { runSeeds } from '../harness/seed-pool.ts';
import { knownSeeds } from './known-seeds.ts';
import { rareStates } from './rare-states.ts';
import { runSeed } from './run-seed.ts';
import type { SeedReport } from './run-seed.ts';

const count = Number(process.env['SIMULATION_SEEDS'] ?? (isShortRun ? 2 : 24));

/** A long run continues until it has reached every rare state, but for at most `seedsMax` seeds. */
const isLongRun = count >= 100;
const seedsMax = 1000;

function describe({ seed, violation }: SeedReport): string {
  return violation === null ? `seed ${seed}` : `${violation.detail}; replay: pnpm simulate --seed ${seed} --log`;
}

t.test('every invariant holds for every seed', async (t) => {
  let next = 1;
  const unseen = new Set(isLongRun ? rareStates : []);
  await runSeeds(
    2,
    () => (next <= count || (unseen.size > 0 && next <= seedsMax) ? { seed: next++ } : null),
    (_job, report) => {
      t.equal(report.violation, null, describe(report));
      for (const [name, times] of Object.entries(report.seen)) if (times > 0) unseen.delete(name);
    },
  );
  t.same([...unseen], [], 'the runs reached every rare state');
});

t.test('every invariant holds for the seeds that once found a bug', async (t) => {
  for (const { seed, found } of isLongRun ? knownSeeds : knownSeeds.slice(isShortRun ? -2 : -8)) {
    const report = await runSeed({ seed });
    t.equal(report.violation, null, `${found}: ${describe(report)}`);
  }
});

t.test('the same seed gives the same run', async (t) => {
  const first = await runSeed({ seed: 4711 });
  const second = await runSeed({ seed: 4711 });
  t.same(second, first);
  t.ok(first.seen['commits'], 'the run committed entries');
});
