import { z } from 'zod';

import { isRabbitMqRoute } from '../login/rights.ts';
import { openApiDocument } from './document.ts';
import type { DescribedRoute } from './document.ts';
import type { TypedServer } from './typed-server.ts';

const schema = {
  summary: 'This OpenAPI document',
  description: 'OpenAPI 3.1.',
  answers: { 200: z.looseObject({ openapi: z.string() }) },
};

const docs = {
  summary: 'API documentation for browsers',
  description: 'Redirects to a page of the console.',
  answers: { 302: z.string().meta({ contentMediaType: 'text/html' }) },
};

/** Adds `GET /api/openapi.json` and `/api/docs`. They describe all routes that are added later. */
export function addOpenApiRoutes(server: TypedServer, cookie: string): void {
  const routes: DescribedRoute[] = [];
  server.addHook('onRoute', ({ method, url, schema = {} }) => {
    if (isRabbitMqRoute(url)) return;
    for (const one of [method].flat()) if (one !== 'HEAD') routes.push({ method: one, url, schema });
  });
  let document: object | null = null;
  server.get('/api/openapi.json', { schema }, () => (document ??= openApiDocument(routes, cookie)));
  // Relative, because a proxy may serve the API under a path of its own.
  server.get('/api/docs', { schema: docs }, (_request, reply) => reply.redirect('../#/api'));
}
