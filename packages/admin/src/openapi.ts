import { z } from 'zod';
import { problem } from '@lockstep/api/schemas';

import { isJolokiaRoute, isRabbitMqRoute, rightFor } from './login/rights.ts';
import type { Right } from './login/rights.ts';
import { problemTitles } from './problems.ts';
import type { TypedServer } from './typed-server.ts';
import { scopeOf } from './hosts/scopes.ts';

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
    if (isRabbitMqRoute(url) || isJolokiaRoute(url)) return;
    for (const one of [method].flat()) if (one !== 'HEAD') routes.push({ method: one, url, schema });
  });
  let document: object | null = null;
  server.get('/api/openapi.json', { schema }, () => (document ??= openApiDocument(routes, cookie)));
  // Relative, because a proxy may serve the API under a path of its own.
  server.get('/api/docs', { schema: docs }, (_request, reply) => reply.redirect('../#/api'));
}

/** A route with the description that was given to the server. */
export interface DescribedRoute {
  readonly method: string;
  /** Example: `/api/v1/queues/:name`. */
  readonly url: string;
  readonly schema: {
    readonly summary?: string;
    readonly description?: string;
    readonly params?: unknown;
    readonly querystring?: unknown;
    readonly body?: unknown;
    readonly answers?: Readonly<Record<number, z.ZodType>>;
  };
}

const permissions: Readonly<Record<Right, string>> = {
  open: '',
  look: '',
  see: 'Requires any permission for it.',
  read: 'Requires read permission.',
  write: 'Requires write permission.',
  end: 'Requires admin permission, except for the owner of a durable subscription.',
  manage: 'Requires admin permission.',
  administer: "Requires admin permission for the whole broker (match: '>').",
};

const hostParameter = {
  name: 'host',
  in: 'query',
  required: false,
  description: 'Virtual host',
  schema: { type: 'string' },
};

/** Returns the OpenAPI document of the routes. `cookie` is the name of the session cookie. */
function openApiDocument(routes: readonly DescribedRoute[], cookie: string): object {
  const schemas = new JsonSchemas();
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    const path = route.url.replaceAll(/:(\w+)/g, '{$1}');
    (paths[path] ??= {})[route.method.toLowerCase()] = operationOf(route, schemas);
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Lockstep', version: '1', license: { name: 'Apache-2.0' } },
    security: [{}, { basic: [] }, { bearer: [] }, { cookie: [] }],
    paths,
    components: {
      securitySchemes: {
        basic: { type: 'http', scheme: 'basic' },
        bearer: { type: 'http', scheme: 'bearer' },
        cookie: { type: 'apiKey', in: 'cookie', name: cookie },
      },
      schemas: schemas.named,
    },
  };
}

function operationOf({ method, url, schema }: DescribedRoute, schemas: JsonSchemas): object {
  const { summary, description, params, querystring, body, answers = {} } = schema;
  const right = rightFor(method, url);
  const parameters = [
    ...parametersIn('path', params, schemas),
    ...parametersIn('query', querystring, schemas),
    ...(scopeOf(url) === 'broker' ? [] : [hostParameter]),
  ];
  const responses = Object.entries(answers).map(([code, answer]) => {
    const { contentMediaType = 'application/json', ...responseSchema } = schemas.of(answer);
    return [
      code,
      { description: problemTitles[Number(code)], content: { [contentMediaType]: { schema: responseSchema } } },
    ] as const;
  });
  const errorContent = { 'application/problem+json': { schema: schemas.of(problem) } };
  return {
    summary,
    description: [
      description,
      right === 'administer' && scopeOf(url) === 'host'
        ? "Requires admin permission for '>' in the virtual host or the whole broker."
        : permissions[right],
    ]
      .filter(Boolean)
      .join(' '),
    ...(right === 'open' ? { security: [] } : {}),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined
      ? {}
      : { requestBody: { content: { 'application/json': { schema: schemas.of(body as z.ZodType) } } } }),
    responses: {
      ...Object.fromEntries(responses),
      ...(url.startsWith('/api/')
        ? { default: { description: 'The request was refused or failed', content: errorContent } }
        : {}),
    },
  };
}

function parametersIn(place: 'path' | 'query', schema: unknown, schemas: JsonSchemas): readonly object[] {
  if (schema === undefined) return [];
  const { properties = {}, required = [] } = schemas.of(schema as z.ZodType);
  return Object.entries(properties).map(([name, { description, ...rest }]) => ({
    name,
    in: place,
    required: required.includes(name),
    description,
    schema: rest,
  }));
}

/** JSON Schema (draft 2020-12) with the keywords that the document uses. */
export interface JsonSchema {
  readonly [keyword: string]: unknown;
  readonly description?: string;
  /** Media type of a text. */
  readonly contentMediaType?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly $defs?: Readonly<Record<string, JsonSchema>>;
}

/** Converts zod schemas to JSON Schema. A schema with an `id` is defined once, in `named`, and referenced elsewhere. */
class JsonSchemas {
  readonly named: Record<string, JsonSchema> = {};

  of(schema: z.ZodType): JsonSchema {
    const jsonSchema = z.toJSONSchema(schema, { io: 'input', override: simplify });
    // OpenAPI 3.1 implies this draft.
    delete jsonSchema.$schema;
    const text = JSON.stringify(jsonSchema).replaceAll('"#/$defs/', '"#/components/schemas/');
    const { $defs = {}, ...rest } = JSON.parse(text) as JsonSchema;
    Object.assign(this.named, $defs);
    return rest;
  }
}

/** Removes the bounds that every JavaScript integer has, and adds the allowed values to the description. */
function simplify({ jsonSchema }: { readonly jsonSchema: z.core.JSONSchema.BaseSchema }): void {
  if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
  if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
  const { allowed, description } = jsonSchema as { readonly allowed?: string; readonly description?: string };
  if (allowed === undefined) return;
  delete jsonSchema['allowed'];
  jsonSchema.description = description === undefined ? allowed : `${description}: ${allowed}`;
}
