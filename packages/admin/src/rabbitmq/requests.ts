import type { FastifyReply, FastifyRequest } from 'fastify';
import { bareName, defaultHost, isNamedQueue, plainName } from '@lockstep/kernel';

export type Row = Readonly<Record<string, unknown>>;

/** The limits of a node that only its process knows. */
export interface ProcessLimits {
  /** The number of clients that the node accepts. */
  readonly connectionsMax: () => number;
  /** The configuration keys of the certificates in use that will not be valid after this time. */
  readonly certificatesEndingWithin: (ms: number) => readonly string[];
}

/** Adds a call below `/api/`. `vhost`: the virtual host in the path, or else the first accepted host. */
export type AddCall = (
  path: string,
  answer: (request: FastifyRequest, reply: FastifyReply, vhost: string) => unknown,
) => void;

/**
 * Returns a node's name in RabbitMQ's form. Monitoring checks add `rabbit@` to the name that they are given, and look
 * for the result.
 */
export function nodeName(id: string): string {
  return `rabbit@${id}`;
}

/** Returns the `vhost` of a row in that host. `vhost`: see `AddCall`; it stands for the default host and for plain names. */
export function toVhost(host: string | undefined, vhost: string): string {
  return host === undefined || host === defaultHost ? vhost : host;
}

export function toRabbitName(name: string): string {
  return isNamedQueue(name) ? bareName(name) : plainName(name);
}

export function refuseCall(statusCode: number, reason: string): never {
  throw Object.assign(new Error(reason), { statusCode });
}

/** The first value of a parameter of the query; empty if there is none. */
export function parameter({ query }: FastifyRequest, name: string): string {
  return [(query as Record<string, string | string[] | undefined>)[name] ?? ''].flat()[0]!;
}

export function pathParameter({ params }: FastifyRequest, name: string): string {
  return (params as Record<string, string | undefined>)[name] ?? '';
}

/** `columns=name,message_stats.publish_details` selects fields. A nested one brings its whole top-level field. */
export function columnSelector(request: FastifyRequest): (row: Row) => Row {
  const columns = parameter(request, 'columns');
  const wanted = new Set(columns.split(',').map((column) => column.split('.')[0]));
  return (row) => (columns === '' ? row : Object.fromEntries(Object.entries(row).filter(([key]) => wanted.has(key))));
}
