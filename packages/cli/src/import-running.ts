import type { ListedHost } from '@lockstep/admin';
import { featureLevels } from '@lockstep/core';
import { defaultHost, plainName } from '@lockstep/kernel';

import { entriesOf } from '@lockstep/config';
import type { ChangeResult, SettingsDocument } from '@lockstep/config';
import { ExportRewriter } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printError } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from './admin-client.ts';
import type { AdminFlags } from './admin-client.ts';
import { printChange, readSettings, requestChange } from './admin/settings.ts';
import { BlockSender } from './block-sender.ts';
import { checkExport, readExportedSettings, refuseHostRemoval } from './offline/check-export.ts';
import type { CheckExportFlags } from './offline/check-export.ts';
import { commandPorts } from './offline/command-ports.ts';
import type { CommandPorts } from './offline/command-ports.ts';
import {
  eachExportLine,
  needsPolicy,
  readExportOrigin,
  readItemFilter,
  readTargetQueue,
} from './offline/export-lines.ts';
import type { ExportedItem } from './offline/export-lines.ts';
import { ProgressBar } from './offline/progress-bar.ts';
import { describeFullHost, formatCount } from './offline/texts.ts';
import { BrokerView } from './reconcile/broker-view.ts';
import { hasLog } from './reconcile/log-file.ts';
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
  const isWanted = readItemFilter(flags);
  const quiet = flags.json === true;
  const isOfRejoin = await hasLog(file, ports);
  const isSelective = queue !== null || (flags.only ?? flags.host) !== undefined || flags.settings === true;
  if (isOfRejoin && isSelective)
    ports.warn(`${file} is not compared with the broker because of these options, ${doubles}`);
  else if (isOfRejoin && (await importMissing(file, flags, ports))) return;
  const damages = await checkExport(file, flags, ports);
  const settings = flags.settings === true ? { document: await readExportedSettings(file, damages) } : null;
  // They are checked first and applied last, because they may remove the user who imports.
  if (settings !== null) await checkSettings(settings, flags);

  // The broker refuses the messages of a host that it does not have.
  const hosts = settings === null ? undefined : await addHosts(settings.document, flags);
  if (!quiet && hosts !== undefined) printChange(hosts, flags);

  const blocks = new BlockSender(ports);
  await blocks.begin();
  const importing = new ProgressBar('importing', quiet);
  // The master may run an earlier version, which expects the lines of an intact export.
  const isWhole = queue === null && flags.only === undefined && flags.host === undefined && damages.length === 0;
  const rewritten = isWhole && !isOfRejoin ? null : new ExportRewriter(queue);
  await blocks.add(
    rewritten?.begin((flags.host ?? defaultHost) !== defaultHost, await readExportOrigin(file, ports)) ?? '',
  );
  let streamItems = 0;
  const take = (line: string, one: ExportedItem): Promise<unknown> | null => {
    if (queue === null && needsPolicy(one) && isWanted(one)) streamItems++;
    return blocks.add(rewritten?.rewrite(isWanted(one) ? one : null) ?? `${line}\n`);
  };
  await eachExportLine(file, importing, take, damages.length === 0 ? null : () => {}, queue !== null, ports);
  importing.end();
  const policies = settings === null ? undefined : await applyPolicies(settings.document, streamItems > 0, flags);
  if (!quiet && policies?.changed === true) printChange(policies, flags);
  const messages = await blocks.end(rewritten?.end() ?? '');
  if (!quiet)
    ports.print(
      `${formatCount(messages, 'message')} imported into ${queue === null ? 'the broker' : plainName(queue)}`,
    );
  const change =
    settings === null ? undefined : await requestChange('/api/v1/settings', settings, flags).catch(warnOfImported);
  if (quiet) ports.print(jsonText({ file, messages, damages, hosts, policies, settings: change }));
  else if (change !== undefined) printChange(change, flags);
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

/** Adds the virtual hosts of `document` that the broker lacks. Undefined: it has all. */
async function addHosts(document: SettingsDocument, flags: ImportRunningFlags): Promise<ChangeResult | undefined> {
  const { document: current, revision } = await readSettings(flags);
  const known = entriesOf(current, 'virtualHosts');
  const added = entriesOf(document, 'virtualHosts').filter(({ name }) => !known.some((host) => host['name'] === name));
  if (added.length === 0) return undefined;
  // The aliases keep the default host open to its clients when the first virtual host appears.
  const aliases = (document['hosts'] ?? current['hosts']) as readonly unknown[] | undefined;
  const hosts = aliases?.filter((alias) => !added.some(({ name }) => String(name) === String(alias)));
  const next = { ...current, hosts: hosts?.length ? hosts : undefined, virtualHosts: [...known, ...added] };
  return requestChange('/api/v1/settings', { document: next }, flags, { baseRevision: revision });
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

/** For a failure after the last block. Other failed imports can be repeated. */
function warnOfImported(error: unknown): never {
  if (!(error instanceof CommandError)) throw error;
  const remedy = "save the field `settings` of the file's first line, and run `lockstep settings apply` with it";
  throw new CommandError(
    exitCodes.failed,
    `${error.message}\nthe messages are imported, and another import would double them: ${remedy}`,
    error,
  );
}

/**
 * Applies the policies of `document` before the messages become visible. Those that it replaces could destroy them, and
 * so would the next SEND to a topic whose stream has no policy (`hasStreams`). Logins and permissions stay.
 */
async function applyPolicies(
  { destinations }: SettingsDocument,
  hasStreams: boolean,
  flags: ImportRunningFlags,
): Promise<ChangeResult | undefined> {
  const { document: current, revision } = await readSettings(flags);
  if (current['destinations'] === undefined && (destinations === undefined || !hasStreams)) return undefined;
  const document = { ...current, destinations };
  // The document can be empty until the last step, which has been checked.
  return requestChange('/api/v1/settings', { document }, flags, { baseRevision: revision, allowOpen: true });
}
