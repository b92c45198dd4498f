import { statSync } from 'node:fs';

import { checkDocument, ConfigError } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import { arrayOf, isCount, isObject } from '@lockstep/kernel';
import type { ExportFileError } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { readHead } from '../reconcile/log-file.ts';
import { thisMachine } from './command-ports.ts';
import type { MachinePorts } from './command-ports.ts';
import { eachExportLine, needsPolicy, readItemSelector } from './export-lines.ts';
import type { ExportedItem } from './export-lines.ts';
import { ProgressBar } from './progress-bar.ts';
import { describeBranches, formatCount } from './texts.ts';

export interface CheckExportFlags {
  readonly json?: boolean;
  /** Omits what is damaged instead of refusing the file. */
  readonly partial?: boolean;
  /** The queue that receives all messages, instead of the queues that they came from. */
  readonly queue?: string;
  /** Imports only the messages of this queue. */
  readonly only?: string;
  /** Imports only the messages of this virtual host. */
  readonly host?: string;
  /** Imports the settings of the broker, too. */
  readonly settings?: boolean;
  /** Allows settings that open the broker. */
  readonly allowOpen?: boolean;
}

/** Damage to an export. `line`: null if lines are missing at its end. */
export type ExportDamage = Pick<ExportFileError, 'line' | 'detail'>;

/** An export that `checkExport` has read. */
export interface CheckedExport {
  readonly file: string;
  /** The first thousand damaged places in the file. */
  readonly damages: readonly ExportDamage[];
  /** The number of messages that the flags select. */
  readonly messages: number;
  /** Null without `--settings`. */
  readonly settings: SettingsDocument | null;
}

const listedMax = 1000;
const printedMax = 20;

/** What an export contains, as far as the flags select it. */
export interface ExportScan {
  /** The first thousand damaged places in the file. `count` is the number of all damaged places. */
  readonly damages: readonly ExportFileError[];
  readonly count: number;
  /** Messages, bindings and streams. */
  readonly items: number;
  readonly messages: number;
  /** See `needsPolicy`. */
  readonly streamItems: number;
}

/** @throws CommandError if the file is damaged and `--partial` is not given */
export async function scanExport(file: string, flags: CheckExportFlags, machine: MachinePorts): Promise<ExportScan> {
  const select = readItemSelector(flags);
  const bar = new ProgressBar('checking the file', flags.json === true);
  const damages: ExportFileError[] = [];
  let count = 0;
  let [items, messages, streamItems] = [0, 0, 0];
  const addDamage = (damage: ExportFileError): void => {
    if (++count <= listedMax) damages.push(damage);
  };
  const countItem = (_line: string, one: ExportedItem): null => {
    if (one === null || select(one) === null) return null;
    items++;
    if ('body' in one) messages++;
    if (needsPolicy(one)) streamItems++;
    return null;
  };
  await eachExportLine(
    file,
    bar,
    countItem,
    flags.partial === true ? addDamage : null,
    flags.queue !== undefined,
    machine,
  );
  bar.end();
  return { damages, count, items, messages, streamItems };
}

export function printDamages(file: string, { damages, count }: ExportScan, machine: MachinePorts): void {
  for (const { message } of damages.slice(0, printedMax)) machine.print(`${file}, ${message}`);
  if (count > printedMax) machine.print(`${file}: ${formatCount(count - printedMax, 'more damaged line')}`);
}

/** For a damaged file from which nothing can be taken. */
export function refuseUnreadable(file: string, { damages }: ExportScan): CommandError {
  return new CommandError(exitCodes.failed, `${file} has no intact message: ${damages[0]!.message}`);
}

export function describeNeededPolicies(file: string): string {
  return `${file} has streams that need a policy: if the broker lacks it, they become ordinary queues, and a topic loses its retained messages at its next SEND`;
}

/**
 * Reads an export before anything is imported. With `--partial`, prints its damage.
 * @throws CommandError if it is damaged and `--partial` is not given, or if it contains nothing readable
 */
export async function checkExport(
  file: string,
  flags: CheckExportFlags,
  machine: MachinePorts = thisMachine,
): Promise<CheckedExport> {
  if (flags.host !== undefined && flags.settings === true)
    throw new CommandError(exitCodes.usage, '--settings replaces the settings of all virtual hosts: omit it or --host');
  const scan = await scanExport(file, flags, machine);
  const { damages, count, items, messages, streamItems } = scan;
  if (items === 0 && count > 0) throw refuseUnreadable(file, scan);
  if (items === 0 && flags.only !== undefined) {
    throw new CommandError(exitCodes.failed, `${file} has no message of ${flags.only}: nothing was imported`);
  }
  if (items === 0 && flags.host !== undefined)
    throw new CommandError(
      exitCodes.failed,
      `${file} has no message of virtual host ${flags.host}: nothing was imported`,
    );
  if (flags.json !== true) printDamages(file, scan, machine);
  const takesAll = flags.only === undefined && flags.queue === undefined && flags.host === undefined && count === 0;
  if (takesAll && flags.settings !== true && (await findSettings(file, machine)) !== null)
    machine.warn(
      `${file} also has users, policies or other settings, which stay out: \`lockstep settings apply ${file}\` applies them to the running broker; a second import would double the messages`,
    );
  if (streamItems > 0 && flags.settings !== true && flags.queue === undefined)
    machine.warn(describeNeededPolicies(file));
  await warnOfBranches(file, machine);
  const settings = flags.settings === true ? await readExportedSettings(file, damages) : null;
  return { file, damages: damages.map(({ line, detail }) => ({ line, detail })), messages, settings };
}

/** The message lines of a file show the queues as if its prepared XA branches had been rolled back. */
export async function warnOfBranches(file: string, machine: MachinePorts): Promise<void> {
  const { branches } = await readHead(file, machine);
  if (!arrayOf(isCount)(branches) || branches.length === 0) return;
  machine.warn(
    `${file} lacks the messages that ${describeBranches(branches)} would send, and has the acknowledged ones: only the restore of an intact backup into an empty node keeps branches`,
  );
}

/**
 * Whether `--partial` is given and the file is damaged. The saved log or state in such a file cannot be trusted, so the
 * caller imports only its messages, as from a plain export.
 * @throws CommandError
 */
export async function isDamagedExport(
  file: string,
  { partial }: CheckExportFlags,
  machine: MachinePorts,
): Promise<boolean> {
  return partial === true && (await scanExport(file, { partial, json: true }, machine)).count > 0;
}

/** Returns the broker's settings in an export that has been checked. @throws CommandError, ConfigError */
export async function readExportedSettings(file: string, damages: readonly ExportDamage[]): Promise<SettingsDocument> {
  const refuse = (why: string): CommandError =>
    new CommandError(exitCodes.failed, `${file} ${why}: nothing was imported; omit --settings to import its messages`);
  // Only the checksum of the whole file shows that the settings are unchanged.
  if (damages.length > 0) throw refuse('is damaged, so its settings cannot be trusted');
  const settings = await findSettings(file);
  if (settings === null) throw refuse('has no settings');
  checkDocument(settings);
  return settings;
}

/**
 * Returns the settings in a damaged file if they are valid, otherwise null. No checksum confirms them, so `import`
 * refuses them. A restore into an empty node uses them anyway, because the new broker would otherwise have no users and
 * no policies.
 */
export async function salvageSettings(file: string): Promise<SettingsDocument | null> {
  const settings = await findSettings(file);
  try {
    if (settings !== null) checkDocument(settings);
    return settings;
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}

/**
 * Whether the file begins like a backup or an export. The answer for a pipe is false, because this check would consume
 * its first line.
 */
export async function isExport(file: string): Promise<boolean> {
  return (
    statSync(file, { throwIfNoEntry: false })?.isFile() === true && 'lockstep' in (await readHead(file, thisMachine))
  );
}

/** Returns the error for an import whose settings would remove a virtual host that has messages. */
export function refuseHostRemoval(host: string, messages: number): CommandError {
  return new CommandError(
    exitCodes.failed,
    `the settings in the file remove virtual host ${host}, which has ${formatCount(messages, 'message')}: nothing was imported; omit --settings, or first run \`lockstep hosts remove ${host} --force\``,
  );
}

/** Reads the first line of an export. Returns its settings; null: the file is not an export, or has no settings. */
async function findSettings(file: string, machine: MachinePorts = thisMachine): Promise<SettingsDocument | null> {
  const { settings } = await readHead(file, machine);
  return isObject(settings) ? settings : null;
}
