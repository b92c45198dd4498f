import type { FastifyRequest } from 'fastify';
import type { Page, PolicyInForce, QueueRow } from '@lockstep/api';
import { listAnswer, messagesPageSchema, policySchema, queueRowSchema, queueViewSchema } from '@lockstep/api/schemas';
import { describePolicy, matchingKey } from '@lockstep/config';
import { findDenied, isHiddenTopic, policyDestinationOf, splitComposite } from '@lockstep/core';
import type { Plan, QueueStatus } from '@lockstep/core';
import {
  defaultHost,
  inHost,
  isDurableQueue,
  isTopicBacklog,
  plainName,
  qualifiedTopicOf,
  runInTurns,
} from '@lockstep/kernel';
import type { ExchangeNames, Steps } from '@lockstep/kernel';
import { parseDestination } from '@lockstep/node';
import type { DestinationPolicies } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';

import { streamList } from '../answers.ts';
import { refuseCrossOriginRequests } from '../guards.ts';
import { numberFrom, queueName, queueListQuery, inputOf } from '../inputs.ts';
import type { AdminNode, TypedServer } from '../typed-server.ts';
import { sees, visibleQueues, visibleQueuesPage } from '../visible.ts';
import { hostOfRequest } from '../hosts/scopes.ts';

const NO_MASTER = { reason: 'no master answers, and only the master can show messages: try again later' };
const limitMax = 1000;
const bodyBytesMax = 1024 * 1024;

const params = inputOf({ name: queueName });

const listSchema = {
  summary: 'The queues',
  description:
    'Queues for which the user has any permission, without those that are empty, unused and not paused. The answer is the master’s, or without a master this node’s, which does not know the consumers.',
  querystring: queueListQuery,
  answers: { 200: listAnswer(queueRowSchema) },
};

const queueSchema = { summary: 'A queue', params, answers: { 200: queueViewSchema } };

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
  answers: { 200: messagesPageSchema },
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
