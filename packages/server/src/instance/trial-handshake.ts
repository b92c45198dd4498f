import { duplexPair } from 'node:stream';
import { connect, createServer } from 'node:tls';

import type { CertificateFile } from './certificate-alarms.ts';

/**
 * Runs a TLS handshake in memory with the files of `cluster.tls` on both sides, as two members would. OpenSSL has many
 * rules for a chain, and a handshake applies them all. Resolves to the reason why it fails; null: it succeeds, or there
 * are no such files.
 */
export async function tryPeerHandshake(files: readonly CertificateFile[]): Promise<string | null> {
  const own = files.find(({ about }) => about === 'cluster.tls');
  const authorities = files.find(({ about }) => about === 'cluster.tls.ca');
  if (own?.key === undefined || authorities === undefined) return null;
  const options = {
    cert: Buffer.from(own.pem),
    key: Buffer.from(own.key.pem),
    ca: Buffer.from(authorities.pem),
    minVersion: 'TLSv1.3',
  } as const;
  const [clientSide, serverSide] = duplexPair();
  const refusal = await new Promise<string | null>((resolve) => {
    const fail = (error: Error): void => resolve(error.message);
    const server = createServer({ ...options, requestCert: true, rejectUnauthorized: false }, (socket) => {
      socket.on('error', fail);
      resolve(socket.authorized ? null : String(socket.authorizationError));
    });
    server.on('tlsClientError', fail).emit('connection', serverSide);
    connect({ ...options, socket: clientSide, checkServerIdentity: () => undefined }).on('error', fail);
  });
  clientSide.destroy();
  serverSide.destroy();
  return refusal;
}
