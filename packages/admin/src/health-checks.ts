import type { FastifyReply, FastifyRequest } from 'fastify';

import { isOwnHost } from './guards.ts';
import type { AdminHosts } from './guards.ts';
import { stillStarting } from './typed-server.ts';
import type { AdminNode } from './typed-server.ts';

/** Pages load resources only from this server, and no page may frame them. */
export const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
} as const;

/** The answer of `/healthz`. */
export const processHealth = { status: 'well' } as const;

/** The readiness of a node that has not started yet. */
export const startingReadiness: { readonly ready: false; readonly reason: string } = {
  ready: false,
  reason: stillStarting,
};

type RoleReadiness = ReturnType<AdminNode['readiness']> & {
  readonly role: ReturnType<AdminNode['status']>['role'] | null;
};

/** The answer of `/readyz`. */
export function describeReadiness(node: AdminNode | null): RoleReadiness {
  const { ready, ...rest } = node?.readiness() ?? startingReadiness;
  return { ready, role: node?.status().role ?? null, ...rest };
}

/**
 * Answers `/healthz` and `/readyz` as the admin server does, so that probes alone never load it. False: the request is
 * for the server, which also decides about foreign names in `Host` and about proxies.
 */
export function answerHealthCheck(
  { method, url, headers }: FastifyRequest['raw'],
  response: FastifyReply['raw'],
  node: AdminNode | null,
  hosts: AdminHosts,
): boolean {
  if ((method !== 'GET' && method !== 'HEAD') || (url !== '/healthz' && url !== '/readyz')) return false;
  if (headers['x-forwarded-host'] !== undefined || !isOwnHost(headers.host ?? '', hosts)) return false;
  const readiness = url === '/readyz' ? describeReadiness(node) : null;
  const body = JSON.stringify(readiness ?? processHealth);
  response.writeHead(readiness?.ready === false ? 503 : 200, {
    ...securityHeaders,
    'cache-control': 'no-store',
    'content-type': 'application/json; charset=utf-8',
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
  return true;
}
