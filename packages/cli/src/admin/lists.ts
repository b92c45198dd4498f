import { missingMembersHeader } from '@lockstep/admin';
import type {
  ClockDone,
  ClockView,
  ConnectionView,
  ScheduleView,
  SubscriptionView,
  TopicDropView,
  TopicView,
} from '@lockstep/api';
import { escapeControls } from '@lockstep/kernel';
import { formatByteCount, formatDuration, formatList, formatTimestamp } from '@lockstep/node';
import type { Alarm } from '@lockstep/node';
import { CommandError, jsonText, printText, textTable } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import { connectionOrder, connectionRow, connectionTitles } from './connection-columns.ts';
import { showOrWatch } from './status.ts';
import type { StatusFlags } from './status.ts';

type Row = readonly string[];

/** Prints the items at an admin path as a table. `none` is the text for an empty list. */
export function listItems<Item>(
  flags: StatusFlags,
  path: string,
  head: Row,
  none: string,
  toRow: (item: Item) => Row,
): Promise<void> {
  return showItems<Item>(flags, path, none, (items) => textTable(head, items.map(toRow)));
}

/** Prints the items at an admin path, and names the nodes that did not answer. `none` is the text for an empty list. */
async function showItems<Item>(
  flags: StatusFlags,
  path: string,
  none: string,
  format: (items: readonly Item[]) => string | Promise<string>,
  order?: (one: Item, other: Item) => number,
): Promise<void> {
  const url = adminUrlOf(flags);
  await showOrWatch(flags, async () => {
    let missing: readonly string[] = [];
    const items = (await askAdmin(url, 'GET', `/api/v1/${path}`, undefined, undefined, (headers) => {
      missing = headers[missingMembersHeader]?.toString().split(',') ?? [];
    })) as Item[];
    if (order !== undefined) items.sort(order);
    if (flags.json === true) return jsonText(items);
    const text = items.length === 0 ? none : await format(items);
    if (missing.length === 0) return text;
    return `${text}\n\nThis list is incomplete: ${missing.length === 1 ? 'node' : 'nodes'} ${formatList(missing)} did not answer.`;
  });
}

export interface TopicsFlags extends StatusFlags {
  readonly missed?: boolean;
}

function missedMessages(flags: StatusFlags): Promise<void> {
  const head = ['topic', 'messages', 'reason', 'cause', 'latest'];
  const none = 'no subscriber has missed messages, not counting those behind a link that was down for over a minute';
  return listItems<TopicDropView>(flags, 'topic-drops', head, none, (drop) => [
    drop.topic,
    String(drop.messages),
    drop.reason,
    drop.cause,
    formatTimestamp(drop.lastMs),
  ]);
}

export function topics(flags: TopicsFlags): Promise<void> {
  if (flags.missed === true) return missedMessages(flags);
  const head = ['topic', 'subscribers', 'waiting', 'size', 'dropped', 'in/s', 'out/s', 'queues'];
  return listItems<TopicView>(flags, 'topics', head, 'no topic has subscribers', (topic) => [
    topic.name,
    String(topic.consumers),
    String(topic.waitingMessages + (topic.queuedMessages ?? 0)),
    formatByteCount(topic.waitingBytes + (topic.queuedBytes ?? 0)),
    String(topic.droppedMessages),
    String(topic.inPerSecond ?? '–'),
    String(topic.outPerSecond ?? '–'),
    String(topic.queues ?? 0),
  ]);
}

export function consumers(flags: StatusFlags): Promise<void> {
  const head = ['destination', 'connection', 'node', 'client', 'unsettled', 'waiting'];
  return listItems<SubscriptionView>(flags, 'subscriptions', head, 'there are no subscriptions', (subscription) => [
    subscription.destination,
    subscription.connection,
    subscription.node,
    subscription.client,
    String(subscription.unsettled),
    String(subscription.waitingMessages),
  ]);
}

export interface ConnectionsFlags extends StatusFlags {
  readonly sort?: string;
}

export function connections(flags: ConnectionsFlags): Promise<void> {
  const order = flags.sort === undefined ? undefined : connectionOrder(flags.sort);
  const format = (items: readonly ConnectionView[]): string => textTable(connectionTitles, items.map(connectionRow));
  return showItems<ConnectionView>(flags, 'connections', 'no clients are connected', format, order);
}

export async function closeConnection(id: string, flags: StatusFlags): Promise<void> {
  const answer = await askAdmin(adminUrlOf(flags), 'DELETE', `/api/v1/connections/${encodeURIComponent(id)}`);
  const message = `connection ${id} is closed; its unacknowledged messages go to other consumers`;
  printText(flags.json === true ? jsonText(answer) : message);
}

function describeAlarm({ severity, code, about, node, sinceMs, reason, remedy }: Alarm): string {
  const subject = about === null ? '' : ` (${about})`;
  return [`${severity}: ${code}${subject}, node ${node}, since ${formatTimestamp(sinceMs)}`, reason, remedy]
    .map(escapeControls)
    .join('\n  ');
}

/** Shows the alarms of all nodes with their remedies, critical ones first. */
export function showAlarms(flags: StatusFlags): Promise<void> {
  return showItems<Alarm>(flags, 'alarms', 'there are no alarms', (items) => {
    const critical = items.filter(({ severity }) => severity === 'critical');
    const others = items.filter(({ severity }) => severity !== 'critical');
    return [...critical, ...others].map(describeAlarm).join('\n');
  });
}

export interface ClockFlags extends StatusFlags {
  readonly force?: boolean;
}

/** Examples: `3 h ahead`, `on time`. */
function differenceText(ms: number): string {
  if (Math.abs(ms) < 1000) return 'on time';
  return `${formatDuration(Math.abs(ms))} ${ms > 0 ? 'ahead' : 'behind'}`;
}

/** Shows each node's clock, and how far the broker's time is ahead of it. */
export async function clocks(flags: ClockFlags): Promise<void> {
  const head = ['node', 'role', 'clock', "broker's time", 'broker is'];
  await listItems<ClockView>(flags, 'clocks', head, 'no node answered', ({ node, isMaster, clockMs, brokerMs }) => [
    node,
    isMaster ? 'master' : '',
    formatTimestamp(clockMs),
    formatTimestamp(brokerMs),
    differenceText(brokerMs - clockMs),
  ]);
}

export async function setTime(flags: ClockFlags): Promise<void> {
  const { force = false } = flags;
  const outcome = (await askAdmin(adminUrlOf(flags), 'POST', '/api/v1/clocks', { force })) as ClockDone;
  const { byMs } = outcome;
  const text = `the broker's time is set to the master's clock: it moved ${byMs < 0 ? 'back' : 'forward'} by ${formatDuration(Math.abs(byMs))}`;
  printText(flags.json === true ? jsonText(outcome) : text);
}

/** Example: `every 5 s, 9 times`. */
function repetitionText({ delayMs, periodMs, repeat, cron, timeZone }: ScheduleView): string {
  const repetition =
    repeat === 0 ? '' : `every ${formatDuration(periodMs)}${repeat === null ? '' : `, ${repeat} times`}`;
  if (cron === '') return repetition === '' ? `once, after ${formatDuration(delayMs)}` : repetition;
  return [`cron ${cron} (${timeZone || 'UTC'})`, ...(repetition === '' ? [] : [repetition])].join(', ');
}

/**
 * Returns a line with the version of each node's time zone data, from which a master calculates the runs. Null: the user
 * may see only a virtual host.
 */
async function describeTimeZoneData(flags: StatusFlags): Promise<string | null> {
  const nodes = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/clocks').catch((error: unknown) => {
    if (error instanceof CommandError) return [];
    throw error;
  })) as readonly ClockView[];
  if (nodes.every(({ timeZoneData }) => timeZoneData === undefined)) return null;
  const versions = nodes.map(({ node, isMaster, timeZoneData = 'unknown' }) => {
    return `${timeZoneData} at node ${node}${isMaster ? ' (master)' : ''}`;
  });
  return `Time zone data: ${versions.join(', ')}. If a zone's rules have changed since, update Node.js.`;
}

/** Shows the schedules. */
export async function jobs(flags: StatusFlags): Promise<void> {
  const head = ['id', 'destination', 'next', 'repeated', 'name'];
  await showItems<ScheduleView>(flags, 'jobs', 'there are no schedules', async (items) => {
    const rows = items.map((job) => [
      job.id,
      job.destination,
      job.nextMs === null ? 'now' : formatTimestamp(job.nextMs),
      repetitionText(job),
      job.name || '-',
    ]);
    const hasZones = items.some(({ timeZone }) => timeZone && timeZone !== 'UTC');
    const note = hasZones ? await describeTimeZoneData(flags) : null;
    return textTable(head, rows) + (note === null ? '' : `\n\n${note}`);
  });
}

export async function removeJob(id: string, flags: StatusFlags): Promise<void> {
  const outcome = await askAdmin(adminUrlOf(flags), 'DELETE', `/api/v1/jobs/${encodeURIComponent(id)}`);
  printText(flags.json === true ? jsonText(outcome) : `schedule ${id} is removed: it sends no more messages`);
}
