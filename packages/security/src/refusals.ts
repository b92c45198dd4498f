import type { Admission } from '@lockstep/core';
import { escapeControls } from '@lockstep/kernel';

const tooManyWaiting = 'too many logins are waiting for their password check';

export const tooManyLogins: Admission = { outcome: 'overloaded', message: tooManyWaiting };

/** Ends the message for a login that could not be checked. Released clients rely on these words. */
export const tryAgainLater = 'try again later';

/** Whether the reason for a refused login says nothing about its name and passcode. */
export function isUnchecked(reason: string): boolean {
  return reason.endsWith(`: ${tryAgainLater}`) || reason === tooManyWaiting;
}

export function refused(why: string, code?: 'login-required'): Admission {
  const refusal = { outcome: 'refused', message: `CONNECT: ${why}`, ...(code && { code }) } as const;
  if (!isUnchecked(why)) return refusal;
  return { ...refusal, code: 'unavailable', hint: "The login may be correct. The node's log has the reason." };
}

export function missingLogin(isSecure: boolean): Admission {
  const message = 'CONNECT: this broker asks for a login and a passcode';
  const refusal = { outcome: 'refused', code: 'login-required', message } as const;
  const hint = 'A web page can log in with a client certificate only if `origins` of the listener lists the page.';
  return isSecure ? { ...refusal, hint } : refusal;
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
