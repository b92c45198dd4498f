import { loginTestSchema } from '@lockstep/api/schemas';
import { matchingKey } from '@lockstep/config';
import { isToken, isUserName, tryLogin } from '@lockstep/security';
import type { TriedSecurity } from '@lockstep/security';

import { inputOf, textInput } from '../inputs.ts';
import { remoteAddressOf } from '../login/require-login.ts';
import type { TypedServer } from '../typed-server.ts';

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
  answers: { 200: loginTestSchema },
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
