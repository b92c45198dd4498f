import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { releasedCommits } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';

export const root: string = join(import.meta.dirname, '../../..');

/** This npm runs on all supported versions of Node.js. */
const npmPackage = 'npm@11';
/** The command for npm, whichever npm the machine has. */
export const npm: readonly string[] = ['npx', '--yes', npmPackage];

/** Variables of the script that runs the tests, which would change what package managers do. */
const ofThisRun =
  /^(?:npm_(?:lifecycle|package|command|execpath|node_execpath|config_user_agent)|INIT_CWD|LOCKSTEP_|TAP)/;

/** Returns the environment of a new terminal in which `node` is the program at that path. */
export function freshEnvironment(node: string = process.execPath): Record<string, string> {
  const inherited = Object.entries(process.env).filter(([name]) => !ofThisRun.test(name));
  return {
    ...Object.fromEntries(inherited),
    PATH: `${dirname(node)}:${process.env['PATH']}`,
    CI: 'true',
    NO_COLOR: '1',
    // npm would wait for answers of the registry that no test needs.
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
}

export interface CommandOptions {
  readonly cwd: string;
  /** Path of the Node.js that runs it. */
  readonly node?: string;
}

/** Returns the standard output of a command. Rejects with all its output when it fails. */
export async function runCommand(command: readonly string[], { cwd, node }: CommandOptions): Promise<string> {
  // tap adds its own loader to NODE_OPTIONS when a test starts a program.
  const args = ['-u', 'NODE_OPTIONS', ...command];
  try {
    const { stdout } = await promisify(execFile)('env', args, { cwd, env: freshEnvironment(node), maxBuffer: 2 ** 26 });
    return stdout;
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
    throw new Error(`${command.join(' ')} failed:\n${stdout}${stderr}`, { cause: error });
  }
}

/** Returns the path of a Node.js with that major version. */
export function findNode(major: string): string {
  if (process.versions.node.startsWith(`${major}.`)) return process.execPath;
  const command = ['-u', 'NODE_OPTIONS', 'npx', '--yes', `node@${major}`, '-p', 'process.execPath'];
  return execFileSync('env', command, { encoding: 'utf8', env: freshEnvironment() }).trim();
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
  const tarball = join(root, 'node_modules/.cache/lockstep-released', `${commit}.tgz`);
  if (existsSync(tarball)) return tarball;
  for (const folder of [dirname(tarball), join(root, '.tap')]) mkdirSync(folder, { recursive: true });
  const clone = mkdtempSync(join(root, '.tap/packed-'));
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
