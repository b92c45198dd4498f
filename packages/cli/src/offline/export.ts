import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { inspectCommand } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import { exportBlocks } from '@lockstep/node';
import {
  CommandError,
  exitCodes,
  isStandardOutput,
  jsonText,
  printError,
  printText,
  writeOutput,
  writeOutputFile,
} from '@lockstep/platform/program';
import { entryPayload, RecordFinder } from '@lockstep/raft-log/offline';

import { damageJson } from './assess-damage.ts';
import { surveyOfflineData } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { ProgressBar } from './progress-bar.ts';
import { describeBranches, discardedText, formatCount } from './texts.ts';

export interface ExportFlags {
  readonly json?: boolean;
  /** Omits lost messages and prepared XA branches instead of refusing the export. */
  readonly partial?: boolean;
  /** Omits messages that were stored before this entry of the log. */
  readonly fromEntry?: string;
}

/**
 * Writes all live messages to `file`, or to standard output if it is `-`. A failed export leaves no file.
 * @throws CommandError
 */
export async function exportMessages(data: string, file: string, flags: ExportFlags): Promise<void> {
  const toOutput = isStandardOutput(file);
  const path = toOutput ? 'standard output' : resolve(file);
  if (!toOutput && existsSync(path))
    throw new CommandError(exitCodes.usage, `${path} already exists: name another file`);
  const fromEntry = readEntry(flags.fromEntry ?? '1');
  const survey = { ...(await surveyOfflineData(data, flags.json === true, fromEntry)), fromEntry };
  requireIntactData(survey, flags);
  const pending = survey.state.broker.replica.pendingBranches().map(({ position }) => position);
  const branches = pending.length === 0 ? null : describeBranches(pending);
  if (branches !== null && flags.partial !== true) throw branchesError(survey, branches);
  const quiet = flags.json === true;
  let messages: number;
  try {
    messages = await (toOutput
      ? writeExport(survey, writeOutput, quiet)
      : writeOutputFile(path, (write) => writeExport(survey, write, quiet)));
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new CommandError(exitCodes.failed, `${path} was not written: ${error.message}`, error);
  }
  const print = toOutput ? printError : printText;
  if (quiet) {
    const target = toOutput ? file : path;
    print(
      jsonText({
        data: survey.directory,
        file: target,
        messages,
        abandoned: survey.state.abandoned.length,
        damages: lossesOf(survey).map(damageJson),
      }),
    );
    return;
  }
  print(
    describeExport(survey, messages, path) +
      (branches === null ? '' : `; it is as if ${branches} had been rolled back`),
  );
}

function branchesError({ directory }: OfflineData, branches: string): CommandError {
  const remedy =
    'start the broker, and let the transaction manager or `lockstep xa` decide; `--partial` exports the rest';
  return new CommandError(exitCodes.failed, `${directory} has ${branches}, which an export cannot hold: ${remedy}`);
}

function lossesOf({ damages }: OfflineData): OfflineData['damages'] {
  return damages.filter(({ severity, kind }) => severity === 'lost' || ['snapshot', 'missing', 'newer'].includes(kind));
}

/** @throws CommandError if an export would lack something, unless `--partial` allows that */
export function requireIntactData(data: OfflineData, { partial }: Pick<ExportFlags, 'partial'>): void {
  const { isSnapshotDamaged, abandoned } = data.state;
  const isIncomplete = isSnapshotDamaged || lossesOf(data).length > 0 || abandoned.length > 0;
  if (isIncomplete && partial !== true) throw damageError(data);
}

export function describeExport(data: OfflineData, messages: number, path: string): string {
  const losses = lossesOf(data);
  const damagedText = losses.length === 0 ? null : `the data of ${formatCount(losses.length, 'damaged place')}`;
  const omitted = [damagedText, discardedText(data.state)].filter((text) => text !== null).join(', and ');
  const omission = omitted === '' ? '' : `; it lacks ${omitted} (see \`lockstep verify\`)`;
  return `${formatCount(messages, 'message')} written to ${path}${omission}`;
}

/** Reads `--from-entry`. @throws CommandError */
export function readEntry(text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new CommandError(exitCodes.usage, `--from-entry: '${text}' is not the number of a log entry, such as 4711`);
}

interface ExportedData extends OfflineData {
  readonly fromEntry: number;
}

/**
 * Whether the message was stored before `fromEntry`. A message of a transaction counts from the entry that ends the
 * transaction. If that entry is unknown, the answer is false, so that the message is exported.
 */
function isEarlier({ state, survey, fromEntry }: ExportedData, position: number, command: Uint8Array): boolean {
  if (position >= fromEntry) return false;
  if (state.earlier !== null) return state.earlier.has(position);
  return fromEntry > survey.log.lastIndex || inspectCommand(command)?.kind !== 'part';
}

function damageError({ directory, state }: OfflineData): CommandError {
  const hint = state.isSnapshotDamaged
    ? 'its snapshot is damaged, so only newer messages are known: `--partial` exports them'
    : 'messages are lost: `lockstep verify` lists them, and `--partial` exports the others';
  return new CommandError(exitCodes.failed, `${directory} is damaged, and ${hint}`);
}

/** Returns the number of messages. `log`: see `ExportSource`. */
export async function writeExport(
  data: ExportedData,
  write: (text: string) => Promise<void>,
  quiet: boolean,
  log?: AsyncIterable<string>,
): Promise<number> {
  const { survey, state, disk, directory } = data;
  const finder = new RecordFinder(disk, survey);
  try {
    const total = state.broker.status.queues().reduce((sum, { depth }) => sum + depth, 0);
    const bar = new ProgressBar('exporting', quiet);
    const read = async (positions: readonly LogPosition[]): Promise<(Uint8Array | null)[]> => {
      const records: (Uint8Array | null)[] = [];
      for (const position of positions) {
        const entry = await finder.read(position);
        const command = entry === null ? null : entryPayload(entry);
        records.push(command === null || isEarlier(data, position, command) ? null : command);
      }
      return records;
    };
    let written = 0;
    for await (const { text, messages } of exportBlocks({
      replica: state.broker.replica,
      id: survey.identity?.broker ?? directory,
      read,
      log,
    })) {
      await write(text);
      written = messages;
      bar.update(messages, total);
    }
    bar.end();
    return written;
  } finally {
    await finder.close();
  }
}
