import { resolve } from 'node:path';

import { ApplyError, toRanges } from '@lockstep/core';
import type { LogExtent, ReconciliationOrder } from '@lockstep/core';
import { DiskError } from '@lockstep/kernel';
import { exportMessage, ExportRewriter } from '@lockstep/node';
import { CommandError, exitCodes, fileErrorText, jsonText } from '@lockstep/platform/program';
import { findDivergence } from '@lockstep/raft-log';

import { BlockSender } from '../block-sender.ts';
import type { CommandPorts, MachinePorts } from '../offline/command-ports.ts';
import { readEntry } from '../offline/export.ts';
import { ProgressBar } from '../offline/progress-bar.ts';
import { BrokerView } from './broker-view.ts';
import { byLatestEnd } from './compare-logs.ts';
import { MissingMessages } from './find-missing.ts';
import type { LogDifference } from './find-missing.ts';
import { ImportPlan } from './import-plan.ts';
import { refuseCopy } from './kinship.ts';
import { hasLogOrState, openLogFile } from './log-file.ts';
import { OldLog } from './old-log.ts';
import { describeReport, makeReport } from './report.ts';
import type { ReconcileReport } from './report.ts';
import { openDataLog } from './saved-log.ts';
import type { SavedLog } from './saved-log.ts';

export interface ReconcileFlags {
  readonly yes?: boolean;
  readonly json?: boolean;
  readonly partial?: boolean;
  readonly host?: string;
  /** The first entry that the broker lacks, for logs that do not show where they part from the broker's. */
  readonly fromEntry?: string;
}

/**
 * Compares the logs of a lost site with the running broker, and with `--yes` imports the messages that it has never had.
 * `sources`: files of `members rejoin`, and data directories. @throws CommandError
 */
export async function reconcile(sources: readonly string[], flags: ReconcileFlags, ports: CommandPorts): Promise<void> {
  if (flags.host !== undefined)
    throw new CommandError(exitCodes.usage, '--host: a reconciliation is for all virtual hosts: omit the option');
  const fromEntry = flags.fromEntry === undefined ? null : readEntry(flags.fromEntry);
  const report = await reconcileWith(await BrokerView.open(ports), sources, { ...flags, fromEntry }, ports);
  if (typeof report === 'string') throw new CommandError(exitCodes.failed, `nothing was imported: ${report}`);
  ports.print(flags.json === true ? jsonText(report) : describeReport(report));
}

export interface Source extends SavedLog {
  /** Absolute. */
  readonly path: string;
}

/** Opens the sources for the time of `work`, which gets them with the latest end first. @throws CommandError */
export async function withSources<Result>(
  sources: readonly string[],
  { json = false }: Pick<ReconcileFlags, 'json'>,
  ports: MachinePorts,
  work: (logs: readonly Source[]) => Promise<Result>,
): Promise<Result> {
  const logs: Source[] = [];
  try {
    for (const path of new Set(sources.map((one) => resolve(one))))
      logs.push({ ...(await openSource(path, json, ports)), path });
    return await withoutFailedEntries(logs.toSorted(byLatestEnd), work);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new CommandError(exitCodes.failed, `nothing was imported: ${fileErrorText(error) ?? error.message}`, error);
  } finally {
    for (const log of logs) await log.close();
  }
}

/**
 * If a bug throws while `work` applies an entry, that entry counts as damaged in all sources, and `work` begins again.
 * This is safe, because `work` replays the logs before it writes anything.
 */
async function withoutFailedEntries<Result>(
  logs: readonly Source[],
  work: (logs: readonly Source[]) => Promise<Result>,
): Promise<Result> {
  const failed = new Set<number>();
  const reduced = logs.map((log) => ({
    ...log,
    has: (position: number) => !failed.has(position) && log.has(position),
    read: async (position: number) => (failed.has(position) ? null : log.read(position)),
  }));
  for (;;) {
    try {
      return await work(reduced);
    } catch (error) {
      if (!(error instanceof ApplyError) || failed.has(error.position)) throw error;
      failed.add(error.position);
    }
  }
}

interface Options extends Pick<ReconcileFlags, 'yes' | 'json' | 'partial'> {
  readonly fromEntry: number | null;
  /**
   * Set by `import`: a file is compared only if the broker's cluster descends from the file's cluster. The first
   * missing entry that the file itself names (`LogSummary.fromEntry`) is ignored.
   */
  readonly isForSuccessors?: boolean;
  /**
   * For `restore`: if the broker's own log contains all of a node's log, that node adds nothing, and the command does
   * not fail.
   */
  readonly acceptsContained?: boolean;
}

/**
 * Returns the report, or the reason why one of the sources cannot be compared with this broker. @throws CommandError
 */
export function reconcileWith(
  broker: BrokerView,
  sources: readonly string[],
  options: Options,
  ports: CommandPorts,
): Promise<ReconcileReport | string> {
  return withSources(sources, options, ports, async (logs) => {
    const contained: SavedLog[] = [];
    const missing = new MissingMessages(broker);
    const plan = new ImportPlan(broker, options.partial === true);
    const differences: LogDifference[] = [];
    for (const head of logs) {
      const isOwn = head.clusterId === broker.basis.clusterId;
      const { history } = broker.basis;
      // A log of the broker's own cluster can have entries that the broker lacks, if the broker was started with an old
      // copy of its data. `divergence` then tells where the two logs part.
      const divergence = isOwn && history !== null && head.history ? findDivergence(head.history, history) : undefined;
      const mayBeContained =
        head.savedAtMs !== undefined || (options.acceptsContained === true && head.fromEntry === null);
      if (divergence === null && mayBeContained && options.fromEntry === null) {
        contained.push(head);
        continue;
      }
      const log = new OldLog(head, logs);
      await log.loadBase();
      // With `lockstep import` or `--from-entry`, the operator has stated that these messages belong to this broker. So
      // the log is not refused as that of a test broker.
      const isOrdered = options.isForSuccessors === true || options.fromEntry !== null;
      const refusal = isOrdered ? null : refuseCopy(log, broker);
      if (refusal !== null) return refusal;
      // A file of `rejoin` names the first entry that the cluster which took over lacks. If the running broker is the
      // file's own cluster, and not the one that took over, that entry says nothing about what the running broker
      // lacks.
      const isTrusted = !isOwn && options.isForSuccessors !== true;
      const lineage = missing.lineageOf(
        log,
        options.fromEntry ?? divergence?.fromIndex ?? (isTrusted ? head.fromEntry : null),
      );
      if (lineage === null && isOwn)
        throw new CommandError(exitCodes.failed, `nothing was imported: ${describeStranger(head, broker)}`);
      if (lineage === null && !log.hasBase && head.broker === broker.basis.broker) return describeStateless(head);
      if (lineage === null) return describeStranger(head, broker);
      const difference = await missing.compare(log, lineage);
      if (difference === null) continue;
      differences.push(difference);
      await plan.add(difference);
    }
    const isNeeded = missing.added.length + plan.messages.length > 0;
    const imported =
      options.yes !== true ? null : isNeeded ? await importPlan(broker, plan, missing.added, options, ports) : 0;
    return makeReport(broker, logs, differences, plan, imported, contained);
  });
}

async function openSource(path: string, quiet: boolean, ports: MachinePorts): Promise<SavedLog> {
  if (!ports.isDirectory(path)) {
    if (await hasLogOrState(path, ports)) return openLogFile(path, ports);
    const remedy =
      'if an earlier `rejoin` has written it, name the folder `replaced-…` in the data directory of its node; `lockstep import` adds all messages of an export or an older backup, without a comparison';
    throw new CommandError(
      exitCodes.usage,
      `${path} is not a file of \`lockstep members rejoin\` with a log, nor a backup with a saved state: ${remedy}`,
    );
  }
  const { disk, survey } = await ports.survey(path, quiet);
  if (survey.identity !== null) return openDataLog(disk, survey, null);
  const remedy = 'after `lockstep members rejoin`, name its folder `replaced-…`';
  throw new CommandError(
    exitCodes.usage,
    `${path} is not the data directory of a member, or its identity.json is damaged: ${remedy}`,
  );
}

function describeStateless({ node }: SavedLog): string {
  return `node ${node} is a witness or has a damaged snapshot, so its log does not show where its cluster parts from this broker: name it together with a backup or another node of its cluster, or restore those first; if there are none, add \`--from-entry 1\`; ${withoutComparison}`;
}

const withoutComparison =
  'that compares nothing: if this broker was restored from an export or a damaged backup, it gets those messages twice';

export function describeStranger(
  { node, broker: name, clusterId, savedAtMs }: SavedLog,
  { basis }: BrokerView,
): string {
  const owner = name === basis.broker ? '' : ` belongs to the broker ${name}, and`;
  if (savedAtMs !== undefined && clusterId !== basis.clusterId)
    return `${node}${owner} has no history in common with this broker; restore it into an empty node with \`--data\`, or add its messages to these with \`lockstep import\`; ${withoutComparison}`;
  if (name !== basis.broker)
    return `the log of node ${node} belongs to the broker ${name}, and this is ${basis.broker}`;
  if (clusterId === basis.clusterId)
    return `node ${node} belongs to this very cluster: check that --admin names the site that has taken over; if the node has entries that the broker lacks, name the first of them with \`lockstep restore --from-entry\``;
  return `node ${node} has no history in common with this broker, which has not replaced its cluster: \`lockstep export\` and \`lockstep import\` add the messages of another broker; if it is of a first site that has started again with empty disks, add \`--from-entry 1\`; ${withoutComparison}`;
}

/** Returns the number of imported messages. */
export async function importPlan(
  broker: BrokerView,
  plan: ImportPlan,
  logs: readonly LogExtent[],
  { json }: Pick<Options, 'json'>,
  ports: CommandPorts,
): Promise<number> {
  const bar = new ProgressBar('importing', json === true);
  const lines = new ExportRewriter(null);
  const blocks = new BlockSender(ports);
  const topics = new Map(Array.from(plan.bindings, ([queue, { topic }]) => [queue, topic]));
  try {
    await blocks.begin(JSON.stringify(orderOf(broker, plan, logs)));
    await blocks.add(lines.begin(true));
    for (const declaration of [...plan.newStreams.values(), ...plan.bindings.values()])
      await blocks.add(lines.rewrite(declaration));
    for (const [number, { log, live }] of plan.messages.entries()) {
      const message = exportMessage(live, (await log.read(live.position))!.command!, topics)!;
      await blocks.add(lines.rewrite(message));
      bar.update(number, plan.messages.length);
    }
    return await blocks.end(lines.end());
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const text = `${error.message}; the command can be repeated, because it imports only what is still missing`;
    throw new CommandError(error.exitCode, text, error);
  } finally {
    bar.end();
  }
}

function orderOf({ basis }: BrokerView, plan: ImportPlan, logs: readonly LogExtent[]): ReconciliationOrder {
  const identified = new Map<string, number[]>();
  for (const [number, { send, sentTo }] of plan.messages.entries()) {
    if (sentTo === null || send!.isOfSchedule) continue;
    identified.getOrInsert(sentTo, []).push(number);
  }
  return {
    clusterId: basis.clusterId,
    comparedAt: basis.applied,
    logs,
    bound: [...plan.newBindings],
    identified: Array.from(identified, ([destination, numbers]) => [destination, toRanges(numbers)]),
    rooms: plan.rooms,
    furtherSends: plan.furtherSends,
    delayedSends: plan.delayedSends,
  };
}
