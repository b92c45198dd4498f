import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ConnectionView, LinkView, SubscriptionView } from '@lockstep/api';
import { hostOf } from '@lockstep/kernel';

import { inSlices, streamList } from '../answers.ts';
import { createConnectionFilter, createSubscriptionFilter } from '../visible-clients.ts';
import { columnSelector, nodeName, refuseCall, toRabbitName, toVhost } from './requests.ts';
import type { AddCall, Row } from './requests.ts';

/** Adds the calls for connections, consumers and links. A STOMP connection has one channel, as in RabbitMQ. */
export function addClientCalls(get: AddCall): void {
  const connections = { connections: describeConnection, channels: describeChannel };
  for (const [kind, describe] of Object.entries(connections)) {
    for (const path of [kind, `vhosts/:vhost/${kind}`]) {
      get(path, async (request, reply, vhost) => {
        const { items } = await request.node.services.clients.all('connections');
        return sendRows(request, reply, inSlices(items, createConnectionFilter(request.access)), (one) => ({
          vhost: toVhost(one.host, vhost),
          ...describe(one),
        }));
      });
    }
  }
  for (const path of ['consumers', 'consumers/:vhost']) {
    get(path, async (request, reply, vhost) => {
      const { clients } = request.node.services;
      const { items } = await clients.all('subscriptions');
      const visible = inSlices(items, await createSubscriptionFilter(clients, request.access));
      return sendRows(request, reply, visible, (one) => describeConsumer(one, toVhost(hostOf(one.destination), vhost)));
    });
  }
  for (const path of ['shovels', 'shovels/:vhost']) {
    get(path, async (request, _reply, vhost) => {
      const links = (await request.node.services.links.list()) ?? refuseCall(503, 'there is no master');
      return links.map((link) =>
        columnSelector(request)({ vhost: toVhost(link.localHost, vhost), ...describeShovel(link) }),
      );
    });
  }
  // Telegraf reports an error if this call is missing. The list is always empty: a row needs an upstream queue and a
  // channel, and Lockstep's links have neither. They are listed as shovels.
  for (const path of ['federation-links', 'federation-links/:vhost']) get(path, () => []);
}

function sendRows<T>(
  request: FastifyRequest,
  reply: FastifyReply,
  slices: AsyncIterable<readonly T[]> | Iterable<readonly T[]>,
  describe: (item: T) => Row,
): FastifyReply {
  const select = columnSelector(request);
  const rows = async function* (): AsyncGenerator<Row[], void> {
    for await (const slice of slices) yield slice.map((item) => select(describe(item)));
  };
  return reply.type('application/json').send(streamList(rows()));
}

function describePeer(client: string): Row {
  const colon = client.lastIndexOf(':');
  return { peer_host: client.slice(0, colon).replace(/^\[|\]$/g, ''), peer_port: Number(client.slice(colon + 1)) };
}

function describeConnection({ id, node, client, user, unsentBytes, protocol: spoken }: ConnectionView): Row {
  const common = { name: id, node: nodeName(node), user: user ?? '', state: 'running' };
  const protocol = spoken === 'openwire' ? 'OpenWire' : 'STOMP';
  return { ...common, protocol, channels: 1, send_pend: unsentBytes, ...describePeer(client) };
}

function describeChannel({ id, node, client, user, subscriptions, unsettled }: ConnectionView): Row {
  return {
    name: `${id} (1)`,
    number: 1,
    node: nodeName(node),
    user: user ?? '',
    state: 'running',
    consumer_count: subscriptions,
    messages_unacknowledged: unsettled,
    connection_details: { name: id, ...describePeer(client) },
  };
}

function describeConsumer(
  { destination, connection, subscription, node, client }: SubscriptionView,
  vhost: string,
): Row {
  const channel = { name: `${connection} (1)`, number: 1, connection_name: connection, node: nodeName(node) };
  return {
    consumer_tag: `${connection}.${subscription}`,
    queue: { name: toRabbitName(destination), vhost },
    channel_details: { ...channel, ...describePeer(client) },
  };
}

function describeShovel({ name, downSinceMs, lastError }: LinkView): Row {
  return downSinceMs === null
    ? { name, type: 'dynamic', state: 'running' }
    : { name, type: 'dynamic', state: 'terminated', reason: lastError?.reason };
}
