import type { Method } from '../../api/ask.ts';
import { objectIn, resolved } from './open-api.ts';
import type { ApiDescription, ApiParameter, ApiSchema } from './open-api.ts';

/** A request that a user has put together. */
export interface ApiRequest {
  readonly method: Method;
  /** Relative to the console's address, with the query. */
  readonly path: string;
  /** The text of the JSON; undefined: the method has no body. */
  readonly body: string | undefined;
}

type Named = ApiDescription['components']['schemas'];

/** Fills in the parameters. An empty one is left out of the query, and is `NAME` in the path. */
export function fillPath(
  template: string,
  parameters: readonly Pick<ApiParameter, 'name' | 'in'>[],
  values: Readonly<Record<string, string>>,
): string {
  const path = template.replaceAll(
    /\{(\w+)\}/g,
    (_whole, name: string) => encodeURIComponent(values[name] ?? '') || name.toUpperCase(),
  );
  const given = parameters.filter((one) => one.in === 'query' && values[one.name]);
  const query = new URLSearchParams(given.map(({ name }) => [name, values[name]!])).toString();
  return `${path.slice(1)}${query === '' ? '' : `?${query}`}`;
}

function emptyValueOf(schema: ApiSchema, named: Named): unknown {
  const { type, enum: choices } = resolved(schema, named);
  if (choices !== undefined) return choices[0];
  if (type === 'integer' || type === 'number') return 0;
  return type === 'object' ? {} : type === 'array' ? [] : '';
}

/** Returns a body to begin with: the required fields, without values. */
export function sampleBody(schema: ApiSchema | undefined, named: Named): string {
  const { properties = {}, required = [] } = (schema && objectIn(schema, named)) ?? {};
  const fields = Object.entries(properties).filter(
    ([name, field]) => required.includes(name) && field.default === undefined,
  );
  return JSON.stringify(Object.fromEntries(fields.map(([name, field]) => [name, emptyValueOf(field, named)])));
}

/** Quotes a text for a POSIX shell. */
function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** `user`: null without a login. The line has no password, so `curl` asks for it. */
export function curlLine({ method, path, body }: ApiRequest, base: string, user: string | null): string {
  return [
    'curl',
    ...(method === 'GET' ? [] : ['-X', method]),
    ...(user === null ? [] : ['-u', quote(user)]),
    ...(body === undefined ? [] : ['-H', quote('content-type: application/json'), '--data-raw', quote(body)]),
    quote(new URL(path, base).href),
  ].join(' ');
}
