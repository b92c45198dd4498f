import { hasWrongDate } from '@lockstep/client/connection';

/** What to do when the certificate of a server is not accepted. */
export function trustRemedy(cause: unknown): string {
  if (hasWrongDate(cause)) return 'renew the certificate, or correct the clock of this machine';
  return (cause as NodeJS.ErrnoException | undefined)?.code === 'ERR_TLS_CERT_ALTNAME_INVALID'
    ? 'connect to one of the names in its certificate'
    : 'name the trusted authorities with --ca';
}
