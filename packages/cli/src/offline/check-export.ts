/**
 * The first of the two passes in which `lockstep import` reads its file. This pass decides whether the import may
 * begin, and warns of the parts that it will leave out. It changes nothing, so a refusal here leaves the broker as it
 * was. The second pass sends the messages (`sendExport`).
 *
 * The file is an *export*, as `lockstep export` and `lockstep backup` write it, with one JSON value on each line:
 *
 *   the first line     the format, and possibly the broker's settings and its prepared XA branches
 *   the further lines  the *items*: messages, bindings of queues to topics, and streams
 *   the last line      a checksum of the lines before it
 *
 * Because the checksum comes last, no line is known to be unchanged until the whole file has been read.
 */
import { statSync } from 'node:fs';

import type { SettingsDocument } from '@lockstep/config';
import { arrayOf, isCount } from '@lockstep/kernel';
import type { ExportFileError } from '@lockstep/node';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { readHead } from '../reconcile/log-file.ts';
import { thisMachine } from './command-ports.ts';
import type { MachinePorts } from './command-ports.ts';
import { findSettings, readIntactSettings } from './exported-settings.ts';
import { printDamages, refuseUnreadable, scanExport } from './scan-export.ts';
import type { ExportScan, ScanFlags } from './scan-export.ts';
import { describeBranches } from './texts.ts';

/** The options of `lockstep import`, both into a running broker and into a data directory. */
export interface CommonImportFlags extends ScanFlags {
  /** Imports the settings of the broker, too. */
  readonly settings?: boolean;
  /** Allows settings that open the broker. */
  readonly allowOpen?: boolean;
}

/** An export that may be imported. */
export interface CheckedExport {
  readonly file: string;
  /** The first damaged places. Always empty without `--partial`. `line` is null if lines are missing at the end. */
  readonly damages: readonly Pick<ExportFileError, 'line' | 'detail'>[];
  /** The number of intact messages that the flags select. */
  readonly messages: number;
  /** Valid settings from an intact file; null without `--settings`. */
  readonly settings: SettingsDocument | null;
}

/**
 * Reads the whole export, and prints its damage and the warnings.
 * @throws CommandError if the flags contradict each other or select nothing, if the file is damaged and `--partial` is
 * not given, or if `--settings` is given and the file is damaged or has none; ConfigError if those settings are invalid
 */
export async function checkExport(
  file: string,
  flags: CommonImportFlags,
  machine: MachinePorts = thisMachine,
): Promise<CheckedExport> {
  const importsSettings = flags.settings === true;
  if (importsSettings && flags.host !== undefined)
    throw new CommandError(exitCodes.usage, '--settings replaces the settings of all virtual hosts: omit it or --host');
  const scan = await scanExport(file, flags, machine);
  requireSelectedItems(file, flags, scan);
  if (flags.json !== true) printDamages(file, scan, machine);
  if (!importsSettings) await warnOfOmittedSettings(file, flags, scan, machine);
  await warnOfBranches(file, machine);
  return {
    file,
    // `--json` prints this list, so it has plain objects instead of errors.
    damages: scan.damages.map(({ line, detail }) => ({ line, detail })),
    messages: scan.messages,
    settings: importsSettings ? await readIntactSettings(file, scan) : null,
  };
}

/**
 * Refuses an import that finds no item because of damage, or because `--only` or `--host` matches nothing, as after a
 * typing error. The intact export of an empty broker passes. @throws CommandError
 */
function requireSelectedItems(file: string, { only, host }: ScanFlags, scan: ExportScan): void {
  if (scan.items > 0) return;
  if (scan.damageCount > 0) throw refuseUnreadable(file, scan);
  const refuse = (selection: string): CommandError =>
    new CommandError(exitCodes.failed, `${file} has no message of ${selection}: nothing was imported`);
  if (only !== undefined) throw refuse(only);
  if (host !== undefined) throw refuse(`virtual host ${host}`);
}

/** Warns that an import without `--settings` omits the users and policies in the file. */
async function warnOfOmittedSettings(
  file: string,
  { only, queue, host }: ScanFlags,
  scan: ExportScan,
  machine: MachinePorts,
): Promise<void> {
  // The advice fits only the import of a whole broker, and `settings apply` refuses a damaged file.
  const importsWholeFile = only === undefined && queue === undefined && host === undefined && scan.damageCount === 0;
  if (importsWholeFile && (await findSettings(file, machine)) !== null)
    machine.warn(
      `${file} also has users, policies or other settings, which stay out: \`lockstep settings apply ${file}\` applies them to the running broker; a second import would double the messages`,
    );
  // With `--queue`, the messages do not return to their streams.
  if (scan.itemsNeedingPolicy > 0 && queue === undefined) machine.warn(describeNeededPolicies(file));
}

/** The warning for a file with `ExportScan.itemsNeedingPolicy` whose policies are not imported. */
export function describeNeededPolicies(file: string): string {
  return `${file} has streams that need a policy: if the broker lacks it, they become ordinary queues, and a topic loses its retained messages at its next SEND`;
}

/**
 * Warns if the broker had prepared XA branches, which are transactions that wait for their commit. An import does not
 * keep them: the message lines of a file show the queues as if these branches had been rolled back.
 */
export async function warnOfBranches(file: string, machine: MachinePorts): Promise<void> {
  const { branches } = await readHead(file, machine);
  if (!arrayOf(isCount)(branches) || branches.length === 0) return;
  machine.warn(
    `${file} lacks the messages that ${describeBranches(branches)} would send, and has the acknowledged ones: only the restore of an intact backup into an empty node keeps branches`,
  );
}

/**
 * Whether the file begins like a backup or an export. The answer for a pipe is false, because this check would consume
 * its first line.
 */
export async function isExport(file: string): Promise<boolean> {
  const isRegularFile = statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  return isRegularFile && 'lockstep' in (await readHead(file, thisMachine));
}
