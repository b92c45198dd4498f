import { readFileSync, writeFileSync } from 'node:fs';

import { runSeeds, workerFailed } from '@lockstep/test/harness';
import type { SeedJob } from '@lockstep/test/harness';
import { firstSeeds } from '@lockstep/test/simulation';
import type { Mutant } from '@lockstep/test/simulation';

import { print } from '../shared/command-line.ts';
import { withPinnedSeed } from './pinned-seeds.ts';

const seedsFile = new URL('../../test/mutants/first-seeds.ts', import.meta.url);

export interface HuntOptions {
  /** The highest seed that is tried for a mutant. */
  readonly seedsMax: number;
  readonly jobs: number;
  /** Writes each seed that is found into `first-seeds.ts`. */
  readonly pins: boolean;
}

/** The seeds to try for a mutant. Its pinned seed comes first, because that one often still detects it. */
function* seedsFor(mutant: string, seedsMax: number): Generator<SeedJob, undefined> {
  const pinned = firstSeeds[mutant] ?? 1;
  yield { seed: pinned, mutant };
  for (let seed = 1; seed <= seedsMax; seed++) if (seed !== pinned) yield { seed, mutant };
}

/** Searches a seed that detects each mutant. A worker takes one mutant at a time. Returns how many were not detected. */
export async function hunt(mutants: readonly Mutant[], { seedsMax, jobs, pins }: HuntOptions): Promise<number> {
  const waiting = [...mutants];
  const searches = new Map<number, { readonly mutant: Mutant; readonly seeds: Generator<SeedJob, undefined> }>();
  let escaped = 0;
  const next = (worker: number): SeedJob | null => {
    const search = searches.get(worker);
    const job = search?.seeds.next().value;
    if (job !== undefined) return job;
    if (search !== undefined) {
      escaped++;
      print(`${search.mutant.name}: NOT CAUGHT in ${seedsMax} seeds`);
      searches.delete(worker);
    }
    const mutant = waiting.shift();
    if (mutant === undefined) return null;
    searches.set(worker, { mutant, seeds: seedsFor(mutant.name, seedsMax) });
    return next(worker);
  };
  await runSeeds(jobs, next, (_job, { seed, violation }, worker) => {
    if (violation === null) return;
    const { name, trial, network } = searches.get(worker)!.mutant;
    searches.delete(worker);
    if (violation.invariant === workerFailed) {
      escaped++;
      return print(`${name}: NOT CAUGHT, because the run with seed ${seed} failed: ${violation.detail}`);
    }
    const where = trial?.of ?? (network === undefined ? 'a broker' : 'a network');
    print(`${name}: detected with seed ${seed} of ${where} by: ${violation.invariant}`);
    if (pins) writeFileSync(seedsFile, withPinnedSeed(readFileSync(seedsFile, 'utf8'), name, seed));
  });
  return escaped;
}
