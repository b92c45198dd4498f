import { hasWrongDate } from '@lockstep/client/connection';

import { readSecretFile } from './read-config.ts';

export interface LoginFlags {
  readonly login?: string;
  readonly passcodeFile?: string;
  /** Virtual host of the broker. */
  readonly host?: string;
  /** PEM file with the trusted authorities of the broker's certificate. */
  readonly ca?: string;
}

/** Reads flags, or else the environment. @throws CommandError */
export function credentials(
  { login, passcodeFile }: LoginFlags,
  environment: NodeJS.ProcessEnv,
): { readonly login?: string; readonly passcode?: string } {
  const name = login ?? environment['LOCKSTEP_LOGIN'];
  let passcode = environment['LOCKSTEP_PASSCODE'];
  if (passcodeFile !== undefined) {
    passcode = readSecretFile(passcodeFile, '--passcode-file')
      .toString('utf8')
      .replace(/\r?\n$/, '');
  }
  return { ...(name === undefined ? {} : { login: name }), ...(passcode === undefined ? {} : { passcode }) };
}

/** What to do when the certificate of a server is not accepted. */
export function trustRemedy(cause: unknown): string {
  if (hasWrongDate(cause)) return 'renew the certificate, or correct the clock of this machine';
  return (cause as NodeJS.ErrnoException | undefined)?.code === 'ERR_TLS_CERT_ALTNAME_INVALID'
    ? 'connect to one of the names in its certificate'
    : 'name the trusted authorities with --ca';
}
