import { inspectCommand } from '@lockstep/core';
import type { LiveMessage } from '@lockstep/core';
import { readSuspectPayload } from '@lockstep/raft-log/offline';
import type { Damage, ReadableDisk, Survey } from '@lockstep/raft-log/offline';

import { damageOfEntry } from './failed-entries.ts';
import { isAtEnd } from './offline-state.ts';
import type { OfflineState } from './offline-state.ts';

/** A message lost through damage. */
export interface LostMessage {
  readonly id: string;
  /** Null if unknown. */
  readonly queue: string | null;
}

/** Damage with its consequences. */
export interface AssessedDamage extends Damage {
  /** `harmless`: no needed data is lost. `lost`: data is or may be lost. `fatal`: the state cannot be restored. */
  readonly severity: 'harmless' | 'lost' | 'fatal';
  readonly consequence: string;
  readonly messages: readonly LostMessage[];
}

/** Damage as `--json` prints it. */
export function damageJson({ severity, consequence, messages, ...damage }: AssessedDamage): object {
  return { ...damage, weight: severity, means: consequence, messages };
}

const listedMessagesMax = 1000;

/**
 * Returns the intact messages that are discarded because the damage has hit another entry of their transaction, or the
 * entry that created their subscription.
 */
export function abandonedMessages({ abandoned, unsubscribed }: OfflineState): readonly LostMessage[] {
  const messages = [
    ...abandoned.filter(({ queue }) => queue !== null),
    ...unsubscribed.map(({ index, topic }) => ({ index, queue: topic })),
  ];
  return messages.slice(0, listedMessagesMax).map(({ index, queue }) => ({ id: String(index), queue }));
}

/** Determines the consequences that each damage of a survey has for the messages. */
export async function assessDamage(
  disk: ReadableDisk,
  survey: Survey,
  state: OfflineState,
): Promise<readonly AssessedDamage[]> {
  const assessed: AssessedDamage[] = [];
  for (const damage of survey.damages)
    assessed.push({ ...damage, ...(await assessConsequences(disk, damage, survey, state)) });
  const listedIds = new Set(assessed.flatMap(({ messages }) => messages.map(({ id }) => id)));
  for (const live of state.bodiless) if (!listedIds.has(String(live.position))) assessed.push(missingRecord(live));
  const incomplete = [...state.replacements.keys(), ...state.abandoned.map(({ index }) => index)];
  if (assessed.length === 0 && incomplete.length > 0) assessed.push(interruptedRepair(Math.max(...incomplete), survey));
  return assessed;
}

/**
 * Describes a transaction or an import whose last entry counts more parts than the log has. A repair has replaced the
 * lost parts, and was interrupted before it replaced the last entry. Versions up to 0.4.0 leave no other trace of an
 * interrupted repair.
 */
function interruptedRepair(index: number, survey: Survey): AssessedDamage {
  const detail = `entry ${index} ends a transaction that lacks messages, because a repair was interrupted`;
  return { ...damageOfEntry(survey, index, detail), ...consequences('harmless', 'repeat the repair') };
}

/** The state refers to a record that no file contains, and no damage names its location. */
function missingRecord({ position, destination }: LiveMessage): AssessedDamage {
  const entries = { from: position, to: position };
  const damage = { file: 'records', offset: 0, bytes: 0, kind: 'missing', entries } as const;
  const detail = `the record of entry ${position} is missing or damaged`;
  return { ...damage, detail, ...lostMessages([{ id: String(position), queue: destination }]) };
}

/**
 * Assesses records that the snapshot covers or the record store held. Messages that the state still refers to are lost,
 * unless another file contains them.
 */
function assessStoredRecords({ from, to }: NonNullable<Damage['entries']>, { bodiless }: OfflineState): Consequences {
  const messages = bodiless
    .filter(({ position }) => position >= from && position <= to)
    .map(({ position, destination }) => ({ id: String(position), queue: destination }));
  if (messages.length > 0) return lostMessages(messages);
  return consequences('harmless', 'damaged dead record: no message needs it, or another file also contains it');
}

function lostMessages(messages: readonly LostMessage[]): Consequences {
  const first = messages[0]!;
  const lossText =
    messages.length === 1
      ? `message ${first.id} of ${first.queue} is lost`
      : `${messages.length} messages are lost; the first is ${first.id} of ${first.queue}`;
  return consequences('lost', `damaged live record: ${lossText}`, messages.slice(0, listedMessagesMax));
}

type Consequences = Pick<AssessedDamage, 'severity' | 'consequence' | 'messages'>;

function consequences(
  severity: AssessedDamage['severity'],
  consequence: string,
  messages: readonly LostMessage[] = [],
): Consequences {
  return { severity, consequence, messages };
}

async function assessConsequences(
  disk: ReadableDisk,
  damage: Damage,
  survey: Survey,
  state: OfflineState,
): Promise<Consequences> {
  switch (damage.kind) {
    case 'torn':
      return consequences('harmless', 'torn tail: it holds no acknowledged data; the next start removes it');
    case 'frame':
      return consequences('harmless', 'no record is lost');
    case 'index':
      return consequences('harmless', 'damaged table: the next start rebuilds it from the records');
    case 'votes':
      return consequences('fatal', 'votes: the node no longer knows how it voted, so it must not vote');
    case 'identity':
      return consequences('fatal', 'identity: the cluster of this node is unknown');
    case 'snapshot':
      return consequences('fatal', 'snapshot: older messages can no longer be distinguished from acknowledged ones');
    case 'repair':
      return consequences('lost', 'the node does not start until `lockstep repair --yes` has finished it');
    case 'newer':
      return consequences('fatal', 'use the newer version of Lockstep');
    case 'segment':
      return consequences('lost', 'its records are still checked');
    case 'missing':
      return consequences('fatal', 'it was deleted, or lost in a repair of the file system');
    case 'record':
      return assessLogRecord(disk, damage, survey, state);
  }
}

async function assessLogRecord(
  disk: ReadableDisk,
  damage: Damage,
  survey: Survey,
  state: OfflineState,
): Promise<Consequences> {
  const { entries, bytes } = damage;
  const isStored = entries !== null && entries.to < survey.log.firstIndex;
  if (isStored) return assessStoredRecords(entries, state);
  if (entries === null && survey.stored.some(({ path }) => path === damage.file)) {
    return consequences('harmless', 'records that messages still need are listed separately');
  }
  if (entries === null) {
    const last = bytes === 0 || damage.offset >= (await readFileSize(disk, damage.file)) || isAtEnd(damage, survey);
    return last
      ? consequences('lost', 'the last entries of the log are lost')
      : consequences('harmless', 'damaged dead record: a later write replaced it');
  }
  const unsettled: number[] = [];
  for (let index = entries.from; index <= entries.to && unsettled.length < listedMessagesMax; index++) {
    if (!state.settled.has(index)) unsettled.push(index);
  }
  if (unsettled.length === 0) {
    return consequences('harmless', `damaged dead record: ${entriesText(entries)}, settled since`);
  }
  const suspected = entries.from === entries.to ? await inspectDamagedRecord(disk, damage) : null;
  if (suspected !== null && suspected.kind !== 'message' && suspected.kind !== 'part') {
    const contentText =
      suspected.kind === 'settlement'
        ? 'acknowledgements, so their messages are delivered again'
        : `an entry of kind ${suspected.kind}`;
    return consequences('lost', `damaged live record: entry ${entries.from}, probably ${contentText}`);
  }
  const messages = unsettled.map((index) => ({ id: String(index), queue: suspected?.queue ?? null }));
  const queueText = suspected?.queue === undefined || suspected.queue === null ? '' : ` of ${suspected.queue}`;
  const lossText =
    unsettled.length === 1
      ? `message ${unsettled[0]}${queueText} is lost, unless entry ${unsettled[0]} was not a message`
      : `${entriesText(entries)} are lost: messages with these ids, and acknowledgements`;
  return consequences('lost', `damaged live record: ${lossText}`, messages);
}

function entriesText({ from, to }: { readonly from: number; readonly to: number }): string {
  return from === to ? `entry ${from}` : `entries ${from} to ${to}`;
}

async function readFileSize(disk: ReadableDisk, path: string): Promise<number> {
  const file = await disk.open(path, 'read');
  const size = await file.size();
  await file.close();
  return size;
}

/** Decodes the damaged bytes. The result is correct unless the damage affects the decoded part. */
async function inspectDamagedRecord(
  disk: ReadableDisk,
  { file, offset, bytes }: Damage,
): Promise<ReturnType<typeof inspectCommand>> {
  const record = await readSuspectPayload(disk, file, offset, bytes);
  return record === null ? null : inspectCommand(record);
}
