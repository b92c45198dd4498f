import type { Action } from '@lockstep/core';
import type { RequestKind } from '@lockstep/security';

/**
 * The right that a request requires. `open`: none, not even a login. `look`: a login; the answer omits what the user
 * may not see. `administer`: `admin` for the whole broker, or for the virtual host if the route has one (`scopeOf`). Others: permission for that action on the destination in the
 * path.
 */
export type Right = 'open' | 'look' | 'administer' | Extract<Action, 'see' | 'read' | 'write' | 'manage' | 'end'>;

/**
 * Required rights, by method and route. Routes outside the API that are missing here are open: pages and their
 * resources.
 */
export const rights: Readonly<Record<string, Right>> = {
  'GET /healthz': 'open',
  'GET /readyz': 'open',
  'GET /api/openapi.json': 'open',
  'GET /api/docs': 'open',
  'GET /api/v1/session': 'open',
  'POST /api/v1/session': 'open',
  'DELETE /api/v1/session': 'open',
  'GET /api/v1/session/actions': 'look',
  'GET /metrics': 'look',
  'GET /api/v1/status': 'look',
  'GET /api/v1/members': 'look',
  'GET /api/v1/clocks': 'look',
  'GET /api/v1/hosts': 'look',
  'GET /api/v1/hosts/queues': 'look',
  'GET /api/v1/hosts/connections': 'look',
  'GET /api/v1/exchanges': 'look',
  'GET /api/v1/queues': 'look',
  'GET /api/v1/queues/:name': 'see',
  'GET /api/v1/queues/:name/history': 'see',
  'GET /api/v1/queues/:name/contents': 'see',
  'GET /api/v1/policy': 'look',
  'GET /api/v1/topics': 'look',
  'GET /api/v1/topic-drops': 'look',
  'GET /api/v1/subscriptions': 'look',
  'GET /api/v1/connections': 'look',
  'GET /api/v1/links': 'look',
  'GET /api/v1/backlogs': 'look',
  'GET /api/v1/alarms': 'look',
  'GET /api/v1/events': 'look',
  'GET /api/v1/history': 'look',
  'GET /api/v1/explain': 'look',
  'GET /api/v1/queues/:name/messages': 'read',
  'POST /api/v1/queues/:name/messages': 'write',
  'POST /api/v1/topics/:name/messages': 'write',
  'DELETE /api/v1/queues/:name/messages': 'manage',
  'DELETE /api/v1/queues/:name/messages/:id': 'manage',
  'POST /api/v1/queues/:name/messages/:id/retry': 'manage',
  'DELETE /api/v1/queues/:name': 'end',
  'POST /api/v1/queues/:name/move': 'manage',
  'POST /api/v1/queues/:name/retry': 'manage',
  'POST /api/v1/queues/:name/pause': 'manage',
  'POST /api/v1/queues/:name/resume': 'manage',
  'GET /api/v1/jobs': 'administer',
  'GET /api/v1/backup': 'administer',
  'POST /api/v1/import': 'administer',
  'POST /api/v1/import/comparison': 'administer',
  'GET /api/v1/diagnosis': 'administer',
  'GET /api/v1/profile': 'administer',
  'GET /api/v1/users': 'administer',
  'POST /api/v1/users/test': 'administer',
  'POST /api/v1/retry': 'administer',
  'DELETE /api/v1/connections/:id': 'administer',
  'POST /api/v1/links/:name/pause': 'administer',
  'POST /api/v1/links/:name/resume': 'administer',
  'POST /api/v1/links/:name/release': 'administer',
  'POST /api/v1/backlogs/:broker/hand-over': 'administer',
  'DELETE /api/v1/backlogs/:broker': 'administer',
  'DELETE /api/v1/backlogs/:broker/oversized': 'administer',
  'POST /api/v1/members': 'administer',
  'DELETE /api/v1/members/:id': 'administer',
  'POST /api/v1/members/:id/promote': 'administer',
  'POST /api/v1/transfer': 'administer',
  'POST /api/v1/takeover': 'administer',
  'POST /api/v1/clocks': 'administer',
  'DELETE /api/v1/jobs/:id': 'administer',
  'GET /api/v1/xa': 'administer',
  'POST /api/v1/xa/:id/commit': 'administer',
  'POST /api/v1/xa/:id/rollback': 'administer',
  'DELETE /api/v1/xa/:id': 'administer',
  'GET /api/v1/settings': 'administer',
  'GET /api/v1/settings/history': 'administer',
  'GET /api/v1/settings/schema': 'administer',
  'POST /api/v1/settings': 'administer',
  'POST /api/v1/settings/entries': 'administer',
  'POST /api/v1/settings/adopt': 'administer',
  'POST /api/v1/reload': 'administer',
};

/** Whether the route is one of RabbitMQ's management API. */
export function isRabbitMqRoute(route: string): boolean {
  return /^\/api\/(?:queues|exchanges|bindings|connections|channels|consumers|shovels|federation-links|overview|vhosts|nodes|aliveness-test|healthchecks|health)(?:\/|$)/.test(
    route,
  );
}

/** Whether the route is one of Jolokia, where a POST also only reads. */
export function isJolokiaRoute(route: string): boolean {
  return /^\/api\/jolokia(?:\/|$)/.test(route);
}

/** Whether the route is one of RabbitMQ's health checks. They need a login, and name no users or destinations. */
export function isHealthCheck(route: string): boolean {
  return /^\/api\/(?:aliveness-test|healthchecks|health)\//.test(route);
}

/**
 * Whether the request makes the master do something: that is true of a backup, and of all changes except those that
 * only this node carries out.
 */
function needsMaster(method: string, route: string): boolean {
  if (route === '/api/v1/backup') return true;
  if (isJolokiaRoute(route)) return false;
  return method !== 'GET' && method !== 'HEAD' && route !== '/api/v1/reload' && route !== '/api/v1/connections/:id';
}

/** Whether the master answers the request with messages or with the hashes of passwords. */
export function readsPrivateData(route: string): boolean {
  return /^\/api\/v1\/(?:queues\/:name\/messages|jobs|settings|settings\/history)$/.test(route);
}

const statusRoutes = ['/api/v1/status', '/api/v1/members', '/metrics'];
const alarmRoutes = ['/api/v1/alarms', '/api/v1/events'];
const diagnosisRoutes = ['/api/v1/diagnosis', '/api/v1/profile'];

/** For a route that is not `open`. */
export function kindOfRequest(method: string, route: string): RequestKind {
  // A takeover is needed when there is no master, so the node must rely on the users that it last knew.
  if (route === '/api/v1/takeover') return 'private';
  if (needsMaster(method, route)) return 'change';
  if (readsPrivateData(route)) return 'private';
  if (rightFor(method, route) !== 'look') return diagnosisRoutes.includes(route) ? 'diagnosis' : 'local';
  if (statusRoutes.includes(route)) return 'status';
  return alarmRoutes.includes(route) ? 'alarms' : 'watch';
}

/** An API route that is missing above requires full rights. */
export function rightFor(method: string, route: string): Right {
  if (isRabbitMqRoute(route) && (method === 'GET' || method === 'HEAD')) return 'look';
  if (isJolokiaRoute(route)) return 'look';
  const known = rights[`${method === 'HEAD' ? 'GET' : method} ${route}`];
  return known ?? (route.startsWith('/api/') ? 'administer' : 'open');
}
