import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { createWriteStream, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { commandOf, print, wholeNumber } from '../shared/command-line.ts';
import { cpuSecondsOfChildren } from '../shared/cpu-time.ts';
import { cleanStale } from './clean-stale.ts';
import { choose } from './choose.ts';
import type { Choice } from './choose.ts';
import { runFiles } from './run-files.ts';
import { seededSuite, suites } from './suites.ts';
import { TapReport } from './tap-report.ts';
import type { Counts } from './tap-report.ts';
import { filesOf, groupsOf, hasProperties, sourceOf } from './test-files.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '../../..');
/** How many files are named at the end of a run. */
const slowestCount = 5;

const program = commandOf(
  'test',
  'Runs tests. The last line counts them; the exit code is 1 if one failed or was skipped, or if none ran.',
)
  .usage('[SUITE] [PART-OF-PATH...] [options]')
  .argument('[names...]')
  .option('--seeds <n>', 'run the property tests with this many new random seeds', wholeNumber)
  .addHelpText(
    'after',
    `
Suites: ${suites.map(({ name }) => name).join(', ')}

pnpm test                     ${suites[0].name}: all tests that need nothing but Node.js
pnpm test cluster             one suite
pnpm test cluster/members     test files with this in their path, of any suite
pnpm test simulation storage  test files of one suite`,
  )
  .parse();
const [names] = program.processedArgs;
const { seeds } = program.opts();

async function run({ suite, files }: Choice): Promise<Counts> {
  if (suite.needsConsole === true) {
    const build = ['--yes', 'pnpm@12', '--filter', '@lockstep/console', 'build'];
    execFileSync('npx', build, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });
  }
  const env = { ...suite.env };
  if (suite.needsTarball === true) {
    env['TEST_TARBALL'] = join(root, 'build/tested.tgz');
    const pack = ['--yes', 'pnpm@12', 'pack', '--out', env['TEST_TARBALL']];
    execFileSync('npx', pack, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });
  }
  if (suite.startsProgram?.some((folder) => files.some((file) => file.startsWith(folder)))) {
    execFileSync(process.execPath, ['scripts/package/bundle-program.js'], { cwd: root, stdio: 'inherit' });
  }
  const [started, cpuBefore] = [performance.now(), await cpuSecondsOfChildren()];
  const report = new TapReport(print);
  mkdirSync(join(root, '.tap'), { recursive: true });
  const raw = createWriteStream(join(root, `.tap/${suite.name}.tap`));
  await runFiles(groupsOf(suite, files), { root, ...suite, env }, (line) => {
    raw.write(`${line}\n`);
    report.line(line);
  });
  raw.end();
  const seconds = Math.round((performance.now() - started) / 1000);
  const cpu = ((await cpuSecondsOfChildren()) ?? 0) - (cpuBefore ?? 0);
  print(
    `# ${suite.name}: ${files.length} files on Node ${process.version}, ${seconds} s, ${Math.round(cpu)} s of CPU time`,
  );
  for (const slow of report.slowest(slowestCount)) print(`# ${slow.seconds.toFixed(1)} s ${slow.file}`);
  const seed = suite.env['PROPERTY_SEED'];
  for (const source of report.filesFailed) {
    const file = files.find((one) => sourceOf(one) === source);
    const repeat = seed === undefined || file === undefined ? '' : `; to repeat it: PROPERTY_SEED=${seed} node ${file}`;
    print(`# failed: ${source}${repeat}`);
  }
  return report.counts();
}

/** The files with property tests, once for each seed. */
function chooseSeeds(count: number): readonly Choice[] {
  return Array.from({ length: count }, () => {
    const suite = seededSuite(randomInt(2 ** 31));
    return { suite, files: filesOf(root, suite, names).filter((file) => hasProperties(root, file)) };
  });
}

const stale = cleanStale(root);
if (stale.length > 0) print(`# removed ${stale.length} compiled files that have no source any more`);
const chosen = seeds === undefined ? choose(root, names) : chooseSeeds(seeds);
const choices = typeof chosen === 'string' ? program.error(`error: ${chosen}`) : chosen;
const total = { passed: 0, failed: 0 };
for (const choice of choices) {
  const { passed, failed } = await run(choice);
  total.passed += passed;
  total.failed += failed;
}
print(`${total.passed} passed, ${total.failed} failed`);
process.exitCode = total.failed === 0 && total.passed > 0 ? 0 : 1;
