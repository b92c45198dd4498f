import { existsSync } from 'node:fs';
import { link, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { lostCommand } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { createRecoveryMachine } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printText } from '@lockstep/platform/program';
import {
  acceptMissingSegments,
  createMissingSegments,
  historyPath,
  removeRepairFile,
  resetHardState,
  restoreCutOffFiles,
  rewriteRecords,
  rewriteSegments,
  skipLostEntries,
  surveyData,
  takeOver,
  writeRepairFile,
} from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import { surveyDisk, surveyOfflineData, whileLocked, withFileErrors } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { damageJson } from './assess-damage.ts';
import { planRepair } from './repair-plan.ts';
import type { RepairPlan } from './repair-plan.ts';
import { SingleMemberLog, systemPorts } from './single-member-log.ts';
import type { OfflinePorts } from './single-member-log.ts';
import { findLostOfBranches, loadOfflineState } from './offline-state.ts';
import type { OfflineState } from './offline-state.ts';
import { findRepairObstacle, formatDamage } from './damage-advice.ts';
import { describeBranches } from './texts.ts';

export interface RepairFlags {
  readonly json?: boolean;
  readonly yes?: boolean;
}

const failure = 'the repair failed: %s; run it again';

/** With `--yes`, discards the damaged data of a broker's only member. @throws CommandError */
export async function repair(data: string, flags: RepairFlags): Promise<void> {
  const quiet = flags.json === true;
  const offlineData = await surveyOfflineData(data, quiet);
  const { directory } = offlineData;
  const ports = systemPorts();
  const plan = await withFileErrors(directory, failure, () => planRepair(offlineData, ports.clock.wallMs()));
  const print = (text: string): void => {
    if (!quiet) printText(text);
  };
  if (offlineData.damages.some(({ kind }) => kind === 'repair')) print(`${directory}: a repair was interrupted`);
  for (const damage of plan.damages) print(formatDamage(damage));
  const report = (repaired: boolean, aside: string | null): void => {
    const { damages, abandoned } = plan;
    const lost = damages.flatMap((damage) => damage.messages);
    if (quiet)
      printText(jsonText({ data: directory, repaired, aside, lost, abandoned, damages: damages.map(damageJson) }));
  };
  if (plan.damages.length === 0) {
    print(`${directory}: nothing to repair`);
    report(false, null);
    return;
  }
  if (plan.repeatsTransfers) print('messages that were sent over links may arrive again, with `redelivered:true`');
  const reason = findRepairObstacle(offlineData);
  if (reason === null && plan.mayHideDeliveries)
    print('all waiting messages get `redelivered:true`, because the lost entries may have shown their delivery');
  const branches = offlineData.state.broker.replica.pendingBranches().map(({ position }) => position);
  if (reason === null && plan.mayHideDeliveries && branches.length > 0)
    print(`the lost entries may have decided ${describeBranches(branches)}: after the start, see \`lockstep xa\``);
  if (reason !== null || flags.yes !== true) {
    report(false, null);
    const hint = reason ?? `\`--yes\` discards the data listed above (${plan.lossText}), and keeps the old files`;
    throw new CommandError(exitCodes.failed, `${directory} was not changed: ${hint}`);
  }
  const conclude = async ({ backupName }: RepairPlan): Promise<void> => {
    await verifyRepair(directory, quiet);
    const backupDirectory = join(directory, backupName);
    const hasKept = existsSync(backupDirectory);
    report(true, hasKept ? backupDirectory : null);
    print(`${directory} is repaired: ${plan.lossText}${hasKept ? `; the old files are in ${backupDirectory}` : ''}`);
  };
  await withFileErrors(directory, failure, () =>
    whileLocked(directory, (disk) => repairDisk(disk, offlineData, keepIn(directory), ports, conclude)),
  );
}

/** Returns the parameter `keep` of `repairDisk` for a real directory. */
export function keepIn(directory: string): (path: string, backupName: string) => Promise<void> {
  return async (path, backupName) => {
    const kept = join(directory, backupName, path);
    await mkdir(dirname(kept), { recursive: true, mode: 0o700 });
    // The hard link keeps the old content when the repaired file takes over the name. An interrupted repair may already
    // have made the link.
    if (!existsSync(kept)) await link(join(directory, path), kept);
  };
}

/**
 * Discards the damaged data. After a crash at any point, no node starts until another call has done the rest.
 * @param keep is called with the path of each file before it is replaced, and with `RepairPlan.backupName`.
 * @param conclude is called when the data is repaired, but before the repair is marked as finished.
 * @param isRecovery the node also leaves its cluster, and becomes the only member of a new one.
 */
export async function repairDisk(
  disk: Disk,
  found: OfflineData,
  keep: (path: string, backupName: string) => Promise<void>,
  ports: OfflinePorts,
  conclude: (plan: RepairPlan) => Promise<void> = async () => {},
  isRecovery = false,
): Promise<void> {
  const plan = await planRepair(found, ports.clock.wallMs());
  await writeRepairFile(disk, plan);
  // The history file describes the entries as they were before the repair. The file is removed only after the plan is
  // stored, because it may be the only trace of lost entries.
  await disk.remove(historyPath);
  await disk.syncDirectory('.');
  if (found.survey.isUncut) await restoreCutOffFiles(disk);
  const { survey, state } = await rewriteFiles(disk, found, (path) => keep(path, plan.backupName));
  const { isEndLost, mayHideDeliveries, messages, repeatsTransfers } = plan;
  const records = new Set(state.bodiless.map(({ position }) => position));
  // A broker numbers the messages that it sends over links. If the damage has made it forget some of these numbers, or
  // lose messages that may have had one, its links must begin a new series.
  const affectsLinks = repeatsTransfers || (state.broker.replica.hasLinked && records.size > 0);
  const losses = {
    isEndLost,
    mayHideDeliveries,
    messages: new Set(messages),
    records,
    broker: survey.identity?.broker ?? '',
  };
  const { clock, random } = ports;
  if (isRecovery)
    await takeOver(
      { disk, clock, random, log: silentLogger },
      createRecoveryMachine(clock, { ...losses, mayBeCopy: true }),
    );
  else if (mayHideDeliveries || affectsLinks || findLostOfBranches(state).size > 0)
    await skipLostEntries({ disk, clock, log: silentLogger }, createRecoveryMachine(clock, losses));
  await discardLostMessages(disk, survey, state, plan, ports);
  await conclude(plan);
  await removeRepairFile(disk);
}

/** Replaces the damaged files and creates the missing ones. Returns the data from which it has rewritten them. */
async function rewriteFiles(
  disk: Disk,
  found: OfflineData,
  keep: (path: string) => Promise<void>,
): Promise<Pick<OfflineData, 'survey' | 'state'>> {
  const { damages } = found;
  let { survey, state } = found;
  const { replacements: known } = state;
  if (await createMissingSegments(disk, survey, (index) => known.get(index) ?? lostCommand)) {
    survey = await surveyData(disk, () => {});
    state = await loadOfflineState(disk, survey, () => {});
  }
  const replacements = new Map([
    ...Array.from(state.failed.keys(), (index) => [index, lostCommand] as const),
    ...state.replacements,
    ...state.abandoned.map(({ index }) => [index, lostCommand] as const),
  ]);
  await rewriteSegments(disk, survey, replacements, lostCommand, keep);
  await rewriteRecords(disk, survey, keep);
  if (damages.some(({ kind }) => kind === 'votes')) {
    if ((await disk.list('.')).includes('hard-state')) await keep('hard-state');
    await resetHardState(disk, survey);
  } else await acceptMissingSegments(disk);
  return { survey, state };
}

/**
 * Appends entries to the log that remove the messages without a record from their queues, and count the other lost
 * messages. If a stream may have lost messages, its readers get `gap:true` when they resume.
 */
async function discardLostMessages(
  disk: Disk,
  { identity }: Survey,
  { bodiless }: OfflineState,
  { uncounted, mayHideStreams }: RepairPlan,
  ports: OfflinePorts,
): Promise<void> {
  if ((bodiless.length + uncounted.length === 0 && !mayHideStreams) || identity === null) return;
  const log = await SingleMemberLog.open(disk, identity, ports, true);
  await log.discard(bodiless);
  await log.countLost(uncounted);
  if (mayHideStreams) await log.doubtOffsets();
  await log.close();
}

async function verifyRepair(directory: string, quiet: boolean): Promise<void> {
  const { damages } = await surveyDisk(directory, quiet);
  const left = damages.filter(({ kind }) => kind !== 'torn' && kind !== 'repair');
  if (left.length === 0) return;
  const text = left.map((damage) => formatDamage(damage)).join('\n');
  throw new CommandError(exitCodes.failed, `${directory} is still damaged:\n${text}`);
}
