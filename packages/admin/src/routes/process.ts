import { z } from 'zod';
import type { RunningNode } from '@lockstep/node';
import type { UserView } from '@lockstep/security';

import { refuseCrossOriginRequests } from '../guards.ts';
import { numberFrom, inputOf } from '../inputs.ts';
import type { AdminAuthenticator } from '../login/admin-authenticator.ts';
import type { TypedServer } from '../typed-server.ts';

/** Diagnostic data of the process, in addition to its node's. */
export interface ProgramDetails {
  /** The last loaded configuration, without secrets. */
  readonly configuration: () => unknown;
  /** The last lines of the log. */
  readonly log: () => string;
  /** Versions, memory and other details of the process. */
  readonly process: () => object;
  /** Records a CPU profile in the format of browser developer tools (`.cpuprofile`). */
  readonly profile: (durationMs: number) => Promise<object>;
}

const defaultSeconds = 5;
const secondsMax = 60;

const diagnosisSchema = {
  summary: 'Diagnostic data of this node',
  description: 'For troubleshooting. The content can change at any time, so programs should not rely on it.',
  answers: {
    200: z.object({
      configuration: z.unknown().describe('The last loaded configuration, without secrets'),
      replicatedLog: z.unknown(),
      process: z.unknown().describe('Versions, memory and other details of the process'),
      log: z.string().describe('The last lines of the log'),
    }),
  },
};

const profileSchema = {
  summary: 'CPU profile',
  description: 'A profile of this node in the format of browser developer tools (`.cpuprofile`).',
  querystring: inputOf({
    seconds: numberFrom(1, secondsMax, `Duration in seconds (default: ${defaultSeconds})`).optional(),
  }),
  answers: { 200: z.unknown() },
};

/** Adds the routes for collecting diagnostics. */
export function addDiagnosisRoutes(
  server: TypedServer,
  subject: () => Pick<RunningNode, 'logStatus'> | null,
  program: ProgramDetails,
): void {
  server.get('/api/v1/diagnosis', { preValidation: refuseCrossOriginRequests, schema: diagnosisSchema }, () => ({
    configuration: program.configuration(),
    replicatedLog: subject()?.logStatus() ?? null,
    process: program.process(),
    log: program.log(),
  }));

  let isBusy = false;
  server.get('/api/v1/profile', { schema: profileSchema }, async ({ query }, reply) => {
    if (isBusy)
      return reply.code(409).send({ reason: 'another profile is in progress: try again when it is complete' });
    isBusy = true;
    try {
      return await program.profile((query.seconds ?? defaultSeconds) * 1000);
    } finally {
      isBusy = false;
    }
  });
}

export const grantedPermissions: z.ZodType<UserView['permissions']> = z
  .array(
    z.object({
      host: z.string().exactOptional(),
      match: z.string(),
      may: z.array(z.enum(['read', 'write', 'create', 'watch', 'admin'])),
    }),
  )
  .describe('The first permission that matches a destination applies; without a match, the user has no rights');

const user: z.ZodType<UserView> = z
  .object({
    name: z.string(),
    level: z.string().describe('The level of a destination that `{user}` stands for in `permissions`'),
    groups: z.array(z.string()),
    hasPassword: z.boolean().describe('Whether the user has a password; otherwise only a certificate is accepted'),
    hasRabbitMqHash: z.boolean().describe('Whether the password still has the weaker hash that it had at RabbitMQ'),
    link: z.boolean().describe('Whether other brokers may log in as this user'),
    permissions: grantedPermissions,
  })
  .meta({ id: 'User' });

const usersSchema = {
  summary: 'Users and their permissions',
  description: 'Those of the broker and those of this node. Without users, every client may do everything.',
  answers: { 200: z.array(user) },
};

/** Adds `GET /api/v1/users`. The answer contains no password hashes. */
export function addUserRoute(server: TypedServer, gate: AdminAuthenticator | null): void {
  server.get('/api/v1/users', { schema: usersSchema }, () => gate?.security.users ?? []);
}

export type ReloadOutcome =
  /** `atNextStart` lists changed keys that take effect only after a restart. */
  | { readonly done: true; readonly atNextStart: readonly string[] }
  /** The previous configuration stays in effect. */
  | { readonly done: false; readonly reason: string };

const reloadSchema = {
  summary: 'Reload the configuration of this node',
  description: 'Like SIGHUP. An invalid configuration changes nothing.',
  answers: {
    200: z.object({
      done: z.literal(true),
      atNextStart: z.array(z.string()).describe('Changed keys that take effect only after a restart'),
    }),
  },
};

/** Adds `POST /api/v1/reload`, which reloads the configuration of the node that receives it. */
export function addReloadRoute(server: TypedServer, reload: () => Promise<ReloadOutcome>): void {
  server.post('/api/v1/reload', { schema: reloadSchema }, async (_request, reply) => {
    const outcome = await reload();
    return reply.code(outcome.done ? 200 : 400).send(outcome);
  });
}
