import { rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

import {
  brokenBuildNames,
  brokenBuilds,
  clientVersions,
  conduct,
  describeTotals,
  hasFakeTime,
  jmsNemeses,
  listCounts,
  missingPackages,
  namedScenarios,
  nemeses,
  processNemeses,
  randomFaults,
  renderPage,
  ResultsFile,
  startActiveMq,
  startLockstep,
  startRabbitMq,
  summarize,
} from '@lockstep/test/chaos';
import type { BrokenBuild, Nemesis, Scenario, System } from '@lockstep/test/chaos';
import { buildReleased, newestRelease, SimRandom } from '@lockstep/test/harness';

import { commandOf, list, Option, positiveNumber, print, wholeNumber } from './shared/command-line.ts';

const program = commandOf(
  'chaos',
  `Starts real brokers with clients for every feature, and injects random faults from a seed. A checker reads the events of all clients, and reports lost, invented, repeated and reordered messages, partial transactions and more. The result is one HTML page. The exit code is 1 if Lockstep has violated a rule.

Faults: ${Object.keys(nemeses).join(', ')}. With --jms also: ${Object.keys(jmsNemeses).join(', ')}. Faults for other brokers: ${Object.keys(processNemeses).join(', ')}.`,
)
  .addOption(
    new Option('--scenario <name>', 'a scenario with fixed faults, instead of random faults')
      .choices(Object.keys(namedScenarios))
      .conflicts(['seconds', 'nemesis', 'setup', 'witness', 'jms', 'peers', 'broken']),
  )
  .option('--seconds <n>', 'duration of the faults in each run, in seconds', positiveNumber, 60)
  .option('--runs <n>', 'number of runs, each with the next seed', positiveNumber, 1)
  .option('--parallel <n>', 'number of runs at the same time', positiveNumber, 1)
  .option('--seed <n>', 'first seed (default: random)', wholeNumber)
  .option('--nemesis <names>', 'only these faults, separated by commas', list)
  .addOption(
    new Option(
      '--setup <name>',
      'secured: host names, TLS, users and permissions; the fault `lookups` needs it (default: secured for odd seeds)',
    ).choices(['plain', 'secured'] as const),
  )
  .option('--old', 'begin with a broker that is a year old; such runs have no fault `upgrade`', false)
  .addOption(new Option('--witness', 'two nodes and a witness, instead of three nodes').default(false).conflicts('old'))
  .option(
    '--jms',
    'add JMS clients, with each version of the Java client in turn; needs `bash .ci/examples jms-driver`; such runs have no fault `upgrade`',
    false,
  )
  .option('--pace <ms>', 'time between two messages of a producer, in milliseconds', positiveNumber, 50)
  .option(
    '--peers',
    'also test RabbitMQ with quorum queues and ActiveMQ with a shared store; installs their Debian packages if they are missing',
    false,
  )
  .addOption(
    new Option('--broken <name>', 'test a build with a known bug; the exit code is 1 if the checker does not detect it')
      .choices(brokenBuildNames)
      .conflicts('peers'),
  )
  .option('--results <file>', 'add a line of JSON for each run, and skip runs that the file already contains')
  .option('--report <file>', 'file for the HTML page', '.lockstep/chaos.html')
  .parse();
const options = program.opts();

const broken: BrokenBuild | null = options.broken === undefined ? null : brokenBuilds[options.broken];
const named = options.scenario === undefined ? null : namedScenarios[options.scenario]!;
const hasJms = options.jms || broken?.needsJms === true;
const faults = hasJms ? { ...nemeses, ...jmsNemeses } : nemeses;
const names = named === null ? (options.nemesis ?? broken?.nemeses ?? Object.keys(faults)) : [];
const unknown = names.find((name) => !(name in faults));
if (unknown !== undefined)
  program.error(
    unknown in jmsNemeses ? `error: the fault ${unknown} needs --jms` : `error: there is no fault ${unknown}`,
  );
if (names.includes('clock') && !hasFakeTime())
  program.error(
    'error: the fault `clock` needs Debian’s `faketime`; install it, or select other faults with --nemesis',
  );
const needsNames = options.nemesis?.includes('lookups') === true;
if (needsNames && options.setup === 'plain') program.error('error: the fault `lookups` needs --setup secured');
for (const name of missingPackages()) print(`one of the clients is missing: install \`${name}\` to include it`);
const mayUpgrade = names.includes('upgrade') && !options.old && !hasJms;
// The first build takes some time.
if (mayUpgrade) await buildReleased(newestRelease);

/** Fails now rather than after the first run. */
function openResults(): ResultsFile {
  try {
    return new ResultsFile(options.results ?? null);
  } catch (error) {
    return program.error(`error: --results cannot be used: ${(error as Error).message}`);
  }
}

interface Job {
  readonly name: string;
  readonly seed: number;
  readonly run: () => Promise<void>;
}

const results = openResults();
const running = new Set<System>();

function jobOf(name: string, seed: number, scenario: Scenario): Job {
  const run = async (): Promise<void> => {
    const system = await scenario.start();
    running.add(system);
    let mustKeep = true;
    try {
      const onFault = (what: string): void => print(`${name}, seed ${seed}: ${what}`);
      const { history, verdict } = await conduct(system, scenario.acts(system), onFault);
      const summary = summarize(name, seed, history.events, verdict);
      results.add(summary);
      const isFine = broken === null ? summary.isClean : summary.broken[broken.breaks]! > 0;
      mustKeep = !isFine;
      if (mustKeep) history.save(system.directories[0]!);
      print(`${name}, seed ${seed}: ${summary.isClean ? 'passed' : 'FAILED'}; ${listCounts(summary.counts)}`);
      if (!summary.isClean) print(`  violations: ${listCounts(summary.broken)}`);
      if (broken !== null) print(`  the checker has ${isFine ? '' : 'NOT '}detected the bug`);
      if (!isFine && (named !== null || name.startsWith('Lockstep'))) process.exitCode = 1;
    } finally {
      running.delete(system);
      await system.stop(mustKeep);
      if (mustKeep) print(`  logs, data and history: ${system.directories.join(', ')}`);
    }
  };
  return { name, seed, run };
}

function randomJob<S extends System>(
  name: string,
  seed: number,
  start: () => Promise<S>,
  from: Readonly<Record<string, Nemesis<S>>>,
): Job {
  const chosen = Object.fromEntries(Object.entries(from).filter(([kind]) => names.includes(kind)));
  const plan = { seconds: options.seconds, paceMs: options.pace, random: new SimRandom(seed), nemeses: chosen };
  // A run could otherwise end before any of its nodes has run the current version.
  const first = 'upgrade' in chosen ? 'upgrade' : undefined;
  return jobOf(name, seed, randomFaults(name, start, { ...plan, first }));
}

function lockstepJob(seed: number): Job {
  const secured = options.setup === undefined ? needsNames || seed % 2 === 1 : options.setup === 'secured';
  // Runs with upgrades begin with a released version, because a broker that has used the current feature level cannot
  // go back to one.
  const upgrades = mayUpgrade && (options.nemesis !== undefined || (!secured && seed % 4 === 0));
  const released = newestRelease;
  const setup = {
    hasFakeClocks: names.includes('clock'),
    edits: broken?.edits ?? [],
    secured,
    isOld: options.old,
    hasWitness: options.witness,
    jms: hasJms ? clientVersions[seed % clientVersions.length] : undefined,
  };
  const start = async (): ReturnType<typeof startLockstep> => startLockstep(upgrades ? { ...setup, released } : setup);
  const isPossible = (kind: string): boolean => (kind !== 'lookups' || secured) && (kind !== 'upgrade' || upgrades);
  const possible = Object.fromEntries(Object.entries(faults).filter(([kind]) => isPossible(kind)));
  const traits = Object.entries({
    secured,
    'a year old': options.old,
    'with a witness': options.witness,
    'with JMS': hasJms,
  });
  const name = ['Lockstep', ...traits.filter(([, applies]) => applies).map(([trait]) => trait)].join(', ');
  return randomJob(name, seed, start, possible);
}

const firstSeed = options.seed ?? Date.now() % 1_000_000;
const jobs = Array.from({ length: options.runs }, (_, i) => firstSeed + i)
  .flatMap((seed) => [
    named === null ? lockstepJob(seed) : jobOf(options.scenario!, seed, named({ seed, paceMs: options.pace })),
    ...(options.peers
      ? [
          randomJob('RabbitMQ, quorum queues', seed, startRabbitMq, processNemeses),
          randomJob('ActiveMQ, shared store', seed, startActiveMq, processNemeses),
        ]
      : []),
  ])
  .filter(({ name, seed }) => !results.has(name, seed));

/** Replaces the page of an earlier command. */
async function writeReport(): Promise<void> {
  const report = resolve(options.report);
  await mkdir(dirname(report), { recursive: true });
  await writeFile(report, renderPage(results.runs));
  print(`report: ${report}`);
}

for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.once(signal, () => {
    const systems = [...running];
    print(`interrupted: the report has only the runs that were complete (${results.runs.length})`);
    const stopped = Promise.allSettled([writeReport(), ...systems.map(async (system) => system.stop(true))]);
    void stopped.then(() => {
      // Removes the files and exits in one turn, so that no client or watcher can notice that its files are gone.
      for (const path of systems.flatMap(({ directories }) => directories))
        rmSync(path, { recursive: true, force: true });
      process.exit(130);
    });
  });

async function work(): Promise<void> {
  for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
    try {
      await job.run();
    } catch (error) {
      // The other runs continue, and this one can be repeated.
      print(`${job.name}, seed ${job.seed}: could not be completed: ${(error as Error).message}`);
      process.exitCode = 1;
    }
  }
}
await Promise.all(Array.from({ length: options.parallel }, work));

if (results.runs.length > 1) for (const line of describeTotals(results.runs)) print(line);
await writeReport();
