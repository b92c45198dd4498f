import { z } from 'zod';

import { matchingKey } from '@lockstep/config';
import { isToken, isUserName, tryLogin } from '@lockstep/security';
import type { TriedSecurity } from '@lockstep/security';

import { inputOf, textInput } from '../inputs.ts';
import { remoteAddressOf } from '../login/require-login.ts';
import type { TypedServer } from '../typed-server.ts';
import { grantedPermissions } from './process.ts';

const step = z.object({
  step: z.string().describe('Such as `source`, `server`, `entry`, `password`, `keys`, `token` or `groups`'),
  detail: z.string().describe('The result of the step, or the cause of its failure'),
  failed: z.boolean().describe('The login can still succeed, if another server answers'),
});

const schema = {
  summary: 'Try a login at this node, and show its steps',
  description:
    'The node asks the directory and not its cache, so a wrong password counts towards a lockout. With `?host=`, the login must also enter that virtual host.',
  body: inputOf({
    name: matchingKey(
      'the name of a user; a token belongs in `passcode`',
      (given) => given === '' || (isUserName(given) && !isToken(given)),
      'Not needed for a token',
    ).default(''),
    passcode: textInput.describe('A password or a token'),
  }),
  answers: {
    200: z
      .object({
        accepted: z.boolean(),
        reason: z.string().exactOptional().describe('The cause of a refusal'),
        steps: z.array(step),
        user: z.string().nullable().describe('The name as the broker knows it; null after a refusal'),
        level: z.string().nullable().describe('The level of a destination that `{user}` stands for'),
        groups: z.array(z.string()),
        hosts: z
          .array(z.string())
          .exactOptional()
          .describe('The virtual hosts that the user can enter, if the broker has any'),
        permissions: grantedPermissions,
        warnings: z.array(z.string()).describe('Such as a group that `permissions` spell in another case'),
      })
      .meta({ id: 'LoginTest' }),
  },
};

/** Adds `POST /api/v1/users/test`. A refused login is a successful test. */
export function addLoginTestRoute(server: TypedServer, security: TriedSecurity): void {
  server.post('/api/v1/users/test', { schema }, (request) =>
    tryLogin(
      security,
      { ...request.body, host: request.namedHost },
      { remote: remoteAddressOf(request), certifiedNames: undefined },
    ),
  );
}
