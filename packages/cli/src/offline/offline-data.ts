import { statSync } from 'node:fs';
import { resolve } from 'node:path';

import { storedFormats } from '@lockstep/core';
import { DiskError } from '@lockstep/kernel';
import { NodeDisk, requireUnlocked } from '@lockstep/platform';
import { CommandError, exitCodes, fileErrorText, printError, programVersion } from '@lockstep/platform/program';
import { NewerFormatError } from '@lockstep/raft-log';
import { checkStoredFormats, surveyWithCutOffFiles } from '@lockstep/raft-log/offline';
import type { ReadableDisk, Survey } from '@lockstep/raft-log/offline';
import { ownerName, readDataOwner } from '@lockstep/server';

import { assessDamage } from './assess-damage.ts';
import type { AssessedDamage } from './assess-damage.ts';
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
 * Read-only.
 * @throws CommandError when a newer version of Lockstep wrote to the directory: this version can neither check nor
 * repair that data
 */
export async function requireKnownFormats(directory: string): Promise<void> {
  try {
    await checkStoredFormats(new NodeDisk(directory), { machine: storedFormats, program: programVersion() });
  } catch (error) {
    if (!(error instanceof NewerFormatError)) throw error;
    throw new CommandError(exitCodes.failed, `${directory}: ${error.message}`, error);
  }
}

/** Surveys all data, read-only. `fromEntry`: see `OfflineState.earlier`. @throws CommandError */
export async function surveyOfflineData(path: string, quiet: boolean, fromEntry = 0): Promise<OfflineData> {
  const directory = await requireStoppedNode(path);
  const found = await surveyDisk(directory, quiet, fromEntry);
  // A node that was started in the meantime would have changed the data.
  await requireStoppedNode(directory);
  return found;
}

/** The same for a directory that this process may have locked. @throws CommandError */
export async function surveyDisk(directory: string, quiet: boolean, fromEntry = 0): Promise<OfflineData> {
  const files = new NodeDisk(directory);
  try {
    const entries = await files.list('.');
    if (!entries.includes('journal') && !entries.includes('identity.json')) {
      throw new CommandError(exitCodes.usage, `${directory} is not the data directory of a node: it has no journal`);
    }
    await requireKnownFormats(directory);
    const surveyBar = new ProgressBar('checking', quiet);
    const { disk, survey } = await surveyWithCutOffFiles(files, surveyBar.update);
    surveyBar.end();
    const replayBar = new ProgressBar('applying', quiet);
    const state = await loadOfflineState(disk, survey, replayBar.update, fromEntry);
    replayBar.end();
    const damages = [...ownerDamage(directory, survey), ...(await assessDamage(disk, survey, state))];
    return { directory, disk, survey, state, damages };
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    const text = fileErrorText(error, directory) ?? `${directory}: ${error.message}`;
    throw new CommandError(exitCodes.failed, text, error);
  }
}

/** The messages can still be exported without this file. */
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
