/**
 * The broker's settings (users, policies, virtual hosts) in the first line of an export. They have no checksum of their
 * own: only that of the whole file shows that they are unchanged.
 */
import { checkDocument, ConfigError } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import { isObject } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { readHead } from '../reconcile/log-file.ts';
import { thisMachine } from './command-ports.ts';
import type { MachinePorts } from './command-ports.ts';
import type { ExportScan } from './scan-export.ts';
import { formatCount } from './texts.ts';

/** Returns the settings without any check; null: the file is not an export, or has no settings. */
export async function findSettings(file: string, machine: MachinePorts): Promise<SettingsDocument | null> {
  const { settings } = await readHead(file, machine);
  return isObject(settings) ? settings : null;
}

/**
 * Returns the settings of a file that the scan has found intact.
 * @throws CommandError if the file is damaged or has no settings, ConfigError if they are invalid
 */
export async function readIntactSettings(file: string, { damageCount }: ExportScan): Promise<SettingsDocument> {
  const refuse = (why: string): CommandError =>
    new CommandError(exitCodes.failed, `${file} ${why}: nothing was imported; omit --settings to import its messages`);
  if (damageCount > 0) throw refuse('is damaged, so its settings cannot be trusted');
  const settings = await findSettings(file, thisMachine);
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
  const settings = await findSettings(file, thisMachine);
  try {
    if (settings !== null) checkDocument(settings);
    return settings;
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}

/** Returns the error for an import whose settings would remove a virtual host that has messages. */
export function refuseHostRemoval(host: string, messages: number): CommandError {
  return new CommandError(
    exitCodes.failed,
    `the settings in the file remove virtual host ${host}, which has ${formatCount(messages, 'message')}: nothing was imported; omit --settings, or first run \`lockstep hosts remove ${host} --force\``,
  );
}
