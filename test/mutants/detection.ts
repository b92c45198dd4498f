import t from 'tap';
import type { Test } from 'tap';

import { runSeeds, workerFailed } from '../harness/seed-pool.ts';
import { firstSeeds } from './first-seeds.ts';
import type { Mutant } from './mutant.ts';

/** The search for another seed ends here. */
const seedsMax = 1000;

/** Runs the mutant from one seed after the other, and returns a description of the first violation; null if there is none. */
async function search(
  t: Test,
  { name, trial, network }: Mutant,
  seeds: Iterable<number>,
  workers: number,
): Promise<string | null> {
  let detected: string | null = null;
  const left = seeds[Symbol.iterator]();
  await runSeeds(
    workers,
    () => {
      const next = detected === null ? left.next() : null;
      return next === null || next.done === true ? null : { seed: next.value, mutant: name };
    },
    (_job, { seed, violation }) => {
      t.not(violation?.invariant, workerFailed, violation?.detail ?? name);
      if (violation !== null)
        detected = `seed ${seed} of ${trial?.of ?? (network === undefined ? 'a broker' : 'a network')}: ${violation.invariant}`;
    },
  );
  return detected;
}

function* allSeeds(): Generator<number, undefined> {
  for (let seed = 1; seed <= seedsMax; seed++) yield seed;
}

/**
 * Adds a test for each bug: its seed in `firstSeeds` detects it. If the seed does not, the test fails, and names
 * another one that does.
 */
export function testDetection(mutants: readonly Mutant[]): void {
  for (const mutant of mutants) {
    const { name } = mutant;
    t.test(`the checks detect this bug: ${name}`, async (t) => {
      const pinned = firstSeeds[name] ?? 1;
      const detected = await search(t, mutant, [pinned], 1);
      if (detected !== null) return void t.pass(detected);
      const other = await search(t, mutant, allSeeds(), 2);
      const remedy = other === null ? `nor do the first ${seedsMax}` : `put this into first-seeds.ts: ${other}`;
      t.fail(`seed ${pinned} does not detect it; ${remedy}`);
    });
  }
}
