import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { describePolicy, matchingKey, policySchema } from '@lockstep/config';
import type { PolicyInForce } from '@lockstep/config';
import { findDenied, isHiddenTopic, policyDestinationOf, splitComposite } from '@lockstep/core';
import type { Plan, QueueStatus } from '@lockstep/core';
import {
  defaultHost,
  inHost,
  isDurableQueue,
  isTopicBacklog,
  plainName,
  qualifiedTopicOf,
  queueNamed,
  runInTurns,
} from '@lockstep/kernel';
import type { ExchangeNames, Steps } from '@lockstep/kernel';
import { parseDestination } from '@lockstep/node';
import type { DestinationPolicies, MessagesPage, Page, QueueAdminView } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';

import { accountSchema } from '../account-schema.ts';
import type { HostQueue, QueueRow } from '../answer-types.ts';
import { countSchema, nodeIdSchema, listAnswer, streamList } from '../answers.ts';
import { refuseCrossOriginRequests } from '../guards.ts';
import { numberFrom, queueName, queueListQuery, inputOf } from '../inputs.ts';
import type { AdminNode, TypedServer } from '../typed-server.ts';
import { sees, visibleQueues, visibleQueuesPage } from '../visible.ts';
import { hostOfRequest } from '../hosts/scopes.ts';

const streamSchema = z
  .object({
    firstOffset: z.int().nullable().describe('Offset of the oldest message; null: there is none'),
    lastOffset: z.int().nullable().describe('Offset of the newest message'),
    oldestMs: z.number().nullable().describe('Approximate time of the oldest message, milliseconds since 1970'),
    retain: countSchema('Limit of its messages; 0: none'),
    retainForMs: countSchema('Limit of their age, in milliseconds; 0: none'),
    retainBytes: countSchema('Limit of their size; 0: none'),
    readers: countSchema('Number of its readers on all nodes').exactOptional(),
    lag: countSchema('Messages that its slowest reader has not received').exactOptional(),
  })
  .meta({ id: 'Stream', description: 'Present for a stream, and for the retained messages of a topic' });

const status = {
  name: z.string().meta({ example: queueNamed('orders') }),
  depth: countSchema('Live messages: ready or unacknowledged'),
  bytes: countSchema('Size of their headers and bodies'),
  consumers: countSchema('Number of consumers; only the master knows it, and the number of unacknowledged messages'),
  unsettled: countSchema('Messages delivered to consumers and not yet acknowledged'),
  delayed: countSchema('Messages that are not due yet; absent: there are none').exactOptional(),
  failedDeliveries: countSchema('Failed deliveries that this master has seen; absent: none').exactOptional(),
  recentFailures: z
    .object({
      failed: countSchema('Deliveries that ended with a NACK, a timeout or a lost connection'),
      deliveries: countSchema('All deliveries that have ended since the first of them'),
      spanMs: countSchema('Time since the first of them'),
      lastAgoMs: countSchema('Time since the last of them'),
      isFailing: z.boolean().describe('Whether the queue has messages, and more than a tenth has failed'),
    })
    .exactOptional()
    .describe('The latest failures, until five minutes after their last retry was due'),
  paused: z.boolean().describe('Whether an operator has paused deliveries'),
  topic: z.string().nullable().describe('Topic or topic pattern that the queue is bound to'),
  account: accountSchema.nullable().exactOptional().describe('Null or absent: the queue has no account'),
  stream: streamSchema.exactOptional(),
  oldestAgeMs: countSchema(
    'Approximate time since the oldest message was sent; absent: there is none, or a version before 0.5.0 has stored it',
  ).exactOptional(),
  inPerSecond: z.number().describe('Messages added per second, over the last five seconds'),
  outPerSecond: z.number().describe('Messages removed per second: acknowledged, expired, moved or dropped'),
  consumedPerSecond: z.number().exactOptional().describe('Those of them that consumers or links took'),
  destroyedPerSecond: z.number().exactOptional().describe('Those of them that were destroyed'),
};

const row = {
  ...status,
  policyMatch: z
    .string()
    .nullable()
    .exactOptional()
    .describe('Only for `with=policy`: `match` of the entry of `destinations` that applies; null: none does'),
};

const queueStatus: z.ZodType<QueueRow> = z.object(row).meta({ id: 'Queue', description: 'Summary of a queue' });

export const hostQueueSchema: z.ZodType<HostQueue> = z
  .object({ ...row, host: z.string().describe('Its virtual host; `/`: the default one') })
  .meta({ id: 'HostQueue' });

const queueView: z.ZodType<QueueAdminView & { readonly policy: PolicyInForce }> = z
  .object({
    ...status,
    ready: countSchema('Messages that no consumer holds, including the delayed ones'),
    policy: policySchema,
    by: nodeIdSchema('Node that answered'),
    confirmed: z
      .boolean()
      .describe(
        'Whether the answer is from the master, after it confirmed its leadership; other nodes do not know the consumers',
      ),
  })
  .meta({ id: 'QueueView' });

const message = z
  .object({
    id: z.string(),
    state: z
      .enum(['ready', 'held', 'settling', 'set-aside', 'bound'])
      .describe(
        'ready: available for delivery; held: delivered and unacknowledged; settling: being removed; set-aside: its record could not be read; bound: being transferred to another broker',
      ),
    dueMs: z.number().exactOptional().describe('When a delayed message is due, milliseconds since 1970'),
    headers: z
      .record(z.string(), z.string())
      .describe('Headers as delivered; of repeated headers only the first, which is the effective one'),
    deadLetter: z
      .object({ reason: z.string(), originalDestination: z.string(), error: z.string().optional() })
      .nullable(),
    bodyBytes: countSchema('Length of the body'),
    body: z.string().exactOptional().describe('Requested part of the body, if the body is UTF-8'),
    bodyBase64: z.string().exactOptional().describe('Requested part of the body, if the body is not UTF-8'),
    mapEntries: z
      .array(z.object({ name: z.string(), type: z.string(), value: z.string() }))
      .exactOptional()
      .describe('The content of a JMS map message, if all of it fits into the requested bytes'),
    truncated: z.boolean(),
  })
  .meta({ id: 'Message' });

const messagesPage: z.ZodType<MessagesPage> = z
  .object({
    queue: z.string(),
    messages: z.array(message),
    next: z.int().nullable().describe('Value of `from` for the next page; null: this is the last page'),
  })
  .meta({ id: 'MessagesPage' });

const NO_MASTER = { reason: 'no master answers, and only the master can show messages: try again later' };
const limitMax = 1000;
const bodyBytesMax = 1024 * 1024;

const params = inputOf({ name: queueName });

const listSchema = {
  summary: 'The queues',
  description:
    'Queues for which the user has any permission, without those that are empty, unused and not paused. The answer is the master’s, or without a master this node’s, which does not know the consumers.',
  querystring: queueListQuery,
  answers: { 200: listAnswer(queueStatus) },
};

const queueSchema = { summary: 'A queue', params, answers: { 200: queueView } };

const policy = {
  summary: 'The policy in force for a destination',
  description: 'Key by key, with the entry of `destinations` that sets each value. The destination need not exist.',
  querystring: inputOf({
    destination: matchingKey('a queue or topic', (given) => parseDestination(given) !== null, 'A queue or topic'),
  }),
  answers: { 200: policySchema },
};

const messages = {
  summary: 'Messages of a queue',
  description: 'In the order in which the messages were sent.',
  params,
  querystring: inputOf({
    from: numberFrom(0, Number.MAX_SAFE_INTEGER, 'First message-id').default(0),
    since: numberFrom(
      0,
      Number.MAX_SAFE_INTEGER,
      'For a stream: begin about at this time, in seconds since 1970',
    ).default(0),
    limit: numberFrom(1, limitMax, 'Messages per page').default(100),
    bytes: numberFrom(0, bodyBytesMax, 'Maximum number of bytes shown of each body').default(4096),
  }),
  answers: { 200: messagesPage },
};

/** Adds `policyMatch` to each row. The names are plain, and belong to the row's own `host` if it has one. */
export function withPolicies<Row extends QueueStatus & { readonly host?: string }>(
  page: Page<Row>,
  policies: DestinationPolicies,
  ofPage: string = defaultHost,
): Promise<Page<Row & QueueRow>> {
  function* findPolicies(): Steps<Page<Row & QueueRow>> {
    const cost = 1 + policies.rules.length;
    const items: (Row & QueueRow)[] = [];
    for (const queue of page.items) {
      const destination = inHost(queue.host ?? ofPage, policyDestinationOf(queue.name, queue.topic));
      items.push({ ...queue, policyMatch: policies.ruleOf(destination)?.match ?? null });
      yield cost;
    }
    return { ...page, items };
  }
  return runInTurns(new NodeClock(), findPolicies());
}

/** Adds the routes for queues and their messages. Every node accepts them and asks the master. */
export function addQueueRoutes(
  server: TypedServer,
  policies: DestinationPolicies,
  exchangesOf: (host: string) => ExchangeNames,
): void {
  const describeIn = (request: FastifyRequest, name: string, topic: string | null): PolicyInForce => {
    const host = hostOfRequest(request);
    return describePolicy(policies, inHost(host, name), topic && inHost(host, topic));
  };
  server.get('/api/v1/queues', { schema: listSchema }, async (request, reply) => {
    const { query, access, node } = request;
    if (query !== null) {
      const page = await visibleQueuesPage(node.services.queueAdmin, access, query.page);
      return reply.send(query.hasPolicies ? await withPolicies(page, policies, hostOfRequest(request)) : page);
    }
    return reply.type('application/json').send(streamList(visibleQueues(node.services.queueAdmin, access)));
  });

  server.get('/api/v1/queues/:name', { schema: queueSchema }, async (request, reply) => {
    const { name } = request.params;
    const view = await request.node.services.queueAdmin.queue(name);
    if (view === null) return reply.code(404).send({ reason: `there is no queue ${name}` });
    return reply.send({ ...view, policy: describeIn(request, name, view.topic) });
  });

  server.get('/api/v1/policy', { schema: policy }, async (request, reply) => {
    const { query, access, node } = request;
    const { name } =
      parseDestination(query.destination, exchangesOf(hostOfRequest(request))) ?? parseDestination(query.destination)!;
    if (!sees(access, name)) return reply.code(403).send({ reason: `${name}: the user has no permission for it` });
    const topic = isTopicBacklog(name) ? ((await node.services.queueAdmin.queue(name))?.topic ?? null) : null;
    return reply.send(describeIn(request, name, topic));
  });

  const options = { preValidation: refuseCrossOriginRequests, schema: messages };
  server.get(
    '/api/v1/queues/:name/messages',
    options,
    async ({ params: { name: queue }, query, node, access }, reply) => {
      const { from, since, limit, bytes: bodyBytes } = query;
      const page = await node.services.queueAdmin.page({ queue, from, limit, bodyBytes, ...(since > 0 && { since }) });
      if (page === null) return reply.code(503).send(NO_MASTER);
      const denied = findDenied(access, await planBoundTopics(node, queue));
      if (denied !== null)
        return reply.code(403).send({ reason: `${queue}: it is bound to a topic that the user may not read` });
      const checksAll = access.denies('readOwn', queue) !== null;
      const shown = page.messages.filter(
        ({ headers }) =>
          !isHiddenTopic(
            access,
            plainName(headers['destination'] ?? ''),
            headers['original-destination'] ?? null,
            checksAll,
          ),
      );
      return reply.send({ ...page, messages: shown });
    },
  );
}

/**
 * Returns the permissions that reading needs for the topics to which the queue is bound. The master is asked for the
 * binding, because the messages come from the master, and this node may not have applied a client's new binding yet.
 */
async function planBoundTopics({ services }: AdminNode, queue: string): Promise<Plan> {
  const address = qualifiedTopicOf(queue);
  const bound = address !== null || isDurableQueue(queue) ? (await services.queueAdmin.queue(queue))?.topic : null;
  const topics = bound ? splitComposite(bound).filter((topic) => address === null || topic === address) : [];
  return topics.map((destination) => ({ action: 'read', destination }));
}
