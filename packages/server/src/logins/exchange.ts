import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';

import type { HostLookups, ResolvedHost } from '@lockstep/client/connection';
import { hostOfUrl } from '@lockstep/config';

type TlsOptions = Pick<ConnectionOptions, 'ca' | 'servername' | 'minVersion'> & { readonly host: string };

/** Returns the options that verify the host. The authorities are read each time, so their file can be replaced. */
export async function tlsOptions(host: string, ca: string | undefined): Promise<TlsOptions> {
  return {
    host,
    minVersion: 'TLSv1.2',
    ...(isIP(host) === 0 ? { servername: host } : {}),
    ...(ca === undefined ? {} : { ca: await readFile(ca) }),
  };
}

/** Returns the options for a TCP or TLS connection to a directory, an issuer or a proxy. */
export async function connectionOptions(
  url: URL,
  { ca, timeout }: { readonly ca?: string | undefined; readonly timeout: number },
  lookups: HostLookups,
): Promise<TlsOptions & ResolvedHost> {
  const host = hostOfUrl(url);
  return { ...(await lookups.resolve(host, timeout)), ...(await tlsOptions(host, ca)) };
}

/** Sockets of one exchange with a server. */
export type KeepSocket = <Socket extends { destroy(): unknown }>(socket: Socket) => Socket;

/** Runs an exchange with a time limit. The sockets that it passes to `keep` are closed at its end. */
export async function exchangeWithin<T>(timeoutMs: number, run: (keep: KeepSocket) => Promise<T>): Promise<T> {
  const sockets: { destroy(): unknown }[] = [];
  let isOver = false;
  let timer: NodeJS.Timeout | undefined;
  const keep: KeepSocket = (socket) => {
    if (isOver) socket.destroy();
    else sockets.push(socket);
    return socket;
  };
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no answer within ${timeoutMs} ms`)), Math.min(timeoutMs, 2 ** 31 - 1));
  });
  try {
    return await Promise.race([run(keep), late]);
  } finally {
    isOver = true;
    clearTimeout(timer);
    // A TLS socket is destroyed before the socket beneath it.
    for (const socket of sockets.toReversed()) socket.destroy();
  }
}

/** Returns one line for a log or an alarm. */
export function describeFailure(error: unknown): string {
  const { message, code } = error as NodeJS.ErrnoException;
  return (message || String(code)).replace(/\s+/g, ' ').trim().slice(0, 300);
}
