import { Counter, Gauge, Registry } from 'prom-client';
import { z } from 'zod';
import type { MessageTotals, QueueStatus } from '@lockstep/core';
import type { LinkDetails } from '@lockstep/federation';

import type {
  Alarm,
  ConnectionView,
  ListQuery,
  NodeStatus,
  Page,
  RunningNode,
  TopicView,
  TrafficCounts,
} from '@lockstep/node';
import { formatHistograms } from './format-histograms.ts';
import type { ProcessTimes } from './format-histograms.ts';
import type { TypedServer } from './typed-server.ts';
import { createProcessRegistry } from './process-metrics.ts';

/** The parts of a node that metrics use. They describe only this node and send no requests to others. */
export type MeasuredNode = Pick<RunningNode, 'status' | 'queueAdmin' | 'clients' | 'links' | 'alarms' | 'measurements'>;

export interface MeasuredProcess {
  /** Total since the process started. */
  readonly failedLogins: () => number;
  /** Refused connections: for lack of file descriptors, and at a full admin port. */
  readonly refused: () => { readonly openFiles: number; readonly admin: number };
  /** Null if the process does not measure times. */
  readonly times: ProcessTimes | null;
}

/**
 * Maximum number of queues, and of topics, with their own series. Prometheus cannot handle a series for each of a
 * million queues.
 */
const seriesMax = 1000;
const largestFirst = (sort: string): ListQuery => ({
  limit: seriesMax,
  after: null,
  search: '',
  sort,
  descending: true,
});
const roles = ['master', 'slave', 'candidate', 'learner', 'witness'] as const;

const schema = {
  summary: 'Metrics for Prometheus',
  answers: { 200: z.string().meta({ contentMediaType: 'text/plain' }) },
};

/** Adds `GET /metrics` for Prometheus. Except for durations, values are read from the node when they are requested. */
export function addMetricsRoute(server: TypedServer, { failedLogins, refused, times }: MeasuredProcess): void {
  const processRegistry = createProcessRegistry(times?.eventLoop.recent ?? null);
  server.get('/metrics', { schema }, async ({ node }, reply) => {
    const registry = createRegistry(node.status());
    addQueues(registry, await node.queueAdmin.listOwn(largestFirst('depth')));
    const { counts, times: ofNode, amounts, expired, refused: byNode } = node.measurements();
    addAmounts(registry, amounts);
    const { connections, topics } = await node.clients.own(largestFirst('waitingMessages'));
    addClients(registry, connections);
    addTopics(registry, topics);
    addLinks(registry, node.links.details);
    addAlarms(registry, node.alarms.own);
    addTraffic(registry, counts, expired);
    addMembers(registry, node.status());
    addFailedLogins(registry, failedLogins());
    addRefused(registry, { ...refused(), ...byNode });
    const texts = [await registry.metrics(), formatHistograms(ofNode, times), await processRegistry.metrics()];
    return reply.type(registry.contentType).send(texts.join('\n'));
  });
}

function createRegistry(status: NodeStatus): Registry {
  const registry = new Registry();
  const registers = [registry];
  const gauge = (name: string, help: string, value: number): void =>
    new Gauge({ name: `lockstep_${name}`, help, registers }).set(value);
  const { producers } = status;

  const role = new Gauge({
    name: 'lockstep_role',
    help: '1 for the role of this node.',
    labelNames: ['role'],
    registers,
  });
  for (const one of roles) role.set({ role: one }, one === status.role ? 1 : 0);
  gauge('term', 'Term of the replicated log.', status.term);
  gauge('commit_index', 'Last committed entry of the replicated log.', status.commitIndex);
  gauge('connections', 'Client connections of this node.', status.connections);
  gauge('producers_held', 'Connections of this node that are blocked by flow control.', producers.held);
  gauge(
    'producers_parked_bytes',
    'Size of frames that were read and are blocked by flow control.',
    producers.parkedBytes,
  );

  const counter = (name: string, help: string, value: number): void =>
    new Counter({ name: `lockstep_${name}`, help, registers }).inc(value);
  counter(
    'producer_holds_total',
    'Number of times that flow control blocked a connection of this node.',
    producers.holds,
  );
  counter(
    'dropped_replies_total',
    'Messages dropped because the client of their temporary queue had disconnected.',
    status.droppedReplies,
  );
  const refused = new Counter({
    name: 'lockstep_sends_refused_total',
    help: 'SEND and COMMIT frames that this node refused, by reason.',
    labelNames: ['reason'],
    registers,
  });
  for (const [reason, count] of Object.entries(producers.refused)) refused.inc({ reason }, count);
  return registry;
}

/** Adds metrics of the links, which only the master has. */
function addLinks(registry: Registry, links: readonly LinkDetails[]): void {
  if (links.length === 0) return;
  const registers = [registry];
  const figure = (name: string, help: string): Gauge<'link'> =>
    new Gauge({ name: `lockstep_link_${name}`, help, labelNames: ['link'], registers });
  const up = figure(
    'up',
    '1 while the link to another broker is connected; all link metrics are reported by the master.',
  );
  const paused = figure('paused', '1 while the link is paused by an operator.');
  const bound = figure('bound_messages', 'Messages for the remote broker that it has not confirmed yet.');
  const sent = figure(
    'sent_messages',
    'Messages that the remote broker has confirmed since this node became the master.',
  );
  const received = figure(
    'taken_messages',
    'Messages received from the remote broker since this node became the master.',
  );
  for (const { name: link, ...one } of links) {
    up.set({ link }, one.state === 'open' ? 1 : 0);
    paused.set({ link }, one.state === 'paused' ? 1 : 0);
    bound.set({ link }, one.bound);
    sent.set({ link }, one.handedOver);
    received.set({ link }, one.taken);
  }
}

/** Adds the alarms raised by this node. */
function addAlarms(registry: Registry, alarms: readonly Alarm[]): void {
  const gauge = new Gauge({
    name: 'lockstep_alarms',
    help: 'Alarms raised by this node; /api/v1/alarms has the details.',
    labelNames: ['code', 'severity'],
    registers: [registry],
  });
  for (const { code, severity } of alarms) gauge.inc({ code, severity });
}

function addFailedLogins(registry: Registry, count: number): void {
  const help = 'Logins with a wrong passcode, over STOMP and the admin port.';
  new Counter({ name: 'lockstep_failed_logins_total', help, registers: [registry] }).inc(count);
}

function addRefused(
  registry: Registry,
  count: ReturnType<MeasuredProcess['refused']> & ReturnType<MeasuredNode['measurements']>['refused'],
): void {
  const registers = [registry];
  const connections = new Counter({
    name: 'lockstep_connections_refused_total',
    help: 'Refused connections, by the exceeded limit.',
    labelNames: ['reason'],
    registers,
  });
  connections.inc({ reason: 'limits.connections' }, count.connections);
  connections.inc({ reason: 'open-files' }, count.openFiles);
  connections.inc({ reason: 'admin' }, count.admin);
  const help = 'Frames refused because incomplete frames of all clients had reached limits.halfSentBytes.';
  new Counter({ name: 'lockstep_half_sent_refused_total', help, registers }).inc(count.halfSent);
}

/** Adds the replication lag of the other members, which only the master knows. */
function addMembers(registry: Registry, { role, members }: NodeStatus): void {
  if (role !== 'master') return;
  const registers = [registry];
  const figure = (name: string, help: string): Gauge<'member'> =>
    new Gauge({ name: `lockstep_member_${name}`, help, labelNames: ['member'], registers });
  const up = figure('up', '1 for a member that the master can reach; all member metrics are reported by the master.');
  const lag = figure('lag_entries', 'Log entries that the member lacks.');
  const match = figure('match_index', 'Last log entry that the member has on disk.');
  for (const { id: member, alive, lagEntries, matchIndex } of members) {
    up.set({ member }, alive === false ? 0 : 1);
    if (lagEntries !== null) lag.set({ member }, lagEntries);
    if (matchIndex !== null) match.set({ member }, matchIndex);
  }
}

function addTraffic(registry: Registry, { received, delivered }: TrafficCounts, expired: number): void {
  const registers = [registry];
  const counter = (name: string, help: string, value: number): void =>
    new Counter({ name: `lockstep_messages_${name}_total`, help, registers }).inc(value);
  counter('received', 'Messages sent by clients of this node.', received);
  counter('delivered', 'Messages delivered to clients of this node, including redeliveries.', delivered);
  counter('expired', 'Expired messages that this node has removed as the master.', expired);
}

function addQueues(registry: Registry, { items: queues, matched }: Page<QueueStatus>): void {
  const registers = [registry];
  const figure = (name: string, help: string): Gauge<'queue'> =>
    new Gauge({ name: `lockstep_queue_${name}`, help, labelNames: ['queue'], registers });
  new Gauge({ name: 'lockstep_queues', help: 'Queues with messages or consumers.', registers }).set(matched);
  const messages = figure('messages', `Messages in the queue; queue metrics cover the ${seriesMax} deepest queues.`);
  const bytes = figure('bytes', 'Size of the headers and bodies of these messages.');
  const consumers = figure('consumers', 'Consumers of the queue; reported by the master.');
  const unsettled = figure('unsettled', 'Unacknowledged messages of consumers; reported by the master.');
  const paused = figure('paused', '1 for a queue that an operator has paused; other queues are omitted.');
  for (const { name: queue, ...one } of queues) {
    messages.set({ queue }, one.depth);
    bytes.set({ queue }, one.bytes);
    consumers.set({ queue }, one.consumers);
    unsettled.set({ queue }, one.unsettled);
    if (one.paused) paused.set({ queue }, 1);
  }
}

function addAmounts(registry: Registry, { messages, bytes }: MessageTotals): void {
  const registers = [registry];
  const help = 'Messages in all queues and durable subscriptions.';
  new Gauge({ name: 'lockstep_messages', help, registers }).set(messages);
  new Gauge({
    name: 'lockstep_message_bytes',
    help: 'Size of the headers and bodies of these messages.',
    registers,
  }).set(bytes);
}

/** Adds totals of all clients. The console and `lockstep connections` show individual clients. */
function addClients(registry: Registry, connections: readonly ConnectionView[]): void {
  const registers = [registry];
  const sum = (name: string, help: string, valueOf: (one: ConnectionView) => number): void =>
    new Gauge({ name: `lockstep_clients_${name}`, help, registers }).set(
      connections.reduce((total, one) => total + valueOf(one), 0),
    );
  sum('subscriptions', 'Subscriptions of the clients of this node.', ({ subscriptions }) => subscriptions);
  sum('unsettled', 'Unacknowledged messages of the clients of this node.', ({ unsettled }) => unsettled);
  sum('unsent_bytes', 'Bytes that the clients of this node have not read yet.', ({ unsentBytes }) => unsentBytes);
}

function addTopics(registry: Registry, { items: topics, matched }: Page<TopicView>): void {
  const registers = [registry];
  const figure = (name: string, help: string): Gauge<'topic'> =>
    new Gauge({ name: `lockstep_topic_${name}`, help, labelNames: ['topic'], registers });
  const help = 'Topics and patterns that clients of this node have subscribed to.';
  new Gauge({ name: 'lockstep_topics', help, registers }).set(matched);
  const consumers = figure(
    'consumers',
    `Subscriptions on this node; topic metrics cover the ${seriesMax} topics with the most waiting messages.`,
  );
  const waiting = figure('waiting_messages', 'Messages that wait for subscribers.');
  const bytes = figure('waiting_bytes', 'Size of the headers and bodies of these messages.');
  const dropped = figure('dropped_messages', 'Messages dropped for current subscribers because too many waited.');
  for (const { name: topic, ...one } of topics) {
    consumers.set({ topic }, one.consumers);
    waiting.set({ topic }, one.waitingMessages);
    bytes.set({ topic }, one.waitingBytes);
    dropped.set({ topic }, one.droppedMessages);
  }
}
