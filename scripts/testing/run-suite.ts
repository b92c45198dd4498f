import { randomInt } from 'node:crypto';
import { createWriteStream, mkdirSync } from 'node:fs';
import type { WriteStream } from 'node:fs';
import { join } from 'node:path';

import { commandOf, print, wholeNumber } from '../shared/command-line.ts';
import { choose } from './choose.ts';
import { prepare } from './prepare.ts';
import { ProcessRunner } from './run-files.ts';
import type { GroupResult } from './run-files.ts';
import { mayStart, runSideBySide } from './schedule.ts';
import { seededSuite, suites } from './suites.ts';
import { TapReport } from './tap-report.ts';
import type { Counts } from './tap-report.ts';
import { filesOf, groupsOf, hasProperties, nameOf } from './test-files.ts';
import type { Choice } from './test-files.ts';

const root = join(import.meta.dirname, '../..');
/** How many files for each suite are named at the end of a run: by their duration, and by their CPU time. */
const slowestCount = 5;

const program = commandOf(
  'test',
  'Runs tests. The last line counts them; the exit code is 1 if one failed or was skipped, or if none ran.',
)
  .usage('[SUITE,...] [PART-OF-PATH...] [options]')
  .argument('[names...]')
  .option('--seeds <n>', 'run the property tests with this many new random seeds', wholeNumber)
  .addHelpText(
    'after',
    `
Suites: ${suites.map(({ name }) => name).join(', ')}

pnpm test                     ${suites[0].name}: the quick tests of all packages, and short simulations
pnpm test cluster             one suite
pnpm test clients,browser     several suites, side by side
pnpm test cluster/members     test files with this in their path, of any suite
pnpm test simulation storage  test files of one suite`,
  )
  .parse();
const [names] = program.processedArgs;
const { seeds } = program.opts();

/** Collects the results of one suite, and writes its TAP stream to `.tap/NAME.tap`. */
class SuiteResults {
  readonly #choice: Choice;
  readonly #report = new TapReport(print);
  readonly #raw: WriteStream;
  #startedMs = Infinity;
  #endedMs = 0;
  #cpuSeconds = 0;

  constructor(choice: Choice) {
    this.#choice = choice;
    mkdirSync(join(root, '.tap'), { recursive: true });
    this.#raw = createWriteStream(join(root, `.tap/${choice.suite.name}.tap`));
  }

  add({ lines, ms, cpuSeconds }: GroupResult): void {
    this.#endedMs = performance.now();
    this.#startedMs = Math.min(this.#startedMs, this.#endedMs - ms);
    this.#cpuSeconds += cpuSeconds;
    for (const line of lines) {
      this.#raw.write(`${line}\n`);
      this.#report.line(line);
    }
  }

  /** Prints the times and the failed files. */
  finish(): Counts {
    this.#raw.end();
    const { suite, files } = this.#choice;
    const counts = this.#report.counts();
    const seconds = Math.max(0, Math.round((this.#endedMs - this.#startedMs) / 1000));
    const times = `${seconds} s, ${Math.round(this.#cpuSeconds)} s of CPU time`;
    const results = `${counts.passed} passed, ${counts.failed} failed`;
    print(`# ${suite.name}: ${files.length} files, ${times}, ${results}`);
    for (const slow of this.#report.slowest(slowestCount)) print(`# ${slow.seconds.toFixed(1)} s ${slow.file}`);
    const seed = suite.env['PROPERTY_SEED'];
    for (const file of this.#report.filesFailed) {
      const repeat = seed === undefined ? '' : `; to repeat it: PROPERTY_SEED=${seed} node ${file}`;
      print(`# failed: ${file}${repeat}`);
    }
    return counts;
  }
}

/** Runs the files of all suites side by side, so that those of one suite use the cores while those of another wait. */
async function run(choices: readonly Choice[]): Promise<readonly Counts[]> {
  const runner = await ProcessRunner.open(await prepare(root, choices));
  const results = new Map(choices.map((choice) => [choice.suite, new SuiteResults(choice)]));
  const costs: (GroupResult & { readonly name: string })[] = [];
  await runSideBySide(groupsOf(choices), mayStart, async (group) => {
    const result = await runner.runGroup(group);
    results.get(group.suite)!.add(result);
    costs.push({ ...result, lines: [], name: nameOf(group) });
  });
  runner.close();
  const counts = [...results.values()].map((one) => one.finish());
  costs.sort((a, b) => b.cpuSeconds - a.cpuSeconds);
  for (const { name, cpuSeconds, ms } of costs.slice(0, slowestCount * choices.length))
    print(`# ${Math.round(cpuSeconds)} s of CPU time in ${Math.round(ms / 1000)} s, ${name}`);
  return counts;
}

/** The files with property tests, once for each seed. */
function chooseSeeds(count: number): readonly Choice[] {
  return Array.from({ length: count }, () => {
    const suite = seededSuite(randomInt(2 ** 31));
    return { suite, files: filesOf(root, suite, names).filter((file) => hasProperties(root, file)) };
  });
}

const chosen = seeds === undefined ? choose(root, names, process.env['SHORT_RUN'] === '1') : chooseSeeds(seeds);
const choices = typeof chosen === 'string' ? program.error(`error: ${chosen}`) : chosen;
const total = { passed: 0, failed: 0 };
// All seeds have the same files, so they take turns.
for (const together of seeds === undefined ? [choices] : choices.map((choice) => [choice])) {
  for (const { passed, failed } of await run(together)) {
    total.passed += passed;
    total.failed += failed;
  }
}
print(`${total.passed} passed, ${total.failed} failed`);
process.exitCode = total.failed === 0 && total.passed > 0 ? 0 : 1;
