import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { withoutLinksNote } from '@lockstep/config';
import type { SettingsDocument } from '@lockstep/config';
import { isScheduleQueue, isText, silentLogger } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { formatList, writeSettingsFile } from '@lockstep/node';
import { NodeDisk } from '@lockstep/platform';
import { CommandError, exitCodes, jsonText, printText } from '@lockstep/platform/program';
import { admitConfiguredNodes, restorePath, surveyData } from '@lockstep/raft-log/offline';
import { readDataOwner } from '@lockstep/server';
import type { DataOwner } from '@lockstep/server';

import { describeNeededPolicies, warnOfBranches } from '../offline/check-export.ts';
import { thisMachine } from '../offline/command-ports.ts';
import { readIntactSettings, salvageSettings } from '../offline/exported-settings.ts';
import { restoreExport } from '../offline/import.ts';
import { requireStoppedNode, whileLocked, withFileErrors } from '../offline/offline-data.ts';
import { isDamagedExport, printDamages, refuseUnreadable, scanExport } from '../offline/scan-export.ts';
import { systemPorts } from '../offline/single-member-log.ts';
import { withOpenInputs } from '../offline/open-inputs.ts';
import { describeBranches, formatCount } from '../offline/texts.ts';
import { byLatestEnd, sharedEnd } from '../reconcile/compare-logs.ts';
import type { Lineage } from '../reconcile/compare-logs.ts';
import { lineageOfLog } from '../reconcile/kinship.ts';
import { hasLogOrState, readHead } from '../reconcile/log-file.ts';
import { OldLog } from '../reconcile/old-log.ts';
import { withSources } from '../reconcile/reconcile.ts';
import type { Source } from '../reconcile/reconcile.ts';
import type { SavedLog } from '../reconcile/saved-log.ts';
import { recoverDirectory } from '../recover.ts';
import { describeOtherSite, findOtherSite } from './other-site.ts';
import { loadRestoredState } from './restored-state.ts';
import { withSetAside } from './sources.ts';
import type { RestoreTarget, TargetFlags } from './target.ts';

export interface NodeRestoreFlags extends TargetFlags {
  readonly yes?: boolean;
  readonly json?: boolean;
  readonly partial?: boolean;
}

/** A restore that is described, and not made yet. */
interface NodePlan {
  readonly directory: string;
  readonly lines: readonly string[];
  /** The other sources may have messages that this plan does not bring. */
  readonly isIncomplete: boolean;
  readonly carryOut: () => Promise<void>;
}

/** The files that a node writes even before it has an entry, and those that a restore writes. */
const nodeFiles = /^(?:journal|records|snapshot|hard-state|committed|(?:identity|settings|rejoin)\.json)$/;

/** Makes a stopped node the only member of a new cluster that continues the latest of the sources. @throws CommandError */
export async function restoreIntoNode(
  named: readonly string[],
  target: RestoreTarget,
  flags: NodeRestoreFlags,
): Promise<void> {
  const [first] = named as [string];
  const isOneFile = named.length === 1 && !thisMachine.isDirectory(first);
  if (isOneFile && (!(await hasLogOrState(first, thisMachine)) || (await isDamagedExport(first, flags, thisMachine))))
    return follow(await planImport(first, target, flags), named, flags);
  const sources = await withSetAside(named, thisMachine);
  await withSources(sources, flags, thisMachine, async (logs) => {
    const brokers = [...new Set(logs.map(({ broker }) => broker))];
    if (brokers.length > 1)
      throw refusal(`the sources belong to the brokers ${formatList(brokers)}: name those of one`);
    const states = logs.filter(({ path, hasState }) => hasState && named.includes(path));
    await requireCommonHistory(states);
    // Positions jump ahead when a cluster replaces another one, so the log with the highest position belongs to the
    // latest cluster.
    const { clusterId } = logs.toSorted((one, other) => other.lastIndex - one.lastIndex)[0]!;
    const ordered = logs.toSorted(
      (one, other) => Number(other.clusterId === clusterId) - Number(one.clusterId === clusterId),
    );
    const own = ordered.filter(({ path }) => named.includes(path) && thisMachine.isDirectory(path));
    const directory = target.directory ?? (own.find(({ hasState }) => hasState) ?? own[0])?.path;
    if (directory === undefined)
      throw new CommandError(exitCodes.usage, 'name the directory of the restored node with `--data`');
    const present = own.find(({ path }) => path === resolve(directory));
    const isInPlace = present !== undefined && !existsSync(join(directory, restorePath));
    if (isInPlace) {
      requireSameOwner(present, flags);
      requireLatest(present, states);
    }
    const plan = isInPlace
      ? await planRecovery(directory, flags)
      : await planInstall(ordered, { ...target, directory });
    await follow({ ...plan, isIncomplete: plan.isIncomplete || logs.length > 1 }, isInPlace ? [] : sources, flags);
  });
}

/**
 * Refuses sources without a common ancestor, because nothing tells which of them is the broker. @throws CommandError
 */
async function requireCommonHistory(states: readonly Source[]): Promise<void> {
  if (new Set(states.map(({ clusterId }) => clusterId)).size < 2) return;
  let first: Lineage | undefined;
  for (const head of states) {
    const log = new OldLog(head, []);
    await log.loadBase();
    const lineage = lineageOfLog(log);
    if (sharedEnd((first ??= lineage), lineage) === null)
      throw refusal(
        `${states[0]!.path} and ${head.path} have no history in common: name only one; if a node was started with an empty directory, move that away, and add its messages afterwards with \`lockstep export\` and \`lockstep import\``,
      );
  }
}

/**
 * Refuses a `--broker` or `--node` that differs from the id in a directory which is restored in place. Only a restore
 * into an empty directory can change the ids, and remove the links from the settings of a test broker (`planLinks`).
 * @throws CommandError
 */
function requireSameOwner(own: Source, flags: NodeRestoreFlags): void {
  for (const option of ['broker', 'node'] as const) {
    const wanted = flags[option];
    if (wanted === undefined || wanted === own[option]) continue;
    throw new CommandError(
      exitCodes.usage,
      `--${option}: ${own.path} belongs to the ${option} ${own[option]}, and keeps that id when it is restored in place: to restore it as ${wanted}, name an empty directory with \`--data\``,
    );
  }
}

/**
 * Refuses a restore in place if another source is newer. A later `restore --admin` would bring that source's messages,
 * but not its settings and acknowledgements. @throws CommandError
 */
function requireLatest(own: Source, states: readonly Source[]): void {
  // Another source is newer if it has committed entries beyond the end of this log, or if its log ends later. The first
  // test is needed because an old copy of a disk gets a later term when a node starts with it.
  const newer = states.find(
    (other) =>
      other.committedIndex > own.lastIndex || (other.clusterId === own.clusterId && byLatestEnd(other, own) < 0),
  );
  if (newer === undefined) return;
  throw refusal(
    `${newer.path} is newer than ${own.path} (entry ${newer.lastIndex} against ${own.lastIndex}): move that directory away, and restore without it; afterwards, \`lockstep restore DATA --admin URL\` adds the messages that only it has`,
  );
}

/** `inputs`: the files and directories that the plan reads. */
async function follow(
  { directory, lines, isIncomplete, carryOut }: NodePlan,
  inputs: readonly string[],
  { yes = false, json = false }: NodeRestoreFlags,
): Promise<void> {
  const print = (text: string): void => {
    if (!json) printText(text);
  };
  print(lines.join('\n'));
  if (yes) await withOpenInputs(inputs, directory, carryOut);
  if (json) printText(jsonText({ done: yes, data: directory, description: lines, isIncomplete }));
  if (!yes) {
    print(
      'make sure that the other nodes of this broker are lost or stay stopped; if it still runs somewhere, name it with `--admin` instead',
    );
    return print('nothing was changed: to go on, add `--yes`');
  }
  print(
    `${directory} is restored: restore no other node; start this one, and the others of its \`cluster.members\` with empty directories: they join by themselves; add further nodes with \`lockstep members add\``,
  );
  print(
    'never start a former node with its data, or it may serve as a second broker: run `lockstep restore DATA --admin URL --yes` with its directory, move that away, and start the node with an empty one',
  );
  if (isIncomplete)
    print(
      'then run `lockstep restore SOURCE... --admin URL` with the other sources: it adds the messages that only they have',
    );
}

async function planRecovery(directory: string, { partial = false }: NodeRestoreFlags): Promise<NodePlan> {
  const lines: string[] = [];
  await recoverDirectory(directory, { partial, isRestore: true }, (line) => void lines.push(line));
  const carryOut = (): Promise<void> => recoverDirectory(directory, { partial, isRestore: true, yes: true }, () => {});
  return { directory, lines, isIncomplete: false, carryOut };
}

/** `logs`: the preferred ones first. */
async function planInstall(
  logs: readonly SavedLog[],
  target: RestoreTarget & { readonly directory: string },
): Promise<NodePlan> {
  const log = logs.map((head) => new OldLog(head, logs)).find(({ hasBase }) => hasBase);
  if (log === undefined)
    throw refusal(
      'none of the sources has a state, because they are of witnesses or their snapshots are damaged: add a backup, or save the messages with `lockstep export --partial` and restore that file',
    );
  const { head, replica } = log;
  const { directory } = target;
  await requireEmpty(directory);
  const members = [...new Set(head.voters.flat())];
  const owner = ownerOf(target, head.broker, members.length === 1 ? members[0] : undefined);
  const otherSite = findOtherSite({ voters: head.voters[0] ?? [], standby: head.standby }, owner.node);
  const state = await loadRestoredState(log);
  const { index } = state;
  let revision = replica.settings.at(-1);
  const links = planLinks(JSON.parse(revision?.document ?? '{}') as SettingsDocument, head.broker, owner);
  // The settings without links become a new revision in `settings.json`. A node prefers that file if its revision is
  // later than that of the state, and proposes it as the master.
  if (links.without !== null)
    revision = {
      revision: (revision?.revision ?? 0) + 1,
      atMs: systemPorts().clock.wallMs(),
      author: '',
      changes: withoutLinksNote,
      document: JSON.stringify(links.without),
    };
  const lines = [
    `${directory}: node ${owner.node} of broker ${owner.broker} gets the state of ${head.savedAtMs === undefined ? `node ${head.node}` : head.node}, up to entry ${index}`,
    ...describeRenaming(head.broker, owner),
    ...describeState(log, index),
    ...describeOtherSite(otherSite),
    ...links.lines,
  ];
  const carryOut = (): Promise<void> =>
    fillDirectory(directory, owner, otherSite, async (disk) => {
      await state.install({ ...systemPorts(), disk }, owner);
      // A starting node reads `settings.json` to decide whether it may listen beyond loopback.
      if (revision !== undefined) await writeSettingsFile(disk, revision);
    });
  return { directory, lines, isIncomplete: index < head.lastIndex, carryOut };
}

/**
 * Decides whether the restored broker keeps the links in its settings. If it has another id than the original, it is
 * probably a test broker, and must not exchange real messages with linked brokers. `without` is then the settings
 * without links, and otherwise null. Their revision also holds back the links of the nodes' files.
 */
function planLinks(
  settings: SettingsDocument | null,
  original: string,
  { broker }: DataOwner,
  isDamaged = false,
): { readonly without: SettingsDocument | null; readonly lines: readonly string[] } {
  const { links = [], ...without } = settings ?? {};
  const names = (links as readonly { readonly name: string }[]).map(({ name }) => name);
  const held = '  held back: any links in configuration files, until `lockstep settings apply` with `--with-links`';
  if (names.length === 0) return broker === original ? { without: null, lines: [] } : { without, lines: [held] };
  const which = `the ${names.length === 1 ? 'link' : 'links'} ${formatList(names)}`;
  if (broker === original)
    return {
      without: null,
      lines: [`  opened at the start: ${which}; for a test, choose another id with \`--broker\``],
    };
  // For a damaged backup, the remedy is not `settings apply`, because that command refuses a damaged file.
  const way = isDamaged
    ? 'add them with `lockstep settings apply FILE --with-links`'
    : '`lockstep settings apply BACKUP --with-links` brings all settings back';
  const remedy = `if it replaces ${original}, ${way}`;
  return { without, lines: [`  left out: ${which}, because ${broker} is another broker; ${remedy}`, held] };
}

function describeRenaming(original: string, { broker }: DataOwner): readonly string[] {
  return original === broker ? [] : [`  renamed: the sources belong to the broker ${original}`];
}

function describeState(log: OldLog, index: number): readonly string[] {
  const { replica, head } = log;
  let messages = 0;
  let schedules = 0;
  let lacking = 0;
  for (const { position, destination } of replica.messages()) {
    if (!log.has(position)) lacking++;
    else if (isScheduleQueue(destination)) schedules++;
    else messages++;
  }
  lacking += replica.branchMessages().filter(({ position }) => !log.has(position)).length;
  const branches = replica.pendingBranches().map(({ position }) => position);
  const revision = replica.settings.at(-1)?.revision;
  const kept = [
    formatCount(messages, 'message'),
    ...(schedules === 0 ? [] : [formatCount(schedules, 'schedule')]),
    ...(revision === undefined ? [] : [`revision ${revision} of the settings`]),
  ];
  return [
    `  kept: ${formatList(kept)}; waiting messages are marked as redelivered`,
    ...(branches.length === 0
      ? []
      : [`  revived: ${describeBranches(branches)}; after the start, see \`lockstep xa\``]),
    '  lost: messages and changes that came later; messages that were consumed later come again',
    ...(lacking === 0
      ? []
      : [`  lacking: ${formatCount(lacking, 'message')}, whose records are damaged or not in these sources`]),
    ...(index === head.lastIndex
      ? []
      : [`  lacking: entry ${index + 1}, so the later entries wait for a comparison with the running broker`]),
  ];
}

/**
 * Plans the restore of an export, or of a backup whose state is missing or damaged: its messages and settings are
 * imported.
 */
async function planImport(
  file: string,
  target: RestoreTarget,
  { partial = false, json = false }: NodeRestoreFlags,
): Promise<NodePlan> {
  const { directory } = target;
  if (directory === undefined)
    throw new CommandError(exitCodes.usage, 'name the directory of the restored node with `--data`');
  await requireEmpty(directory);
  const scan = await scanExport(file, { partial, json }, thisMachine);
  const isDamaged = scan.damageCount > 0;
  const head = await readHead(file, thisMachine);
  const hasSettings = head['settings'] !== undefined;
  const settings = !hasSettings ? null : await (isDamaged ? salvageSettings(file) : readIntactSettings(file, scan));
  if (isDamaged && scan.items === 0 && settings === null) throw refuseUnreadable(file, scan);
  if (!json) printDamages(file, scan, thisMachine);
  await warnOfBranches(file, thisMachine);
  const { broker } = head;
  const original = isText(broker) && /^[\w.-]+$/.test(broker) ? broker : 'lockstep';
  const owner = ownerOf({ ...target, directory }, original, 'a');
  const links = planLinks(settings, original, owner, isDamaged);
  const lines = [
    `${directory}: node ${owner.node} of broker ${owner.broker} gets the messages of ${file}, with new ids`,
    ...(original === broker ? describeRenaming(original, owner) : []),
    `  kept: messages, subscriptions and schedules${settings === null ? '' : ', and the settings'}; waiting messages are marked as redelivered`,
    `  lost: pauses and duplicate ids, because the file has no intact state; messages and changes that came later; messages that were consumed later come again`,
    ...(isDamaged ? describeSalvage(head, settings) : []),
    ...(scan.itemsNeedingPolicy > 0 && settings?.['destinations'] === undefined
      ? [
          `  warning: ${describeNeededPolicies(file)}; unless the node's file has the policies, set them before clients connect`,
        ]
      : []),
    ...links.lines,
  ];
  const carryOut = (): Promise<void> =>
    fillDirectory(directory, owner, [], (disk) =>
      restoreExport(
        disk,
        owner,
        { file, damages: scan.damages, messages: scan.messages, settings: links.without ?? settings },
        { json, ...(links.without !== null && { changes: withoutLinksNote }) },
      ),
    );
  return { directory, lines, isIncomplete: false, carryOut };
}

/** `head`: the first line of a damaged file; empty if that is unreadable. */
function describeSalvage(
  head: Readonly<Record<string, unknown>>,
  settings: SettingsDocument | null,
): readonly string[] {
  if (settings !== null)
    return ['  warning: no checksum covers the settings of a damaged file: check them with `lockstep settings show`'];
  if (head['lockstep'] === undefined)
    return ['  lost: the settings, including all users, and the id of the broker, because the first line is damaged'];
  return head['settings'] === undefined ? [] : ['  lost: the settings, including all users, because they are damaged'];
}

function ownerOf(
  target: RestoreTarget & { readonly directory: string },
  broker: string,
  soleNode: string | undefined,
): DataOwner {
  const known = existsSync(target.directory) ? readDataOwner(target.directory) : null;
  const node = target.node ?? known?.node ?? (target.node === null ? undefined : soleNode);
  if (node !== undefined) return { broker: target.broker ?? known?.broker ?? broker, node };
  throw new CommandError(exitCodes.usage, 'the broker has several nodes: name the restored one with `--node`');
}

/**
 * Refuses a directory with the data of a node. A directory also counts as empty if a node has started in it but stored
 * no entry, or if a restore into it was interrupted.
 * @throws CommandError
 */
async function requireEmpty(directory: string): Promise<void> {
  if (!existsSync(directory)) return;
  await requireStoppedNode(directory);
  if (await isEmpty(directory)) return;
  throw refusal(
    `${directory} has the data of a node: if that is left of this broker, name it as a source too; otherwise stop all nodes, and move their data directories away`,
  );
}

async function isEmpty(directory: string): Promise<boolean> {
  const names = readdirSync(directory);
  if (names.includes(restorePath) || !names.some((name) => nodeFiles.test(name))) return true;
  const { log, snapshot, stored, damages } = await surveyData(new NodeDisk(directory), () => {});
  return (
    log.lastIndex === 0 && snapshot === null && stored.length === 0 && damages.every(({ kind }) => kind === 'torn')
  );
}

/** No node starts from the directory until `write` has finished. After a crash, the next restore begins anew. */
async function fillDirectory(
  directory: string,
  owner: DataOwner,
  otherSite: readonly string[],
  write: (disk: Disk) => Promise<void>,
): Promise<void> {
  const fill = async (disk: Disk): Promise<void> => {
    if (!(await isEmpty(directory))) throw refusal(`a node has used ${directory} meanwhile`);
    writeFileSync(join(directory, restorePath), '', { flush: true });
    await disk.syncDirectory('.');
    for (const name of readdirSync(directory))
      if (nodeFiles.test(name)) rmSync(join(directory, name), { recursive: true });
    await write(disk);
    await admitConfiguredNodes({ ...systemPorts(), disk, log: silentLogger }, otherSite);
    await disk.remove(restorePath);
    await disk.syncDirectory('.');
  };
  await withFileErrors(directory, 'the restore failed: %s; run it again', () => whileLocked(directory, fill, owner));
}

function refusal(reason: string): CommandError {
  return new CommandError(exitCodes.failed, `nothing was restored: ${reason}`);
}
