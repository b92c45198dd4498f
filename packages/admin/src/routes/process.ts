import { z } from 'zod';
import type { ReloadDone } from '@lockstep/api';
import { diagnosisViewSchema, reloadDoneSchema, userViewSchema } from '@lockstep/api/schemas';
import type { RunningNode } from '@lockstep/node';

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
  answers: { 200: diagnosisViewSchema },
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

const usersSchema = {
  summary: 'Users and their permissions',
  description: 'Those of the broker and those of this node. Without users, every client may do everything.',
  answers: { 200: z.array(userViewSchema) },
};

/** Adds `GET /api/v1/users`. The answer contains no password hashes. */
export function addUserRoute(server: TypedServer, gate: AdminAuthenticator | null): void {
  server.get('/api/v1/users', { schema: usersSchema }, () => gate?.security.users ?? []);
}

export type ReloadOutcome =
  | ReloadDone
  /** The previous configuration stays in effect. */
  | { readonly done: false; readonly reason: string };

const reloadSchema = {
  summary: 'Reload the configuration of this node',
  description: 'Like SIGHUP. An invalid configuration changes nothing.',
  answers: { 200: reloadDoneSchema },
};

/** Adds `POST /api/v1/reload`, which reloads the configuration of the node that receives it. */
export function addReloadRoute(server: TypedServer, reload: () => Promise<ReloadOutcome>): void {
  server.post('/api/v1/reload', { schema: reloadSchema }, async (_request, reply) => {
    const outcome = await reload();
    return reply.code(outcome.done ? 200 : 400).send(outcome);
  });
}
