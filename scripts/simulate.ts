import { availableParallelism } from 'node:os';

import { runSeeds } from '@lockstep/test/harness';
import { mutants, runNetwork, runSeed, runStandbySeed, runSteadySeed } from '@lockstep/test/simulation';

import { addProgram, commandOf, wholeNumber } from './shared/command-line.ts';
import { campaign } from './simulate/campaign.ts';
import { hunt } from './simulate/hunt.ts';
import { describe, logOf } from './simulate/print.ts';

const program = commandOf(
  'simulate',
  'Runs simulated clusters with faults, each from a seed. A seed that fails prints the command that repeats its run identically.',
)
  .option('--seed <n>', 'run this seed only', wholeNumber)
  .option('--seeds <n>', 'number of seeds (default: 100; with --mutants at most 2000 for each)', wholeNumber)
  .option('--from <n>', 'first seed', wholeNumber, 1)
  .option('--jobs <n>', 'processes that run at the same time', wholeNumber, availableParallelism())
  .option('--federation', 'networks of logical brokers instead of clusters of nodes', false)
  .option('--steady', 'constant load and machines without any variation instead of faults', false)
  .option('--standby', 'clusters with a standby site, takeovers and returns', false)
  .option('--laws', 'all features combined at random, with users and settings, against the laws', false)
  .option('--neighbours', 'small teams, each calm and with one fault, whose neighbours must keep their pace', false)
  .option('--with-links', 'with --neighbours: only the seeds whose team has linked brokers', false)
  .option('--without-links', 'with --neighbours: only the seeds whose team has one broker', false)
  .option('--log', 'with --seed: print the logs of all nodes', false)
  .option('--mutant <name>', 'with --seed: insert this bug into the code')
  .option('--mutants [part]', 'insert one bug after the other, and print the seed that detects each')
  .option('--pin', 'with --mutants: write these seeds into test/mutants/first-seeds.ts', false)
  .action(async (options) => {
    process.exitCode = (await run(options)) > 0 ? 1 : 0;
  });
addProgram(
  program,
  'fuzz',
  'random input for everything that reads bytes from outside',
  new URL('fuzz/run.ts', import.meta.url),
);

type Options = ReturnType<typeof program.opts>;

/** Runs the seed in a process of its own, where code can be edited as it is loaded. */
async function runMutated(seed: number, mutant: string): Promise<number> {
  let failed = 0;
  let left = 1;
  await runSeeds(
    1,
    () => (left-- > 0 ? { seed, mutant } : null),
    (_job, report) => {
      describe(report);
      if (report.violation !== null) failed++;
    },
  );
  return failed;
}

async function runOne(seed: number, options: Options): Promise<number> {
  const mutant = mutants.find(({ name }) => name === options.mutant);
  if (options.mutant !== undefined && mutant === undefined) {
    program.error(
      `error: there is no mutant ${options.mutant}; the mutants are ${mutants.map(({ name }) => name).join(', ')}`,
    );
  }
  if (mutant?.trial !== undefined || mutant?.edits !== undefined) return runMutated(seed, mutant.name);
  const mutation = mutant?.mutation?.();
  const mutated = mutation === undefined ? {} : { mutation };
  const runCluster = options.steady || mutant?.isSteady === true ? runSteadySeed : runSeed;
  const runWithFaults = options.federation ? runNetwork : options.standby ? runStandbySeed : runCluster;
  const simulation = options.neighbours ? (await import('@lockstep/test/neighbours')).runPair : runWithFaults;
  const report = await simulation({ seed, ...mutated, ...(options.log ? { log: logOf } : {}) });
  describe(report);
  return report.violation === null ? 0 : 1;
}

async function chooseSeeds({ neighbours, withLinks, withoutLinks }: Options): Promise<(seed: number) => boolean> {
  if (!neighbours || withLinks === withoutLinks) return () => true;
  const { hasLinks } = await import('@lockstep/test/neighbours');
  return (seed) => hasLinks(seed) === withLinks;
}

/** Returns how many seeds failed, or how many mutants no seed found. */
async function run(options: Options): Promise<number> {
  const { seed, seeds, from, jobs, federation, steady, standby, neighbours } = options;
  if (options.mutants !== undefined) {
    const part = options.mutants === true ? '' : options.mutants;
    const hunted = mutants.filter(({ name, network }) => name.includes(part) && (!federation || network !== undefined));
    return hunt(hunted, { seedsMax: seeds ?? 2000, jobs, pins: options.pin });
  }
  if (options.laws) {
    // Only these runs need the admin server, which takes time to load.
    const { tryLaws, tryLawsOnce } = await import('./simulate/laws.ts');
    return seed === undefined ? tryLaws(from, seeds ?? 100, jobs) : tryLawsOnce(seed, options.log);
  }
  return seed === undefined
    ? campaign(from, seeds ?? 100, jobs, { steady, standby, federation, neighbours }, await chooseSeeds(options))
    : runOne(seed, options);
}

await program.parseAsync();
