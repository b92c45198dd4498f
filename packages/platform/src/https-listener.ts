import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { Server } from 'node:https';
import type { SecureContextOptions } from 'node:tls';

/** Certificate and key as PEM. */
export interface HttpsCertificate {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
}

/**
 * Timeouts of the admin port in milliseconds: to receive the headers of a request, and between requests; and the
 * interval at which they are checked. `HttpPort` limits the time for bodies.
 */
export const httpTimeouts = {
  /** Bytes. A token of 64 KiB, the most that STOMP accepts by default, fits also in Base64. */
  maxHeaderSize: 98_304,
  requestTimeout: 0,
  headersTimeout: 10_000,
  keepAliveTimeout: 30_000,
  connectionsCheckingInterval: 2_000,
} as const;

/** Creates one HTTPS server, whose certificate can be replaced while it runs. */
export class HttpsListener {
  #certificate: HttpsCertificate;
  #server: Server | null = null;

  constructor(certificate: HttpsCertificate) {
    this.#certificate = certificate;
  }

  /** May be called only once. */
  readonly create = (handler: RequestListener): Server => {
    const limits = { ...httpTimeouts, handshakeTimeout: httpTimeouts.headersTimeout };
    this.#server = createServer({ ...toSecureContext(this.#certificate), ...limits }, handler);
    return this.#server;
  };

  /** Uses the certificate for new connections. Existing ones are not affected. */
  replaceCertificate(certificate: HttpsCertificate): void {
    this.#certificate = certificate;
    this.#server?.setSecureContext(toSecureContext(certificate));
  }
}

function toSecureContext({ cert, key }: HttpsCertificate): SecureContextOptions {
  return { cert: Buffer.from(cert), key: Buffer.from(key), minVersion: 'TLSv1.2' };
}
