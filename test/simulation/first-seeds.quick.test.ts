/** The simulations in `pnpm test`. The suites `scenarios` and `simulation` have further seeds. */
import t from 'tap';

import { runSeeds } from '../harness/seed-pool.ts';
import type { SeedJob } from '../harness/seed-pool.ts';

const kinds = new Map<SeedJob, string>([
  [{ seed: 1 }, ''],
  [{ seed: 1, federation: true }, '--federation '],
  [{ seed: 1, standby: true }, '--standby '],
]);

t.test('every invariant holds in a cluster, a network of brokers and a standby site', async (t) => {
  const jobs = [...kinds.keys()];
  t.plan(jobs.length);
  await runSeeds(
    1,
    () => jobs.shift() ?? null,
    (job, { violation }) =>
      t.equal(
        violation,
        null,
        `${violation?.detail ?? 'passed'}; replay: pnpm simulate ${kinds.get(job)}--seed 1 --log`,
      ),
  );
});
