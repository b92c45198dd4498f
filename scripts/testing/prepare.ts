import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { RunOptions } from './run-files.ts';
import { isIn } from './test-files.ts';
import type { Choice } from './test-files.ts';

/** Returns the standard output of a command, and rejects if it fails. */
async function outputOf(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  const [output] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (child.exitCode !== 0) throw new Error(`${[program, ...args].join(' ')} failed:\n${output}`);
  return output.trim();
}

async function buildReleases(): Promise<void> {
  const { buildReleased, testedReleases } = await import('@lockstep/test/harness');
  await Promise.all(testedReleases.map(buildReleased));
}

/**
 * Builds what the test files need, each thing once. A test file must not do that itself, because it would
 * replace what other files are using.
 */
export async function prepare(root: string, choices: readonly Choice[]): Promise<RunOptions> {
  const needs = new Set(choices.flatMap(({ suite }) => suite.needs ?? []));
  const tarball = join(root, 'build/tested.tgz');
  const startsProgram = ({ suite, files }: Choice): boolean => files.some((file) => isIn(file, suite.startsProgram));
  const buildOwn = async (): Promise<void> => {
    // Packing builds the console, too.
    if (needs.has('tarball')) await outputOf(root, 'npx', '--yes', 'pnpm@12', 'pack', '--out', tarball);
    else if (needs.has('console'))
      await outputOf(root, 'npx', '--yes', 'pnpm@12', '--filter', '@lockstep/console', 'build');
    if (choices.some(startsProgram)) await outputOf(root, process.execPath, 'scripts/package/bundle-program.js');
  };
  await Promise.all([buildOwn(), needs.has('releases') ? buildReleases() : null]);
  return { root, env: needs.has('tarball') ? { TEST_TARBALL: tarball } : {} };
}
