import type { ExportFileError } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import type { MachinePorts } from './command-ports.ts';
import { eachExportLine, needsPolicy, readItemSelector } from './export-lines.ts';
import type { ExportedItem } from './export-lines.ts';
import { ProgressBar } from './progress-bar.ts';
import { formatCount } from './texts.ts';

/** The options of the command line that decide how an export is read. */
export interface ScanFlags {
  /** The command prints JSON, so it shows neither its progress nor a list of the damage. */
  readonly json?: boolean;
  /** Omits what is damaged instead of refusing the file. */
  readonly partial?: boolean;
  /** The queue that receives all messages, instead of the queues that they came from. */
  readonly queue?: string;
  /** Imports only the messages of this queue. */
  readonly only?: string;
  /** Imports only the messages of this virtual host. */
  readonly host?: string;
}

/** The damage in a whole export, and the numbers of its intact items that the flags select. */
export interface ExportScan {
  /** The first `listedDamagesMax` damaged places. Always empty without `--partial`. */
  readonly damages: readonly ExportFileError[];
  /** The number of all damaged places. */
  readonly damageCount: number;
  /** Messages, bindings and streams. */
  readonly items: number;
  readonly messages: number;
  /** Items of streams that exist only while a policy says so, and retained messages. */
  readonly itemsNeedingPolicy: number;
}

const listedDamagesMax = 1000;
const printedDamagesMax = 20;

/**
 * Reads an export to its end, which also verifies its checksum, and counts its items. It keeps none of them.
 * @throws CommandError if the file cannot be read, or if it is damaged and `--partial` is not given
 */
export async function scanExport(file: string, flags: ScanFlags, machine: MachinePorts): Promise<ExportScan> {
  const select = readItemSelector(flags);
  const bar = new ProgressBar('checking the file', flags.json === true);
  const damages: ExportFileError[] = [];
  const counts = { damageCount: 0, items: 0, messages: 0, itemsNeedingPolicy: 0 };
  const addDamage = (damage: ExportFileError): void => {
    counts.damageCount++;
    if (damages.length < listedDamagesMax) damages.push(damage);
  };
  const countItem = (_line: string, item: ExportedItem): null => {
    if (item === null || select(item) === null) return null;
    counts.items++;
    if ('body' in item) counts.messages++;
    if (needsPolicy(item)) counts.itemsNeedingPolicy++;
    return null;
  };
  // Without a handler, the first damage is thrown.
  const onDamage = flags.partial === true ? addDamage : null;
  const isRedirected = flags.queue !== undefined;
  await eachExportLine(file, bar, countItem, onDamage, isRedirected, machine);
  bar.end();
  return { damages, ...counts };
}

/**
 * Whether `--partial` is given and the file is damaged. The saved log or state in such a file cannot be trusted, so the
 * caller imports only its messages, as from a plain export. Without `--partial`, the file is not read here, because the
 * caller refuses any damage when it reads the file itself.
 * @throws CommandError
 */
export async function isDamagedExport(file: string, { partial }: ScanFlags, machine: MachinePorts): Promise<boolean> {
  if (partial !== true) return false;
  const { damageCount } = await scanExport(file, { partial, json: true }, machine);
  return damageCount > 0;
}

/** Prints the first damaged places, and the number of the others. */
export function printDamages(file: string, { damages, damageCount }: ExportScan, machine: MachinePorts): void {
  for (const { message } of damages.slice(0, printedDamagesMax)) machine.print(`${file}, ${message}`);
  const unprinted = damageCount - printedDamagesMax;
  if (unprinted > 0) machine.print(`${file}: ${formatCount(unprinted, 'more damaged line')}`);
}

/** Returns the error for a damaged file from which nothing can be taken. */
export function refuseUnreadable(file: string, { damages }: ExportScan): CommandError {
  return new CommandError(exitCodes.failed, `${file} has no intact message: ${damages[0]!.message}`);
}
