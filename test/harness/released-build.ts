/** Builds released versions from the repository's history, for tests of upgrades. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { isShortRun } from '@lockstep/testkit';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../', import.meta.url));

/** Keeps the builds between runs. It is outside `node_modules`, where Node.js runs no TypeScript. */
export const releasesFolder: string = join(root, '.tap/released');

/** The commits of the released versions. Later versions must open their data, and run beside the newest one. */
export const releasedCommits = {
  '0.1.0': 'fc7aedeb1fe7ac8974b7fb91a9b8289fc9414d28',
  '0.2.0': '5d1684d3dc6edbaa5a2dfda761c9b87471da1dea',
  '0.3.0': '16bcb654fc0e274e15b089b02c5705bee06591e0',
  '0.4.0': 'cb8328d7081f9c17f370a48a31941f5df2932283',
  '0.5.0': 'a57013f3b40cb8663f5b198b51c9a521cf1a1ec6',
  '0.6.0': '0c19151a04ddf70701ef2d7c4ab0e3b505ffb874',
  '0.7.0': '9e76bbc2f5a532d1133a02a0ae0dda88ea1ff9cc',
  '0.8.0': 'b623337f42b5a2d153a8c6c61a670137562a946b',
  '0.9.0': '09eaa9cafdf56c115a715c5cb2083caf3e87c3cf',
  '0.10.0': '82801cc94aa8e4a5f874b18f8f025f62446cb45c',
  '0.11.0': '6e31e6c448e87a7ebf0e98f4fed95f7bafb4c89a',
} as const;

export type ReleasedVersion = keyof typeof releasedCommits;

/** The oldest version comes first. */
const releasedVersions = Object.keys(releasedCommits) as readonly ReleasedVersion[];
export const newestRelease: ReleasedVersion = releasedVersions.at(-1)!;
/** The releases that this run tests. Each of them must be built first. */
export const testedReleases: readonly ReleasedVersion[] = isShortRun ? [newestRelease] : releasedVersions;
/**
 * The oldest and the newest of `testedReleases`: for slow tests, in which the versions between them behave like the
 * oldest or the newest.
 */
export const oldestAndNewest: readonly ReleasedVersion[] = [...new Set([testedReleases[0]!, newestRelease])];

/** Returns true if `version` was released before `other`. As texts, 0.10.0 would come before 0.2.0. */
export function isBefore(version: ReleasedVersion, other: ReleasedVersion): boolean {
  return releasedVersions.indexOf(version) < releasedVersions.indexOf(other);
}

/** Removes tap's settings, which are only for test processes. */
async function runIn(directory: string, command: string, ...args: readonly string[]): Promise<void> {
  const env = { ...process.env, CI: 'true', NODE_OPTIONS: '' };
  await run(command, args, { cwd: directory, env, maxBuffer: 64 * 1024 * 1024 });
}

export function buildReleased(version: ReleasedVersion): Promise<string> {
  return buildCommit(releasedCommits[version]);
}

/**
 * Builds the commit with this full hash from the repository's history, unless an earlier run has built it, and returns
 * the path of its `lockstep.js`.
 */
export async function buildCommit(commit: string): Promise<string> {
  const directory = join(releasesFolder, commit);
  const built = join(directory, 'packages/broker/bin/lockstep.js');
  if (existsSync(built)) return built;
  try {
    await runIn(root, 'git', 'cat-file', '-e', `${commit}^{commit}`);
  } catch (error) {
    const remedy = 'fetch the history first: git fetch --unshallow';
    throw new Error(`the repository lacks the commit ${commit}: ${remedy}`, { cause: error });
  }
  // The folder gets its name when the build is complete, so that an interrupted build is not used.
  const unfinished = `${directory}.${process.pid}`;
  await mkdir(unfinished, { recursive: true });
  try {
    const archive = join(unfinished, 'source.tar');
    await runIn(root, 'git', 'archive', `--output=${archive}`, commit);
    await runIn(unfinished, 'tar', '-xf', archive);
    await rm(archive);
    await runIn(unfinished, 'npx', '--yes', 'pnpm@12', 'install', '--frozen-lockfile', '--prefer-offline');
    const project = existsSync(join(unfinished, 'packages/broker/src')) ? 'packages/broker/src' : 'packages/cli/src';
    await runIn(unfinished, 'npx', '--yes', 'pnpm@12', 'exec', 'tsc', '-b', project);
    // Later versions are published as a bundle, which starts in half the time.
    const bundler = 'scripts/package/bundle-program.js';
    if (existsSync(join(unfinished, bundler))) await runIn(unfinished, process.execPath, bundler);
    // Another run may have finished first.
    await rename(unfinished, directory).catch((error: unknown) => {
      if (!existsSync(built)) throw error;
    });
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
  return built;
}
