import { z } from 'zod';
import type { LinkView, RemoteBacklogView } from '@lockstep/node';

import { countSchema, timestampSchema, done, sendOutcome, queueAdminDone } from '../answers.ts';
import { inputOf, numberFrom } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';
import { visibleLinks } from '../visible.ts';

const linkView: z.ZodType<LinkView> = z
  .object({
    name: z.string(),
    state: z.enum(['paused', 'waiting', 'connecting', 'greeting', 'open']),
    peer: z.string().nullable().describe('The remote broker; null: it has never answered'),
    downSinceMs: timestampSchema('Time since which the link is down; null: it is up').nullable(),
    lastError: z.object({ reason: z.string(), atMs: timestampSchema('Time of the error') }).nullable(),
    bound: countSchema('Messages for the remote broker that it has not confirmed'),
    handedOver: countSchema('Messages that the remote broker has confirmed'),
    taken: countSchema('Messages received from the remote broker'),
    configured: z.enum(['here', 'there', 'nowhere']).describe('Broker whose configuration contains the link'),
    uri: z.string().nullable().describe('URI of the remote broker; null: the remote broker connects'),
    duplex: z.boolean().nullable().describe('Whether messages pass in both directions'),
    localHost: z.string().exactOptional().describe('Its virtual host here; absent: the default one'),
    further: z
      .array(z.object({ from: z.string().describe('The nearer broker'), to: z.string().describe('The other broker') }))
      .exactOptional()
      .describe('Links between other brokers behind this link, whether they are up or not'),
    drained: z
      .array(
        z.object({
          queue: z.string().describe('Name of the queue in the configuration'),
          messages: countSchema('Messages that this master has stored'),
          lastMs: timestampSchema('Time of the last message; null: none').nullable(),
        }),
      )
      .exactOptional()
      .describe('Queues that the link drains from the remote broker (`drain`)'),
    obstacles: z
      .array(z.object({ destination: z.string(), reason: z.string(), remedy: z.string() }))
      .exactOptional()
      .describe('Destinations whose messages a link to another product leaves where they are'),
  })
  .meta({ id: 'Link' });

function noMaster(subject: string): object {
  return { reason: `no master answers, and only the master knows the ${subject}: try again later` };
}

const listLinks = { summary: 'Links to other brokers', answers: { 200: z.array(linkView) } };
const params = inputOf({ name: z.string().describe('Name of the link in the list') });
const paused = z.object({
  done: z.literal(true),
  warning: z.string().exactOptional().describe('Present if a restart would end the pause'),
});
const summaries = {
  pause: 'Stop transfers over a link until it is resumed',
  resume: 'Resume transfers over a paused link',
  release:
    'Return messages that wait for a permanently lost broker to their queues; if it received them, they are delivered twice',
} as const;

const backlog: z.ZodType<RemoteBacklogView> = z
  .object({
    broker: z.string().describe('The broker that cannot be reached'),
    isReplaced: z
      .boolean()
      .exactOptional()
      .describe('An unrelated cluster is connected in its place, and does not get these messages'),
    durableSubscriptions: countSchema('Topics and patterns whose messages are kept until the broker returns'),
    messages: countSchema('Messages of topics that wait for the broker'),
    queueMessages: countSchema(
      'Messages of queues that are in transfer to it, or whose only consumers were there; absent: none',
    ).exactOptional(),
    bytes: countSchema('Size of the headers and bodies of `messages`'),
    sinceMs: timestampSchema('Time at which the oldest of them was sent; null: there are none').nullable(),
  })
  .meta({ id: 'RemoteBacklog' });

const listBacklogs = {
  summary: 'Messages that wait for linked brokers that cannot be reached',
  answers: { 200: z.array(backlog) },
};

const discard = {
  summary: 'Delete the topic messages that wait for a permanently lost broker, and end its subscriptions',
  querystring: inputOf({
    messages: numberFrom(0, Number.MAX_SAFE_INTEGER, 'Refuse the request (409) if more messages wait').optional(),
  }),
  params: inputOf({ broker: z.string().describe('Id of the broker in the list') }),
  answers: { 200: queueAdminDone },
};

const handOver = {
  summary: 'Give a broker that has lost its data the kept messages of the topics that it durably wants now',
  params: inputOf({ broker: z.string().describe('Id of the broker in the list') }),
  answers: {
    200: z.object({ done: z.literal(true), topics: countSchema('Topics and patterns that the broker durably wants') }),
  },
};

const discardOversized = {
  summary: 'Delete the messages of topics that are too large to reach a linked broker',
  params: inputOf({ broker: z.string().describe('Id of the broker in the alarm link-refused') }),
  answers: { 200: queueAdminDone },
};

/** Adds the routes for links, and for what is kept for brokers that are away. Every node asks the master. */
export function addLinkRoutes(server: TypedServer): void {
  server.get('/api/v1/links', { schema: listLinks }, async ({ access, node }, reply) => {
    const links = await node.services.links.list();
    return links === null ? reply.code(503).send(noMaster('links')) : reply.send(visibleLinks(access, links));
  });

  for (const type of ['pause', 'resume', 'release'] as const) {
    const schema = { summary: summaries[type], params, answers: { 200: type === 'pause' ? paused : done } };
    server.post(`/api/v1/links/:name/${type}`, { schema }, async ({ params, node }, reply) =>
      sendOutcome(reply, await node.services.links.execute({ type, link: params.name }), 409),
    );
  }

  server.get('/api/v1/backlogs', { schema: listBacklogs }, async ({ node }, reply) => {
    const backlogs = await node.services.backlogs.list();
    return backlogs === null ? reply.code(503).send(noMaster('linked brokers')) : reply.send(backlogs);
  });

  server.post('/api/v1/backlogs/:broker/hand-over', { schema: handOver }, async ({ params: { broker }, node }, reply) =>
    sendOutcome(reply, await node.services.backlogs.handOver(broker), 409),
  );
  server.delete('/api/v1/backlogs/:broker', { schema: discard }, async ({ params: { broker }, query, node }, reply) =>
    sendOutcome(reply, await node.services.backlogs.discard(broker, query.messages), 409),
  );
  server.delete(
    '/api/v1/backlogs/:broker/oversized',
    { schema: discardOversized },
    async ({ params: { broker }, node }, reply) =>
      sendOutcome(reply, await node.services.backlogs.discardOversized(broker), 409),
  );
}
