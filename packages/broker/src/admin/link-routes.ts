import { z } from 'zod';

import { linkView } from './answers/links.ts';
import { done } from './answers/outcomes.ts';
import { inputOf } from './openapi/check-input.ts';
import type { TypedServer } from './openapi/typed-server.ts';
import { refuseCrossOriginRequests } from './page-guard.ts';
import { visibleLinks } from './visible.ts';

const NO_MASTER = { reason: 'no master answers, and only the master knows the links: try again later' };
const CODES = { 'not-found': 404, refused: 409, 'no-leader': 503 } as const;

const lists = { summary: 'Links to other brokers', answers: { 200: z.array(linkView) } };
const params = inputOf({ name: z.string().meta({ description: 'Name of the link in the list' }) });
const summaries = {
  pause: 'Stop transfers over a link until it is resumed',
  resume: 'Resume transfers over a paused link',
  release:
    'Return messages that wait for a permanently lost broker to their queues; if it received them, they are delivered twice',
} as const;

/** Adds the routes for links to other brokers. Every node accepts them and asks the master. */
export function addLinkRoutes(server: TypedServer): void {
  server.get('/api/v1/links', { schema: lists }, async ({ access, node }, reply) => {
    const links = await node.links.list();
    return links === null ? reply.code(503).send(NO_MASTER) : reply.send(visibleLinks(access, links));
  });

  for (const type of ['pause', 'resume', 'release'] as const) {
    const options = {
      preValidation: refuseCrossOriginRequests,
      schema: { summary: summaries[type], params, answers: { 200: done } },
    };
    server.post(`/api/v1/links/:name/${type}`, options, async ({ params, node }, reply) => {
      const outcome = await node.links.execute({ type, link: params.name });
      return reply.code(outcome.done ? 200 : CODES[outcome.why]).send(outcome);
    });
  }
}
