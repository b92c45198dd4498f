import type { FastifyReply, FastifyRequest } from 'fastify';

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
