import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { releasedCommits, releasesFolder } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';

export const root: string = join(import.meta.dirname, '../..');

const npmPackage = 'npm@12';
/** The command for npm, whichever npm the machine has. */
export const npm: readonly string[] = ['npx', '--yes', npmPackage];

/** Variables of the script that runs the tests, which would change what package managers do. */
const ofThisRun =
  /^(?:npm_(?:lifecycle|package|command|execpath|node_execpath|config_user_agent)|INIT_CWD|LOCKSTEP_|TAP)/;

/** Returns the environment of a new terminal in which `node` is the program that runs this test. */
export function freshEnvironment(): Record<string, string> {
  const inherited = Object.entries(process.env).filter(([name]) => !ofThisRun.test(name));
  return {
    ...Object.fromEntries(inherited),
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
    CI: 'true',
    NO_COLOR: '1',
    // npm would wait for answers of the registry that no test needs.
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
}

export interface CommandOptions {
  readonly cwd: string;
}

/** Returns the standard output of a command. Rejects with all its output when it fails. */
export async function runCommand(command: readonly string[], { cwd }: CommandOptions): Promise<string> {
  // tap adds its own loader to NODE_OPTIONS when a test starts a program.
  const args = ['-u', 'NODE_OPTIONS', ...command];
  try {
    const { stdout } = await promisify(execFile)('env', args, { cwd, env: freshEnvironment(), maxBuffer: 2 ** 26 });
    return stdout;
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
    throw new Error(`${command.join(' ')} failed:\n${stdout}${stderr}`, { cause: error });
  }
}

/** Returns the path of the program that `npm` runs, for a test that needs it in its `PATH`. */
export async function findNpm(cwd: string): Promise<string> {
  return (await runCommand(['npx', '--yes', `--package=${npmPackage}`, '--call', 'command -v npm'], { cwd })).trim();
}

/** Packs the package of a clone into the directory, and returns the path of the tarball. */
export async function packPackage(directory: string, clone: string = root): Promise<string> {
  await runCommand(['npx', '--yes', 'pnpm@12', 'pack', '--pack-destination', directory], { cwd: clone });
  const { version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8')) as { readonly version: string };
  return join(directory, `lockstep-${version}.tgz`);
}

/** Returns the tarball that the suite's runner has packed. A test file that runs alone packs one into the directory. */
export async function testedTarball(directory: string): Promise<string> {
  return process.env['TEST_TARBALL'] ?? packPackage(directory);
}

/** Returns the tarball of a released version. It is packed from the repository's history, unless an earlier run has done so. */
export async function packReleased(version: ReleasedVersion): Promise<string> {
  const commit = releasedCommits[version];
  const tarball = join(releasesFolder, `${commit}.tgz`);
  if (existsSync(tarball)) return tarball;
  mkdirSync(releasesFolder, { recursive: true });
  const clone = mkdtempSync(join(releasesFolder, 'packed-'));
  try {
    await runCommand(['git', 'archive', `--output=${clone}/source.tar`, commit], { cwd: root });
    await runCommand(['tar', '-xf', 'source.tar'], { cwd: clone });
    await runCommand(['npx', '--yes', 'pnpm@12', 'install', '--frozen-lockfile', '--prefer-offline'], { cwd: clone });
    renameSync(await packPackage(clone, clone), tarball);
  } finally {
    rmSync(clone, { recursive: true, force: true });
  }
  return tarball;
}
