import { Buffer } from 'node:buffer';

import { countLostCommand } from '@lockstep/core';
import { entryPayload, readRepairFile, recordHeaderBytes, SurveyedRecordReader } from '@lockstep/raft-log/offline';

import { abandonedMessages } from './assess-damage.ts';
import type { AssessedDamage, LostMessage } from './assess-damage.ts';
import { findLosses, lacksEnd } from './find-losses.ts';
import type { OfflineData } from './offline-data.ts';
import { findLostOfBranches } from './offline-state.ts';
import type { OfflineState } from './offline-state.ts';
import { discardedText, formatCount } from './texts.ts';

interface PlacedMessage {
  readonly position: number;
  readonly destination: string;
}

/**
 * Everything that a repair learns from the damage and needs after it has removed the damage. It is on the disk until
 * the repair has ended, so a repeated repair has the same result and the same report.
 */
export interface RepairPlan {
  /** The folder for the replaced files, in the data directory. */
  readonly backupName: string;
  readonly damages: readonly AssessedDamage[];
  readonly abandoned: readonly LostMessage[];
  readonly lossText: string;
  /** `isEndLost`, `mayHideDeliveries`, `messages`: see `RecoveryLosses`. */
  readonly isEndLost: boolean;
  readonly mayHideDeliveries: boolean;
  readonly messages: readonly number[];
  /**
   * A lost entry may have declared a stream. The later entries are then replayed without the stream, so it can lack
   * messages far behind the damage. The plans of earlier versions lack this field.
   */
  readonly mayHideStreams?: boolean;
  /** Linked brokers may get messages again. */
  readonly repeatsTransfers: boolean;
  /**
   * Lost messages that the replay never adds to the state, because their entries are damaged or abandoned. The repair
   * still has to count them as lost in the accounts of their queues.
   */
  readonly uncounted: readonly PlacedMessage[];
}

/** Plans the repair of the damage, and the rest of an interrupted repair. Changes nothing. */
export async function planRepair(found: OfflineData, nowMs: number): Promise<RepairPlan> {
  const { state } = found;
  const damages = found.damages.filter(({ kind }) => kind !== 'torn' && kind !== 'repair');
  const { isEndLost, mayHideDeliveries, messages } = findLosses(found);
  const plan = {
    backupName: `before-repair-${new Date(nowMs).toISOString().replace(/[:.]/g, '-')}`,
    damages,
    abandoned: abandonedMessages(state),
    lossText: lossText(found, damages),
    isEndLost,
    mayHideDeliveries,
    messages: [...messages],
    repeatsTransfers: state.broker.replica.linkRecovery.isUnfinished,
    uncounted: findUnstoredMessages(damages, state),
    mayHideStreams: state.isSnapshotDamaged || state.lost.some((position) => !messages.has(position)),
  };
  const interruption = found.damages.find(({ kind }) => kind === 'repair');
  if (interruption === undefined) return plan;
  const earlier = (await readRepairFile(found.disk)) as RepairPlan | null;
  if (earlier !== null) return continuePlan(found, earlier, plan);
  const unknownText = `${interruption.file} is damaged, so the losses of the interrupted repair are unknown`;
  const losses = { isEndLost: true, mayHideDeliveries: true, mayHideStreams: true };
  return { ...plan, ...losses, damages: [interruption, ...damages], lossText: unknownText };
}

/**
 * Merges the stored plan of an interrupted repair (`earlier`) with a plan for the data as it is now (`present`).
 * `present` has the damage that the interrupted repair has left or caused, and any damage that has occurred since.
 */
async function continuePlan(found: OfflineData, earlier: RepairPlan, present: RepairPlan): Promise<RepairPlan> {
  const files = new Set(earlier.damages.map(({ file }) => file));
  const ids = new Set(
    [...earlier.damages.flatMap(({ messages }) => messages), ...earlier.abandoned].map(({ id }) => id),
  );
  const added = present.damages.filter(({ file, severity, messages }) =>
    messages.length > 0 ? messages.some(({ id }) => !ids.has(id)) : severity !== 'harmless' && !files.has(file),
  );
  const uncounted = [...earlier.uncounted, ...present.uncounted.filter(({ position }) => !ids.has(String(position)))];
  return {
    backupName: earlier.backupName,
    damages: [...earlier.damages, ...added],
    abandoned: [...earlier.abandoned, ...present.abandoned.filter(({ id }) => !ids.has(id))],
    lossText: added.length === 0 ? earlier.lossText : `${earlier.lossText}; since then, ${lossText(found, added)}`,
    isEndLost: earlier.isEndLost || present.isEndLost,
    mayHideDeliveries: earlier.mayHideDeliveries || present.mayHideDeliveries,
    messages: [...new Set([...earlier.messages, ...present.messages])],
    mayHideStreams: earlier.mayHideStreams === true || present.mayHideStreams === true,
    repeatsTransfers: earlier.repeatsTransfers || present.repeatsTransfers,
    uncounted: await withoutCounted(found, uncounted),
  };
}

/** Omits the messages whose loss an entry of the log counts already. */
async function withoutCounted(
  { disk, survey }: OfflineData,
  messages: readonly PlacedMessage[],
): Promise<readonly PlacedMessage[]> {
  const keyOf = (command: Uint8Array): string => Buffer.from(command).toString('latin1');
  const byCommand = new Map(messages.map((one) => [keyOf(countLostCommand(one.position, one.destination)), one]));
  const lengths = new Set(Array.from(byCommand.keys(), ({ length }) => recordHeaderBytes + length));
  const reader = new SurveyedRecordReader(disk, survey);
  for (let row = 0; row < survey.records.count; row++)
    if (lengths.has(survey.records.length(row))) byCommand.delete(keyOf(entryPayload(await reader.read(row))));
  await reader.close();
  return [...byCommand.values()];
}

/**
 * Describes what the repair loses. The text also names the intact entries that are discarded together with the damaged
 * ones, so that the operator knows of them before adding `--yes`.
 */
export function lossText(data: OfflineData, damages: readonly AssessedDamage[]): string {
  const damagedText = damagedMessagesText(data, damages);
  const entries = discardedText(data.state);
  if (entries === null) return damagedText ?? 'no message is lost';
  return damagedText === null ? `without ${entries}` : `${damagedText}, and ${entries}`;
}

/** Null: the damage itself costs no message. */
function damagedMessagesText({ state, survey }: OfflineData, damages: readonly AssessedDamage[]): string | null {
  const costsNothing = ({ severity, kind }: AssessedDamage): boolean =>
    severity === 'harmless' || kind === 'votes' || (kind === 'segment' && state.lost.length === 0);
  if (damages.every(costsNothing)) return null;
  const lost = new Set(damages.flatMap(({ messages }) => messages.map(({ id }) => id)));
  for (const index of state.lost) if (!state.settled.has(index)) lost.add(String(index));
  for (const index of state.broker.replica.linkRecovery.unforwarded) lost.add(String(index));
  // The replay ends before a damaged last entry. That may have been a message, whatever kind its bytes show now.
  for (const { kind, entries } of damages)
    if (kind === 'record' && entries !== null && entries.to > survey.log.lastIndex) lost.add(String(entries.to));
  if (lost.size === 0)
    return lacksEnd(damages) ? 'an unknown number of messages lost' : 'the data listed above is lost';
  return `at ${lacksEnd(damages) ? 'least' : 'most'} ${formatCount(lost.size, 'message')} lost`;
}

/** Returns the lost messages that the replay never adds to the state, as far as their destinations are known. */
function findUnstoredMessages(damages: readonly AssessedDamage[], state: OfflineState): readonly PlacedMessage[] {
  const stored = new Set<number>(state.bodiless.map(({ position }) => position));
  for (const position of findLostOfBranches(state)) stored.delete(position);
  const destinations = new Map<number, string>();
  for (const { id, queue } of [...damages.flatMap(({ messages }) => messages), ...abandonedMessages(state)])
    if (queue !== null && !stored.has(Number(id))) destinations.set(Number(id), queue);
  return Array.from(destinations, ([position, destination]) => ({ position, destination }));
}
