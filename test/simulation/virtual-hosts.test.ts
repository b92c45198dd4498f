import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { runSeed } from './run-seed.ts';

const seeds = isShortRun ? 2 : Number(process.env['SIMULATION_SEEDS'] ?? 150) / 2;

t.test('two virtual hosts with the same names stay apart through all faults', async (t) => {
  let withHosts = 0;
  // A run with an older program may not reach the feature level in time, and does not count.
  for (let seed = 1; withHosts < seeds; seed++) {
    const { violation, seen } = await runSeed({ seed, features: ['virtual hosts'] });
    t.equal(violation, null, `seed ${seed}`);
    if (violation !== null || seen['virtual hosts'] === 2) withHosts++;
  }
});
