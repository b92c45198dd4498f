import type { FastifyReply, FastifyRequest } from 'fastify';
import {
  adminSessionSchema,
  allowedActionsSchema,
  destinationActions,
  done,
  loggedInSchema,
} from '@lockstep/api/schemas';
import { matchingKey } from '@lockstep/config';
import { fullAccess } from '@lockstep/core';
import type { Access } from '@lockstep/core';
import type { Address } from '@lockstep/kernel';
import type { EntryPointRefusal, RequestKind } from '@lockstep/security';
import { remoteOf as socketRemote } from '@lockstep/platform';
import { isUnchecked } from '@lockstep/security';

import { flagInput, inputOf, textInput } from '../inputs.ts';
import { parseQueueName, parseTopicName } from '../queue-names.ts';
import type { TypedServer } from '../typed-server.ts';
import type { AdminAuthenticator, Credentials, AdminClient } from './admin-authenticator.ts';
import { isHealthCheck, isJolokiaRoute, isRabbitMqRoute, kindOfRequest, readsPrivateData, rightFor } from './rights.ts';
import { enterScope, hostsIn, targetOf } from '../hosts/scopes.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Permissions of the user. */
    access: Access;
    /** Whether this route requires a login. */
    isGuarded: boolean;
  }
}

const sessionSchema = {
  summary: 'Current session',
  answers: { 200: adminSessionSchema },
};

const logInSchema = {
  summary: 'Log in',
  description: 'With the same names and passcodes as for STOMP.',
  body: inputOf({
    login: textInput.default('').describe('Not needed if the passcode is a token'),
    passcode: textInput,
    bearer: flagInput.describe('Return a token for programs instead of setting a cookie'),
  }),
  answers: { 200: loggedInSchema },
};

const actionsSchema = {
  summary: 'What the user may do with a destination',
  querystring: inputOf({
    destination: matchingKey(
      'a queue or a topic',
      (given) => parseDestination(given) !== null,
      'Such as `/queue/orders`',
    ),
  }),
  answers: { 200: allowedActionsSchema },
};

const logOutSchema = { summary: 'Log out', answers: { 200: done } };

/** Requires a login and the right of each route. If `gate` is null, every client may do everything. */
export function requireLogin(server: TypedServer, gate: AdminAuthenticator | null): void {
  server.decorateRequest('access', null as unknown as Access);
  server.decorateRequest('isGuarded', false);
  server.decorateRequest('hostScope', null);
  server.decorateRequest('namedHost', undefined);
  server.addHook('onRequest', async (request, reply) => {
    request.access = fullAccess;
    const { url } = request.routeOptions;
    const right = url === undefined ? 'open' : rightFor(request.method, url);
    const kind = right === 'open' ? null : kindOfRequest(request.method, url!);
    const closed = gate === null || kind === null ? null : await findRefusal(gate, kind, url!);
    request.isGuarded = gate !== null && !gate.isOpen;
    if (right === 'open') return undefined;
    const confine = (): FastifyReply | undefined => {
      const outside = enterScope(request, gate?.security ?? null);
      return outside === null ? undefined : reply.code(outside.code).send({ reason: outside.reason });
    };
    if (gate === null) return confine();
    // Not 401, because no login would succeed.
    if (closed !== null && closed.cause !== 'not-ready') return reply.code(403).send({ reason: closed.reason });
    const outcome = kind === 'change' ? { done: false, why: 'no-leader' } : {};
    if (closed !== null) return reply.code(503).send({ ...outcome, reason: closed.reason });
    const access = await gate.accessOf(credentialsOf(request), clientOf(request));
    const challenge = (reason: string): unknown =>
      reply.code(401).header('www-authenticate', challengeFor(request)).send({ reason });
    if (typeof access === 'string')
      return isUnchecked(access) ? reply.code(503).send({ reason: access }) : challenge(access);
    if (readsPrivateData(url!)) {
      // A node without a master checks logins against the users that it last knew. If it has found a master during this
      // login, it may get newer settings that revoke the user, so the admission is checked again.
      const late = await gate.findRefusal('private');
      if (late !== null) return reply.code(503).send({ reason: late.reason });
      if (access.revoked !== null) return challenge(access.revoked);
    }
    request.access = gate.whileAdmitted(access);
    const shutOut = isHealthCheck(url!) && !access.restriction ? null : gate.explainClosedPort(access);
    if (shutOut !== null) return reply.code(403).send({ reason: shutOut });
    if (confine() !== undefined) return reply;
    if (url === '/metrics' || isRabbitMqRoute(url!) || isJolokiaRoute(url!)) {
      gate.noteMonitor(targetOf(request), access);
      gate.warnOfPartialView(url!, request.access, hostsIn(request.hostScope));
    }
    const refusal = gate.explainMissingRight(request.access, right, destinationIn(request));
    return refusal === null ? undefined : reply.code(403).send({ reason: refusal });
  });
  // Checks the rights again once the body has arrived, because a client can hold back its body while it loses its
  // rights. The target of a move is also known only from the body.
  server.addHook('preHandler', async (request, reply) => {
    const { access, method, routeOptions } = request;
    const right = routeOptions.url === undefined ? 'open' : rightFor(method, routeOptions.url);
    if (gate === null || right === 'open' || right === 'look') return undefined;
    const [from, to] = [destinationIn(request), targetIn(request)];
    const refusal =
      access.revoked ??
      gate.explainMissingRight(access, right, from) ??
      (from === null || to === null ? null : gate.explainMissingMoveRight(access, from, to));
    return refusal === null ? undefined : reply.code(403).send({ reason: refusal });
  });
  addSessionRoutes(server, gate);
}

async function findRefusal(
  gate: AdminAuthenticator,
  kind: RequestKind,
  url: string,
): Promise<EntryPointRefusal | null> {
  return (await gate.findRefusal(kind)) ?? gate.learnPermissions(kind, kind === 'change' || readsPrivateData(url));
}

function addSessionRoutes(server: TypedServer, gate: AdminAuthenticator | null): void {
  const name = gate?.cookie ?? '';
  const cookie = (value: string, { protocol }: { readonly protocol: string }): string =>
    `${name}=${value}; Path=/; HttpOnly; SameSite=Strict${protocol === 'https' ? '; Secure' : ''}`;

  server.get('/api/v1/session', { schema: sessionSchema }, async (request, reply) => {
    await gate?.findRefusal('status');
    if (gate === null || gate.isOpen)
      return reply.send({ needed: false, tokens: false, user: null, groups: [], administers: true, watches: true });
    const access = await gate.accessOf(credentialsOf(request), clientOf(request));
    if (typeof access === 'string' && isUnchecked(access)) return reply.code(503).send({ reason: access });
    const tokens = gate.security.acceptsTokens;
    if (typeof access === 'string')
      return reply.send({ needed: true, tokens, user: null, groups: [], administers: false, watches: false });
    return reply.send({
      needed: true,
      tokens,
      user: access.user,
      groups: access.groups ?? [],
      administers: gate.explainMissingRight(access, 'administer', null) === null,
      watches: access.denies('see', null) === null,
      ...(gate.security.virtualHosts.size > 0 && { hasHosts: true as const }),
    });
  });

  server.get('/api/v1/session/actions', { schema: actionsSchema }, ({ access, query }) =>
    destinationActions.filter((action) => access.denies(action, parseDestination(query.destination)) === null),
  );

  server.post('/api/v1/session', { schema: logInSchema }, async (request, reply) => {
    const { login, passcode, bearer } = request.body;
    if (gate === null || gate.isOpen) return reply.send({ user: null });
    const access = await gate.authenticate(login, passcode, clientOf(request));
    if (typeof access === 'string') return reply.code(isUnchecked(access) ? 503 : 401).send({ reason: access });
    request.access = access;
    const shutOut = gate.explainClosedPort(access);
    if (shutOut !== null) return reply.code(403).send({ reason: shutOut });
    const session = { user: access.user, token: gate.openSession(access) };
    if (bearer) return reply.send(session);
    return reply.header('set-cookie', cookie(session.token, request)).send({ user: session.user });
  });

  server.delete('/api/v1/session', { schema: logOutSchema }, async (request, reply) => {
    if (gate === null) return reply.send({ done: true });
    gate.logOut(credentialsOf(request));
    return reply.header('set-cookie', `${cookie('', request)}; Max-Age=0`).send({ done: true });
  });
}

/**
 * Some monitoring tools send their passcode only after a 401 with the `Basic` challenge of their broker. A browser
 * never gets `Basic`: it would prompt for the passcode, and then send it with requests from any page.
 */
function challengeFor({ routeOptions: { url = '' }, headers }: FastifyRequest): string {
  const isBrowser = headers['user-agent']?.startsWith('Mozilla/') === true;
  if (isJolokiaRoute(url) && !isBrowser) return 'Basic realm="ActiveMQRealm"';
  return isRabbitMqRoute(url) && !isBrowser ? 'Basic realm="RabbitMQ Management"' : 'Bearer realm="lockstep"';
}

function parseDestination(name: string): string | null {
  return parseQueueName(name) ?? parseTopicName(name);
}

function credentialsOf({ headers: { authorization, cookie } }: FastifyRequest): Credentials {
  return { authorization, cookie };
}

function destinationIn({ params, routeOptions: { url = '' } }: FastifyRequest): string | null {
  const { name } = params as { readonly name?: string };
  if (name === undefined) return null;
  return url.startsWith('/api/v1/topics/') ? parseTopicName(name) : parseQueueName(name);
}

/** Returns the target queue of a move, which requires write permission. */
function targetIn({ body, routeOptions: { url } }: FastifyRequest): string | null {
  const { to } = (url === '/api/v1/queues/:name/move' ? (body ?? {}) : {}) as { readonly to?: unknown };
  return typeof to === 'string' ? parseQueueName(to) : null;
}

const addressPattern = /^[\da-f.:]+$/i;

/**
 * Returns the address of the client. Behind a proxy in `admin.trustedProxies` it is the forwarded address, with the
 * unknown port as 0.
 */
export function remoteAddressOf(request: FastifyRequest): Address {
  const { socket, ip } = request;
  return ip === socket.remoteAddress || !addressPattern.test(ip) ? socketRemote(socket) : { host: ip, port: 0 };
}

function clientOf(request: FastifyRequest): AdminClient {
  const { socket } = request;
  return {
    remote: remoteAddressOf(request),
    onClosed(callback) {
      socket.once('close', callback);
      return () => socket.off('close', callback);
    },
  };
}
