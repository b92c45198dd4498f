import { z } from 'zod';

import type { ConnectionView, SubscriptionView, TopicView } from '@lockstep/node';
import { connectionView, subscriptionView, topicView } from './answers/clients.ts';
import { inSlices, listAnswer, streamList } from './answers/lists.ts';
import { done } from './answers/outcomes.ts';
import { listQuery } from './list-query.ts';
import { inputOf } from './openapi/check-input.ts';
import type { TypedServer } from './openapi/typed-server.ts';
import { refuseCrossOriginRequests } from './page-guard.ts';
import { sees, seesAll } from './visible.ts';

type ClientRow = ConnectionView | SubscriptionView | TopicView;

/** Header with the members that did not answer, separated by commas. The list is then incomplete. */
export const missingMembersHeader = 'lockstep-missing';

const lists = {
  topics: { summary: 'Topics that have subscribers', row: topicView },
  subscriptions: { summary: 'Subscriptions of clients', row: subscriptionView },
  connections: { summary: 'Connections of clients', row: connectionView },
} as const;
const description = `From all nodes; the header \`${missingMembersHeader}\` names nodes that did not answer.`;

const close = {
  summary: 'Close a connection',
  description: 'Its unacknowledged messages go to other consumers.',
  params: inputOf({ id: z.string().meta({ description: 'Id of the connection in the list' }) }),
  answers: { 200: done },
};

/** Adds the lists of clients on all nodes. Every node answers them. */
export function addClientRoutes(server: TypedServer): void {
  for (const kind of ['topics', 'subscriptions', 'connections'] as const) {
    const { summary, row } = lists[kind];
    const schema = { summary, description, querystring: listQuery(kind), answers: { 200: listAnswer<object>(row) } };
    server.get(`/api/v1/${kind}`, { schema }, async ({ query: listRequest, access, node }, reply) => {
      const isVisible =
        kind === 'connections' || seesAll(access)
          ? undefined
          : (one: ClientRow) => 'user' in one || sees(access, 'name' in one ? one.name : one.destination);
      const found = await (listRequest === null
        ? node.clients.all(kind)
        : node.clients.list(kind, listRequest, isVisible));
      if (found.missing.length > 0) reply.header(missingMembersHeader, found.missing.join(','));
      if ('page' in found) return reply.send(found.page);
      return reply.type('application/json').send(streamList(inSlices(found.items, isVisible)));
    });
  }

  const options = { preValidation: refuseCrossOriginRequests, schema: close };
  server.delete('/api/v1/connections/:id', options, async ({ params: { id }, node }, reply) => {
    if (await node.clients.close(id)) return reply.send({ done: true });
    return reply
      .code(404)
      .send({ done: false, why: 'not-found', reason: `no node has a connection ${id.slice(0, 100)}` });
  });
}
