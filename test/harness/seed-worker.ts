/** A process that runs seeds for `runSeeds` one after the other, and sends a report about each. */
import { AssertionError } from '@lockstep/kernel';

import { describeAccident } from '../mutants/accidents.ts';
import { mutants } from '../mutants/index.ts';
import type { Mutant } from '../mutants/mutant.ts';
import type { SeedReport } from '../simulation/index.ts';
import { reportOf, workerFailed } from './seed-pool.ts';
import type { SeedJob } from './seed-pool.ts';

/** A failed assertion of the product counts as a detected bug too. Any other error is a failure of the trial itself. */
function violationOfAssertion(error: unknown): SeedReport['violation'] {
  if (!(error instanceof AssertionError)) throw error;
  return { invariant: error.message, detail: error.stack ?? '' };
}

async function run(job: SeedJob, mutant?: Mutant): Promise<SeedReport> {
  const { seed, nodes, steady, standby, federation, laws, neighbours } = job;
  const { trial, network, mutation: mutationOf, isSteady = steady === true } = mutant ?? {};
  if (trial !== undefined) return reportOf(seed, await trial.run(seed).catch(violationOfAssertion));
  if (laws === true) return (await import('../simulation/laws/run-law-seed.ts')).runLawSeed({ seed });
  if (neighbours === true) return (await import('../simulation/neighbours/run-pair.ts')).runPair({ seed });
  // Loading whole brokers takes longer than most trials.
  const { runNetwork, runSeed, runStandbySeed, runSteadySeed } = await import('../simulation/index.ts');
  if (standby === true) return runStandbySeed({ seed });
  if (network !== undefined || federation === true) return runNetwork({ seed, choices: network ?? {} });
  const mutation = mutationOf?.();
  return (isSteady ? runSteadySeed : runSeed)({
    seed,
    ...(mutation === undefined ? {} : { mutation }),
    ...(nodes === undefined ? {} : { nodes }),
  });
}

async function work(job: SeedJob): Promise<void> {
  const mutant = mutants.find(({ name }) => name === job.mutant);
  const report = await run(job, mutant);
  const detail = mutant === undefined || report.violation === null ? null : describeAccident(mutant, report.violation);
  process.send?.(detail === null ? report : { ...report, violation: { invariant: workerFailed, detail } });
}

process.on('message', (job: SeedJob) => void work(job));
