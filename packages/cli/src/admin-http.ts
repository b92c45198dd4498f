/**
 * HTTP requests to an admin port. They use `node:http`, because `fetch` refuses some ports (Fetch Standard, "Port
 * blocking"), and trusts only the authorities that are known when the process starts.
 */
import { request as httpRequest } from 'node:http';
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';

import { nameCertificateDates } from '@lockstep/client/connection';

const redirectsMax = 5;

export interface HttpRequest {
  readonly url: URL;
  /** PEM certificates of the trusted authorities; null selects those of Node.js. */
  readonly ca: Buffer | null;
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | undefined;
  /** Ends the request and its response. */
  readonly signal: AbortSignal;
}

function start({ url, ca, method = 'GET', headers = {}, body, signal }: HttpRequest): ClientRequest {
  // Without `content-length`, Node.js does not frame the body of a DELETE.
  const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
  const options = { agent: false, method, headers: { ...headers, ...length }, signal, ...(ca === null ? {} : { ca }) };
  const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, options);
  return request.on('socket', nameCertificateDates).end(body);
}

/** Resolves when the head of the response has arrived. Follows the redirects of a proxy. */
export async function sendHttp(request: HttpRequest, redirectsLeft: number = redirectsMax): Promise<IncomingMessage> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    start(request).on('response', resolve).on('error', reject);
  });
  const url = redirectsLeft > 0 ? redirectOf(request, response) : null;
  if (url === null) return response;
  response.destroy();
  // The login is only for the address that the user has named.
  const headers = { ...request.headers };
  if (url.origin !== request.url.origin) delete headers.authorization;
  return sendHttp({ ...request, url, headers }, redirectsLeft - 1);
}

/** RFC 9110 §15.4: only 307 and 308 ask to repeat a request that changes something. */
function redirectOf({ url, method = 'GET' }: HttpRequest, response: IncomingMessage): URL | null {
  const { location } = response.headers;
  const codes = method === 'GET' ? [301, 302, 303, 307, 308] : [307, 308];
  if (location === undefined || !codes.includes(response.statusCode!) || !URL.canParse(location, url.href)) return null;
  return new URL(location, url);
}

export interface SilenceLimits {
  /** Pause before each of the small requests. */
  readonly pauseMs: number;
  /** Time without an answer that counts as silence. */
  readonly silenceMs: number;
}

/**
 * Sends a node small requests while it works on the command's real request. Resolves with true when the node accepts a
 * connection but then sends nothing, as a suspended process does, and with false when `signal` is aborted.
 */
export async function waitForSilence(
  url: URL,
  ca: Buffer | null,
  { pauseMs, silenceMs }: SilenceLimits,
  signal: AbortSignal,
): Promise<boolean> {
  const probe = { url: new URL('/healthz', url.origin), ca, signal };
  while (!signal.aborted) {
    await pause(pauseMs, undefined, { signal }).catch(() => {});
    if (!signal.aborted && (await isSilent(probe, silenceMs))) return true;
  }
  return false;
}

function isSilent(probe: HttpRequest, silenceMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    let isConnected = false;
    const request = start(probe);
    const timer = setTimeout(() => end(isConnected), silenceMs);
    const end = (isNodeSilent: boolean): void => {
      clearTimeout(timer);
      resolve(isNodeSilent);
      request.destroy();
    };
    request.on('socket', (socket) => socket.once('connect', () => (isConnected = true)));
    request.on('response', () => end(false));
    // An error is an answer too, such as that of a port for another protocol.
    request.on('error', () => end(false));
  });
}
