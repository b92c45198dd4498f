import { z } from 'zod';
import type { HostConnections, HostQueue } from '@lockstep/api';
import { hostConnectionsSchema, hostQueueSchema, listAnswer, listedHostSchema } from '@lockstep/api/schemas';
import type { QueueStatus } from '@lockstep/core';
import { defaultHost, hostOf } from '@lockstep/kernel';
import type { DestinationPolicies } from '@lockstep/node';

import { missingMembersHeader, streamList } from '../answers.ts';
import { plainQueue } from '../hosts/host-view.ts';
import { queueListQuery } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';
import { visibleQueues, visibleQueuesPage } from '../visible.ts';
import { withPolicies } from './queues.ts';

const schema = { summary: 'The virtual hosts that the user may use', answers: { 200: z.array(listedHostSchema) } };

const queues = {
  summary: 'The queues of all virtual hosts that the user may use',
  description: 'As `/api/v1/queues`, with the host of each.',
  querystring: queueListQuery,
  answers: { 200: listAnswer(hostQueueSchema) },
};

const connections = {
  summary: 'The number of connections of each virtual host of the user, by node',
  description: `The header \`${missingMembersHeader}\` names nodes that did not answer.`,
  answers: { 200: z.array(hostConnectionsSchema) },
};

function withHost(queue: QueueStatus): HostQueue {
  return { ...plainQueue(queue), host: hostOf(queue.name) };
}

export function addHostRoutes(server: TypedServer, policies: DestinationPolicies): void {
  server.get('/api/v1/hosts', { schema }, ({ node, access }) => {
    const ofBroker = access.denies('manage', null) === null;
    return node.services.hosts
      .list()
      .map((one) => ({ ...one, administers: ofBroker || access.roleIn?.(one.name) === 'administrator' }));
  });

  server.get('/api/v1/hosts/queues', { schema: queues }, async ({ query, node, access }, reply) => {
    const { queueAdmin } = node.services;
    if (query !== null) {
      const found = await visibleQueuesPage(queueAdmin, access, query.page);
      const page = { ...found, items: found.items.map(withHost) };
      return reply.send(query.hasPolicies ? await withPolicies(page, policies) : page);
    }
    const pages = async function* (): AsyncGenerator<HostQueue[], void> {
      for await (const items of visibleQueues(queueAdmin, access)) yield items.map(withHost);
    };
    return reply.type('application/json').send(streamList(pages()));
  });

  server.get('/api/v1/hosts/connections', { schema: connections }, async ({ node: { services } }, reply) => {
    const { items, missing } = await services.clients.all('connections');
    if (missing.length > 0) reply.header(missingMembersHeader, missing.join(','));
    const counts = new Map<string, HostConnections>();
    for (const { host = defaultHost, node } of items) {
      const key = `${node} ${host}`;
      counts.set(key, { host, node, connections: (counts.get(key)?.connections ?? 0) + 1 });
    }
    return reply.send([...counts.values()]);
  });
}
