import { HostAccess } from '@lockstep/core';
import type { Access } from '@lockstep/core';
import { defaultHost, hostOption } from '@lockstep/kernel';
import type { MonitorView, NodeSecurity } from '@lockstep/security';
import type { FastifyRequest } from 'fastify';
import { isRabbitMqRoute } from '../login/rights.ts';

/**
 * What a route works on, once the broker has virtual hosts.
 * - `host`: the one in `?host=` or `:vhost`. `request.node` and `request.access` know only that host, by plain names.
 * - `hosts`: all that the user may use. `request.node` lists only their rows, by canonical names.
 * - `broker`: everything, so only administrators and watchers of the broker may use it.
 */
export type Scope = 'host' | 'hosts' | 'broker';

const ofOneHost: readonly RegExp[] = [
  /^\/api\/v1\/(?:status|session\/actions|policy|topic-drops|subscriptions|exchanges|alarms|events|explain|retry)$/,
  /^\/api\/v1\/(?:queues|topics|connections|jobs)(?:\/|$)/,
  /^\/api\/jolokia(?:\/|$)/,
  /^\/api\/(?!v1\/).*\/:vhost(?:\/|$)/,
];
const ofAllHosts: readonly RegExp[] = [
  /^\/(?:metrics|api\/v1\/hosts(?:\/queues|\/connections)?)$/,
  /^\/api\/(?:queues|exchanges|bindings|connections|channels|consumers|shovels|federation-links|vhosts|overview)$/,
];

/** A route that is not listed above belongs to the broker. */
export function scopeOf(route: string): Scope {
  if (ofOneHost.some((pattern) => pattern.test(route))) return 'host';
  return ofAllHosts.some((pattern) => pattern.test(route)) ? 'hosts' : 'broker';
}

/** The virtual hosts that a request may touch. */
export type HostScope = (
  | { readonly kind: 'host'; readonly host: string }
  | { readonly kind: 'hosts'; readonly hosts: readonly string[] }
) & {
  /** The request names its host. */
  readonly isNamed: boolean;
  /** Whether the user administers or watches the broker, now. */
  readonly seesBroker: () => boolean;
};

declare module 'fastify' {
  interface FastifyRequest {
    /** Null: the broker has no virtual hosts, or the route belongs to the broker. */
    hostScope: HostScope | null;
    /** The value of `?host=`. It is removed from `query`, so that no schema needs to list it. */
    namedHost: string | undefined;
  }
}

/** The host in which the plain names of the request and its answer are. */
export function hostOfRequest({ hostScope }: FastifyRequest): string {
  return hostScope?.kind === 'host' ? hostScope.host : defaultHost;
}

/** The hosts whose rows the answer has. */
export function hostsIn(scope: HostScope | null): readonly string[] {
  if (scope === null) return [defaultHost];
  return scope.kind === 'host' ? [scope.host] : scope.hosts;
}

interface ScopeRefusal {
  readonly code: number;
  readonly reason: string;
}

type Security = Pick<NodeSecurity, 'hosts' | 'virtualHosts' | 'permissions'>;

/** Confines a request to its scope, by setting `hostScope` and `access`. Call it after the login. */
export function enterScope(request: FastifyRequest, security: Security | null): ScopeRefusal | null {
  const query = request.query as Record<string, unknown>;
  if (Array.isArray(query['host'])) return { code: 400, reason: 'host: must be given once' };
  request.namedHost = query['host'] as string | undefined;
  delete query['host'];
  const found = findScope(targetOf(request), security, request.access);
  if (found === null || 'code' in found) return found;
  request.hostScope = found.scope;
  if (found.scope.kind === 'host') request.access = new HostAccess(request.access, found.scope.host, !found.entersAll);
  return null;
}

/** The route of a request, and the host that it names. */
export interface ScopeTarget {
  readonly url: string;
  readonly vhost: string | undefined;
  readonly namedHost: string | undefined;
}

export function targetOf({ routeOptions: { url = '' }, params, namedHost }: FastifyRequest): ScopeTarget {
  return { url, vhost: (params as { readonly vhost?: string }).vhost, namedHost };
}

/** Whether a monitoring tool needs `watch` to get all figures from this route, and gets fewer without an error. */
export function needsWatch(route: string): boolean {
  return /^\/(?:metrics|api\/(?:vhosts\/:vhost\/)?(?:connections|channels|consumers)(?:\/:vhost)?)$/.test(route);
}

/** What a user gets from a route under these settings. */
export function viewOfTarget(target: ScopeTarget, security: Security, access: Access): MonitorView {
  const found = findScope(target, security, access);
  const isFiltered = needsWatch(target.url) && access.denies('see', null) !== null;
  if (found === null) return { isWhole: true, isFiltered, hosts: [defaultHost, ...security.virtualHosts.keys()] };
  return 'code' in found ? found.reason : { isWhole: found.scope.seesBroker(), hosts: hostsIn(found.scope) };
}

/** Null: the request is not confined. */
function findScope(
  { url, vhost, namedHost }: ScopeTarget,
  security: Security | null,
  access: Access,
): ScopeRefusal | { readonly scope: HostScope; readonly entersAll: boolean } | null {
  const scope = scopeOf(url);
  const seesBroker = (): boolean => access.denies('see', null) === null;
  const hasHosts = security !== null && security.virtualHosts.size > 0;
  if (scope === 'broker') {
    const reason = `this concerns the whole broker, which has virtual hosts: it needs admin permission for '>' in an entry that names no host; to only look, watch is enough`;
    return !hasHosts || seesBroker() ? null : { code: 403, reason };
  }
  const named = (hasHosts && vhost) || namedHost;
  const host = named === undefined || security?.hosts?.includes(named) === true ? defaultHost : named;
  const code = isRabbitMqRoute(url) ? 404 : 403;
  const refuse = (): ScopeRefusal => {
    const hint = host === defaultHost ? adviseHost(access) : '';
    return { code, reason: `no access to virtual host ${(named ?? host).slice(0, 255)}${hint}` };
  };
  if (!hasHosts) return host === defaultHost ? null : refuse();
  // Without `permissions`, every user administers the broker, and only `groups` separate the hosts.
  const entersAll = security.permissions !== null && seesBroker();
  const mayEnter = (name: string): boolean =>
    (name === defaultHost || security.virtualHosts.has(name)) && (entersAll || isUserOf(access, name));
  const common = { isNamed: named !== undefined, seesBroker };
  if (scope === 'hosts' && !common.isNamed) {
    if (url === '/metrics' && seesBroker()) return null;
    const hosts = [defaultHost, ...security.virtualHosts.keys()].filter(mayEnter);
    return { scope: { kind: 'hosts', hosts, ...common }, entersAll };
  }
  if (!mayEnter(host)) return refuse();
  return {
    scope: scope === 'host' ? { kind: 'host', host, ...common } : { kind: 'hosts', hosts: [host], ...common },
    entersAll,
  };
}

function adviseHost(access: Access): string {
  const [own] = access.requiredHosts?.() ?? [];
  const example = own === undefined ? '' : `, such as${hostOption(own)}`;
  return `: name another one with ?host= or --host${example}`;
}

function isUserOf(access: Access, host: string): boolean {
  return access.roleIn?.(host) !== 'none';
}
