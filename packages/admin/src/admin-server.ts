import { fastify } from 'fastify';
import type { FastifyServerOptions } from 'fastify';
import { nodeStatusSchema, readinessSchema } from '@lockstep/api/schemas';
import type { SettingsPorts } from '@lockstep/config';
import { ExchangeNames } from '@lockstep/kernel';
import { DestinationPolicies } from '@lockstep/node';
import { httpTimeouts } from '@lockstep/platform';
import type { AuditEvent, TriedSecurity } from '@lockstep/security';
import { z } from 'zod';

import { auditChanges } from './audit-changes.ts';
import type { ConsoleFile } from './console-files.ts';
import { guardChanges, guardHosts } from './guards.ts';
import type { AdminHosts } from './guards.ts';
import { checkInput } from './inputs.ts';
import { addJolokiaRoutes } from './jolokia/routes.ts';
import type { AdminAuthenticator } from './login/admin-authenticator.ts';
import { requireLogin } from './login/require-login.ts';
import { addMetricsRoute } from './metrics.ts';
import type { MeasuredProcess, ProcessTimes } from './metrics.ts';
import { addOpenApiRoutes } from './openapi.ts';
import { sendProblemDetails } from './problems.ts';
import type { ProcessLimits } from './rabbitmq/requests.ts';
import { addRabbitMqRoutes } from './rabbitmq/routes.ts';
import { addEventRoutes, addExplainRoute } from './routes/alarms.ts';
import { addBackupRoutes } from './routes/backup.ts';
import { addClientRoutes } from './routes/clients.ts';
import { addExchangeRoute } from './routes/exchanges.ts';
import { addHistoryRoutes } from './routes/history.ts';
import { addLinkRoutes } from './routes/links.ts';
import { addLoginTestRoute } from './routes/login-test.ts';
import { addMemberRoutes } from './routes/members.ts';
import { addDiagnosisRoutes, addUserRoute, addReloadRoute } from './routes/process.ts';
import type { ProgramDetails, ReloadOutcome } from './routes/process.ts';
import { addQueueAdminRoutes, addPublishRoutes } from './routes/queue-operations.ts';
import { addQueueRoutes } from './routes/queues.ts';
import { addSettingsRoutes } from './routes/settings.ts';
import { addTimeRoutes } from './routes/time.ts';
import { requireNode, stillStarting } from './typed-server.ts';
import type { TypedServer, ZodTypes, AdminNode } from './typed-server.ts';
import { visibleStatus } from './hosts/host-view.ts';
import { hideTemporarySecrets } from './visible.ts';
import { addHostRoutes } from './routes/hosts.ts';
import { addBranchRoutes } from './routes/branches.ts';

export interface AdminOptions {
  /** Null until the node has started; until then only `/healthz` reports success. */
  readonly subject: () => AdminNode | null;
  /**
   * Files of the console by path, such as `/icon.svg`; `/` is the page. If empty, the console is not built, and `/`
   * says so.
   */
  readonly page: ReadonlyMap<string, ConsoleFile>;
  /** If absent, all destinations have the default policy. */
  readonly policies?: DestinationPolicies;
  /** Returns the exchanges of a virtual host in the settings in force; absent: there are none. */
  readonly exchanges?: (host: string) => ExchangeNames;
  /** If absent, every client may do everything. */
  readonly gate?: AdminAuthenticator;
  /** Absent: the route that tests logins does not exist. */
  readonly security?: TriedSecurity;
  /** Addresses and ranges of proxies whose `X-Forwarded-For` is trusted; absent: none. */
  readonly trustedProxies?: readonly string[];
  /** If absent, only addresses and `localhost` are accepted. */
  readonly hosts?: AdminHosts;
  /** Receives an event for every requested change. */
  readonly audit?: (event: AuditEvent) => void;
  /** Returns the listening server; absent: a new HTTP server. */
  readonly serverFactory?: NonNullable<FastifyServerOptions['serverFactory']>;
  /** Reloads the configuration; absent: the node has none. */
  readonly reload?: () => Promise<ReloadOutcome>;
  /** Absent: the routes for the broker's settings do not exist. */
  readonly settings?: SettingsPorts;
  /** Diagnostic data of the process; absent: the diagnosis routes do not exist. */
  readonly program?: ProgramDetails;
  /** If absent, the metrics omit these times. */
  readonly times?: ProcessTimes;
  /** See `MeasuredProcess`; absent: no refusals are reported. */
  readonly refused?: MeasuredProcess['refused'];
  /** If absent, RabbitMQ's API omits the fields and checks that need them. */
  readonly limits?: ProcessLimits;
}

/** Maximum length of a URL-encoded destination in a path. */
const nameLengthMax = 4096;

const healthz = {
  summary: 'Whether the process runs',
  answers: { 200: z.object({ status: z.literal('well') }) },
};
const readyz = {
  summary: 'Whether this node can serve clients',
  answers: { 200: readinessSchema, 503: readinessSchema },
};
const status = { summary: 'Status of the broker, as seen by this node', answers: { 200: nodeStatusSchema } };

const OTHER_BROKERS_HINT =
  '. Its page start/replacing-tools names the routes under /api/v1 that replace calls of other brokers';

const NOT_BUILT =
  'The files of the console are missing. In a clone of the repository, run `npx --yes pnpm@12 build` and restart this node. In a bundled application, mark the package lockstep as external.\nThe API is available: /api/v1/status\n';

/** Pages load resources only from this server, and no page may frame them. */
const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
};

/** The readiness of a node that has not started yet. */
const startingReadiness = { ready: false, reason: stillStarting } as const;

/** Replaces fastify's compilers of JSON Schema, which no route uses, and which take long to load. */
function unusedCompiler(): never {
  throw new Error('the admin API has no JSON Schemas for requests and answers');
}

/** Creates the server without its routes. */
function createServer({ serverFactory, trustedProxies = [] }: AdminOptions): TypedServer {
  const server = fastify({
    logger: false,
    bodyLimit: 64 * 1024,
    keepAliveTimeout: httpTimeouts.keepAliveTimeout,
    forceCloseConnections: true,
    trustProxy: trustedProxies.length > 0 && [...trustedProxies],
    ...(serverFactory === undefined ? { http: httpTimeouts } : { serverFactory }),
    routerOptions: { maxParamLength: nameLengthMax },
    schemaController: { compilersFactory: { buildValidator: unusedCompiler, buildSerializer: unusedCompiler } },
  })
    .withTypeProvider<ZodTypes>()
    .setValidatorCompiler(checkInput);

  // An empty body is also accepted with the content type of JSON.
  const parseJson = server.getDefaultJsonParser('error', 'error');
  server.addContentTypeParser('application/json', { parseAs: 'string' }, (request, body, done) => {
    if (body.length === 0) done(null, null);
    else void parseJson(request, String(body), done);
  });

  server.addHook('onSend', async (_request, reply) => {
    reply.headers(securityHeaders);
    if (!reply.hasHeader('cache-control')) reply.header('cache-control', 'no-store');
  });
  return server;
}

/** Creates the server of the admin API and the console. It does not listen yet. */
export function adminServer(options: AdminOptions): TypedServer {
  const { subject, page, gate, reload, program, times, refused, hosts, audit } = options;
  const server = createServer(options);
  sendProblemDetails(server);
  guardChanges(server);
  addPages(server, page);
  addOpenApiRoutes(server, gate?.cookie ?? 'lockstep-session');
  requireLogin(server, gate ?? null);
  hideTemporarySecrets(server);
  if (audit !== undefined) auditChanges(server, audit);
  guardHosts(server, hosts ?? { names: [], isComplete: false });

  server.get('/healthz', { schema: healthz }, () => ({ status: 'well' }) as const);

  server.get('/readyz', { schema: readyz }, (_request, reply) => {
    const node = subject();
    const { ready, ...rest } = node?.readiness() ?? startingReadiness;
    reply.code(ready ? 200 : 503);
    return { ready, role: node?.status().role ?? null, ...rest };
  });

  server.get('/api/v1/status', { schema: status }, ({ hostScope }, reply) => {
    const node = subject();
    return node === null ? reply.code(503).send(startingReadiness) : visibleStatus(node, hostScope);
  });

  void server.register((nodeServer, _options, done) => {
    requireNode(nodeServer, subject);
    const exchanges = options.exchanges ?? (() => ExchangeNames.none);
    addExplainRoute(nodeServer, exchanges);
    addMemberRoutes(nodeServer);
    const policies = options.policies ?? new DestinationPolicies([]);
    addQueueRoutes(nodeServer, policies, exchanges);
    addQueueAdminRoutes(nodeServer);
    addHostRoutes(nodeServer, policies);
    addExchangeRoute(nodeServer, exchanges, policies);
    addClientRoutes(nodeServer);
    addBackupRoutes(nodeServer, options.settings);
    addTimeRoutes(nodeServer);
    addBranchRoutes(nodeServer);
    if (options.settings !== undefined) addSettingsRoutes(nodeServer, options.settings);
    addLinkRoutes(nodeServer);
    addPublishRoutes(nodeServer);
    addEventRoutes(nodeServer);
    addHistoryRoutes(nodeServer);
    addRabbitMqRoutes(nodeServer, () => gate?.security.hosts ?? null, options);
    addJolokiaRoutes(nodeServer, policies);
    addMetricsRoute(nodeServer, {
      failedLogins: () => gate?.security.failedLogins ?? 0,
      permissions: () => gate?.security.permissions ?? [],
      refused: refused ?? (() => ({ openFiles: 0, admin: 0 })),
      times: times ?? null,
    });
    done();
  });
  if (program !== undefined) addDiagnosisRoutes(server, subject, program);
  addUserRoute(server, gate ?? null);
  if (options.security !== undefined) addLoginTestRoute(server, options.security);
  if (reload !== undefined) addReloadRoute(server, reload);

  server.setNotFoundHandler((request, reply) => {
    const hint = /^\/(?:api\/(?!v1\/)|admin\/xml)/.test(request.url) ? OTHER_BROKERS_HINT : '';
    const error = `there is no page or route at ${request.url.slice(0, 200)}; /api/docs lists the API, and /docs/ is the manual${hint}`;
    void reply.code(404).send({ error });
  });
  return server;
}

function addPages(server: TypedServer, page: AdminOptions['page']): void {
  for (const [path, { type, content, isFixed }] of page) {
    const caching = isFixed ? 'public, max-age=31536000, immutable' : 'no-cache';
    server.get(path, (_request, reply) => reply.type(type).header('cache-control', caching).send(content));
  }
  server.get('/docs', (_request, reply) => reply.redirect(page.has('/docs/') ? 'docs/' : './'));
  if (!page.has('/')) server.get('/', (_request, reply) => reply.code(503).type('text/plain').send(NOT_BUILT));
}
