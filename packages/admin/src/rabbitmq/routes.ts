import type { FastifyReply, FastifyRequest } from 'fastify';
import { countDispatched, figuresOfQueue } from '@lockstep/core';
import type { DestinationFigures, QueueStatus } from '@lockstep/core';
import { bareName, escapeSubscriptionName, ExchangeNames, hostOf, queueOfNamedSubscription } from '@lockstep/kernel';
import { DestinationPolicies } from '@lockstep/node';
import type { Alarm, AlarmCode, FiguresEvent } from '@lockstep/node';
import { NameMatcher, NodeClock, readProcessUsage } from '@lockstep/platform';

import { streamList } from '../answers.ts';
import { parseQueueName } from '../queue-names.ts';
import type { TypedServer, AdminNode } from '../typed-server.ts';
import { sees, visibleQueues } from '../visible.ts';
import { addClientCalls } from './clients.ts';
import { addExchangeCalls, listExchanges } from './exchanges.ts';
import { healthChecks, protocolNames } from './health-checks.ts';
import { columnSelector, nodeName, parameter, pathParameter, refuseCall, toRabbitName, toVhost } from './requests.ts';
import type { AddCall, ProcessLimits, Row } from './requests.ts';

/** The version of RabbitMQ whose calls these are. Tools choose their calls by it. */
const rabbitMqVersion = '4.2.0';
const pageSizeMax = 500;
const patternLengthMax = 1000;
const emptyQueue = {
  depth: 0,
  bytes: 0,
  consumers: 0,
  unsettled: 0,
  delayed: 0,
  inPerSecond: 0,
  outPerSecond: 0,
  consumedPerSecond: 0,
};
type QueueFigures = Pick<QueueStatus, keyof typeof emptyQueue | 'account' | 'stream'>;

/** See `AdminOptions`. */
interface RabbitMqSources {
  readonly limits?: ProcessLimits;
  readonly policies?: DestinationPolicies;
  readonly exchanges?: (host: string) => ExchangeNames;
}

/**
 * Adds the read-only calls of RabbitMQ's management API that checks and autoscalers use. Without `virtualHosts`, all virtual hosts are names of
 * this broker. `hosts` returns the accepted ones; null: any.
 */
export function addRabbitMqRoutes(
  server: TypedServer,
  hosts: () => readonly string[] | null,
  { limits, policies = new DestinationPolicies([]), exchanges = () => ExchangeNames.none }: RabbitMqSources,
): void {
  const matcher = new NameMatcher();
  const listedHosts = (): readonly string[] => hosts() ?? ['/'];
  const get: AddCall = (path, answer) =>
    void server.get(`/api/${path}`, async (request, reply) => {
      const vhost = pathParameter(request, 'vhost');
      if (request.hostScope === null && vhost && hosts()?.includes(vhost) === false)
        refuseCall(404, 'this virtual host is not in the setting `hosts`');
      return answer(request, reply, vhost || (request.hostScope === null ? (listedHosts()[0] ?? '/') : '/'));
    });

  for (const path of ['queues', 'queues/:vhost', 'queues/:vhost/']) {
    get(path, (request, reply, vhost) => listQueues(request, reply, vhost, matcher));
  }
  get('queues/:vhost/:queue', showQueue);
  addExchangeCalls(get, exchanges, policies);
  addClientCalls(get);
  get('overview', async (request) => selectColumns(request, await describeBroker(request, exchanges)));
  get('vhosts', async (request) => {
    if (request.hostScope !== null) return (await describeVirtualHosts(request)).map(columnSelector(request));
    const totals = messageFields(await sumQueues(request));
    return listedHosts().map((name) => selectColumns(request, { name, ...totals }));
  });
  get('nodes', async (request) => (await describeNodes(request, limits)).map(columnSelector(request)));
  const findNode = async (request: FastifyRequest): Promise<Row> => {
    const wanted = nodeName(pathParameter(request, 'member').replace(/^rabbit@/, ''));
    const row = (await describeNodes(request, limits)).find(({ name }) => name === wanted);
    return row ?? refuseCall(404, 'there is no such member; /api/nodes lists them');
  };
  get('nodes/:member', async (request) => selectColumns(request, await findNode(request)));
  get('nodes/:member/memory', async (request) => {
    const { mem_used: rss } = await findNode(request);
    return { memory: rss === undefined ? null : { total: { rss } } };
  });
  for (const [path, check] of Object.entries(healthChecks(limits))) {
    get(path, async (request, reply) => {
      const reason = await check(request);
      void reply.code(reason === null ? 200 : 503);
      return reason === null ? { status: 'ok' } : { status: 'failed', reason };
    });
  }
}

function selectColumns(request: FastifyRequest, row: Row): Row {
  return columnSelector(request)(row);
}

function countersOf(figures: DestinationFigures): Row {
  const { entered: publish, acknowledged: ack, autoAcknowledged, unsettled } = figures;
  const deliveries = { deliver: ack + unsettled, deliver_no_ack: autoAcknowledged };
  return { publish, ack, ...deliveries, deliver_get: countDispatched(figures) };
}

function messageFields(queue: QueueFigures): Row & { message_stats: Row } {
  const { inPerSecond, account } = queue;
  const figures = figuresOfQueue(queue);
  const { messages, unsettled, delayed } = figures;
  return {
    messages,
    messages_ready: Math.max(0, messages - unsettled - delayed),
    messages_unacknowledged: unsettled,
    message_stats: {
      ...(account && countersOf(figures)),
      publish_details: { rate: inPerSecond },
      deliver_get_details: { rate: queue.consumedPerSecond },
      deliver_details: { rate: queue.consumedPerSecond },
      ack_details: { rate: queue.consumedPerSecond },
    },
  };
}

function queueDescriber({ node }: FastifyRequest, vhost: string): (queue: QueueFigures & { name: string }) => Row {
  const status = node.status();
  const common = { node: nodeName(status.master ?? status.node), state: 'running', durable: true };
  return (queue) => ({
    name: toRabbitName(queue.name),
    vhost: toVhost(hostOf(queue.name), vhost),
    ...common,
    // Every queue is replicated with Raft.
    type: queue.stream === undefined ? 'quorum' : 'stream',
    consumers: queue.consumers,
    message_bytes: queue.bytes,
    ...messageFields(queue),
  });
}

/** An unknown queue is an empty one: a queue exists only while it is used, and an autoscaler must see it drained. */
async function showQueue(request: FastifyRequest, _reply: FastifyReply, vhost: string): Promise<Row> {
  const queue = pathParameter(request, 'queue');
  const name = parseQueueName(queue);
  if (name === null) refuseCall(404, 'this is not the name of a queue');
  if (!sees(request.access, name)) refuseCall(403, `the user has no permission for ${name}`);
  const view = (await request.node.services.queueAdmin.queue(name)) ?? emptyQueue;
  const figures = await addNamedSubscriptions(request, name, view);
  return selectColumns(request, queueDescriber(request, vhost)({ ...figures, name }));
}

/**
 * Adds to a queue's figures those of the subscriptions that clients have named after it with `x-queue-name`. In
 * RabbitMQ, these subscriptions are the queue of that name.
 */
async function addNamedSubscriptions(
  { node, access }: FastifyRequest,
  queue: string,
  own: QueueFigures,
): Promise<QueueFigures> {
  let sum = own;
  const search = `~.${escapeSubscriptionName(bareName(queue), false)}.`;
  for await (const found of visibleQueues(node.services.queueAdmin, access, search)) {
    for (const one of found) {
      if (queueOfNamedSubscription(one.name, one.topic ?? '') !== queue) continue;
      // Only the present amounts are added up. Messages pass through the queue into the subscription, so a sum of rates
      // or counters would count them twice.
      const keys = ['depth', 'bytes', 'consumers', 'unsettled', 'delayed'] as const;
      sum = { ...one, ...Object.fromEntries(keys.map((key) => [key, (sum[key] ?? 0) + (one[key] ?? 0)])) };
    }
  }
  return sum;
}

/** Yields the queues that the user may see, one slice in each turn of the event loop. */
async function* queueSlices({ node, access }: FastifyRequest): AsyncGenerator<readonly QueueStatus[], void> {
  const clock = new NodeClock();
  for await (const queues of visibleQueues(node.services.queueAdmin, access)) {
    await new Promise<void>((resolve) => clock.atNextTurn(resolve));
    yield queues;
  }
}

async function listQueues(
  request: FastifyRequest,
  reply: FastifyReply,
  vhost: string,
  matcher: NameMatcher,
): Promise<unknown> {
  const [describe, select] = [queueDescriber(request, vhost), columnSelector(request)];
  const rowOf = (queue: QueueStatus): Row => select(describe(queue));
  if (parameter(request, 'page') === '') {
    const rows = async function* (): AsyncGenerator<Row[], void> {
      for await (const queues of queueSlices(request)) yield queues.map(rowOf);
    };
    return reply.type('application/json').send(streamList(rows()));
  }
  const page = Number(parameter(request, 'page'));
  const size = Number(parameter(request, 'page_size') || 100);
  if (!Number.isInteger(page) || !Number.isInteger(size) || page < 1 || size < 1 || size > pageSizeMax) {
    refuseCall(400, `page must be 1 or more, and page_size from 1 to ${pageSizeMax}`);
  }
  const filter = nameFilter(request, matcher);
  const items: Row[] = [];
  let [total, matched] = [0, 0];
  for await (const queues of queueSlices(request)) {
    total += queues.length;
    for (const queue of await filter(queues)) if (Math.floor(matched++ / size) === page - 1) items.push(rowOf(queue));
  }
  const counts = { total_count: total, filtered_count: matched, item_count: items.length };
  return { items, ...counts, page, page_size: size, page_count: Math.ceil(matched / size) };
}

function nameFilter(
  request: FastifyRequest,
  matcher: NameMatcher,
): (queues: readonly QueueStatus[]) => Promise<readonly QueueStatus[]> {
  const text = parameter(request, 'name');
  if (text.length > patternLengthMax) refuseCall(400, `name must have at most ${patternLengthMax} characters`);
  if (parameter(request, 'use_regex') !== 'true') {
    return async (queues) => queues.filter(({ name }) => toRabbitName(name).toLowerCase().includes(text.toLowerCase()));
  }
  let pattern: RegExp;
  try {
    pattern = new RegExp(text, 'i');
  } catch {
    refuseCall(400, 'name is not a valid regular expression');
  }
  return async (queues) => {
    const names = queues.map(({ name }) => toRabbitName(name));
    const matches =
      (await matcher.match(pattern, names)) ?? refuseCall(400, 'the regular expression takes too long: simplify it');
    return queues.filter((_queue, i) => matches[i]);
  };
}

async function sumQueues(request: FastifyRequest): Promise<QueueFigures & Record<'count' | 'ack', number>> {
  const sum = { ...emptyQueue, count: 0, ack: 0 };
  const keys = Object.keys(emptyQueue) as (keyof typeof emptyQueue)[];
  for await (const queues of queueSlices(request)) {
    sum.count += queues.length;
    for (const queue of queues) {
      for (const key of keys) sum[key] += queue[key] ?? 0;
      sum.ack += figuresOfQueue(queue).acknowledged;
    }
  }
  return sum;
}

async function describeVirtualHosts(request: FastifyRequest): Promise<Row[]> {
  const sums = new Map(request.node.services.hosts.list().map(({ name }) => [name, { ...emptyQueue }]));
  const keys = Object.keys(emptyQueue) as (keyof typeof emptyQueue)[];
  for await (const queues of queueSlices(request)) {
    for (const queue of queues) {
      const sum = sums.get(hostOf(queue.name));
      if (sum !== undefined) for (const key of keys) sum[key] += queue[key] ?? 0;
    }
  }
  return [...sums].map(([name, sum]) => ({ name, ...messageFields(sum) }));
}

async function describeBroker(request: FastifyRequest, exchanges: (host: string) => ExchangeNames): Promise<Row> {
  const { broker, node, version } = request.node.status();
  const [sum, { received, delivered, ...figures }] = await Promise.all([sumQueues(request), readFigures(request)]);
  const { hostScope } = request;
  // For a request that is confined to virtual hosts, `figures` counts only the connections of this node, so all nodes
  // are asked for theirs.
  const isOfBroker = hostScope === null || (hostScope.seesBroker() && !hostScope.isNamed);
  const connections = isOfBroker
    ? figures.connections
    : (await request.node.services.clients.all('connections')).items.length;
  const { message_stats: rates, ...totals } = messageFields(sum);
  return {
    product_name: 'Lockstep',
    product_version: version,
    rabbitmq_version: rabbitMqVersion,
    management_version: rabbitMqVersion,
    cluster_name: broker,
    node: nodeName(node),
    queue_totals: totals,
    message_stats: { publish: received, deliver_get: delivered, ack: sum.ack, ...rates },
    object_totals: {
      queues: sum.count,
      exchanges: listExchanges(request, exchanges).length,
      consumers: sum.consumers,
      connections,
      channels: connections,
    },
    listeners: describeListeners(request.node),
  };
}

function describeListeners(node: AdminNode): readonly Row[] {
  const ports = [
    ...node.listeners.map(({ kind, bound }) => [protocolNames[kind][0], bound] as const),
    ...(node.peerAddress === null ? [] : [['clustering', node.peerAddress] as const]),
  ];
  const name = nodeName(node.status().node);
  return ports.map(([protocol, { host, port }]) => ({ node: name, protocol, ip_address: host, port }));
}

/** Returns the counters of all nodes, which the feed of events collects once for all who ask. */
async function readFigures({ node }: FastifyRequest): Promise<FiguresEvent> {
  let unsubscribe: (() => void) | undefined;
  const figures = await new Promise<string>((resolve) => {
    unsubscribe = node.services.events.subscribe((event, text) => {
      if (event === 'figures') resolve(text);
    });
  });
  unsubscribe?.();
  return JSON.parse(figures) as FiguresEvent;
}

/** Describes all members. Alarms are known of those that answer, and the use of resources only of this node. */
async function describeNodes({ node }: FastifyRequest, limits: ProcessLimits | undefined): Promise<Row[]> {
  const [{ items: alarms, missing }, resources] = await Promise.all([
    node.services.alarms.list(),
    describeResources(node, limits),
  ]);
  const { node: self, members } = node.status();
  return members.map(({ id, alive, role }) => {
    const hasAnswered = id === self || (role !== 'witness' && !missing.includes(id));
    return {
      name: nodeName(id),
      type: 'disc',
      running: id === self || alive !== false,
      ...(hasAnswered && describeAlarms(alarms.filter((alarm) => alarm.node === id))),
      ...(id === self && resources),
    };
  });
}

/** RabbitMQ's two alarms mean that publishers are stopped for lack of memory or of disk space. */
function describeAlarms(alarms: readonly Alarm[]): Row {
  const has = (...codes: AlarmCode[]): boolean => alarms.some(({ code }) => codes.includes(code));
  return { mem_alarm: has('index-full'), disk_free_alarm: has('disk-full', 'store-full') };
}

async function describeResources(node: AdminNode, limits: ProcessLimits | undefined): Promise<Row> {
  const { memory, files, threads, uptimeMs } = await readProcessUsage();
  const { node: self, members, connections, disk } = node.status();
  const listeners = node.listeners.length;
  return {
    uptime: uptimeMs,
    mem_used: memory.used,
    mem_limit: memory.max,
    ...(files && { fd_used: files.used, fd_total: files.max }),
    ...(threads && { proc_used: threads.used, proc_total: threads.max }),
    ...(limits && { sockets_used: listeners + connections, sockets_total: listeners + limits.connectionsMax() }),
    ...(disk && { disk_free: disk.freeBytes }),
    partitions: members.filter(({ id, alive }) => id !== self && alive === false).map(({ id }) => nodeName(id)),
  };
}
