import { link, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { lostCommand } from '@lockstep/core';
import { DiskError } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { lockDataDirectory, NodeDisk } from '@lockstep/platform';
import { CommandError, exitCodes, fileErrorText, jsonText, printText } from '@lockstep/platform/program';
import {
  acceptMissingSegments,
  createMissingSegments,
  historyPath,
  resetHardState,
  rewriteRecords,
  rewriteSegments,
  surveyData,
} from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import { surveyOfflineData } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { damageJson, abandonedMessages } from './assess-damage.ts';
import type { AssessedDamage } from './assess-damage.ts';
import { findLosses, lacksEnd } from './find-losses.ts';
import { SingleMemberLog, systemPorts } from './single-member-log.ts';
import type { OfflinePorts } from './single-member-log.ts';
import { loadOfflineState } from './offline-state.ts';
import type { OfflineState } from './offline-state.ts';
import { discardedText, formatCount } from './texts.ts';
import { findObstacle, formatDamage } from './verify.ts';

export interface RepairFlags {
  readonly json?: boolean;
  readonly yes?: boolean;
}

/** With `--yes`, discards the damaged data of a broker's only member. @throws CommandError */
export async function repair(data: string, flags: RepairFlags): Promise<void> {
  const quiet = flags.json === true;
  const offlineData = await surveyOfflineData(data, quiet);
  const { directory, damages } = offlineData;
  const realDamages = damages.filter(({ kind }) => kind !== 'torn');
  const messages = realDamages.flatMap((damage) => damage.messages);
  const print = (text: string): void => void (quiet || printText(text));
  for (const damage of realDamages) print(formatDamage(damage));
  const report = (repaired: boolean, backupDirectory: string | null): void => {
    if (quiet)
      printText(
        jsonText({
          data: directory,
          repaired,
          aside: backupDirectory,
          lost: messages,
          abandoned: abandonedMessages(offlineData.state),
          damages: realDamages.map(damageJson),
        }),
      );
  };
  if (realDamages.length === 0) {
    print(`${directory}: nothing to repair`);
    report(false, null);
    return;
  }
  if (offlineData.state.broker.replica.linkRecovery.isUnfinished)
    print('messages that were sent over links may arrive again, with `redelivered:true`');
  const reason = findObstacle(offlineData);
  if (reason === null && findLosses(offlineData).mayHideDeliveries)
    print('all waiting messages get `redelivered:true`, because the lost entries may have shown their delivery');
  if (reason !== null || flags.yes !== true) {
    report(false, null);
    const hint =
      reason ??
      `\`--yes\` discards the data listed above (${lossText(offlineData, realDamages)}), and keeps the old files`;
    throw new CommandError(exitCodes.failed, `${directory} was not changed: ${hint}`);
  }
  const backupDirectory = await applyRepair(offlineData);
  await verifyRepair(directory, quiet);
  report(true, backupDirectory);
  const oldFiles = backupDirectory === null ? '' : `; the old files are in ${backupDirectory}`;
  print(`${directory} is repaired: ${lossText(offlineData, realDamages)}${oldFiles}`);
}

/** Includes the intact entries that have no effect without the damaged ones, so that nobody adds `--yes` unaware of them. */
export function lossText(data: OfflineData, damages: readonly AssessedDamage[]): string {
  const damagedText = damagedMessagesText(data, damages);
  const entries = discardedText(data.state);
  if (entries === null) return damagedText ?? 'no message is lost';
  return damagedText === null ? `without ${entries}` : `${damagedText}, and ${entries}`;
}

/** Null: the damage itself costs no message. */
function damagedMessagesText({ state }: OfflineData, damages: readonly AssessedDamage[]): string | null {
  const costsNothing = ({ severity, kind }: AssessedDamage): boolean =>
    severity === 'harmless' || kind === 'votes' || (kind === 'segment' && state.lost.length === 0);
  if (damages.every(costsNothing)) return null;
  const lost = new Set(damages.flatMap(({ messages }) => messages.map(({ id }) => id)));
  for (const index of state.lost) if (!state.settled.has(index)) lost.add(String(index));
  for (const index of state.broker.replica.linkRecovery.unforwarded) lost.add(String(index));
  if (lost.size === 0) return 'the data listed above is lost';
  return `at ${lacksEnd(damages) ? 'least' : 'most'} ${formatCount(lost.size, 'message')} lost`;
}

/** Repairs the data, and returns the directory with the old files; null: no file was replaced. */
async function applyRepair(found: OfflineData): Promise<string | null> {
  const { directory } = found;
  const fail = (error: unknown): never => failRepair(error, directory);
  const lock = await lockDataDirectory(directory).catch(fail);
  try {
    const disk = lock.protect(new NodeDisk(directory));
    const backupDirectory = join(directory, `before-repair-${new Date().toISOString().replace(/[:.]/g, '-')}`);
    let hasKept = false;
    const keep = async (path: string): Promise<void> => {
      hasKept = true;
      await mkdir(dirname(join(backupDirectory, path)), { recursive: true, mode: 0o700 });
      // The new file replaces this name; the link preserves the old bytes.
      await link(join(directory, path), join(backupDirectory, path));
    };
    await repairDisk(disk, found, keep, systemPorts());
    return hasKept ? backupDirectory : null;
  } catch (error) {
    return fail(error);
  } finally {
    await lock.release();
  }
}

/** Discards the damaged data. `keep` is called with the path of each file before it is replaced. */
export async function repairDisk(
  disk: Disk,
  found: OfflineData,
  keep: (path: string) => Promise<void>,
  ports: OfflinePorts,
): Promise<void> {
  // It describes the entries as they were before the repair.
  await disk.remove(historyPath);
  const { damages } = found;
  let { survey, state } = found;
  const { replacements: known } = state;
  if (await createMissingSegments(disk, survey, (index) => known.get(index) ?? lostCommand)) {
    survey = await surveyData(disk, () => {});
    state = await loadOfflineState(disk, survey, () => {});
  }
  const replacements = new Map([
    ...state.replacements,
    ...state.abandoned.map(({ index }) => [index, lostCommand] as const),
  ]);
  await rewriteSegments(disk, survey, replacements, lostCommand, keep);
  await rewriteRecords(disk, survey, keep);
  if (damages.some(({ kind }) => kind === 'votes')) {
    if ((await disk.list('.')).includes('hard-state')) await keep('hard-state');
    await resetHardState(disk, survey);
  } else await acceptMissingSegments(disk);
  const losses = findLosses(found);
  const records = new Set(state.bodiless.map(({ position }) => position));
  // Linked brokers must not continue their series with one that has forgotten some of its numbers.
  if (losses.mayHideDeliveries || affectsLinks(found.state))
    await SingleMemberLog.skipLostEnd(disk, ports.clock, { ...losses, records });
  await discardLostMessages(disk, survey, state, findUnstoredMessages(damages, found.state), ports);
}

function affectsLinks({ broker: { replica }, bodiless }: OfflineState): boolean {
  return replica.linkRecovery.isUnfinished || (replica.hasLinked && bodiless.length > 0);
}

function failRepair(error: unknown, directory: string): never {
  const isOfSystem = error instanceof DiskError || (error instanceof Error && 'syscall' in error);
  if (!isOfSystem) throw error;
  throw new CommandError(
    exitCodes.failed,
    `the repair failed: ${fileErrorText(error, directory) ?? error.message}; run it again`,
    error,
  );
}

type PlacedMessage = { readonly position: number; readonly destination: string };

/** The lost messages that never reach the state, as far as their destinations are known. */
function findUnstoredMessages(damages: readonly AssessedDamage[], state: OfflineState): readonly PlacedMessage[] {
  const stored = new Set<number>(state.bodiless.map(({ position }) => position));
  const destinations = new Map<number, string>();
  for (const { id, queue } of [...damages.flatMap(({ messages }) => messages), ...abandonedMessages(state)])
    if (queue !== null && !stored.has(Number(id))) destinations.set(Number(id), queue);
  return Array.from(destinations, ([position, destination]) => ({ position, destination }));
}

/** Removes messages whose records are missing from the state, and counts all lost ones, through the log. */
async function discardLostMessages(
  disk: Disk,
  { identity }: Survey,
  { bodiless }: OfflineState,
  unstored: readonly PlacedMessage[],
  ports: OfflinePorts,
): Promise<void> {
  if (bodiless.length + unstored.length === 0 || identity === null) return;
  const log = await SingleMemberLog.open(disk, identity, ports);
  await log.discard(bodiless);
  await log.countLost(unstored);
  await log.close();
}

async function verifyRepair(directory: string, quiet: boolean): Promise<void> {
  const { damages } = await surveyOfflineData(directory, quiet);
  const left = damages.filter(({ kind }) => kind !== 'torn');
  if (left.length === 0) return;
  const text = left.map((damage) => formatDamage(damage)).join('\n');
  throw new CommandError(exitCodes.failed, `${directory} is still damaged:\n${text}`);
}
