import { z } from 'zod';
import {
  backlogSchema,
  done,
  handOverDoneSchema,
  linkDoneSchema,
  linkViewSchema,
  queueAdminDone,
} from '@lockstep/api/schemas';

import { sendOutcome } from '../answers.ts';
import { inputOf, numberFrom } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';
import { visibleLinks } from '../visible.ts';

function noMaster(subject: string): object {
  return { reason: `no master answers, and only the master knows the ${subject}: try again later` };
}

const listLinks = { summary: 'Links to other brokers', answers: { 200: z.array(linkViewSchema) } };
const params = inputOf({ name: z.string().describe('Name of the link in the list') });
const summaries = {
  pause: 'Stop transfers over a link until it is resumed',
  resume: 'Resume transfers over a paused link',
  release:
    'Return messages that wait for a permanently lost broker to their queues; if it received them, they are delivered twice',
} as const;

const listBacklogs = {
  summary: 'Messages that wait for linked brokers that cannot be reached',
  answers: { 200: z.array(backlogSchema) },
};

const discard = {
  summary: 'Delete the topic messages that wait for a permanently lost broker, and end its subscriptions',
  querystring: inputOf({
    messages: numberFrom(0, Number.MAX_SAFE_INTEGER, 'Refuse the request (409) if more messages wait').optional(),
  }),
  params: inputOf({ broker: z.string().describe('Id of the broker in the list; `?host=` names its `localHost`') }),
  answers: { 200: queueAdminDone },
};

const handOver = {
  summary: 'Give a broker that has lost its data the kept messages of the topics that it durably wants now',
  params: inputOf({ broker: z.string().describe('Id of the broker in the list; `?host=` names its `localHost`') }),
  answers: { 200: handOverDoneSchema },
};

const discardOversized = {
  summary: 'Delete the messages of topics that are too large to reach a linked broker',
  params: inputOf({
    broker: z.string().describe('Id of the broker in the alarm link-refused; `?host=` names the virtual host'),
  }),
  answers: { 200: queueAdminDone },
};

/** Adds the routes for links, and for what is kept for brokers that are away. Every node asks the master. */
export function addLinkRoutes(server: TypedServer): void {
  server.get('/api/v1/links', { schema: listLinks }, async ({ access, node }, reply) => {
    const links = await node.services.links.list();
    return links === null ? reply.code(503).send(noMaster('links')) : reply.send(visibleLinks(access, links));
  });

  for (const type of ['pause', 'resume', 'release'] as const) {
    const schema = { summary: summaries[type], params, answers: { 200: type === 'pause' ? linkDoneSchema : done } };
    server.post(`/api/v1/links/:name/${type}`, { schema }, async ({ params, node }, reply) =>
      sendOutcome(reply, await node.services.links.execute({ type, link: params.name }), 409),
    );
  }

  server.get('/api/v1/backlogs', { schema: listBacklogs }, async ({ node }, reply) => {
    const backlogs = await node.services.backlogs.list();
    return backlogs === null ? reply.code(503).send(noMaster('linked brokers')) : reply.send(backlogs);
  });

  server.post('/api/v1/backlogs/:broker/hand-over', { schema: handOver }, async ({ params, namedHost, node }, reply) =>
    sendOutcome(reply, await node.services.backlogs.handOver(params.broker, namedHost), 409),
  );
  server.delete('/api/v1/backlogs/:broker', { schema: discard }, async ({ params, namedHost, query, node }, reply) =>
    sendOutcome(reply, await node.services.backlogs.discard(params.broker, namedHost, query.messages), 409),
  );
  server.delete(
    '/api/v1/backlogs/:broker/oversized',
    { schema: discardOversized },
    async ({ params, namedHost, node }, reply) =>
      sendOutcome(reply, await node.services.backlogs.discardOversized(params.broker, namedHost), 409),
  );
}
