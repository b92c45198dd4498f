import t from 'tap';

import { runSeeds, workerFailed } from '../harness/seed-pool.ts';
import { firstSeeds } from './first-seeds.ts';
import type { Mutant } from './mutant.ts';

/** Adds a test for each bug: its seed in `firstSeeds` detects it. */
export function testDetection(mutants: readonly Mutant[]): void {
  for (const { name } of mutants) {
    t.test(`the checks detect this bug: ${name}`, async (t) => {
      const seed = firstSeeds[name] ?? 1;
      const jobs = [{ seed, mutant: name }];
      t.plan(2);
      await runSeeds(
        1,
        () => jobs.pop() ?? null,
        (_job, { violation }) => {
          t.not(violation?.invariant, workerFailed, violation?.detail ?? name);
          t.not(violation, null, `seed ${seed} detects it; \`pnpm simulate --mutants --pin\` finds another seed`);
        },
      );
    });
  }
}
