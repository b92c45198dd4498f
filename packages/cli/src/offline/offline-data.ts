import { statSync } from 'node:fs';
import { resolve } from 'node:path';

import { storedFormats } from '@lockstep/core';
import { DiskError } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { asOwnerOf, lockDataDirectory, NodeDisk, requireUnlocked } from '@lockstep/platform';
import { CommandError, exitCodes, fileErrorText, printError, programVersion } from '@lockstep/platform/program';
import { CorruptionError, NewerFormatError } from '@lockstep/raft-log';
import { checkStoredFormats, surveyWithCutOffFiles } from '@lockstep/raft-log/offline';
import type { ReadableDisk, Survey } from '@lockstep/raft-log/offline';
import { claimDataDirectory, ownerName, readDataOwner } from '@lockstep/server';
import type { DataOwner } from '@lockstep/server';

import { assessDamage } from './assess-damage.ts';
import type { AssessedDamage } from './assess-damage.ts';
import { withFailedEntries } from './failed-entries.ts';
import { loadOfflineState } from './offline-state.ts';
import type { OfflineState } from './offline-state.ts';
import { ProgressBar } from './progress-bar.ts';

/** The surveyed data directory of a stopped node. */
export interface OfflineData {
  readonly directory: string;
  readonly disk: ReadableDisk;
  readonly survey: Survey;
  readonly state: OfflineState;
  readonly damages: readonly AssessedDamage[];
}

/** Returns the absolute path of a data directory. @throws CommandError for an empty one, which would be the working directory */
export function resolveDataDirectory(path: string): string {
  if (path !== '') return resolve(path);
  throw new CommandError(exitCodes.usage, 'the name of the data directory is empty: write `.` for this directory');
}

/** Returns the absolute path. @throws CommandError when the directory does not exist; DataLockedError, UnreadableLockError */
export async function requireStoppedNode(path: string): Promise<string> {
  const directory = resolveDataDirectory(path);
  const found = statSync(directory, { throwIfNoEntry: false });
  if (found === undefined) throw new CommandError(exitCodes.usage, `${directory}: the directory does not exist`);
  if (!found.isDirectory()) throw new CommandError(exitCodes.usage, `${directory} is not a directory`);
  await requireUnlocked(directory, printError);
  return directory;
}

/**
 * Reports the failures of the files in a data directory as those of the command. `%s` in `text` stands for the cause.
 * @throws CommandError
 */
export async function withFileErrors<Result>(
  directory: string,
  text: string,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const isOfData =
      error instanceof DiskError || error instanceof CorruptionError || error instanceof NewerFormatError;
    if (!isOfData && !(error instanceof Error && 'syscall' in error)) throw error;
    const cause = fileErrorText(error, directory) ?? `${directory}: ${error.message}`;
    throw new CommandError(
      exitCodes.failed,
      text.replace('%s', () => cause),
      error,
    );
  }
}

/**
 * Lets `change` write to a data directory while no node can, as the user who owns the directory. With an `owner`, a
 * missing directory is created.
 */
export function whileLocked<Result>(
  directory: string,
  change: (disk: Disk) => Promise<Result>,
  owner?: DataOwner,
): Promise<Result> {
  return asOwnerOf(directory, async () => {
    const lock = await (owner === undefined ? lockDataDirectory(directory) : claimDataDirectory(directory, owner));
    try {
      return await change(lock.protect(new NodeDisk(directory)));
    } finally {
      await lock.release();
    }
  });
}

/** Read-only. @throws CommandError if a newer version has written data that this one can neither check nor repair */
export async function requireKnownFormats(directory: string): Promise<void> {
  const known = { machine: storedFormats, program: programVersion() };
  await withFileErrors(directory, '%s', () => checkStoredFormats(new NodeDisk(directory), known));
}

/** Surveys all data, read-only. `fromEntry`: see `OfflineState.earlier`. @throws CommandError */
export async function surveyOfflineData(path: string, quiet: boolean, fromEntry = 0): Promise<OfflineData> {
  const directory = await requireStoppedNode(path);
  const found = await surveyDisk(directory, quiet, fromEntry);
  // Checks again, because a node that was started during the survey would have changed the data.
  await requireStoppedNode(directory);
  return found;
}

/**
 * Like `surveyOfflineData`, but without the check for a running node, because this process may hold the lock. @throws
 * CommandError
 */
export function surveyDisk(directory: string, quiet: boolean, fromEntry = 0): Promise<OfflineData> {
  const files = new NodeDisk(directory);
  return withFileErrors(directory, '%s', async () => {
    const entries = await files.list('.');
    if (!entries.includes('journal') && !entries.includes('identity.json')) {
      throw new CommandError(exitCodes.usage, `${directory} is not the data directory of a node: it has no journal`);
    }
    await requireKnownFormats(directory);
    const data = await examineSurvey(directory, await surveyFiles(files, quiet), quiet, fromEntry);
    return { ...data, damages: [...ownerDamage(directory, data.survey), ...data.damages] };
  });
}

/** Checks the files on any disk. @throws DiskError */
export async function surveyFiles(files: Disk, quiet: boolean): Promise<Pick<OfflineData, 'disk' | 'survey'>> {
  const bar = new ProgressBar('checking', quiet);
  const found = await surveyWithCutOffFiles(files, bar.update);
  bar.end();
  return found;
}

/** Loads the state, and finds what the damage costs. @throws DiskError */
export async function examineSurvey(
  directory: string,
  found: Pick<OfflineData, 'disk' | 'survey'>,
  quiet: boolean,
  fromEntry = 0,
): Promise<OfflineData> {
  const bar = new ProgressBar('applying', quiet);
  const { disk } = found;
  const state = await loadOfflineState(disk, found.survey, bar.update, fromEntry);
  bar.end();
  const survey = withFailedEntries(found.survey, state.failed);
  return { directory, disk, survey, state, damages: await assessDamage(disk, survey, state) };
}

/** Reports a damaged `owner.json`. The node does not start then, but its messages can still be exported. */
function ownerDamage(directory: string, { identity }: Survey): readonly AssessedDamage[] {
  const report = (detail: string): readonly AssessedDamage[] => {
    const damage = { file: ownerName, offset: 0, bytes: 0, kind: 'identity', entries: null } as const;
    const consequence = 'the node does not start without its own name and that of its broker';
    return [{ ...damage, detail, severity: 'fatal', consequence, messages: [] }];
  };
  try {
    const owner = readDataOwner(directory);
    if (owner === null || identity === null) return [];
    const isSame = owner.broker === identity.broker && owner.node === identity.node;
    return isSame ? [] : report(`it names another node or broker than identity.json`);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return report('it does not name a node and its broker');
  }
}
