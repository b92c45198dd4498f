/** A process that runs seeds for `runSeeds` one after the other, and sends a report about each. */
import { AssertionError } from '@lockstep/kernel';

import { mutants } from '../mutants/index.ts';
import type { SeedReport } from '../simulation/index.ts';
import { reportOf } from './seed-pool.ts';
import type { SeedJob } from './seed-pool.ts';

/** An assertion of the product detects a bug too. Any other error is one of the trial. */
function violationOfAssertion(error: unknown): SeedReport['violation'] {
  if (!(error instanceof AssertionError)) throw error;
  return { invariant: error.message, detail: error.stack ?? '' };
}

async function work({ seed, mutant, nodes, steady, standby, federation, laws }: SeedJob): Promise<void> {
  const {
    trial,
    network,
    mutation: mutationOf,
    isSteady = steady === true,
  } = mutants.find(({ name }) => name === mutant) ?? {};
  if (trial !== undefined) {
    process.send?.(reportOf(seed, await trial.run(seed).catch(violationOfAssertion)));
    return;
  }
  if (laws === true) {
    const { runLawSeed } = await import('../simulation/laws/run-law-seed.ts');
    process.send?.(await runLawSeed({ seed }));
    return;
  }
  // Loading whole brokers takes longer than most trials.
  const { runNetwork, runSeed, runStandbySeed, runSteadySeed } = await import('../simulation/index.ts');
  if (standby === true) {
    process.send?.(await runStandbySeed({ seed }));
    return;
  }
  if (network !== undefined || federation === true) {
    process.send?.(await runNetwork({ seed, choices: network ?? {} }));
    return;
  }
  const mutation = mutationOf?.();
  const report = await (isSteady ? runSteadySeed : runSeed)({
    seed,
    ...(mutation === undefined ? {} : { mutation }),
    ...(nodes === undefined ? {} : { nodes }),
  });
  process.send?.(report);
}

process.on('message', (job: SeedJob) => void work(job));
