/** The seeds that the gate runs besides those of the files of each kind. */
import t from 'tap';

import { runSeeds } from '../harness/seed-pool.ts';
import type { SeedJob } from '../harness/seed-pool.ts';
import { knownSeeds } from './known-seeds.ts';

/** How many seeds of each kind run. They are sized so that the suite `simulation` takes a fifth of the gate's CPU time. */
const counts = { clusters: 14, known: 6, networks: 4, standby: 20, steady: 0 };

function range(from: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => from + i);
}

/** The seeds of each kind begin after those that other files run. */
const kinds: readonly { readonly flag?: 'federation' | 'standby' | 'steady'; readonly seeds: readonly number[] }[] = [
  { seeds: range(3, counts.clusters) },
  { seeds: knownSeeds.slice(-2 - counts.known, -2).map(({ seed }) => seed) },
  { flag: 'federation', seeds: range(11, counts.networks) },
  { flag: 'standby', seeds: range(3, counts.standby) },
  { flag: 'steady', seeds: range(9, counts.steady) },
];

t.test('every invariant holds for further seeds of every kind', async (t) => {
  const replays = new Map<SeedJob, string>();
  for (const { flag, seeds } of kinds) {
    for (const seed of seeds) {
      const job = flag === undefined ? { seed } : { seed, [flag]: true };
      replays.set(job, `pnpm simulate ${flag === undefined ? '' : `--${flag} `}--seed ${seed} --log`);
    }
  }
  const jobs = [...replays.keys()];
  t.plan(jobs.length);
  // One worker, because other files use the other core, and each worker compiles the broker anew.
  await runSeeds(
    1,
    () => jobs.shift() ?? null,
    (job, { violation }) => t.equal(violation, null, `${violation?.detail ?? 'passed'}; replay: ${replays.get(job)}`),
  );
});
