import type { FastifyRequest } from 'fastify';

import type { ChangeResult } from '@lockstep/api';
import { formatDifference } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import { withoutToken } from '@lockstep/security';
import type { AuditEvent } from '@lockstep/security';

import { remoteAddressOf } from './login/require-login.ts';
import { parseQueueName, parseTopicName } from './queue-names.ts';
import type { TypedServer } from './typed-server.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The body of the answer, if it is an object. */
    answer: unknown;
  }
}

/** Audited actions, by method and route: all changes, and the export of all messages. */
export const auditedActions: Readonly<Record<string, string>> = {
  'POST /api/v1/session': 'login',
  'DELETE /api/v1/session': 'logout',
  'POST /api/v1/users/test': 'test-login',
  'GET /api/v1/backup': 'backup',
  'POST /api/v1/import': 'import',
  'POST /api/v1/import/comparison': 'compare',
  'POST /api/v1/queues/:name/messages': 'send',
  'POST /api/v1/topics/:name/messages': 'send',
  'DELETE /api/v1/queues/:name/messages': 'purge',
  'DELETE /api/v1/queues/:name/messages/:id': 'delete-message',
  'POST /api/v1/queues/:name/messages/:id/retry': 'retry-message',
  'DELETE /api/v1/queues/:name': 'delete',
  'POST /api/v1/queues/:name/move': 'move',
  'POST /api/v1/queues/:name/retry': 'retry',
  'POST /api/v1/queues/:name/pause': 'pause',
  'POST /api/v1/queues/:name/resume': 'resume',
  'POST /api/v1/retry': 'retry-all',
  'DELETE /api/v1/connections/:id': 'close-connection',
  'POST /api/v1/links/:name/pause': 'pause-link',
  'POST /api/v1/links/:name/resume': 'resume-link',
  'POST /api/v1/links/:name/release': 'release-link',
  'POST /api/v1/backlogs/:broker/hand-over': 'hand-over-backlog',
  'DELETE /api/v1/backlogs/:broker': 'discard-backlog',
  'DELETE /api/v1/backlogs/:broker/oversized': 'discard-oversized',
  'POST /api/v1/members': 'add-member',
  'DELETE /api/v1/members/:id': 'remove-member',
  'POST /api/v1/members/:id/promote': 'promote-member',
  'POST /api/v1/transfer': 'transfer',
  'POST /api/v1/takeover': 'takeover',
  'POST /api/v1/clocks': 'set-clock',
  'DELETE /api/v1/jobs/:id': 'remove-job',
  'POST /api/v1/xa/:id/commit': 'commit-xa-branch',
  'POST /api/v1/xa/:id/rollback': 'roll-back-xa-branch',
  'DELETE /api/v1/xa/:id': 'forget-xa-branch',
  'POST /api/v1/settings': 'apply-settings',
  'POST /api/v1/settings/entries': 'change-settings',
  'POST /api/v1/settings/adopt': 'adopt-settings',
  'POST /api/v1/reload': 'reload',
};

/** Calls `record` for each requested change, whatever its outcome. */
export function auditChanges(server: TypedServer, record: (event: AuditEvent) => void): void {
  server.decorateRequest('answer', null);
  server.addHook('preSerialization', async (request, _reply, payload) => {
    request.answer = payload;
    return payload;
  });
  // Not `onResponse`, which is skipped when the client disconnects.
  server.addHook('onSend', async (request, { statusCode }) => {
    const action = actionOf(request);
    if (action === null || isRecordedByLogin(action, request, statusCode)) return;
    // An import can change the settings too.
    const { settings } = (request.answer ?? {}) as { readonly settings?: ChangeResult };
    const { changed, revision, differences } = (settings ?? request.answer ?? {}) as Partial<ChangeResult>;
    // A dry run, or a request that repeats the current settings, changes nothing and is not recorded.
    if (changed === false && settings === undefined) return;
    const { reason, warning, messages, user } = (request.answer ?? {}) as {
      readonly reason?: string;
      readonly warning?: string;
      readonly messages?: number;
      readonly user?: string;
    };
    const { to } = (request.body ?? {}) as { readonly to?: unknown };
    record({
      action,
      user: (action === 'login' ? user : undefined) ?? request.access?.user ?? null,
      address: addressOf(request),
      subject: (action === 'test-login' ? user : null) ?? subjectOf(request),
      ...(request.namedHost !== undefined && { host: request.namedHost.slice(0, 255) }),
      result: statusCode < 400 ? 'done' : statusCode < 500 ? 'refused' : 'failed',
      // The warning of a move says which messages have stayed, or have gone beyond a limit.
      reason: reason ?? warning,
      messages,
      ...(action === 'takeover' ? describeTakeover(request) : {}),
      ...(changed === true && action !== 'takeover'
        ? { revision, changes: differences?.map(formatDifference).join('; ') }
        : {}),
      to: action === 'move' && typeof to === 'string' ? (parseQueueName(to) ?? to) : undefined,
    });
  });
}

function describeTakeover({ answer }: FastifyRequest): Partial<AuditEvent> {
  const { leader, position, planned } = (answer ?? {}) as { leader?: string; position?: number; planned?: boolean };
  if (leader === undefined) return {};
  return { subject: leader, changes: `${planned === true ? 'planned' : 'unplanned'}, at entry ${position}` };
}

function actionOf({ method, routeOptions: { url } }: FastifyRequest): string | null {
  if (url === undefined) return null;
  const route = `${method} ${url}`;
  return auditedActions[route] ?? (method === 'GET' || method === 'HEAD' ? null : route);
}

/**
 * Whether a login or logout needs no event here. If no login is required, there is nothing to record. A wrong login is
 * recorded where the passcode is checked.
 */
function isRecordedByLogin(action: string, { isGuarded, access }: FastifyRequest, statusCode: number): boolean {
  const isWrong = statusCode >= 400 && (access?.user ?? null) === null;
  return (action === 'login' && (!isGuarded || isWrong)) || (action === 'logout' && !isGuarded);
}

function addressOf(request: FastifyRequest): string {
  const remote = remoteAddressOf(request);
  return remote.port === 0 ? remote.host : formatAddress(remote);
}

function subjectOf({ params, body, routeOptions: { url = '' } }: FastifyRequest): string | null {
  const { name, id } = (params ?? {}) as { readonly name?: string; readonly id?: string };
  if (name !== undefined && url.includes('/messages/:id')) return `${parseQueueName(name) ?? name} ${id}`;
  if (name !== undefined && url.startsWith('/api/v1/queues/')) return parseQueueName(name) ?? name;
  if (name !== undefined && url.startsWith('/api/v1/topics/')) return parseTopicName(name) ?? name;
  const values = (body ?? {}) as Readonly<Partial<Record<'id' | 'to' | 'name', unknown>>>;
  const subject = name ?? id ?? values.id ?? values.to ?? values.name;
  return typeof subject === 'string' ? withoutToken(subject) : null;
}
