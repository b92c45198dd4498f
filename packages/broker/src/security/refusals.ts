import { escapeControls } from '@lockstep/kernel';
import type { Admission } from '@lockstep/stomp-server';

export const tooManyLogins: Admission = {
  outcome: 'overloaded',
  message: 'too many logins are waiting for their password check',
};

export function refused(why: string): Admission {
  return { outcome: 'refused', message: `CONNECT: ${why}` };
}

/** The same message for an unknown user and a wrong passcode. */
export function wrongLogin(login: string): Admission {
  return refused(`no user ${shorten(withoutToken(login))} with this passcode`);
}

export function shorten(text: string): string {
  const clean = escapeControls(text);
  return clean.length > 60 ? `${clean.slice(0, 60)}…` : clean;
}

/** Whether the text has the form of a JWT, signed or encrypted. */
export function isToken(text: string): boolean {
  return /^e[wy][\w-]{8,}(?:\.[\w-]*){2,4}$/.test(text);
}

/** Keeps a token that a client has sent as its login out of errors and logs. */
export function withoutToken(login: string): string {
  return isToken(login) ? '(a token)' : login;
}
