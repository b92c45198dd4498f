/** Runs the tests that keep whole brokers within one process, and reports the lines that none of them reaches. */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { Report } from 'c8';

import { commandOf, print } from './shared/command-line.ts';

const root = join(import.meta.dirname, '..');
/** Git ignores this folder. */
const folder = '.tap/coverage';
const counters = join(root, folder, 'counters');

/** Other packages are mostly tested through the bundled program, whose lines are not counted. */
const packages = ['core', 'raft-log', 'federation'];
const allTests = [...packages, 'node'].map((name) => `packages/${name}/`).concat('test/simulation/', 'test/fuzz/');

interface FileSummary {
  readonly lines: { readonly total: number; readonly covered: number };
}

const program = commandOf(
  'coverage',
  `Reports the lines of ${packages.join(', ')} that no short run of their tests, of the simulations and of the fuzzers reaches. It fails only if a test fails.`,
)
  .argument('[paths...]', 'run only the test files with one of these texts in their path')
  .parse();
const [named] = program.processedArgs;

/** Returns whether all tests have passed. */
function runTests(paths: readonly string[]): boolean {
  const { status } = spawnSync(process.execPath, ['scripts/testing/run-suite.ts', 'unit,long,scenarios', ...paths], {
    cwd: root,
    // V8 does not count the blocks of functions from the compile cache.
    env: { ...process.env, SHORT_RUN: '1', NODE_DISABLE_COMPILE_CACHE: '1', NODE_V8_COVERAGE: counters },
    stdio: 'inherit',
  });
  return status === 0;
}

/** Writes the pages, and returns the counts for each source file by its absolute path. */
async function writeReport(): Promise<Readonly<Record<string, FileSummary>>> {
  const options = {
    include: packages.map((name) => `packages/${name}/src/**`),
    exclude: [],
    reporter: ['html', 'json-summary'],
    reportsDirectory: join(root, folder),
    tempDirectory: counters,
    // Reads the counters of one process at a time.
    mergeAsync: true,
  };
  await new Report(options).run();
  return JSON.parse(readFileSync(join(root, folder, 'coverage-summary.json'), 'utf8')) as Record<string, FileSummary>;
}

// c8 matches `include` from the working directory.
process.chdir(root);
rmSync(folder, { recursive: true, force: true });
const hasPassed = runTests(named.length === 0 ? allTests : named);
const files = Object.entries(await writeReport());
rmSync(counters, { recursive: true });
for (const name of packages) {
  const own = files
    .filter(([path]) => path.startsWith(join(root, 'packages', name, 'src')))
    .map(([, { lines }]) => lines);
  const total = own.reduce((sum, lines) => sum + lines.total, 0);
  const covered = own.reduce((sum, lines) => sum + lines.covered, 0);
  print(`coverage of ${name}: no test reaches ${total - covered} of ${total} loaded lines`);
}
print(`coverage of each line: ${folder}/index.html`);
process.exitCode = hasPassed ? 0 : 1;
