import { resolve } from 'node:path';

import { CommandError, exitCodes, jsonText, printText } from '@lockstep/platform/program';
import { NewerFormatError } from '@lockstep/raft-log';
import { ownerName } from '@lockstep/server';

import { surveyOfflineData } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { damageJson, abandonedMessages } from './assess-damage.ts';
import type { AssessedDamage } from './assess-damage.ts';
import { discardedText, formatBytes, formatCount } from './texts.ts';

export interface VerifyFlags {
  readonly json?: boolean;
}

export const uncutText =
  'a start has cut the journal at damage, and no other member has restored it: the copies in damaged/ count as its files';

function countMessages({ state }: OfflineData): { readonly messages: number; readonly queues: number } {
  const queues = state.broker.status.queues();
  // The messages of schedules are in no queue.
  const jobs = state.broker.replica.listSchedules().length;
  const known = queues.reduce((sum, { depth }) => sum + depth, jobs);
  // `known` leaves out the topic messages that wait for linked brokers. So of the messages without a record, only those
  // of queues are subtracted.
  const topics = new Set(
    Array.from(state.broker.replica.linkRecovery.topicMessages(), ({ destination }) => destination),
  );
  return {
    messages: known - state.bodiless.filter(({ destination }) => !topics.has(destination)).length,
    queues: queues.length,
  };
}

/** Counts intact records. A record in two files counts twice. */
function countRecords({ survey }: OfflineData): number {
  return survey.stored.reduce((sum, { table }) => sum + table.count, survey.records.count);
}

/** Returns the reason why the data cannot be repaired here, or null. */
export function findObstacle(data: OfflineData): string | null {
  if (data.damages.some(({ kind }) => kind === 'newer'))
    return 'a newer version of Lockstep wrote it: use that version';
  return data.survey.alone ? findFatalDamage(data) : adviceForMember(data);
}

function adviceForMember(data: OfflineData): string {
  const recover = '`lockstep restore DATA --partial`';
  if (data.damages.some(({ kind }) => kind === 'repair')) return `${recover} was interrupted: repeat it with \`--yes\``;
  if (data.state.failed.size > 0 && findFatalDamage(data) === null)
    return `the other members have the same entry: report this bug, stop all nodes, and run ${recover} for one of them`;
  const save =
    findFatalDamage(data) === null
      ? `${recover} makes a broker of what is left, and \`lockstep export --partial\` saves its messages`
      : 'save its messages first with `lockstep export --partial`';
  if (data.survey.isOnlyVoter)
    return `this node is the only voter, so no other member can repair it: keep it stopped, and run \`lockstep takeover\` at a standby member; without one, ${save}`;
  return (
    'other members hold the data that is damaged here: start this node, and it repairs itself from them; ' +
    'if it does not start, keep this directory and start it with another one; ' +
    `if the others are lost for good, ${save}`
  );
}

/** Returns the reason why no broker can be made of the data, even without other members, or null. */
export function findFatalDamage({ survey, state, damages }: OfflineData): string | null {
  const kinds = new Set(damages.map(({ kind }) => kind));
  if (damages.some(({ file }) => file === ownerName)) {
    const { broker = 'lockstep', node = 'a' } = survey.identity ?? {};
    return `${ownerName} must name this node and its broker, such as ${JSON.stringify({ broker, node })}: write that into it`;
  }
  if (kinds.has('identity')) {
    return 'it is unknown whether this node is the only member: if it is, copy its messages to a new directory with `lockstep export --partial` and `lockstep restore`';
  }
  if (state.isSnapshotDamaged)
    return 'its snapshot is damaged: only `lockstep restore` with a backup brings back the messages from before it';
  if (damages.some(({ kind, severity }) => kind === 'missing' && severity === 'fatal'))
    return 'a file is missing: restore it';
  return null;
}

/** Returns the remedy for the damage. */
function adviceFor(data: OfflineData): string {
  if (data.damages.every(({ kind }) => kind === 'torn')) return 'no action needed: the next start repairs it';
  if (data.survey.alone) {
    const repair = findObstacle(data) ?? '`lockstep repair` shows what it can keep, and repairs the data with `--yes`';
    return `${repair}; \`lockstep export --partial\` saves the readable messages`;
  }
  return adviceForMember(data);
}

/** Formats the damage as text: its location, its kind and its consequences. */
export function formatDamage({ file, offset, kind, detail, consequence }: AssessedDamage): string {
  const place = ['missing', 'newer', 'repair'].includes(kind) ? file : `${file}, byte ${offset}`;
  return `${place}: ${detail}\n  ${consequence}`;
}

/** Fails with exit code 1 on any damage except a torn tail. @throws CommandError */
export async function verify(data: string, flags: VerifyFlags): Promise<void> {
  const offlineData = await surveyOfflineData(data, flags.json === true).catch((error: unknown) => {
    if (flags.json === true && error instanceof CommandError && error.cause instanceof NewerFormatError) {
      const { file, message: detail } = error.cause;
      const damage = { file, offset: 0, bytes: 0, kind: 'newer', detail, entries: null, severity: 'fatal' } as const;
      const judged: AssessedDamage = { ...damage, consequence: 'use the newer version of Lockstep', messages: [] };
      printText(jsonText({ data: resolve(data), ok: false, damages: [damageJson(judged)] }));
    }
    throw error;
  });
  const { survey, state, damages, directory } = offlineData;
  const count = countMessages(offlineData);
  const ok = damages.every(({ kind }) => kind === 'torn');
  if (flags.json === true) {
    const { identity, files, bytes, snapshot } = survey;
    const { broker, node, clusterId } = identity ?? {};
    const owner = { broker: broker ?? null, node: node ?? null, cluster: clusterId ?? null, members: survey.members };
    const contents = { snapshot: snapshot?.index ?? null, last: survey.log.lastIndex, ...count };
    printText(
      jsonText({
        data: directory,
        ok,
        ...owner,
        files,
        bytes,
        records: countRecords(offlineData),
        ...contents,
        abandoned: abandonedMessages(state),
        damages: damages.map(damageJson),
      }),
    );
  } else {
    if (survey.isUncut) printText(uncutText);
    for (const damage of damages) printText(formatDamage(damage));
    const discarded = discardedText(state);
    if (discarded !== null) printText(`This damage also discards ${discarded}`);
    const size = `${formatCount(survey.files, 'file')}, ${formatBytes(survey.bytes)}, ${formatCount(countRecords(offlineData), 'record')}`;
    const live = state.isSnapshotDamaged
      ? 'the number of messages is unknown'
      : `${formatCount(count.messages, 'live message')} in ${formatCount(count.queues, 'queue')}`;
    const summary = damages.length === 0 ? 'no damage' : `${formatCount(damages.length, 'damaged place')}`;
    printText(`${directory}: ${size}; ${live}; ${summary}`);
    if (damages.length > 0) printText(adviceFor(offlineData));
  }
  if (!ok) throw new CommandError(exitCodes.failed, `${directory} is damaged`);
}
