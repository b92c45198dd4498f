import type { FastifyRequest, FastifyReply } from 'fastify';
import { isLoopback } from '@lockstep/kernel';
import { addressesOf } from '@lockstep/platform';

import { isJolokiaRoute } from './login/rights.ts';
import type { TypedServer } from './typed-server.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /**
     * Whether `Host` is an address, `localhost` or a known name of this node, so that no foreign name server led the
     * client here.
     */
    isForOwnHost: boolean;
  }
}

/** Host names that requests to the admin port may use; addresses and `localhost` are always accepted. */
export interface AdminHosts {
  readonly names: readonly string[];
  /** Refuses all other names, also on a port beyond loopback. */
  readonly isComplete: boolean;
}

const addressOrLocalhost = /^(?:localhost|\[[\d:a-f]+\]|\d+(?:\.\d+){3})$/;

/**
 * Makes a port without users refuse foreign names in `Host`. A foreign page can make its own name resolve to this
 * machine (DNS rebinding), and the browser then lets it read the answers. Ports with required logins are safe, because
 * browsers keep a login for the name that it was made with.
 */
export function guardHosts(server: TypedServer, hosts: AdminHosts): void {
  server.decorateRequest('isForOwnHost', false);
  server.addHook('onRequest', async (request, reply) => {
    request.isForOwnHost = isOwnHost(request.host, hosts);
    const isEnforced = hosts.isComplete || isLoopback(addressesOf(request.socket).local.host || '127.0.0.1');
    if (request.isForOwnHost || request.isGuarded || !isEnforced) return undefined;
    const reason = `use an IP address or localhost instead of ${hostNameIn(request.host).slice(0, 100)}, or allow the name with \`admin.hosts\` in the configuration`;
    return reply.code(403).send({ reason });
  });
}

/** See `FastifyRequest.isForOwnHost`. Browsers always send `Host`; clients older than HTTP/1.1 may not. */
function isOwnHost(host: string, { names }: AdminHosts): boolean {
  const name = hostNameIn(host);
  return name === '' || addressOrLocalhost.test(name) || names.some((known) => known.toLowerCase() === name);
}

/** Returns the host name without its port. An invalid value is returned unchanged, and matches no known name. */
function hostNameIn(host: string): string {
  const url = `http://${host}`;
  return host === '' || !URL.canParse(url) ? host : new URL(url).hostname;
}

/** Guards all routes that are added later and change something. A route that reads secrets names its own guard. */
export function guardChanges(server: TypedServer): void {
  server.addHook('onRoute', (route) => {
    if (route.method === 'GET' || route.method === 'HEAD' || isJolokiaRoute(route.url)) return;
    const guards = [refuseCrossOriginRequests, ...(route.schema?.body === undefined ? [] : [requireJson])];
    route.preValidation = [...guards, ...[route.preValidation ?? []].flat()];
  });
}

/**
 * Refuses requests from pages of other sites, which must neither change anything nor read messages. Requests without an
 * origin do not come from a page.
 */
export async function refuseCrossOriginRequests(
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply | undefined> {
  const { origin } = request.headers;
  if (origin === undefined) return undefined;
  const isSame = isOriginOf(origin, request.host);
  if (isSame && (request.isGuarded || request.isForOwnHost)) return undefined;
  const hint = isSame
    ? `to allow this host, add it to \`admin.hosts\` in the configuration: ${request.host.slice(0, 100)}`
    : `this page is from ${origin.slice(0, 100)}, but its request names the host ${request.host.slice(0, 100)}. A proxy must pass on the header Host with its port (nginx: \`proxy_set_header Host $http_host;\`)`;
  return reply.code(403).send({ reason: `requests from pages of other sites are refused; ${hint}` });
}

/** An origin leaves out the default port of its scheme, which a proxy may write in `Host`. */
function isOriginOf(origin: string, host: string): boolean {
  if (!URL.canParse(origin)) return false;
  const { protocol, host: originHost } = new URL(origin);
  return [originHost, `${originHost}:${protocol === 'https:' ? 443 : 80}`].includes(host.toLowerCase());
}

/**
 * Requires JSON. Browsers send JSON to another site only after a preflight request, which this server does not answer.
 */
export async function requireJson(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply | undefined> {
  const isJson = request.headers['content-type']?.startsWith('application/json') === true;
  return isJson ? undefined : reply.code(415).send({ reason: 'content-type: must be application/json' });
}
