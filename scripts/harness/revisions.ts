import { execFileSync } from 'node:child_process';

import { buildCommit } from '@lockstep/test/harness';
import type { Launch } from '@lockstep/test/harness';

/** Builds a revision of the repository, and returns its commit and its program. An unknown one ends the command. */
export async function buildRevision(
  command: { error(message: string): never },
  revision: string,
): Promise<{ readonly commit: string; readonly build: string }> {
  let commit: string;
  try {
    const query = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`];
    commit = execFileSync('git', query, { encoding: 'utf8' }).trim();
  } catch {
    return command.error(`error: the repository has no revision ${revision}: fetch its history, or name another one`);
  }
  return { commit, build: await buildCommit(commit) };
}

/** How nodes run the revision that an option names; undefined: the working tree. */
export async function launchOf(
  command: Parameters<typeof buildRevision>[0],
  revision: string | undefined,
): Promise<Pick<Launch, 'build'>> {
  return revision === undefined ? {} : { build: (await buildRevision(command, revision)).build };
}
