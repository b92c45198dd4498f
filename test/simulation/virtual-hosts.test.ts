import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { runSeed } from './run-seed.ts';

const seeds = isShortRun ? 2 : Number(process.env['SIMULATION_SEEDS'] ?? 150) / 2;

t.test('two virtual hosts with the same names stay apart through all faults', async (t) => {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation, seen } = await runSeed({ seed, features: ['virtual hosts'] });
    t.equal(violation, null, `seed ${seed}`);
    t.equal(seen['virtual hosts'], 2, `seed ${seed} uses both hosts`);
  }
});
