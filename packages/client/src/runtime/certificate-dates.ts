import type { Socket } from 'node:net';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';

/** Whether a TLS handshake failed because a certificate has expired or is not valid yet. */
export function hasWrongDate(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID';
}

/**
 * Makes the error of an outgoing TLS connection name the date if the server's certificate is not valid today. Node.js
 * reports only a code, and has forgotten the certificate by then.
 */
export function nameCertificateDates(socket: Socket): void {
  let reason: string | null = null;
  socket.prependOnceListener('secure', () => (reason = describeWrongDate(socket as TLSSocket)));
  socket.prependOnceListener('error', (error) => {
    if (reason !== null && hasWrongDate(error)) error.message = reason;
  });
}

/** Names the first certificate in the peer's chain that is not valid today, and its date; null: there is none. */
export function describeWrongDate(socket: TLSSocket): string | null {
  const seen = new Set<Partial<DetailedPeerCertificate>>();
  // A destroyed socket has null. A root certificate is its own issuer.
  let certificate: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true);
  for (; certificate && !seen.has(certificate); certificate = certificate.issuerCertificate) {
    const what = seen.size === 0 ? 'its certificate' : 'the certificate of its authority';
    const [start, end] = [new Date(certificate.valid_from ?? ''), new Date(certificate.valid_to ?? '')];
    if (end.getTime() < Date.now()) return `${what} expired on ${end.toISOString().slice(0, 10)}`;
    if (start.getTime() > Date.now()) return `${what} is not valid before ${start.toISOString()}`;
    seen.add(certificate);
  }
  return null;
}
