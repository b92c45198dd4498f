import { z } from 'zod';
import type { LinkView } from '@lockstep/api';
import { alarmSchema, explanationSchema } from '@lockstep/api/schemas';
import { matchingKey } from '@lockstep/config';
import type { Access } from '@lockstep/core';
import type { ExchangeNames } from '@lockstep/kernel';
import { parseSubject, subjectForms } from '@lockstep/node';
import type { Alarm } from '@lockstep/node';

import { missingMembersHeader } from '../answers.ts';
import { refuseCrossOriginRequests } from '../guards.ts';
import { hostOfRequest } from '../hosts/scopes.ts';
import { inputOf, queueName } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';
import { seesAll, visibleAlarms, visibleLinks, sees, visibleExplanation, withVisibleSecrets } from '../visible.ts';

/** A client with more unread bytes is disconnected. Browsers reconnect automatically. */
const unreadBytesMax = 1024 * 1024;
/** Reconnect delay of browsers, in milliseconds. */
const retryMs = 1000;

const alarms = {
  summary: 'Alarms of all nodes',
  description: `The header \`${missingMembersHeader}\` names nodes that did not answer.`,
  answers: { 200: z.array(alarmSchema) },
};

const events = {
  summary: 'Live events',
  description: 'Server-sent events with JSON data; docs/reference/admin-api.md lists them.',
  answers: { 200: z.string().meta({ contentMediaType: 'text/event-stream' }) },
};

/** Adds `GET /api/v1/alarms`, and `GET /api/v1/events` with server-sent events. Every node answers them. */
export function addEventRoutes(server: TypedServer): void {
  server.get('/api/v1/alarms', { schema: alarms }, async ({ access, node }, reply) => {
    const { items, missing } = await node.services.alarms.list();
    if (missing.length > 0) reply.header(missingMembersHeader, missing.join(','));
    return reply.send(visibleAlarms(access, items));
  });

  server.get(
    '/api/v1/events',
    { preValidation: refuseCrossOriginRequests, schema: events },
    ({ access, node }, reply) => {
      reply.hijack();
      const { raw } = reply;
      raw.writeHead(200, {
        'content-type': 'text/event-stream',
        'cache-control': 'no-store',
        'x-content-type-options': 'nosniff',
        // Otherwise nginx holds the events back until its buffer is full.
        'x-accel-buffering': 'no',
      });
      raw.write(`retry: ${retryMs}\n\n`);
      const unsubscribe = node.services.events.subscribe((event, text) => {
        // The stream ends when the session or the user does.
        if (access.revoked !== null) return void raw.destroy();
        raw.write(`event: ${event}\ndata: ${withVisibleSecrets(access, visibleText(access, event, text))}\n\n`);
        if (raw.writableLength > unreadBytesMax) raw.destroy();
      });
      const release = access.hold?.();
      raw.on('close', () => {
        unsubscribe();
        release?.();
      });
    },
  );
}

/** Removes what the user may not see from the JSON text of an event. */
function visibleText(access: Access, event: string, text: string): string {
  if (seesAll(access)) return text;
  if (event === 'alarms') return JSON.stringify(visibleAlarms(access, JSON.parse(text) as readonly Alarm[]));
  const links = event === 'links' ? (JSON.parse(text) as readonly LinkView[] | null) : null;
  return links === null ? text : JSON.stringify(visibleLinks(access, links));
}

const explainSchema = {
  summary: 'Explain why messages are stuck',
  description: 'The answer is the master’s, if there is one.',
  querystring: inputOf({
    subject: matchingKey(subjectForms, (given) => parseSubject(given) !== null, 'Destination or message'),
    queue: queueName.optional().describe('For a message that is in several queues: the queue of the copy'),
  }),
  answers: { 200: explanationSchema },
};

/** Adds the route that explains why messages are stuck. Every node accepts it and asks the master. */
export function addExplainRoute(server: TypedServer, exchangesOf: (host: string) => ExchangeNames): void {
  server.get('/api/v1/explain', { schema: explainSchema }, async (request, reply) => {
    const { query, access, node } = request;
    const requested = parseSubject(query.subject, exchangesOf(hostOfRequest(request))) ?? parseSubject(query.subject)!;
    const named = requested.kind === 'message' ? query.queue : requested.name;
    const isHidden = named !== undefined && !sees(access, named);
    const explanation = isHidden
      ? null
      : await node.explain(requested.name, (queue) => sees(access, queue), query.queue);
    const visible = explanation === null ? null : visibleExplanation(access, explanation);
    if (visible === null)
      return reply.code(403).send({ reason: `${query.subject}: the user has no permission for it` });
    return reply.send(visible);
  });
}
