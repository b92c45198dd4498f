import { z } from 'zod';
import { matchingKey } from '@lockstep/config';
import type { Access } from '@lockstep/core';
import type { ExchangeNames } from '@lockstep/kernel';
import { parseSubject, subjectForms } from '@lockstep/node';
import type { Alarm, AlarmCode, Explanation, ReasonCode, LinkView } from '@lockstep/node';

import { accountSchema } from '../account-schema.ts';
import { countSchema, timestampSchema, nodeIdSchema, textSchema, missingMembersHeader } from '../answers.ts';
import { refuseCrossOriginRequests } from '../guards.ts';
import { hostOfRequest } from '../hosts/scopes.ts';
import { inputOf, queueName } from '../inputs.ts';
import type { TypedServer } from '../typed-server.ts';
import { seesAll, visibleAlarms, visibleLinks, sees, visibleExplanation, withVisibleSecrets } from '../visible.ts';

export const alarm: z.ZodType<Alarm> = z
  .object({
    code: textSchema<AlarmCode>('Stable code for programs; see docs/operate/monitoring.md. New codes can be added'),
    severity: z.enum(['warning', 'critical']).describe('critical: clients are blocked or refused'),
    about: z.string().nullable().describe('Affected member, destination, link or virtual host; null: the node itself'),
    reason: z.string().describe('Explanation of the problem'),
    remedy: z.string().describe('Recommended action'),
    connection: z.string().exactOptional().describe('Id of the client connection that causes it'),
    queues: z
      .array(z.object({ name: z.string(), messages: countSchema('Its messages'), bytes: countSchema('Their size') }))
      .exactOptional()
      .describe('The largest queues, for an alarm about space and a user who may see all queues'),
    node: nodeIdSchema('Node that raised the alarm'),
    sinceMs: timestampSchema('Start of the alarm, by the clock of that node'),
  })
  .meta({ id: 'Alarm' });

const reason = z.looseObject({
  code: textSchema<ReasonCode>(
    'Stable code for programs; see docs/operate/troubleshooting.md for its meaning and fields. New codes can be added',
  ),
  text: z.string().describe('Explanation with a remedy'),
});

const explanation: z.ZodType<Explanation> = z
  .object({
    subject: z.string().describe('Subject in canonical form'),
    kind: z.enum(['queue', 'topic', 'message']),
    by: nodeIdSchema('Node that answered'),
    confirmed: z.boolean().describe('Whether the answer is from the master; other nodes know less'),
    summary: z.string().describe('Summary in one line'),
    account: accountSchema.exactOptional().describe('Present for a queue'),
    trace: z
      .object({
        destination: z.string().describe('Current destination'),
        path: z.array(z.string()).describe('Brokers that forwarded the message, the earliest first'),
        arrivedMs: timestampSchema('Time when it arrived from the last of them; 0: it was sent to this broker'),
      })
      .exactOptional()
      .describe('Present for a message that exists and can be read'),
    reasons: z.array(reason).describe('Reasons, the most important first'),
  })
  .meta({ id: 'Explanation' });

/** A client with more unread bytes is disconnected. Browsers reconnect automatically. */
const unreadBytesMax = 1024 * 1024;
/** Reconnect delay of browsers, in milliseconds. */
const retryMs = 1000;

const alarms = {
  summary: 'Alarms of all nodes',
  description: `The header \`${missingMembersHeader}\` names nodes that did not answer.`,
  answers: { 200: z.array(alarm) },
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
      raw.on('close', unsubscribe);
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
  answers: { 200: explanation },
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
