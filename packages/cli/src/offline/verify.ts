// `lockstep verify DATA` reads the data directory of a stopped node, and reports its contents and its damage. It
// changes nothing.
import { resolve } from 'node:path';

import { CommandError, exitCodes, jsonText, printText } from '@lockstep/platform/program';
import { NewerFormatError } from '@lockstep/raft-log';

import { surveyOfflineData } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { findLostOfBranches } from './offline-state.ts';
import { damageJson, abandonedMessages } from './assess-damage.ts';
import type { AssessedDamage } from './assess-damage.ts';
import { adviseOnDamage, formatDamage, hasOnlyTornWrites, uncutText } from './damage-advice.ts';
import { discardedText, formatBytes, formatCount } from './texts.ts';

export interface VerifyFlags {
  readonly json?: boolean;
}

/** Fails with exit code 1 on any damage except a torn tail. @throws CommandError */
export async function verify(path: string, flags: VerifyFlags): Promise<void> {
  const isJson = flags.json === true;
  const data = await surveyOfflineData(path, isJson).catch((error: unknown) => {
    // A program that asks for JSON gets a report even if this version cannot read the directory.
    if (isJson && error instanceof CommandError && error.cause instanceof NewerFormatError)
      printNewerFormatAsJson(path, error.cause);
    throw error;
  });
  if (isJson) printReportAsJson(data);
  else printReport(data);
  if (!hasOnlyTornWrites(data)) throw new CommandError(exitCodes.failed, `${data.directory} is damaged`);
}

/** Prints each damage, then a summary of the directory, then the remedy. */
function printReport(data: OfflineData): void {
  const { survey, state, damages, directory } = data;
  if (survey.isUncut) printText(uncutText);
  for (const damage of damages) printText(formatDamage(damage));
  const discarded = discardedText(state);
  if (discarded !== null) printText(`This damage also discards ${discarded}`);
  const size = `${formatCount(survey.files, 'file')}, ${formatBytes(survey.bytes)}, ${formatCount(countRecords(data), 'record')}`;
  const { messages, queues } = countReadableMessages(data);
  const live = state.isSnapshotDamaged
    ? 'the number of messages is unknown'
    : `${formatCount(messages, 'live message')} in ${formatCount(queues, 'queue')}`;
  const summary = damages.length === 0 ? 'no damage' : formatCount(damages.length, 'damaged place');
  printText(`${directory}: ${size}; ${live}; ${summary}`);
  if (damages.length > 0) printText(adviseOnDamage(data));
}

function printReportAsJson(data: OfflineData): void {
  const { survey, state, damages, directory } = data;
  printText(
    jsonText({
      data: directory,
      ok: hasOnlyTornWrites(data),
      broker: survey.identity?.broker ?? null,
      node: survey.identity?.node ?? null,
      cluster: survey.identity?.clusterId ?? null,
      members: survey.members,
      files: survey.files,
      bytes: survey.bytes,
      records: countRecords(data),
      snapshot: survey.snapshot?.index ?? null,
      last: survey.log.lastIndex,
      ...countReadableMessages(data),
      abandoned: abandonedMessages(state),
      damages: damages.map(damageJson),
    }),
  );
}

function printNewerFormatAsJson(path: string, { file, message }: NewerFormatError): void {
  const damage: AssessedDamage = {
    file,
    offset: 0,
    bytes: 0,
    kind: 'newer',
    detail: message,
    entries: null,
    severity: 'fatal',
    consequence: 'use the newer version of Lockstep',
    messages: [],
  };
  printText(jsonText({ data: resolve(path), ok: false, damages: [damageJson(damage)] }));
}

/**
 * Counts the messages in queues and schedules, without those whose record the damage has taken (`state.bodiless`). For
 * example, with 10 messages in queues, 1 schedule and 2 lost records, the result is 9.
 */
function countReadableMessages({ state }: OfflineData): { readonly messages: number; readonly queues: number } {
  const { status, replica } = state.broker;
  const queues = status.queues();
  const queued = queues.reduce((sum, { depth }) => sum + depth, 0);
  const scheduled = replica.listSchedules().length;
  // The messages of XA branches, and topic messages that wait for linked brokers, are in neither number. So their lost
  // records are not subtracted.
  const ofBranches = findLostOfBranches(state);
  const forwardedTopics = new Set(Array.from(replica.linkRecovery.topicMessages(), ({ destination }) => destination));
  const lost = state.bodiless.filter(
    ({ position, destination }) => !forwardedTopics.has(destination) && !ofBranches.has(position),
  ).length;
  return { messages: queued + scheduled - lost, queues: queues.length };
}

/** Counts the intact records in the journal and in the files of compacted records. One that is in both counts twice. */
function countRecords({ survey }: OfflineData): number {
  return survey.stored.reduce((sum, { table }) => sum + table.count, survey.records.count);
}
