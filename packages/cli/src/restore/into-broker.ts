import { createHash } from 'node:crypto';

import { splitComposite } from '@lockstep/core';
import type { ImportedMessage, LiveMessage } from '@lockstep/core';
import { inHostOf, isForwardQueue, isScheduleQueue, scheduleQueue } from '@lockstep/kernel';
import { ExportFileError, ExportFileReader, exportMessage, readLines, selectForQueue } from '@lockstep/node';
import { CommandError, exitCodes, jsonText } from '@lockstep/platform/program';

import { adminUrlOf, readAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import type { CommandPorts } from '../offline/command-ports.ts';
import { readOnlyQueue } from '../offline/export-lines.ts';
import { readEntry } from '../offline/export.ts';
import { systemPorts } from '../offline/single-member-log.ts';
import { sharedEnd } from '../reconcile/compare-logs.ts';
import type { LogDifference, MissingMessage } from '../reconcile/find-missing.ts';
import { ImportPlan } from '../reconcile/import-plan.ts';
import { lineageOfLog, refuseCopy } from '../reconcile/kinship.ts';
import { OldLog } from '../reconcile/old-log.ts';
import { BrokerView } from '../reconcile/broker-view.ts';
import { describeStranger, importPlan, reconcileWith, withSources } from '../reconcile/reconcile.ts';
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
  const broker = await BrokerView.open(ports);
  const report = await (queue === null
    ? reconcileWith(broker, sources, { ...flags, fromEntry, acceptsContained: true }, ports)
    : restoreQueue(broker, queue, sources, flags, ports));
  if (typeof report === 'string') throw new CommandError(exitCodes.failed, `nothing was imported: ${report}`);
  if (flags.json === true) return ports.print(jsonText(report));
  ports.print(describeReport(report));
  if (queue === null && report.messages === 0 && report.backups.length > 0)
    ports.print('to get back messages that were deleted or consumed since the backup, name their queue with `--only`');
}

/** Does the work of `--only`. Returns the report, or the reason why the sources are refused. */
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
    for (const head of logs) {
      const log = new OldLog(head, logs);
      await log.loadBase();
      const refusal = flags.fromEntry === undefined ? refuseCopy(log, broker) : null;
      if (refusal !== null) return refusal;
      const shared = sharedEnd(lineageOfLog(log), broker.lineage);
      if (shared === null) return describeStranger(head, broker);
      await log.replay(broker, Math.min(shared.position, head.lastIndex), () => {});
      const difference = await findLacking(log, queue, present, plan);
      if (difference === null) continue;
      differences.push(difference);
      await plan.add(difference);
    }
    if (differences.length === 0) return `the sources have no message of ${flags.only}`;
    const isNeeded = plan.messages.length + plan.newBindings.size + plan.newStreams.size > 0;
    const imported = flags.yes !== true ? null : isNeeded ? await importPlan(broker, plan, [], flags, ports) : 0;
    return makeReport(broker, logs, differences, plan, imported, logs);
  });
}

/**
 * A restored message gets a new id, so `--only` recognizes a message by its time, headers and body. If the source has
 * three equal messages and the queue has one, two are missing. The time of a repeating schedule is left out, because it
 * changes with each run.
 */
function fingerprintOf(
  { queue, forLinks, timestampMs, headerBlock, body, attributes }: ImportedMessage,
  isScheduleMessage: boolean,
): string {
  const { periodMs = 0, cron = '' } = (isScheduleMessage ? attributes?.schedule : null) ?? {};
  const time = periodMs > 0 || cron !== '' ? 0 : timestampMs;
  const hash = createHash('sha256').update(
    `${isScheduleMessage || forLinks !== undefined ? queue : ''}\n${time} ${headerBlock.length} `,
  );
  return hash.update(headerBlock).update(body).digest().toString('latin1', 0, 16);
}

/** Counts the messages that the queue has now, and the schedules of its virtual host, by their fingerprints. */
async function countPresent(
  queue: string,
  { host: _host, ...flags }: BrokerRestoreFlags,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  try {
    for (const name of new Set([inHostOf(queue, scheduleQueue), queue])) {
      const { body } = await readAdmin(adminUrlOf(flags), `/api/v1/backup?queue=${encodeURIComponent(name)}`);
      const reader = new ExportFileReader();
      for await (const line of readLines(body)) {
        const item = reader.parseLine(line);
        if (item === null || !('body' in item)) continue;
        const key = fingerprintOf(item, isScheduleQueue(name));
        counts.set(key, (counts.get(key) ?? 0) + 1);
      }
      reader.finish();
    }
  } catch (error) {
    if (!(error instanceof ExportFileError)) throw error;
    const text = 'nothing was imported: the broker did not list all messages of the queue; repeat the command';
    throw new CommandError(exitCodes.failed, text, error);
  }
  return counts;
}

/** Whether a message has expired, or the last run of a schedule is past. */
function isOver({ attributes, deadLetter }: ImportedMessage, live: LiveMessage, nowMs: number): boolean {
  const { expiresAtMs = 0, schedule = null } = attributes ?? {};
  if (!isScheduleQueue(live.destination) || schedule === null)
    return deadLetter === null && expiresAtMs > 0 && expiresAtMs <= nowMs;
  const isEndless = schedule.cron !== '' || (schedule.named !== undefined && schedule.periodMs > 0);
  return !isEndless && live.notBeforeMs + schedule.periodMs * schedule.repeat <= nowMs;
}

/**
 * Finds the messages and schedules of the queue that the broker lacks now, and adds them to `present`, so that the next
 * source does not bring them again. Returns null if the log knows neither the queue nor a schedule for it.
 */
async function findLacking(
  log: OldLog,
  queue: string,
  present: Map<string, number>,
  plan: ImportPlan,
): Promise<LogDifference | null> {
  const [messages, seen]: [MissingMessage[], Map<string, number>] = [[], new Map()];
  const queueOfSchedules = inHostOf(queue, scheduleQueue);
  const nowMs = systemPorts().clock.wallMs();
  let unreadable = 0;
  for (const listed of isForwardQueue(queue) ? log.replica.linkRecovery.topicMessages() : log.replica.messages()) {
    const destination = listed.destination === queueOfSchedules ? queueOfSchedules : queue;
    const live = selectForQueue(destination, listed.destination, listed);
    if (live === null) continue;
    const record = (await log.read(live.position))?.command ?? null;
    if (record === null && destination === queue) unreadable++;
    const message = record && exportMessage(live, record, new Map());
    if (record !== null && message === null && destination === queue) plan.leaveOut(queue, 'temporary', 1);
    if (message === null || (destination !== queue && message.queue !== queue)) continue;
    const key = fingerprintOf(message, destination === queueOfSchedules);
    const count = (seen.get(key) ?? 0) + 1;
    seen.set(key, count);
    if (count <= (present.get(key) ?? 0)) continue;
    present.set(key, count);
    if (isOver(message, live, nowMs))
      plan.leaveOut(destination, destination === queueOfSchedules ? 'due' : 'expired', 1);
    else
      messages.push({ log, live, queue: destination, timestampMs: message.timestampMs, send: null, isDoubtful: false });
  }
  const branches = log.replica
    .pendingBranches()
    .filter(({ sends }) => [...sends.values()].some(({ destination }) => splitComposite(destination).includes(queue)))
    .map(({ position }) => position);
  if (seen.size + branches.length === 0 && !log.replica.hasQueue(queue) && log.replica.topicOf(queue) === null)
    return null;
  // The result makes `ImportPlan` treat the queue's binding and stream declaration as unknown to the broker, so that
  // the import makes them again. With `shared: 0`, all messages that the queue has now count as newer than the restored
  // ones, so the import displaces none of them.
  const { declarations } = log.replica.state;
  const own = [declarations.bindingOf(queue)?.position, declarations.streamOf(queue)?.position];
  const hasHad = (position: number): boolean => !own.includes(position);
  return { log, shared: 0, messages, unreadable, branches, hasHad, isOwn: () => false, isRequested: true };
}
