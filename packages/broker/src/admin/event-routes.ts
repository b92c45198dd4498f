import { z } from 'zod';

import type { Access } from '@lockstep/stomp-server';

import type { Alarm, LinkView } from '@lockstep/node';
import { alarm } from './answers/alarms.ts';
import { missingMembersHeader } from './client-routes.ts';
import type { TypedServer } from './openapi/typed-server.ts';
import { refuseCrossOriginRequests } from './page-guard.ts';
import { seesAll, visibleAlarms, visibleLinks } from './visible.ts';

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
    const { items, missing } = await node.alarms.list();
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
      const unsubscribe = node.events.subscribe((event, text) => {
        // The stream ends when the session or the user does.
        if (access.revoked !== null) return void raw.destroy();
        raw.write(`event: ${event}\ndata: ${visibleText(access, event, text)}\n\n`);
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
