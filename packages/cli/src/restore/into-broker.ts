import { createHash } from 'node:crypto';

import { readMessage } from '@lockstep/core';
import type { ImportedMessage } from '@lockstep/core';
import { ExportFileError, ExportFileReader, readLines } from '@lockstep/node';
import { CommandError, exitCodes, jsonText } from '@lockstep/platform/program';

import { adminUrlOf, readAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import type { CommandPorts } from '../offline/command-ports.ts';
import { readOnlyQueue } from '../offline/export-lines.ts';
import { readEntry } from '../offline/export.ts';
import type { BrokerView } from '../reconcile/broker-view.ts';
import { joinAncestors, sharedEnd } from '../reconcile/compare-logs.ts';
import type { LogDifference, MissingMessage } from '../reconcile/find-missing.ts';
import { ImportPlan } from '../reconcile/import-plan.ts';
import { OldLog } from '../reconcile/old-log.ts';
import { describeStranger, importPlan, reconcileWith, requireBroker, withSources } from '../reconcile/reconcile.ts';
import type { ReconcileFlags } from '../reconcile/reconcile.ts';
import { describeReport, makeReport } from '../reconcile/report.ts';
import type { ReconcileReport } from '../reconcile/report.ts';
import { withSetAside } from './sources.ts';

export interface BrokerRestoreFlags extends ReconcileFlags, AdminFlags {
  readonly only?: string;
}

/** Adds what the running broker has never had, or with `--only` what one queue lacks now. @throws CommandError */
export async function restoreIntoBroker(
  named: readonly string[],
  flags: BrokerRestoreFlags,
  ports: CommandPorts,
): Promise<void> {
  const queue = readOnlyQueue(flags);
  if (queue === null && flags.host !== undefined)
    throw new CommandError(
      exitCodes.usage,
      '--host: a restore is for all virtual hosts: omit the option, or add --only',
    );
  const fromEntry = flags.fromEntry === undefined ? null : readEntry(flags.fromEntry);
  const sources = await withSetAside(named, ports);
  const broker = await requireBroker(ports);
  const report = await (queue === null
    ? reconcileWith(broker, sources, { ...flags, fromEntry, acceptsContained: true }, ports)
    : restoreQueue(broker, queue, sources, flags, ports));
  if (typeof report === 'string') throw new CommandError(exitCodes.failed, `nothing was imported: ${report}`);
  if (flags.json === true) return ports.print(jsonText(report));
  ports.print(describeReport(report));
  if (queue === null && report.messages === 0 && report.backups.length > 0)
    ports.print('to get back messages that were deleted or consumed since the backup, name their queue with `--only`');
}

/** Returns the reason if a source has no history in common with the broker. */
function restoreQueue(
  broker: BrokerView,
  queue: string,
  sources: readonly string[],
  flags: BrokerRestoreFlags,
  ports: CommandPorts,
): Promise<ReconcileReport | string> {
  return withSources(sources, flags, ports, async (logs) => {
    const present = await countPresent(queue, flags);
    const plan = new ImportPlan(broker, true);
    const differences: LogDifference[] = [];
    let isKnown = false;
    for (const head of logs) {
      const log = new OldLog(head, logs);
      await log.loadBase();
      const ancestors = joinAncestors(log.replica.state.recoveries.successions, head.ancestors);
      const shared = sharedEnd({ clusterId: head.clusterId, ancestors }, broker.lineage);
      if (shared === null) return describeStranger(head, broker);
      await log.replay(broker, Math.min(shared.position, head.lastIndex), () => {});
      isKnown ||= log.replica.hasQueue(queue) || log.replica.topicOf(queue) !== null;
      differences.push(await findLacking(log, queue, present));
      await plan.add(differences.at(-1)!);
    }
    if (!isKnown) return `the sources have no message of ${flags.only}`;
    const isNeeded = plan.messages.length + plan.newBindings.size + plan.newStreams.size > 0;
    const imported = flags.yes !== true ? null : isNeeded ? await importPlan(broker, plan, [], flags, ports) : 0;
    return makeReport(logs, differences, plan, imported, logs);
  });
}

/** A restored message has a new id, so it is known by its time and content. Equal messages are counted. */
function fingerprintOf({
  timestampMs,
  headerBlock,
  body,
}: Pick<ImportedMessage, 'timestampMs' | 'headerBlock' | 'body'>): string {
  const hash = createHash('sha256').update(`${timestampMs} ${headerBlock.length} `);
  return hash.update(headerBlock).update(body).digest().toString('latin1', 0, 16);
}

/** Counts the messages that the queue has now, by their fingerprints. */
async function countPresent(
  queue: string,
  { host: _host, ...flags }: BrokerRestoreFlags,
): Promise<Map<string, number>> {
  const { body } = await readAdmin(adminUrlOf(flags), `/api/v1/backup?queue=${encodeURIComponent(queue)}`);
  const [reader, counts] = [new ExportFileReader(), new Map<string, number>()];
  try {
    for await (const line of readLines(body)) {
      const item = reader.parseLine(line);
      const key = item?.queue === queue && 'body' in item ? fingerprintOf(item) : null;
      if (key !== null) counts.set(key, (counts.get(key) ?? 0) + 1);
    }
    reader.finish();
  } catch (error) {
    if (!(error instanceof ExportFileError)) throw error;
    const text = 'nothing was imported: the broker did not list all messages of the queue; repeat the command';
    throw new CommandError(exitCodes.failed, text, error);
  }
  return counts;
}

/** Adds the messages that it returns to `present`. */
async function findLacking(log: OldLog, queue: string, present: Map<string, number>): Promise<LogDifference> {
  const [messages, seen]: [MissingMessage[], Map<string, number>] = [[], new Map()];
  let unreadable = 0;
  for (const live of log.replica.messages()) {
    if (live.destination !== queue) continue;
    const record = (await log.read(live.position))?.command ?? null;
    if (record === null) {
      unreadable++;
      continue;
    }
    const message = readMessage(record, live);
    const key = fingerprintOf(message);
    const count = (seen.get(key) ?? 0) + 1;
    seen.set(key, count);
    if (count <= (present.get(key) ?? 0)) continue;
    present.set(key, count);
    messages.push({ log, live, timestampMs: message.timestampMs, send: null, isDoubtful: false });
  }
  // The queue gets its declarations back, and with no shared entry, all its present messages keep their places.
  const { declarations } = log.replica.state;
  const own = [declarations.bindingOf(queue)?.position, declarations.streamOf(queue)?.position];
  return { log, shared: 0, messages, unreadable, hasHad: (position) => !own.includes(position), isRequested: true };
}
