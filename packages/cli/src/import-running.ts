import type { ListedHost } from '@lockstep/admin';
import { featureLevels } from '@lockstep/core';
import { defaultHost, isText, plainName } from '@lockstep/kernel';

import type { ChangeResult, SettingsDocument } from '@lockstep/config';
import { ExportRewriter } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printError } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from './admin-client.ts';
import type { AdminFlags } from './admin-client.ts';
import { printChange, requestChange } from './admin/settings.ts';
import { BlockSender } from './block-sender.ts';
import { checkExport, readExportedSettings, refuseHostRemoval } from './offline/check-export.ts';
import type { CheckExportFlags } from './offline/check-export.ts';
import { commandPorts } from './offline/command-ports.ts';
import type { CommandPorts, MachinePorts } from './offline/command-ports.ts';
import { eachExportLine, readItemFilter, readTargetQueue } from './offline/export-lines.ts';
import type { ExportedItem } from './offline/export-lines.ts';
import { ProgressBar } from './offline/progress-bar.ts';
import { describeFullHost, formatCount } from './offline/texts.ts';
import { BrokerView } from './reconcile/broker-view.ts';
import { hasLog, readHead } from './reconcile/log-file.ts';
import { reconcileWith } from './reconcile/reconcile.ts';
import { describeDetails } from './reconcile/report.ts';

export interface ImportRunningFlags extends AdminFlags, CheckExportFlags {}

const doubles = 'so messages that the broker has already are then there twice';

/**
 * Imports all messages of an export into a running broker, in one transaction. `--partial` omits those that are damaged
 * in the file. Of a file of `members rejoin`, it imports only what the broker lacks. @throws CommandError
 */
export async function importIntoRunning(
  file: string,
  flags: ImportRunningFlags,
  ports: CommandPorts = commandPorts(flags),
): Promise<void> {
  const queue = readTargetQueue(flags);
  const quiet = flags.json === true;
  const isOfRejoin = await hasLog(file, ports);
  const isSelective = queue !== null || (flags.only ?? flags.host) !== undefined || flags.settings === true;
  if (isOfRejoin && isSelective)
    ports.warn(`${file} is not compared with the broker because of these options, ${doubles}`);
  else if (isOfRejoin && (await importMissing(file, flags, ports))) return;
  const damages = await checkExport(file, flags, ports);
  const settings = flags.settings === true ? { document: await readExportedSettings(file, damages) } : null;
  const change = settings && { ...settings, allowOpen: flags.allowOpen === true };
  // The dry run also lets the broker accept the messages of the hosts that the settings add.
  if (settings !== null) await checkSettings(settings, flags);
  const blocks = new BlockSender(ports);
  const { closingLine, sent } = await sendExport(file, flags, damages.length > 0, blocks, ports);
  const answer =
    change === null ? { messages: await blocks.end(closingLine) } : await blocks.endWithSettings(closingLine, change);
  const { messages } = answer;
  if (!quiet)
    ports.print(
      `${formatCount(messages, 'message')} imported into ${queue === null ? 'the broker' : plainName(queue)}`,
    );
  if (messages < sent)
    ports.warn(`left out: ${formatCount(sent - messages, 'message')} that would displace newer ones`);
  const changed =
    settings === null
      ? undefined
      : (answer.settings ?? (await requestChange('/api/v1/settings', settings, flags).catch(warnOfImported)));
  if (quiet) ports.print(jsonText({ file, messages, damages, ...describeChange(settings?.document, changed) }));
  else if (changed !== undefined) printChange(changed, flags);
}

/** The fields of `--json`. `hosts` and `policies` name the change that has added the hosts and applied the policies. */
function describeChange(document: SettingsDocument | undefined, change: ChangeResult | undefined): object {
  const { differences = [] } = change ?? {};
  const addsHosts = differences.some((one) => one.section === 'virtualHosts' && one.change === 'added');
  const hasPolicies =
    document?.['destinations'] !== undefined || differences.some(({ section }) => section === 'destinations');
  return { hosts: addsHosts ? change : undefined, policies: hasPolicies ? change : undefined, settings: change };
}

/** Begins an import, and sends all lines of a checked export but the closing one. `sent`: the number of its messages. */
export async function sendExport(
  file: string,
  flags: CheckExportFlags,
  isDamaged: boolean,
  blocks: BlockSender,
  machine: MachinePorts,
): Promise<{ readonly closingLine: string; readonly sent: number }> {
  const [queue, isWanted] = [readTargetQueue(flags), readItemFilter(flags)];
  const { version, origin } = await readHead(file, machine);
  // The master may run an earlier version, which expects the lines of an intact export without a log.
  const lines = new ExportRewriter(queue);
  const isWhole = queue === null && (flags.only ?? flags.host) === undefined;
  const isExtended = isWhole ? version !== 1 : (flags.host ?? defaultHost) !== defaultHost;
  await blocks.begin();
  await blocks.add(lines.begin(isExtended, isText(origin) ? origin : ''));
  let sent = 0;
  const take = (line: string, one: ExportedItem): Promise<unknown> | null => {
    if (one === null || !isWanted(one)) return null;
    if ('body' in one) sent++;
    return blocks.add(isWhole ? lines.keep(line, one) : lines.rewrite(one));
  };
  const bar = new ProgressBar('importing', flags.json === true);
  await eachExportLine(file, bar, take, isDamaged ? () => {} : null, queue !== null, machine);
  bar.end();
  return { closingLine: lines.end(), sent };
}

/** Call it after an import, which no `maxBytes` stops, because a restore must be whole. */
export async function warnOfFullHosts(flags: ImportRunningFlags): Promise<void> {
  // The import has succeeded, and an error would invite its repetition. Its settings may have removed this user.
  const hosts = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/hosts').catch(() => [])) as readonly ListedHost[];
  for (const { name, bytes, maxBytes } of hosts)
    if (maxBytes > 0 && bytes > maxBytes && name === (flags.host ?? name))
      printError(describeFullHost(name, bytes, maxBytes));
}

/** Reconciles the file of `members rejoin`. False: it cannot be compared with this broker. */
async function importMissing(
  file: string,
  { json = false, partial }: ImportRunningFlags,
  ports: CommandPorts,
): Promise<boolean> {
  const broker = await BrokerView.open(ports);
  // The log in a damaged file cannot be trusted.
  const isDamaged =
    partial === true && (await checkExport(file, { partial, json: true }, { ...ports, warn() {} })).length > 0;
  const report =
    broker === null || isDamaged
      ? null
      : await reconcileWith(
          broker,
          [file],
          { yes: true, json, partial: partial === true, fromEntry: null, isForSuccessors: true },
          ports,
        );
  if (report === null || typeof report === 'string') {
    const why = isDamaged
      ? 'it is damaged'
      : broker === null
        ? `that needs feature level ${featureLevels.reconciliations}`
        : 'the broker has not replaced its cluster';
    ports.warn(`${file} is not compared with the broker, because ${why}, ${doubles}`);
    return false;
  }
  const text = [`${formatCount(report.messages, 'message')} imported into the broker`, ...describeDetails(report)];
  ports.print(json ? jsonText({ file, damages: [], ...report }) : text.join('\n'));
  return true;
}

/** A dry run accepts the removal of a virtual host with messages, and the change itself does not. @throws CommandError */
async function checkSettings(settings: object, flags: ImportRunningFlags): Promise<void> {
  const { differences } = await requestChange('/api/v1/settings', settings, flags, { dryRun: true });
  const removed = differences.filter(({ section, change }) => section === 'virtualHosts' && change === 'removed');
  if (removed.length === 0) return;
  const hosts = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/hosts')) as readonly ListedHost[];
  const used = hosts.find(({ name, messages }) => messages > 0 && removed.some((one) => one.name === name));
  if (used !== undefined) throw refuseHostRemoval(used.name, used.messages);
}

/** A node of version 0.5 or earlier gets the settings after the last block. Other failed imports can be repeated. */
function warnOfImported(error: unknown): never {
  if (!(error instanceof CommandError)) throw error;
  const remedy = 'run `lockstep settings apply` with the file';
  throw new CommandError(
    exitCodes.failed,
    `${error.message}\nthe messages are imported, and another import would double them: ${remedy}`,
    error,
  );
}
