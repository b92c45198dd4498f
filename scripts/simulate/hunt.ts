import { runSeeds, workerFailed } from '@lockstep/test/harness';
import type { SeedJob } from '@lockstep/test/harness';
import type { Mutant } from '@lockstep/test/simulation';

import { print } from '../shared/command-line.ts';

/** Each worker hunts one mutant at a time, seed by seed, until it is caught or `seedsMax` runs were clean. Returns how many escaped. */
export async function hunt(seedsMax: number, jobs: number, mutants: readonly Mutant[]): Promise<number> {
  const waiting = mutants.map(({ name }) => name);
  const hunted = new Map<number, SeedJob & { mutant: string }>();
  let escaped = 0;
  const next = (worker: number): SeedJob | null => {
    const before = hunted.get(worker);
    if (before !== undefined && before.seed < seedsMax) {
      const job = { ...before, seed: before.seed + 1 };
      hunted.set(worker, job);
      return job;
    }
    if (before !== undefined) {
      escaped++;
      print(`${before.mutant}: NOT CAUGHT in ${seedsMax} seeds`);
      hunted.delete(worker);
    }
    const mutant = waiting.shift();
    if (mutant === undefined) return null;
    const job = { seed: 1, mutant };
    hunted.set(worker, job);
    return job;
  };
  await runSeeds(jobs, next, ({ mutant }, { seed, violation }, worker) => {
    if (violation === null) return;
    hunted.delete(worker);
    if (violation.invariant === workerFailed) {
      escaped++;
      return print(`${mutant}: NOT CAUGHT, because the run with seed ${seed} failed: ${violation.detail}`);
    }
    const { trial, network } = mutants.find(({ name }) => name === mutant)!;
    const where = trial?.of ?? (network === undefined ? 'a broker' : 'a network');
    print(`${mutant}: detected with seed ${seed} of ${where} by: ${violation.invariant}`);
  });
  return escaped;
}
