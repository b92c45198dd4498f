import { z } from 'zod';
import type { ConnectionView, SubscriptionView, TopicView } from '@lockstep/api';
import {
  connectionSchema,
  done,
  listAnswer,
  subscriptionSchema,
  topicDropSchema,
  topicSchema,
} from '@lockstep/api/schemas';
import type { Access } from '@lockstep/core';

import { inSlices, streamList, missingMembersHeader } from '../answers.ts';
import { connectionListQuery, listQuery, inputOf } from '../inputs.ts';
import type { AdminNode, TypedServer } from '../typed-server.ts';
import { createConnectionFilter, createSubscriptionFilter, watchesHost } from '../visible-clients.ts';
import { sees, seesAll } from '../visible.ts';

type ClientRow = ConnectionView | SubscriptionView | TopicView;

const lists = {
  topics: { summary: 'Topics that have subscribers, durable subscriptions or collecting queues', row: topicSchema },
  subscriptions: { summary: 'Subscriptions of clients', row: subscriptionSchema },
  connections: { summary: 'Connections of clients', row: connectionSchema },
} as const;
const description = `From all nodes; the header \`${missingMembersHeader}\` names nodes that did not answer.`;

const drops = {
  summary: 'Topic messages that subscribers have missed',
  description: `${description} Each node counts from its start, for the 1,000 latest pairs of topic and cause.`,
  answers: { 200: z.array(topicDropSchema) },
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
    const querystring = kind === 'connections' ? connectionListQuery : listQuery(kind);
    const schema = { summary, description, querystring, answers: { 200: listAnswer<object>(row) } };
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
