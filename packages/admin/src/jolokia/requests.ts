// The two forms of a request to Jolokia: the path of a GET, and the JSON of a POST.
import { z } from 'zod';

import { formatObjectName, parseObjectName } from './object-names.ts';
import type { ObjectName } from './object-names.ts';

/** Jolokia reports a failure with HTTP status 200, and with these fields in the answer. */
export class JolokiaError {
  readonly status: number;
  /** The Java class by which tools tell the causes apart. */
  readonly type: string;
  readonly message: string;

  constructor(status: number, type: string, message: string) {
    this.status = status;
    this.type = type;
    this.message = message;
  }
}

export function badRequest(message: string): JolokiaError {
  return new JolokiaError(400, 'java.lang.IllegalArgumentException', message);
}

/** The parameters of the query, or the `config` of one request. */
export interface JolokiaOptions {
  /** The keys of names are sorted. */
  readonly isCanonical: boolean;
  /** An unknown attribute gets a text as its value, and does not fail the request. */
  readonly ignoresErrors: boolean;
}

export interface JolokiaRequest extends JolokiaOptions {
  readonly type: string;
  readonly name: ObjectName | null;
  /** A text asks for a value, and a list for a map of values. The empty list asks for all. */
  readonly attribute: string | readonly string[];
  /** For `exec`. */
  readonly operation: string;
  /** A place within the value; empty: the whole. */
  readonly path: string;
}

const nameLengthMax = 2048;

const written = z.object({
  type: z.string(),
  mbean: z.string().max(nameLengthMax).nullish(),
  attribute: z.union([z.string(), z.array(z.string())]).nullish(),
  operation: z.string().nullish(),
  path: z.string().nullish(),
  config: z.record(z.string(), z.unknown()).nullish(),
  // A proxy would ask another server, whose figures these are not.
  target: z.null().optional(),
});

/** `query`: the parameters of the URL. */
export function readJolokiaRequest(json: unknown, query: object): JolokiaRequest | JolokiaError {
  const parsed = written.safeParse(json);
  if (!parsed.success) {
    const { path, message } = parsed.error.issues[0]!;
    return badRequest(`${path.join('.') || 'request'}: ${message}`);
  }
  const { type, mbean, attribute, operation, path, config } = parsed.data;
  const name = mbean ? parseObjectName(mbean) : null;
  if (mbean && name === null) return badRequest(`${mbean} is not the name of a bean: write DOMAIN:KEY=VALUE,KEY=VALUE`);
  const options: Readonly<Record<string, unknown>> = { ...query, ...config };
  return {
    type: type.toLowerCase(),
    name,
    attribute: readAttribute(attribute),
    operation: operation ?? '',
    path: path ?? '',
    isCanonical: String(options['canonicalNaming']) !== 'false',
    ignoresErrors: String(options['ignoreErrors']) === 'true',
  };
}

/** A text can be a list with commas, and `*` stands for all attributes. */
function readAttribute(written: string | readonly string[] | null | undefined): JolokiaRequest['attribute'] {
  const names = typeof written === 'string' && written.includes(',') ? written.split(',') : written || [];
  return [names].flat().includes('*') ? [] : names;
}

/** Turns a decoded path such as `read/NAME/QueueSize` into the JSON of a POST. `!` escapes the next character. */
export function pathToJson(path: string): object {
  const parts = (path.match(/(?:!.|[^/])+/gs) ?? []).map((part) => part.replace(/!(.)/gs, '$1'));
  const [type = 'version', mbean, member, ...inner] = parts;
  if (type === 'exec') return { type, mbean, operation: member };
  if (type === 'list') return { type };
  return { type, mbean, attribute: member, path: inner.join('/') };
}

/** Each answer repeats its request, by which collectors match the answers of a bulk. */
export function echoOf({ type, name, attribute, operation, path, isCanonical }: JolokiaRequest): object {
  return {
    ...(name !== null && { mbean: formatObjectName(name, isCanonical) }),
    ...(attribute.length > 0 && { attribute: attribute.length === 1 ? attribute[0] : attribute }),
    ...(operation !== '' && { operation }),
    ...(path !== '' && { path }),
    type,
  };
}
