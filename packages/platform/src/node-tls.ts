import { X509Certificate } from 'node:crypto';
import type { PeerCertificate, SecureContextOptions, TLSSocket } from 'node:tls';

import { describeWrongDate, hasWrongDate } from '@lockstep/client/connection';
import { NetworkError } from '@lockstep/kernel';
import type { MutualTls } from '@lockstep/kernel';

import { toNetworkError } from './network-errors.ts';

/** TLS options of both sides: only TLS 1.3, and only the configured authorities. */
export function secureContext({ cert, key, ca }: MutualTls): SecureContextOptions {
  return { cert: Buffer.from(cert), key: Buffer.from(key), ca: Buffer.from(ca), minVersion: 'TLSv1.3' };
}

/** Converts an error of a TLS connection. Errors that are not from the network are TLS errors. */
export function toTlsError(error: Error, what: string): NetworkError {
  const plain = toNetworkError(error, what);
  if (plain.code !== 'other') return plain;
  // The peer sent nothing, which says nothing about its certificate.
  if ((error as NodeJS.ErrnoException).code === 'ERR_TLS_HANDSHAKE_TIMEOUT') {
    return new NetworkError('timeout', plain.message, error);
  }
  return new NetworkError('untrusted', `${what}: ${describeError(error)}`, error);
}

/**
 * Returns null if the peer's certificate is signed by a trusted authority, or if it has none and none is `required`.
 * Otherwise returns the reason for distrust.
 */
export function explainDistrust(socket: TLSSocket, required: boolean = true): NetworkError | null {
  const { authorized, authorizationError } = socket;
  const hasCertificate = Object.keys(peerCertificateOf(socket)).length > 0;
  if (!hasCertificate && !required) return null;
  if (authorized && hasCertificate) return null;
  // Contrary to its type, this is only the error code.
  const code = hasCertificate ? String(authorizationError) : 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE';
  const date = hasWrongDate({ code }) ? describeWrongDate(socket) : null;
  return new NetworkError('untrusted', `accept: ${date ?? REASONS.get(code) ?? code}`);
}

const REASONS: ReadonlyMap<string, string> = new Map([
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'the peer requires a certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', 'the peer rejects the certificate, or requires one'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'the peer does not trust the authority that signed the certificate'],
  ['ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE', 'it has no certificate'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'it does not use TLS'],
  // To OpenSSL, a STOMP CONNECT frame looks like an HTTP CONNECT request to a proxy.
  ['ERR_SSL_HTTPS_PROXY_REQUEST', 'it does not use TLS'],
  ['ERR_SSL_HTTP_REQUEST', 'it uses HTTP'],
  ['CERT_HAS_EXPIRED', 'its certificate has expired'],
  ['CERT_NOT_YET_VALID', 'its certificate is not valid yet'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', 'its certificate is self-signed'],
  ['SELF_SIGNED_CERT_IN_CHAIN', 'its certificate is signed by an authority that this node does not trust'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'its certificate is signed by an authority that this node does not trust'],
  ['UNABLE_TO_GET_ISSUER_CERT', 'its certificate is signed by an authority that this node does not trust'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'its certificate is signed by an authority that this node does not trust'],
  ['CERT_SIGNATURE_FAILURE', 'the signature of its certificate is invalid'],
]);

function describeError(error: Error): string {
  if (hasWrongDate(error)) return error.message;
  const code = (error as NodeJS.ErrnoException).code ?? '';
  return REASONS.get(code) ?? (error.message === '' ? code : error.message);
}

/** Returns the names in a validated peer certificate: see `Connection.certifiedNames`. */
export function certifiedNames(socket: TLSSocket): readonly string[] {
  return namesIn(peerCertificateOf(socket));
}

/** Empty if the peer has sent none. Contrary to its type, Node.js returns null once the socket is destroyed. */
function peerCertificateOf(socket: TLSSocket): Partial<PeerCertificate> {
  return (socket.getPeerCertificate() as PeerCertificate | null) ?? {};
}

/** Returns the names that a peer finds in this certificate. @throws Error when it is invalid */
export function readCertificateNames(pem: Uint8Array): readonly string[] {
  return namesIn(new X509Certificate(pem).toLegacyObject());
}

/** A certificate can have an empty subject, several common names, and no alternative names. */
function namesIn({ subject, subjectaltname }: Partial<PeerCertificate>): readonly string[] {
  const common = [subject?.CN ?? []].flat();
  return [...common.map((name) => `CN:${name}`), ...alternativeNames(subjectaltname)];
}

/** Parses `DNS:a, URI:b`. Quoted names contain a comma, and cannot be names of nodes. */
function alternativeNames(text: string | undefined): readonly string[] {
  return (text ?? '').split(', ').filter((name) => /^(?:DNS|URI):[^"]+$/.test(name));
}
