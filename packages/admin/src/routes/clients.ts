import { z } from 'zod';
import type { Access } from '@lockstep/core';
import { topicNamed } from '@lockstep/kernel';
import type { ConnectionView, SubscriptionView, TopicDropView, TopicView } from '@lockstep/node';

import {
  countSchema,
  nodeIdSchema,
  inSlices,
  listAnswer,
  streamList,
  done,
  missingMembersHeader,
  timestampSchema,
} from '../answers.ts';
import { listQuery, inputOf } from '../inputs.ts';
import type { AdminNode, TypedServer } from '../typed-server.ts';
import { createConnectionFilter, createSubscriptionFilter, watchesHost } from '../visible-clients.ts';
import { sees, seesAll } from '../visible.ts';

const waiting = {
  waitingMessages: countSchema(
    'Messages of a topic that wait because the prefetch limit is reached, or the lag of the readers of a stream',
  ),
  waitingBytes: countSchema('Size of the waiting messages'),
  droppedMessages: countSchema('Messages dropped because too many waited'),
};

const rate = (what: string): z.ZodNumber => z.number().describe(`${what} per second, over the last 5 s`);
const rates = {
  inPerSecond: rate('Messages from clients').exactOptional(),
  outPerSecond: rate('Messages to clients').exactOptional(),
};

const activity = {
  transport: z.enum(['tcp', 'websocket']).exactOptional(),
  tls: z.boolean().exactOptional(),
  protocol: z.string().exactOptional().describe('`stomp`, or `openwire` for a JMS client'),
  stompVersion: z.string().exactOptional().describe('Absent for a JMS client').meta({ example: '1.2' }),
  clientId: z.string().exactOptional().describe('The `client-id` of its CONNECT; absent: none'),
  ageMs: countSchema('Time since the client connected').exactOptional(),
  ...rates,
  sendsTo: z
    .array(z.object({ destination: z.string(), perSecond: rate('Messages') }))
    .exactOptional()
    .describe('Up to 10 destinations to which the client sends, the busiest first'),
};

const connectionView: z.ZodType<ConnectionView> = z
  .object({
    id: z.string().describe('Session id, as in CONNECTED'),
    node: nodeIdSchema('Node that serves the connection'),
    client: z.string().meta({ description: 'Address of the client', example: '127.0.0.1:50412' }),
    user: z.string().nullable(),
    host: z.string().exactOptional().describe('Its virtual host; absent: the default one'),
    groups: z
      .array(z.string())
      .exactOptional()
      .describe('Up to 100 groups of the user; only for administrators and for that user'),
    moreGroups: countSchema('Number of further groups').exactOptional(),
    subscriptions: countSchema('Subscriptions of this connection'),
    unsettled: countSchema('Messages delivered and not yet acknowledged or returned'),
    unsentBytes: countSchema('Bytes that the client has not read yet'),
    ...activity,
  })
  .meta({ id: 'Connection' });

const subscriptionView: z.ZodType<SubscriptionView> = z
  .object({
    destination: z.string(),
    connection: z.string().describe('Id of the connection'),
    subscription: z.int().describe('Number of the subscription within its connection'),
    node: nodeIdSchema('Node that serves the connection'),
    client: z.string(),
    unsettled: countSchema('Messages delivered and not yet acknowledged or returned'),
    offset: countSchema('For the reader of a stream: the offset at which it continues').exactOptional(),
    ...waiting,
  })
  .meta({ id: 'Subscription' });

const topicView: z.ZodType<TopicView> = z
  .object({
    name: z.string().meta({ example: topicNamed('prices') }),
    consumers: countSchema('Number of subscriptions'),
    queues: countSchema('Queues and durable subscriptions that collect its messages; absent: none').exactOptional(),
    ...rates,
    ...waiting,
  })
  .meta({ id: 'Topic' });

const topicDrop: z.ZodType<TopicDropView> = z
  .object({
    topic: z.string().meta({ example: topicNamed('prices') }),
    reason: z.enum(['displaced', 'expired', 'dropped']),
    cause: z.enum([
      'backlog-limit',
      'time-to-live',
      'rejected',
      'disconnected',
      'queue-full',
      'link-full',
      'link-down',
      'link-refused',
    ]),
    messages: countSchema('Messages that were missed, once for each subscriber'),
    lastMs: timestampSchema('Time of the latest one'),
    text: z.string().describe('The cause and its remedy, for people'),
  })
  .meta({ id: 'TopicDrop' });

type ClientRow = ConnectionView | SubscriptionView | TopicView;

const lists = {
  topics: { summary: 'Topics that have subscribers, durable subscriptions or collecting queues', row: topicView },
  subscriptions: { summary: 'Subscriptions of clients', row: subscriptionView },
  connections: { summary: 'Connections of clients', row: connectionView },
} as const;
const description = `From all nodes; the header \`${missingMembersHeader}\` names nodes that did not answer.`;

const drops = {
  summary: 'Topic messages that subscribers have missed',
  description: `${description} Each node counts from its start, for the 1,000 latest pairs of topic and cause.`,
  answers: { 200: z.array(topicDrop) },
};

const close = {
  summary: 'Close a connection',
  description: 'Its unacknowledged messages go to other consumers.',
  params: inputOf({ id: z.string().describe('Id of the connection in the list') }),
  answers: { 200: done },
};

function withoutOthersGroups(row: ClientRow, user: string | null): ClientRow {
  if (!('user' in row) || row.user === user) return row;
  const shown = { ...row };
  delete shown.groups;
  delete shown.moreGroups;
  return shown;
}

/** Undefined: the user sees all rows. */
async function createFilter(
  kind: keyof typeof lists,
  { services }: AdminNode,
  access: Access,
): Promise<((row: ClientRow) => boolean) | undefined> {
  if (seesAll(access) || (access.host !== undefined && watchesHost(access, access.host))) return undefined;
  if (kind === 'topics') return (row) => sees(access, (row as TopicView).name);
  const filter =
    kind === 'connections' ? createConnectionFilter(access) : await createSubscriptionFilter(services.clients, access);
  return filter as (row: ClientRow) => boolean;
}

/** Adds the lists of clients on all nodes. Every node answers them. */
export function addClientRoutes(server: TypedServer): void {
  for (const kind of ['topics', 'subscriptions', 'connections'] as const) {
    const { summary, row } = lists[kind];
    const schema = { summary, description, querystring: listQuery(kind), answers: { 200: listAnswer<object>(row) } };
    server.get(`/api/v1/${kind}`, { schema }, async ({ query: listRequest, access, node }, reply) => {
      const isVisible = await createFilter(kind, node, access);
      const found = await (listRequest === null
        ? node.services.clients.all(kind)
        : node.services.clients.list(kind, listRequest, isVisible));
      if (found.missing.length > 0) reply.header(missingMembersHeader, found.missing.join(','));
      const shown = (rows: readonly ClientRow[]): readonly ClientRow[] =>
        kind === 'connections' && access.denies('manage', null) !== null
          ? rows.map((one) => withoutOthersGroups(one, access.user))
          : rows;
      if ('page' in found) return reply.send({ ...found.page, items: shown(found.page.items) });
      return reply.type('application/json').send(streamList(inSlices(shown(found.items), isVisible)));
    });
  }

  server.get('/api/v1/topic-drops', { schema: drops }, async ({ access, node }, reply) => {
    const { items, missing } = await node.services.topicDrops.list();
    if (missing.length > 0) reply.header(missingMembersHeader, missing.join(','));
    return reply.send(items.filter(({ topic }) => seesAll(access) || sees(access, topic)));
  });

  server.delete('/api/v1/connections/:id', { schema: close }, async ({ params: { id }, node }, reply) => {
    if (await node.services.clients.close(id)) return reply.send({ done: true });
    return reply
      .code(404)
      .send({ done: false, why: 'not-found', reason: `no node has a connection ${id.slice(0, 100)}` });
  });
}
