import dns from 'node:dns';
import { BoundSocket, connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import type { Server as TlsServer, TLSSocket } from 'node:tls';

import { HostLookups } from '@lockstep/client/connection';
import type { ResolvedHost } from '@lockstep/client/connection';
import { remoteOf, whenConnected } from '@lockstep/client/sockets';
import { formatAddress, NetworkError } from '@lockstep/kernel';
import type { Address, Connection, Listener, ListenTls, MutualTls, Network } from '@lockstep/kernel';

import { KeepAlive } from './keep-alive.ts';
import { toNetworkError } from './network-errors.ts';
import { NodeClock } from './node-clock.ts';
import { NodeConnection } from './node-connection.ts';
import { explainDistrust, secureContext, toTlsError } from './node-tls.ts';
import { SocketSlots } from './socket-slots.ts';

const listenBacklog = 1024;
/** The time for a TLS handshake, on both sides. */
const handshakeMs = 5000;
const SOCKET = { allowHalfOpen: true, noDelay: true } as const;

type Work<T> = (resolve: (value: T) => void, reject: (error: NetworkError) => void) => void;

/** Node.js throws some errors (a port out of range) instead of reporting them. */
function withNetworkErrors<T>(operation: string, work: Work<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    try {
      work(resolve, reject);
    } catch (error) {
      reject(toNetworkError(error as Error, operation));
    }
  });
}

export function createHostLookups(): HostLookups {
  return new HostLookups(dns, new NodeClock());
}

/** See `HostLookups.resolve`. Rejects with NetworkError. */
export function resolveHost(lookups: HostLookups, { host }: Address, waitMs: number): Promise<ResolvedHost> {
  return lookups.resolve(host, waitMs).catch((error: Error) => {
    throw new NetworkError('unresolved', error.message, error.cause);
  });
}

/** Converts the errors of an attempt to connect to `address`. Rejects with NetworkError. */
export function openConnection(address: Address, isTls: boolean, open: () => Promise<Connection>): Promise<Connection> {
  const operation = `connect ${formatAddress(address)}`;
  return withNetworkErrors(operation, (resolve, reject) => {
    open().then(resolve, (error: Error) => reject((isTls ? toTlsError : toNetworkError)(error, operation)));
  });
}

/** TCP, with optional TLS. */
export class NodeNetwork implements Network {
  readonly #keepAlive: KeepAlive;
  readonly #slots: SocketSlots;
  readonly #lookups: HostLookups;
  readonly #secureServers = new Set<TlsServer>();
  /** Replaces the certificates given by callers; null until a reload. */
  #renewed: MutualTls | null = null;

  /** `slots` limits the connections that its listeners accept. */
  constructor(
    keepAlive: KeepAlive = new KeepAlive(),
    slots: SocketSlots = new SocketSlots(Infinity),
    lookups: HostLookups = createHostLookups(),
  ) {
    this.#lookups = lookups;
    this.#keepAlive = keepAlive;
    this.#slots = slots;
  }

  /**
   * Uses these certificates for new handshakes in both directions, instead of those given by callers. Existing
   * connections stay open.
   */
  renewTls(tls: MutualTls): void {
    this.#renewed = tls;
    for (const server of this.#secureServers) server.setSecureContext(secureContext(tls));
  }

  listen(address: Address, onConnection: (connection: Connection) => void, tls?: ListenTls): Promise<Listener> {
    const operation = `listen ${formatAddress(address)}`;
    return withNetworkErrors(operation, (resolve, reject) => {
      const server =
        tls === undefined
          ? createServer(SOCKET, (socket) => {
              if (this.#slots.admit(socket)) onConnection(new NodeConnection(socket, this.#keepAlive));
            })
          : this.#secureServer(tls, onConnection);
      // Counted before the TLS handshake, which already uses a descriptor.
      if (tls !== undefined) server.on('connection', (socket: Socket) => this.#slots.admit(socket));
      const onError = (error: Error): void => reject(toNetworkError(error, operation));
      server.once('error', onError);
      // Without `exclusive`, the workers of `node:cluster` would share the port, although each has a broker of its own.
      server.listen({ host: address.host, port: address.port, backlog: listenBacklog, exclusive: true }, () => {
        server.off('error', onError);
        // A failed accept (no file descriptors left) must not end the process. The client notices it and can retry.
        server.on('error', () => {});
        resolve(new NodeListener(server, address.host));
      });
    });
  }

  /** Tests whether the port can be bound, without listening on it. False for a host name other than `localhost`. */
  isFree({ host, port }: Address): Promise<boolean> {
    try {
      new BoundSocket({ host: host === 'localhost' ? '127.0.0.1' : host, port }).close();
      return Promise.resolve(true);
    } catch {
      return Promise.resolve(false);
    }
  }

  async connect(address: Address, timeoutMs: number, tls?: MutualTls): Promise<Connection> {
    const to = {
      host: address.host,
      port: address.port,
      allowHalfOpen: true,
      ...(await resolveHost(this.#lookups, address, timeoutMs)),
    };
    const wrap = (socket: Socket): Connection => new NodeConnection(socket, this.#keepAlive);
    return openConnection(address, tls !== undefined, () => {
      if (tls === undefined) return whenConnected(connect(to), timeoutMs, wrap);
      // The caller identifies the peer by the names in its certificate, not by its address.
      const socket = connectTls({
        ...to,
        ...secureContext(this.#renewed ?? tls),
        checkServerIdentity: () => undefined,
      });
      limitTcpHandshake(socket, timeoutMs);
      return whenConnected(socket, timeoutMs + handshakeMs, wrap);
    });
  }

  #secureServer(tls: ListenTls, onConnection: (connection: Connection) => void): Server {
    const server = secureServer({ ...tls, ...this.#renewed }, this.#keepAlive, onConnection);
    this.#secureServers.add(server);
    server.once('close', () => this.#secureServers.delete(server));
    return server;
  }
}

/**
 * Limits the TCP handshake of a TLS connection to `timeoutMs`, so that a machine that is down is given up soon. A
 * machine that answers may be busy or far away, and gets more time for the TLS handshake.
 */
function limitTcpHandshake(socket: Socket, timeoutMs: number): void {
  const timer = setTimeout(() => {
    socket.destroy(Object.assign(new Error(`no answer within ${timeoutMs} ms`), { code: 'ETIMEDOUT' }));
  }, timeoutMs);
  for (const event of ['connect', 'close']) socket.once(event, () => clearTimeout(timer));
}

function secureServer(tls: ListenTls, keepAlive: KeepAlive, onConnection: (connection: Connection) => void): TlsServer {
  const refuse = (socket: TLSSocket, error: NetworkError): void => {
    // Port scans and health checks abort the handshake; they are not logged.
    if (error.code === 'untrusted') tls.onUntrusted(remoteOf(socket), error);
    socket.destroy();
  };
  // With `rejectUnauthorized`, Node.js would close untrusted connections itself, without a reason for the log.
  const options = { ...secureContext(tls), ...SOCKET, requestCert: true, rejectUnauthorized: false };
  const server = createTlsServer({ ...options, handshakeTimeout: handshakeMs }, (socket) => {
    const error = explainDistrust(socket);
    if (error === null) onConnection(new NodeConnection(socket, keepAlive));
    else refuse(socket, error);
  });
  server.on('tlsClientError', (error: Error, socket: TLSSocket) => refuse(socket, toTlsError(error, 'accept')));
  return server;
}

class NodeListener implements Listener {
  readonly address: Address;
  readonly #server: Server;
  #closed: Promise<void> | null = null;

  constructor(server: Server, host: string) {
    this.#server = server;
    this.address = { host, port: (server.address() as AddressInfo).port };
  }

  close(): Promise<void> {
    // The port is free immediately. The callback of `close` is not used, because it waits until all connections have
    // ended.
    this.#closed ??= new Promise((resolve) => {
      this.#server.close();
      setImmediate(resolve);
    });
    return this.#closed;
  }
}
