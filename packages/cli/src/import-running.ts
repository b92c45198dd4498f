import type { BlockAnswer, ChangeResult, ListedHost } from '@lockstep/api';
import { defaultHost, isText, plainName } from '@lockstep/kernel';

import type { SettingsDocument } from '@lockstep/config';
import { ExportRewriter, readLines } from '@lockstep/node';
import { jsonText, printError } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from './admin-client.ts';
import type { AdminFlags } from './admin-client.ts';
import { confirmPlan, mayAsk, needsConfirmation, printChange, requestChange } from './admin/settings.ts';
import { BlockSender } from './block-sender.ts';
import { checkExport } from './offline/check-export.ts';
import type { CheckedExport, CommonImportFlags } from './offline/check-export.ts';
import { commandPorts } from './offline/command-ports.ts';
import type { CommandPorts, MachinePorts } from './offline/command-ports.ts';
import { eachExportLine, readItemSelector, readTargetQueue } from './offline/export-lines.ts';
import type { ExportedItem } from './offline/export-lines.ts';
import { refuseHostRemoval } from './offline/exported-settings.ts';
import { ProgressBar } from './offline/progress-bar.ts';
import { isDamagedExport } from './offline/scan-export.ts';
import { describeFullHost, formatCount } from './offline/texts.ts';
import { BrokerView } from './reconcile/broker-view.ts';
import { hasLog, hasLogOrState, readHead } from './reconcile/log-file.ts';
import { reconcileWith } from './reconcile/reconcile.ts';
import { describeDetails } from './reconcile/report.ts';

export interface ImportRunningFlags extends AdminFlags, CommonImportFlags {
  readonly yes?: boolean;
}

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
  const checked = await checkExport(file, flags, ports);
  const { damages } = checked;
  const settings = checked.settings && { document: checked.settings };
  // `checkSettings` sends the settings as a dry run. This also announces the virtual hosts that the settings add, so
  // that the broker accepts their messages before the settings are applied.
  const acceptedLoss = settings === null ? undefined : await checkSettings(settings, flags);
  const change = settings && {
    ...settings,
    allowOpen: flags.allowOpen === true,
    ...(acceptedLoss && { acceptedLoss }),
  };
  const blocks = new BlockSender(ports);
  const closingLine = await sendExport(checked, flags, blocks, ports);
  const answer: Omit<BlockAnswer, 'done'> =
    change === null ? { messages: await blocks.end(closingLine) } : await blocks.endWithSettings(closingLine, change);
  const { messages, settings: changed } = answer;
  if (!quiet)
    ports.print(
      `${formatCount(messages, 'message')} imported into ${queue === null ? 'the broker' : plainName(queue)}`,
    );
  warnOfLeftOut(checked, messages, ports);
  if (quiet)
    ports.print(
      jsonText({ file, messages, damages, limits: blocks.limits, ...describeChange(settings?.document, changed) }),
    );
  else if (changed !== undefined) printChange(changed, flags);
}

/**
 * Returns the fields of `--json` about the change of the settings. `settings` has the change. `hosts` repeats it if it
 * adds virtual hosts, and `policies` repeats it if the file or the change has policies.
 */
function describeChange(document: SettingsDocument | undefined, change: ChangeResult | undefined): object {
  const { differences = [] } = change ?? {};
  const addsHosts = differences.some((one) => one.section === 'virtualHosts' && one.change === 'added');
  const hasPolicies =
    document?.['destinations'] !== undefined || differences.some(({ section }) => section === 'destinations');
  return { hosts: addsHosts ? change : undefined, policies: hasPolicies ? change : undefined, settings: change };
}

/**
 * Begins an import, and sends all lines of the export but the closing one, which it returns.
 *
 * A backup or a file of `members rejoin` also has lines with a saved log or state, which the receiver ignores.
 * They are left out, unless the receiver is this process (`isLocal`).
 */
export async function sendExport(
  { file, damages }: CheckedExport,
  flags: CommonImportFlags,
  blocks: BlockSender,
  machine: MachinePorts,
  isLocal = false,
): Promise<string> {
  const queue = readTargetQueue(flags);
  const select = readItemSelector(flags);
  const isWhole = queue === null && (flags.only ?? flags.host) === undefined;
  const bar = new ProgressBar('importing', flags.json === true);
  await blocks.begin();
  if (isWhole && damages.length === 0 && (isLocal || !(await hasLogOrState(file, machine))))
    return sendUnchanged(file, blocks, bar, machine);
  const { version, origin } = await readHead(file, machine);
  const lines = new ExportRewriter(queue);
  const isExtended = isWhole ? version !== 1 : (flags.host ?? defaultHost) !== defaultHost;
  await blocks.add(lines.begin(isExtended, isText(origin) ? origin : ''));
  const take = (line: string, item: ExportedItem): Promise<unknown> | null => {
    const one = select(item);
    return one === null ? null : blocks.add(isWhole ? lines.keep(line, one) : lines.rewrite(one));
  };
  await eachExportLine(file, bar, take, damages.length > 0 ? () => {} : null, queue !== null, machine);
  bar.end();
  return lines.end();
}

/** Sends the lines as they are, without parsing them. The receiver checks each line and the checksum itself. */
async function sendUnchanged(
  file: string,
  blocks: BlockSender,
  bar: ProgressBar,
  machine: MachinePorts,
): Promise<string> {
  const { bytes, chunks } = machine.read(file);
  let [last, done] = ['', 0];
  for await (const line of readLines(chunks)) {
    if (line === '') continue;
    await blocks.add(last);
    last = `${line}\n`;
    bar.update((done += last.length), bytes);
  }
  bar.end();
  return last;
}

export function warnOfLeftOut({ messages }: CheckedExport, imported: number, machine: MachinePorts): void {
  if (imported < messages)
    machine.warn(`left out: ${formatCount(messages - imported, 'message')} that would displace newer ones`);
}

/**
 * Warns of virtual hosts that exceed their `maxBytes` after an import. That limit does not stop an import, because a
 * restore must be complete.
 */
export async function warnOfFullHosts(flags: ImportRunningFlags): Promise<void> {
  // Errors are ignored: the import has succeeded, and an error would tempt the operator to repeat it. This request can
  // fail because the imported settings have removed this user.
  const hosts = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/hosts').catch(() => [])) as readonly ListedHost[];
  for (const { name, bytes, maxBytes } of hosts)
    if (maxBytes > 0 && bytes > maxBytes && name === (flags.host ?? name))
      printError(describeFullHost(name, bytes, maxBytes));
}

/** Reconciles the file of `members rejoin`. False: it cannot be compared with this broker. */
async function importMissing(
  file: string,
  { json = false, partial = false }: ImportRunningFlags,
  ports: CommandPorts,
): Promise<boolean> {
  const broker = await BrokerView.open(ports);
  const isDamaged = await isDamagedExport(file, { partial }, ports);
  const report = isDamaged
    ? null
    : await reconcileWith(broker, [file], { yes: true, json, partial, fromEntry: null, isForSuccessors: true }, ports);
  if (report === null || typeof report === 'string') {
    const why = isDamaged ? 'it is damaged' : 'the broker has not replaced its cluster';
    ports.warn(`${file} is not compared with the broker, because ${why}, ${doubles}`);
    return false;
  }
  const text = [`${formatCount(report.messages, 'message')} imported into the broker`, ...describeDetails(report)];
  ports.print(json ? jsonText({ file, damages: [], ...report }) : text.join('\n'));
  return true;
}

/**
 * Checks the settings before any message is imported. On a terminal, it asks if they take something away, and
 * returns the loss that the user has seen.
 * @throws CommandError
 */
async function checkSettings(settings: object, flags: ImportRunningFlags): Promise<ChangeResult['loss'] | undefined> {
  const plan = await requestChange('/api/v1/settings', settings, flags, { dryRun: true });
  await checkHostRemovals(plan, flags);
  if (!mayAsk(flags)) return undefined;
  if (!needsConfirmation(plan, flags)) return plan.loss;
  await confirmPlan(plan, flags);
  // The answer may have taken long, and holds only for the settings that were in force before it.
  await requestChange('/api/v1/settings', settings, flags, {
    dryRun: true,
    baseRevision: plan.revision,
    acceptedLoss: plan.loss,
  });
  return plan.loss;
}

/** A dry run accepts the removal of a virtual host with messages, but the real change refuses it. @throws CommandError */
async function checkHostRemovals({ differences }: ChangeResult, flags: ImportRunningFlags): Promise<void> {
  const removed = differences.filter(({ section, change }) => section === 'virtualHosts' && change === 'removed');
  if (removed.length === 0) return;
  const hosts = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/hosts')) as readonly ListedHost[];
  const used = hosts.find(({ name, messages }) => messages > 0 && removed.some((one) => one.name === name));
  if (used !== undefined) throw refuseHostRemoval(used.name, used.messages);
}
