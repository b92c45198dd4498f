import { execFileSync, spawnSync } from 'node:child_process';

import { buildCommit } from '@lockstep/test/harness';

import { formatTable } from '../harness/table.ts';
import { countInstructions } from '../instructions/count.ts';
import { loads } from '../instructions/loads.ts';
import { measurement } from '../measurements.ts';
import { print } from '../shared/command-line.ts';

const growthPercentMax = 25;

const command = measurement(
  'instructions',
  `One node of each runs under valgrind, so the load of the machine does not matter. Start, warm-up and the kernel do not count. The exit code is 1 if a message costs over ${growthPercentMax} % more than in the base.`,
).option('--base <revision>', 'the base is the last commit that HEAD shares with this revision', 'main');
const { base } = command.parse().opts();

function findBase(): string {
  try {
    return execFileSync('git', ['merge-base', '--end-of-options', base, 'HEAD'], { encoding: 'utf8' }).trim();
  } catch {
    return command.error(`HEAD shares no commit with ${base}: fetch its history, or name another one with --base`);
  }
}

if (spawnSync('valgrind', ['--version']).status !== 0)
  command.error('valgrind is not installed: on Debian, run `apt-get install valgrind`');
const commit = findBase();
const baseName = commit.slice(0, 8);
print(`building ${baseName}, and counting the instructions for a message; this takes a few minutes\n`);
const baseBuild = await buildCommit(commit);
const [before, after] = await Promise.all([countInstructions(baseBuild), countInstructions()]);

const rows: (readonly string[])[] = [];
const slower: string[] = [];
for (const [at, { name }] of loads.entries()) {
  const percent = (after[at]! / before[at]! - 1) * 100;
  const figures = [before[at]!, after[at]!].map((count) => Math.round(count).toLocaleString('en'));
  rows.push([name, ...figures, `${percent < 0 ? '' : '+'}${percent.toFixed(1)} %`]);
  if (percent > growthPercentMax) slower.push(name);
}
print(formatTable(['load', baseName, 'working tree', 'change'], rows));
if (slower.length > 0) {
  print(`\nover ${growthPercentMax} % more instructions than in ${baseName}: ${slower.join('; ')}`);
  process.exitCode = 1;
}
print(`\n${loads.length - slower.length} passed, ${slower.length} failed`);
