import { statSync } from 'node:fs';
import { resolve } from 'node:path';

import { entriesOf, explainOpenings, findOpenings, parseBytes } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import { silentLogger } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { createRecoveryMachine, lossesOfCopy, writeSettingsFile } from '@lockstep/node';
import type { ImportService } from '@lockstep/node';
import { NodeDisk } from '@lockstep/platform';
import { CommandError, exitCodes, jsonText, printError, printText } from '@lockstep/platform/program';
import { skipLostEntries, surveyData } from '@lockstep/raft-log/offline';
import { readDataOwner } from '@lockstep/server';
import type { DataOwner } from '@lockstep/server';

import { BlockSender } from '../block-sender.ts';
import { sendExport, warnOfLeftOut } from '../import-running.ts';
import {
  requireKnownFormats,
  requireStoppedNode,
  resolveDataDirectory,
  whileLocked,
  withFileErrors,
} from './offline-data.ts';
import { checkExport } from './check-export.ts';
import type { CheckedExport, CommonImportFlags } from './check-export.ts';
import { thisMachine } from './command-ports.ts';
import { readTargetQueue } from './export-lines.ts';
import { refuseHostRemoval } from './exported-settings.ts';
import { withOpenInputs } from './open-inputs.ts';
import { SingleMemberLog, systemPorts } from './single-member-log.ts';
import { ProgressBar } from './progress-bar.ts';
import { describeFullHost, formatCount } from './texts.ts';

export interface ImportFlags extends CommonImportFlags {
  /** For a new directory. */
  readonly broker?: string;
  readonly node?: string;
}

const newOwner: DataOwner = { broker: 'lockstep', node: 'a' };
/** The blocks are large, because each block waits for a sync of the disk. */
const blockCharacters = 8 * 1024 * 1024;

/**
 * Imports all messages of an export into a data directory, in one transaction: all or none. `--partial` omits those that
 * are damaged in the file. @throws CommandError
 */
export async function importMessages(data: string, file: string, flags: ImportFlags): Promise<void> {
  const queue = readTargetQueue(flags);
  const directory = resolveDataDirectory(data);
  const checked = await checkExport(file, flags);
  const { damages, settings } = checked;
  const messages = await withFileErrors(directory, 'nothing was imported: %s', async () => {
    const owner = await ownerOf(directory, flags);
    const write = (disk: Disk): Promise<number> => importIntoDisk(disk, owner, checked, flags);
    return withOpenInputs([file], directory, () => whileLocked(directory, write, owner));
  });
  if (flags.json === true) printText(jsonText({ data: directory, file: resolve(file), messages, damages }));
  else {
    const target = queue === null ? directory : `${queue} of ${directory}`;
    printText(
      `${formatCount(messages, 'message')} ${settings === null ? '' : 'and the settings '}imported into ${target}`,
    );
  }
}

/**
 * Refuses settings that remove a virtual host with messages, because no client or command could reach those afterwards.
 * @throws CommandError
 */
function requireUsedHosts(log: SingleMemberLog, settings: SettingsDocument): void {
  const hostsOf = (document: SettingsDocument): string[] =>
    entriesOf(document, 'virtualHosts').map(({ name }) => String(name));
  const kept = new Set(hostsOf(settings));
  const host = hostsOf(log.settings).find((name) => !kept.has(name) && log.replica.usageOf(name).messages > 0);
  if (host !== undefined) throw refuseHostRemoval(host, log.replica.usageOf(host).messages);
}

/**
 * Warns of virtual hosts that exceed their `maxBytes`. That limit does not stop an import, because a restore must be
 * complete.
 */
function warnOfHostLimits(log: SingleMemberLog, settings: SettingsDocument): void {
  for (const { name, maxBytes } of entriesOf(settings, 'virtualHosts')) {
    const [bytes, limit = 0] = [log.replica.usageOf(String(name)).bytes, parseBytes(maxBytes)];
    if (limit > 0 && bytes > limit) printError(describeFullHost(String(name), bytes, limit));
  }
}

/**
 * Imports an export into an empty directory, whose node replaces the broker that made the export. That broker may have
 * gone on after the export, so the messages get ids that it has not used, and are marked as redelivered. The caller
 * keeps nodes from starting until this function has finished (`restorePath`). @throws CommandError, DiskError
 */
export async function restoreExport(
  disk: Disk,
  owner: DataOwner,
  checked: CheckedExport,
  { json, changes }: { readonly json: boolean; readonly changes?: string },
): Promise<void> {
  const ports = systemPorts();
  const continueAfterLoss = (): Promise<void> =>
    skipLostEntries({ disk, clock: ports.clock, log: silentLogger }, createRecoveryMachine(ports.clock, lossesOfCopy));
  const open = (): Promise<SingleMemberLog> => SingleMemberLog.open(disk, owner, ports, true);
  await (await open()).close();
  // The imported messages get ids too, so the log first skips those that the lost broker may have used.
  await continueAfterLoss();
  await importIntoDisk(disk, owner, checked, { json, allowOpen: true }, { changes });
  // The next step must also mark the messages that wait for linked brokers as redelivered. The state stores that mark
  // only if it has a `StreamOffsets.origin`.
  const log = await open();
  try {
    await log.beginOrigin(ports.random);
  } finally {
    await log.close();
  }
  // A second skip marks the imported messages as redelivered.
  await continueAfterLoss();
}

/** Returns the number of imported messages. `restore`: null unless the directory is being restored (`restorePath`); `changes` describes the revision of its settings. @throws CommandError, DiskError */
async function importIntoDisk(
  disk: Disk,
  owner: DataOwner,
  checked: CheckedExport,
  flags: CommonImportFlags,
  restore: { readonly changes: string | undefined } | null = null,
): Promise<number> {
  const { settings } = checked;
  const log = await SingleMemberLog.open(disk, owner, undefined, restore !== null);
  let imports: ImportService | null = null;
  try {
    // The node's configuration file is unknown here, so the node is assumed to have no local users.
    const change = { before: log.settings, isSingleEntry: false, withoutLocalLogins: [owner.node] };
    const openings = settings === null || flags.allowOpen === true ? [] : findOpenings({ ...change, after: settings });
    if (openings.length > 0)
      throw new CommandError(exitCodes.failed, `nothing was imported: ${explainOpenings(openings)}`);
    if (settings !== null) requireUsedHosts(log, settings);
    const document = settings ?? log.settings;
    imports = await log.openImports(document);
    const post = async (_path: string, block: object): Promise<unknown> => {
      const outcome = await imports!.take(block as Parameters<ImportService['take']>[0]);
      await log.flush();
      if (outcome.done) return outcome;
      throw new CommandError(exitCodes.failed, outcome.reason);
    };
    const blocks = new BlockSender({ post, warn: printError }, blockCharacters);
    const messages = await blocks.end(await sendExport(checked, flags, blocks, thisMachine, true));
    warnOfLeftOut(checked, messages, thisMachine);
    // A starting node reads `settings.json` to decide whether it may listen beyond loopback.
    if (settings !== null) await writeSettingsFile(disk, await log.addSettings(settings, restore?.changes));
    warnOfHostLimits(log, document);
    return messages;
  } finally {
    imports?.close();
    await log.close();
  }
}

/** Returns the owner of the directory: by the flags for a new one, otherwise by its data, which must be those of a broker with a single member. */
async function ownerOf(directory: string, { broker, node, json }: ImportFlags): Promise<DataOwner> {
  const quiet = json === true;
  const there = statSync(directory, { throwIfNoEntry: false })?.isDirectory() === true;
  const owner = there ? readDataOwner(directory) : null;
  if (owner === null) return { broker: broker ?? newOwner.broker, node: node ?? newOwner.node };
  await requireStoppedNode(directory);
  await requireKnownFormats(directory);
  const looking = new ProgressBar('checking the data', quiet);
  const { isOnlyMember } = await surveyData(new NodeDisk(directory), looking.update);
  looking.end();
  if (!isOnlyMember) {
    const hint = 'start all nodes, and import into the running broker with `lockstep import FILE`';
    const text = `${directory} belongs to a broker with several nodes, which must all have the same messages: ${hint}`;
    throw new CommandError(exitCodes.usage, text);
  }
  return { broker: broker ?? owner.broker, node: node ?? owner.node };
}
