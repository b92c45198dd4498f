import type { ConnectionView, NodeStatus, Page, TopicView } from '@lockstep/api';
import {
  appliesToHost,
  hasHostMark,
  hasPrefix,
  hostOf,
  isTemporary,
  plainName,
  topicOfRetained,
  withoutTemporarySecrets,
} from '@lockstep/kernel';
import { Counter, Gauge, Registry } from 'prom-client';
import { z } from 'zod';
import { DestinationPattern, leaveReasons } from '@lockstep/core';
import type { Access, QueueAccount, QueueStatus } from '@lockstep/core';
import type {
  Alarm,
  DurationCounts,
  LinkDetails,
  HostView,
  LocalListQuery,
  RunningNode,
  TrafficCounts,
  TrafficTimes,
} from '@lockstep/node';
import { USER_PLACEHOLDER, withUserLevel } from '@lockstep/security';
import type { PermissionRule } from '@lockstep/security';

import { createProcessRegistry } from './process-metrics.ts';
import type { DelayHistogram } from './process-metrics.ts';
import type { AdminNode, TypedServer } from './typed-server.ts';
import { sees, seesAll } from './visible.ts';

type NameTest = (canonical: string) => boolean;
/** True if a destination gets no series. `messages`: those that wait in it, or for counters those that it has destroyed. */
type Omission = (canonical: string, messages: string | number) => boolean;

interface Omissions {
  /** Whether the user may see the destination at all. */
  readonly isVisible: NameTest;
  readonly topics: Omission;
  readonly queues: Omission;
}

export interface MeasuredProcess {
  /** Total since the process started. */
  readonly failedLogins: () => number;
  /** Refused connections: for lack of file descriptors, and at a full admin port. */
  readonly refused: () => { readonly openFiles: number; readonly admin: number };
  /** The entries in force. Absent: there are none. */
  readonly permissions?: () => readonly PermissionRule[];
  /** Null if the process does not measure times. */
  readonly times: ProcessTimes | null;
}

/**
 * Maximum number of queues, and of topics, with their own series. Prometheus cannot handle a series for each of a
 * million queues.
 */
const seriesMax = 1000;
const largestFirst = (sort: string, omits: Omission): LocalListQuery => ({
  limit: seriesMax,
  after: null,
  search: '',
  sort,
  descending: true,
  omits,
});
const roles = ['master', 'slave', 'candidate', 'learner', 'witness', 'standby', 'replaced'] as const;

const schema = {
  summary: 'Metrics for Prometheus',
  answers: { 200: z.string().meta({ contentMediaType: 'text/plain' }) },
};

/** A destination has its plain name without a secret, and the label `host` unless it is in the default one. */
function labelsOf(label: string, canonical: string): Record<string, string> {
  const name = withoutTemporarySecrets(canonical);
  return hasHostMark(name) ? { [label]: plainName(name), host: hostOf(name) } : { [label]: name };
}

/**
 * Temporary destinations and the users' own topics are as many as the visitors of a web page, and would displace the
 * series of the services. They therefore have series only while messages wait in them. The retained messages of a
 * user's topic have no series, because it is normal that such messages stay, and that newer messages displace them.
 */
function createOmissions(permissions: readonly PermissionRule[], access: Access): Omissions {
  const isOwnTopic = createOwnTopicTest(permissions);
  const isVisible: NameTest = seesAll(access) ? () => true : (name) => sees(access, name);
  return {
    isVisible,
    topics: (name, messages) => !isVisible(name) || (messages === 0 && (isTemporary(name) || isOwnTopic(name))),
    queues(name, messages) {
      if (!isVisible(name)) return true;
      const topic = topicOfRetained(name);
      return topic === null ? messages === 0 && isTemporary(name) : isOwnTopic(topic);
    },
  };
}

/** Finds the topics that the permissions give to a single user, such as `/topic/user.{user}.>`. */
function createOwnTopicTest(permissions: readonly PermissionRule[]): NameTest {
  const entries = permissions
    .filter(({ match }) => match.includes(USER_PLACEHOLDER))
    .map((rule) => ({ rule, pattern: DestinationPattern.parse(withUserLevel(rule.match, '*')) }));
  return (name) =>
    entries.some(({ rule, pattern }) => appliesToHost(rule, hostOf(name)) && pattern?.covers(plainName(name)));
}

/** The metrics of one request. Their names get the prefix `lockstep_`. */
class Metrics {
  readonly registry = new Registry();

  gauge(name: string, help: string, ...labelNames: string[]): Gauge {
    return new Gauge({ name: `lockstep_${name}`, help, labelNames, registers: [this.registry] });
  }

  counter(name: string, help: string, ...labelNames: string[]): Counter {
    return new Counter({ name: `lockstep_${name}_total`, help, labelNames, registers: [this.registry] });
  }

  /** Returns a function that adds a gauge `LABEL_NAME` with a series for each row whose value is not null. */
  gaugesOf<Row>(
    label: string,
    rows: readonly Row[],
    labelOf: (row: Row) => string,
  ): (name: string, help: string, valueOf: (row: Row) => number | boolean | null) => void {
    return (name, help, valueOf) => {
      const gauge = this.gauge(`${label}_${name}`, help, ...new Set([label, 'host']));
      for (const row of rows) {
        const value = valueOf(row);
        if (value !== null)
          gauge.set(label === 'host' ? { host: labelOf(row) } : labelsOf(label, labelOf(row)), Number(value));
      }
    };
  }
}

/**
 * Adds `GET /metrics` for Prometheus. Except for durations, values are read from the node when they are requested.
 * They describe only this node, which asks no others.
 */
export function addMetricsRoute(server: TypedServer, measured: MeasuredProcess): void {
  const processRegistry = createProcessRegistry(measured.times?.eventLoop.recent ?? null);
  server.get('/metrics', { schema }, async ({ node, hostScope, access }, reply) => {
    const metrics = new Metrics();
    const omits = createOmissions(measured.permissions?.() ?? [], access);
    if (hostScope !== null) {
      await addMetricsOfHosts(metrics, node, omits);
      return reply.type(metrics.registry.contentType).send(await metrics.registry.metrics());
    }
    const hosts = node.services.hosts.list();
    if (hosts.length > 1) addHosts(metrics, hosts);
    addStatus(metrics, node.status());
    // A node that has just joined gets queues before it has caught up with the settings. Until then it does not know
    // who may see these queues, so it reports none.
    const queues = await node.services.queueAdmin.listLocal(largestFirst('depth', omits.queues));
    addQueues(metrics, node.appliedSettings.isKnown ? queues : { ...queues, items: [] });
    // While a node replays its log, its counts are lower than before the restart, and would seem to be reset.
    if (node.appliedSettings.isCaughtUp)
      addAccounts(metrics, await node.services.queueAdmin.localAccounts(seriesMax, undefined, omits.queues));
    const { counts, times, amounts, stateBytes, duplicateWindowMs, expired, refused } = node.measurements();
    metrics.gauge('messages', 'Messages in all queues and durable subscriptions.').set(amounts.messages);
    metrics.gauge('message_bytes', 'Size of the headers and bodies of these messages.').set(amounts.bytes);
    metrics.gauge('state_bytes', 'Estimated memory for messages, queues and declarations.').set(stateBytes);
    const windowHelp =
      'How far back a repeated duplicate-id is detected, in the virtual host with the shortest window.';
    metrics.gauge('duplicate_window_seconds', windowHelp).set(duplicateWindowMs / 1000);
    const { connections, topics } = await node.services.clients.local(largestFirst('waitingMessages', omits.topics));
    addClients(metrics, connections);
    addTopics(metrics, topics);
    addTopicDrops(metrics, node.services.topicDrops.local, omits);
    addLinks(metrics, node.services.links.details);
    const alarms = metrics.gauge(
      'alarms',
      'Alarms raised by this node; /api/v1/alarms has the details.',
      'code',
      'severity',
    );
    for (const { code, severity } of node.services.alarms.local) alarms.inc({ code, severity });
    if (node.appliedSettings.isKnown) addDestinationAlarms(metrics, node.services.alarms.local, omits);
    addDisk(metrics, node.status());
    addTraffic(metrics, counts, expired);
    addMembers(metrics, node.status());
    addRefused(metrics, measured, refused);
    const { registry } = metrics;
    const texts = [await registry.metrics(), formatHistograms(times, measured.times), await processRegistry.metrics()];
    return reply.type(registry.contentType).send(texts.join('\n'));
  });
}

/** Only the series that belong to the virtual hosts of the request. Totals would include other hosts. */
async function addMetricsOfHosts(
  metrics: Metrics,
  { services, appliedSettings }: AdminNode,
  omits: Omissions,
): Promise<void> {
  addHosts(metrics, services.hosts.list());
  addQueues(metrics, await services.queueAdmin.listLocal(largestFirst('depth', omits.queues)));
  const accounts = appliedSettings.isCaughtUp
    ? await services.queueAdmin.localAccounts(seriesMax, undefined, omits.queues)
    : null;
  if (accounts !== null) addQueueAccounts(metrics, accounts.queues);
  const { topics } = await services.clients.local(largestFirst('waitingMessages', omits.topics));
  addTopics(metrics, topics);
  addDestinationAlarms(metrics, services.alarms.local, omits);
}

function addDestinationAlarms(metrics: Metrics, alarms: readonly Alarm[], { isVisible }: Omissions): void {
  const help = '1 for each alarm of this node about a queue or topic.';
  const gauge = metrics.gauge('destination_alarms', help, 'destination', 'host', 'code');
  for (const { code, about } of alarms)
    if (about !== null && hasPrefix(about) && isVisible(about))
      gauge.set({ ...labelsOf('destination', about), code }, 1);
}

function addDisk(metrics: Metrics, { disk }: NodeStatus): void {
  if (disk === null) return;
  const { ownBytes, storeBytes = 0, softLimitBytes = null, hardLimitBytes = null, freeBytes, totalBytes } = disk;
  metrics.gauge('journal_bytes', 'Size of the files of this node.').set(ownBytes);
  metrics.gauge('journal_live_bytes', 'What the waiting messages take in these files.').set(storeBytes);
  const limits = metrics.gauge('journal_limit_bytes', 'The configured limits of the journal.', 'limit');
  if (softLimitBytes !== null) limits.set({ limit: 'soft' }, softLimitBytes);
  if (hardLimitBytes !== null) limits.set({ limit: 'hard' }, hardLimitBytes);
  metrics.gauge('disk_free_bytes', 'Free space of the file system with these files.').set(freeBytes);
  metrics.gauge('disk_size_bytes', 'Size of that file system.').set(totalBytes);
}

function addHosts(metrics: Metrics, hosts: readonly HostView[]): void {
  const add = metrics.gaugesOf('host', hosts, (host) => host.name);
  add('messages', 'Messages and schedules of the virtual host.', (host) => host.messages);
  add('bytes', 'Size of the headers and bodies of these messages.', (host) => host.bytes);
  add('max_bytes', 'Its `maxBytes`; omitted without a limit.', (host) => host.maxBytes || null);
  add('connections', 'Its client connections at this node.', (host) => host.connections);
  add('max_connections', 'Its `maxConnections`; omitted without a limit.', (host) => host.maxConnections || null);
}

function addStatus(metrics: Metrics, status: NodeStatus): void {
  const { held, parkedBytes, holds, refused } = status.producers;
  const role = metrics.gauge('role', '1 for the role of this node.', 'role');
  for (const one of roles) role.set({ role: one }, one === status.role ? 1 : 0);
  metrics.gauge('term', 'Term of the replicated log.').set(status.term);
  metrics.gauge('commit_index', 'Last committed entry of the replicated log.').set(status.commitIndex);
  metrics.gauge('connections', 'Client connections of this node.').set(status.connections);
  metrics.gauge('producers_held', 'Connections of this node that are blocked by flow control.').set(held);
  metrics
    .gauge('producers_parked_bytes', 'Size of frames that were read and are blocked by flow control.')
    .set(parkedBytes);
  metrics.counter('producer_holds', 'Number of times that flow control blocked a connection of this node.').inc(holds);
  metrics
    .counter(
      'dropped_replies',
      'Messages dropped because the client of their temporary queue had disconnected or was unreachable.',
    )
    .inc(status.droppedReplies);
  const sends = metrics.counter('sends_refused', 'SEND and COMMIT frames that this node refused, by reason.', 'reason');
  for (const [reason, count] of Object.entries(refused)) sends.inc({ reason }, count);
}

/** Only the master has links. */
function addLinks(metrics: Metrics, links: readonly LinkDetails[]): void {
  if (links.length === 0) return;
  const add = metrics.gaugesOf('link', links, (link) => link.name);
  add(
    'up',
    '1 while the link to another broker is connected; all link metrics are reported by the master.',
    (link) => link.state === 'open',
  );
  add('paused', '1 while the link is paused by an operator.', (link) => link.state === 'paused');
  add('bound_messages', 'Messages for the remote broker that it has not confirmed yet.', (link) => link.bound);
  add(
    'sent_messages',
    'Messages that the remote broker has confirmed since this node became the master.',
    (link) => link.handedOver,
  );
  add(
    'taken_messages',
    'Messages received from the remote broker since this node became the master.',
    (link) => link.taken,
  );
}

function addRefused(
  metrics: Metrics,
  measured: MeasuredProcess,
  byNode: ReturnType<RunningNode['measurements']>['refused'],
): void {
  const { openFiles, admin } = measured.refused();
  metrics
    .counter('failed_logins', 'Logins with a wrong passcode, over STOMP and the admin port.')
    .inc(measured.failedLogins());
  const connections = metrics.counter('connections_refused', 'Refused connections, by the exceeded limit.', 'reason');
  connections.inc({ reason: 'limits.connections' }, byNode.connections);
  connections.inc({ reason: 'open-files' }, openFiles);
  connections.inc({ reason: 'admin' }, admin);
  const help = 'Frames refused because incomplete frames of all clients had reached limits.halfSentBytes.';
  metrics.counter('half_sent_refused', help).inc(byNode.halfSent);
}

/** Adds the replication lag of the other members, which only the master knows. */
function addMembers(metrics: Metrics, { role, members }: NodeStatus): void {
  if (role !== 'master') return;
  const add = metrics.gaugesOf('member', members, (member) => member.id);
  add(
    'up',
    '1 for a member that the master can reach; all member metrics are reported by the master.',
    (member) => member.alive !== false,
  );
  add('lag_entries', 'Log entries that the member lacks.', (member) => member.lagEntries);
  add('lag_seconds', 'Age of the oldest log entry that a standby member lacks.', (member) => member.lagSeconds ?? null);
  add('match_index', 'Last log entry that the member has on disk.', (member) => member.matchIndex);
}

function addTraffic(metrics: Metrics, { received, delivered }: TrafficCounts, expired: number): void {
  metrics.counter('messages_received', 'Messages sent by clients of this node.').inc(received);
  metrics
    .counter('messages_delivered', 'Messages delivered to clients of this node, including redeliveries.')
    .inc(delivered);
  metrics.counter('messages_expired', 'Expired messages that this node has removed as the master.').inc(expired);
}

function addQueues(metrics: Metrics, { items, matched }: Page<QueueStatus>): void {
  metrics.gauge('queues', 'Queues with messages or consumers.').set(matched);
  const add = metrics.gaugesOf('queue', items, (queue) => queue.name);
  add(
    'messages',
    `Messages in the queue; queue metrics cover the ${seriesMax} deepest queues.`,
    (queue) => queue.depth,
  );
  add('bytes', 'Size of the headers and bodies of these messages.', (queue) => queue.bytes);
  add('consumers', 'Consumers of the queue; reported by the master.', (queue) => queue.consumers);
  add('unsettled', 'Unacknowledged messages of consumers; reported by the master.', (queue) => queue.unsettled);
  add('delayed', 'Messages of the queue that are not due yet; streams are omitted.', ({ stream, delayed = 0 }) =>
    stream === undefined ? delayed : null,
  );
  add(
    'paused',
    '1 for a queue that an operator has paused; other queues are omitted.',
    (queue) => queue.paused || null,
  );
  add('oldest_timestamp_seconds', 'Approximate time of the oldest message of a stream.', ({ stream }) =>
    stream?.oldestMs ? stream.oldestMs / 1000 : null,
  );
  add('oldest_age_seconds', 'Approximate age of the oldest message; streams are omitted.', ({ stream, oldestAgeMs }) =>
    stream === undefined && oldestAgeMs !== undefined ? oldestAgeMs / 1000 : null,
  );
  add('readers', 'Readers of a stream at this node.', ({ stream }) => stream?.readers ?? null);
  add('lag_messages', 'Messages that the slowest of them has not received.', ({ stream }) => stream?.lag ?? null);
  addFailures(metrics, items);
}

function addFailures(metrics: Metrics, queues: readonly QueueStatus[]): void {
  const help = 'Deliveries that ended with a NACK, a timeout or a lost connection while this node was the master.';
  const total = metrics.counter('queue_failed_deliveries', help, 'queue', 'host');
  for (const { name, stream, failedDeliveries = 0 } of queues)
    if (stream === undefined) total.inc(labelsOf('queue', name), failedDeliveries);
  const add = metrics.gaugesOf('queue', queues, (queue) => queue.name);
  add(
    'recent_failures',
    'The latest failed deliveries, until five minutes after their last retry was due; reported by the master.',
    ({ recentFailures }) => recentFailures?.failed ?? null,
  );
  add('recent_failure_ratio', 'Their share of all deliveries since the first of them.', ({ recentFailures }) =>
    recentFailures === undefined ? null : recentFailures.failed / recentFailures.deliveries,
  );
}

/** All nodes have the same counts. A queue has a series for a reason only after a message has left it for that reason. */
function addAccounts(
  metrics: Metrics,
  accounts: Awaited<ReturnType<RunningNode['services']['queueAdmin']['localAccounts']>>,
): void {
  if (accounts === null) return;
  const { total, queues } = accounts;
  const same = 'the same on all nodes';
  metrics
    .counter('messages_entered', `Messages that entered queues and durable subscriptions; ${same}.`)
    .inc(total.entered);
  const left = metrics.counter('messages_left', `Messages that left them, by reason; ${same}.`, 'reason');
  for (const reason of leaveReasons) left.inc({ reason }, total.left[reason]);
  addQueueAccounts(metrics, queues);
}

function addQueueAccounts(
  metrics: Metrics,
  queues: readonly (QueueAccount & { readonly name: string; readonly isStream?: boolean })[],
): void {
  const same = 'the same on all nodes';
  const help = `Messages that entered the queue; ${same}, for the ${seriesMax} queues that destroyed or received the most.`;
  const enteredQueue = metrics.counter('queue_entered', help, 'queue', 'host');
  const leftQueue = metrics.counter(
    'queue_left',
    `Messages that left the queue, by reason; ${same}.`,
    'queue',
    'host',
    'reason',
  );
  const add = metrics.gaugesOf('queue', queues, (queue) => queue.name);
  add('stream', '1 for each of these queues that is a stream; others are omitted.', (queue) => queue.isStream || null);
  for (const { name: queue, entered, left: counts } of queues) {
    enteredQueue.inc(labelsOf('queue', queue), entered);
    for (const reason of leaveReasons)
      if (counts[reason] > 0) leftQueue.inc({ ...labelsOf('queue', queue), reason }, counts[reason]);
  }
}

/** Adds totals of all clients. The console and `lockstep connections` show individual clients. */
function addClients(metrics: Metrics, connections: readonly ConnectionView[]): void {
  const sum = (name: string, help: string, valueOf: (one: ConnectionView) => number): void =>
    metrics.gauge(`clients_${name}`, help).set(connections.reduce((total, one) => total + valueOf(one), 0));
  sum('subscriptions', 'Subscriptions of the clients of this node.', ({ subscriptions }) => subscriptions);
  sum('unsettled', 'Unacknowledged messages of the clients of this node.', ({ unsettled }) => unsettled);
  sum('unsent_bytes', 'Bytes that the clients of this node have not read yet.', ({ unsentBytes }) => unsentBytes);
  const byProtocol = metrics.gauge('clients_connections', 'Sessions of the clients of this node.', 'protocol');
  for (const protocol of ['stomp', 'openwire'])
    byProtocol.set({ protocol }, connections.filter((one) => one.protocol === protocol).length);
}

function addTopics(metrics: Metrics, { items, matched }: Page<TopicView>): void {
  metrics.gauge('topics', 'Topics and patterns that clients of this node have subscribed to.').set(matched);
  const add = metrics.gaugesOf('topic', items, (topic) => topic.name);
  add(
    'consumers',
    `Subscriptions on this node; topic metrics cover the ${seriesMax} topics with the most waiting messages.`,
    (topic) => topic.consumers,
  );
  add('waiting_messages', 'Messages that wait for subscribers.', (topic) => topic.waitingMessages);
  add('waiting_bytes', 'Size of the headers and bodies of these messages.', (topic) => topic.waitingBytes);
  add(
    'dropped_messages',
    'Messages dropped for current subscribers because too many waited.',
    (topic) => topic.droppedMessages,
  );
}

function addTopicDrops(
  metrics: Metrics,
  drops: RunningNode['services']['topicDrops']['local'],
  { isVisible }: Omissions,
): void {
  const help = 'Topic messages that this node dropped, once for each subscriber that missed them';
  const all = metrics.counter('messages_missed', `${help}.`, 'reason');
  for (const [reason, messages] of Object.entries(drops.totals)) all.inc({ reason }, messages);
  const byTopic = metrics.counter(
    'topic_missed',
    `${help}; for the latest topics.`,
    'topic',
    'host',
    'reason',
    'cause',
  );
  for (const { topic, reason, cause, messages } of drops.list())
    if (isVisible(topic)) byTopic.inc({ ...labelsOf('topic', topic), reason, cause }, messages);
}

/** Times measured since the process started. */
export interface ProcessTimes {
  /** Duration of fsync. */
  readonly sync: DurationCounts;
  /** See `EventLoopDelay`. */
  readonly eventLoop: DurationCounts & { readonly recent: DelayHistogram };
}

/** Durations by label value; null for a histogram without a label. */
type Series = readonly (readonly [label: string | null, durations: DurationCounts])[];

/**
 * Formats histograms for Prometheus. prom-client would have to observe each duration separately, which is too slow for
 * every message.
 */
function formatHistograms({ receipt, endToEnd, replication }: TrafficTimes, process: ProcessTimes | null): string {
  const nodeHistograms = [
    histogram(
      'receipt_seconds',
      'Time from reading a SEND frame to writing its receipt, or to when a receipt would have been written.',
      [[null, receipt]],
    ),
    histogram(
      'end_to_end_seconds',
      "Time from when the master accepted a message to writing it to a client of this node, by the broker's clock; includes waiting for a consumer.",
      [[null, endToEnd]],
    ),
    histogram(
      'replication_seconds',
      'Time from when the master appended entries to the log until the member had them on disk; reported by the master.',
      [...replication],
      'member',
    ),
  ];
  if (process === null) return nodeHistograms.join('\n');
  const processHistograms = [
    histogram('fsync_seconds', 'Duration of fsync.', [[null, process.sync]]),
    histogram('event_loop_delay_seconds', 'Delay of due timers in the event loop.', [[null, process.eventLoop]]),
  ];
  return [...nodeHistograms, ...processHistograms].join('\n');
}

function histogram(shortName: string, help: string, series: Series, labelName: string = ''): string {
  const name = `lockstep_${shortName}`;
  const lines = [`# HELP ${name} ${help}`, `# TYPE ${name} histogram`];
  for (const [value, durations] of series) {
    const label = value === null ? '' : `${labelName}=${JSON.stringify(value)}`;
    const labels = label === '' ? '' : `{${label}}`;
    for (const { uptoMs, count } of durations.buckets) {
      const le = uptoMs === Infinity ? '+Inf' : uptoMs / 1000;
      lines.push(`${name}_bucket{${label === '' ? '' : `${label},`}le="${le}"} ${count}`);
    }
    lines.push(`${name}_sum${labels} ${durations.sumMs / 1000}`, `${name}_count${labels} ${durations.count}`);
  }
  return `${lines.join('\n')}\n`;
}
