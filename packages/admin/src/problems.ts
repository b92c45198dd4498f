import type { FastifyError } from 'fastify';

import type { QueueAdminRefusal } from '@lockstep/node';
import type { TypedServer } from './typed-server.ts';

/** Titles of the status codes that routes use. */
export const problemTitles: Readonly<Record<number, string>> = {
  200: 'OK',
  302: 'Found',
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  409: 'Conflict',
  413: 'Content Too Large',
  415: 'Unsupported Media Type',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
};

/** Error fields that routes return; their other fields are kept. */
interface ErrorFields {
  readonly reason?: unknown;
  readonly error?: unknown;
}

/** Outcome of an invalid change. */
export function invalidRequest(reason: string): QueueAdminRefusal {
  return { done: false, why: 'refused', reason, messages: 0 };
}

/** Converts the API's error answers to problem details (RFC 9457). */
export function sendProblemDetails(server: TypedServer): void {
  server.setErrorHandler<FastifyError>((error, request, reply) => {
    const isChange = error.code === 'FST_ERR_VALIDATION' && request.method !== 'GET';
    return reply
      .code(error.statusCode ?? 500)
      .send(isChange ? invalidRequest(error.message) : { reason: error.message });
  });
  server.addHook('preSerialization', async (request, reply, payload) => {
    const { statusCode: status } = reply;
    if (status < 400 || !request.url.startsWith('/api/')) return payload;
    const { reason, error } = (payload ?? {}) as ErrorFields;
    void reply.type('application/problem+json');
    return {
      type: 'about:blank',
      title: problemTitles[status] ?? 'Internal Server Error',
      status,
      detail: reason ?? error,
      ...(payload as object),
    };
  });
}
