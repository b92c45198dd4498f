import { createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { SecureContextOptions, Server as TlsServer, TlsOptions, TLSSocket } from 'node:tls';

import { remoteOf } from '@lockstep/client/sockets';
import { formatAddress, TurnQueue } from '@lockstep/kernel';
import type { Address, Connection, InputBudget, Listener } from '@lockstep/kernel';

import { allowedOrigins, trustsCertificate } from './allowed-origins.ts';
import type { KeepAlive } from '../keep-alive.ts';
import { toNetworkError } from '../network-errors.ts';
import { longestDelayMs, NodeClock } from '../node-clock.ts';
import { NodeConnection } from '../node-connection.ts';
import { certifiedNames, explainDistrust, toTlsError } from '../node-tls.ts';
import type { SocketSlots } from '../socket-slots.ts';
import { readProxyHeader } from './proxy-header.ts';
import { limitTlsWrites } from './tls-writes.ts';
import { WebSocketConnection } from './web-socket-connection.ts';
import { WebSocketHandshake } from './web-socket-handshake.ts';

const listenBacklog = 1024;
const SOCKET = { allowHalfOpen: true, noDelay: true } as const;
/**
 * While socket slots are short, at most this many handshakes of a listener may wait for their clients. Beyond this
 * number, the oldest handshake is cut off, because it has had the most time.
 */
const handshakesMax = 1024;
/**
 * TLS handshakes of a listener that start in one turn of the event loop; each takes a millisecond or two. The limit is
 * not on those in progress, so clients that stall hold up nobody.
 */
const tlsStartsPerTurn = 4;

/** Certificate, key and authorities as PEM. */
export interface ClientTls {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** The trusted authorities for client certificates. */
  readonly ca: Uint8Array | null;
}

/** The layers of a listener between TCP and STOMP. Plain data, like `ListenerState`, so that a thread can get it. */
export interface ListenerLayers {
  /** Each connection starts with a PROXY protocol header, which contains the client's address. */
  readonly proxyProtocol: boolean;
  readonly isSecure: boolean;
  /** The key of this listener in `ListenerState.ownTls`. */
  readonly name?: string;
  readonly clientCertificates: 'none' | 'optional' | 'required';
  /** Null disables WebSocket. For `origins` and `anonymous`, see `allowedOrigins`. */
  readonly webSocket: {
    readonly origins: readonly string[] | null;
    readonly anonymous: boolean;
    readonly messageBytesMax: number;
  } | null;
  /**
   * Maximum duration of a connection's handshakes, in milliseconds. The time that a connection waits for the start of
   * its TLS handshake (`tlsStartsPerTurn`) does not count, and the limit begins anew after that wait.
   */
  readonly handshakeMs: number;
}

/** What changes for the listeners while the node runs. */
export interface ListenerState {
  /** Not null if a secure listener has no certificate of its own. */
  readonly tls: ClientTls | null;
  /** The listeners' own certificates, by their names. */
  readonly ownTls?: ReadonlyMap<string, ClientTls>;
  readonly hasUsers: boolean;
}

/** Shared by all client listeners of a thread. */
export interface ClientSockets {
  readonly keepAlive: KeepAlive;
  /** Absent: no limit. */
  readonly slots?: SocketSlots;
}

/** How a listener is bound. */
interface Binding {
  readonly ip: string;
  /** Other listeners with this option can have the same port. */
  readonly reusePort: boolean;
}

interface ClientListenerOptions extends ListenerLayers, ClientSockets {
  readonly state: () => ListenerState;
  readonly onRefused: (remote: Address, why: string) => void;
}

/** A connection whose handshakes are in progress. */
interface Handshake {
  readonly socket: Socket;
  timer: NodeJS.Timeout | undefined;
  remote: Address;
}

/**
 * Listens for clients over TCP, with the optional layers below STOMP: PROXY protocol header, TLS and WebSocket, in this
 * order. All handshakes of a connection must finish within `handshakeMs`; a slow client does not affect others.
 */
export class ClientNetwork {
  readonly #options: ClientListenerOptions;
  #state: ListenerState;
  readonly #listeners = new Set<ClientListener>();

  /** `onRefused` is called when a connection is refused, for the log. */
  constructor(
    layers: ListenerLayers,
    state: ListenerState,
    sockets: ClientSockets,
    onRefused: (remote: Address, why: string) => void,
  ) {
    this.#options = { ...layers, ...sockets, state: () => this.#state, onRefused };
    this.#state = state;
  }

  /** Like `Network.listen`. @throws Error when the certificate or key is invalid */
  async listen(
    address: Address,
    onConnection: (connection: Connection) => void,
    budget: InputBudget,
    binding: Binding = { ip: address.host, reusePort: false },
  ): Promise<Listener> {
    const listener = new ClientListener(this.#options, onConnection, budget);
    const forget = (): void => void this.#listeners.delete(listener);
    this.#listeners.add(listener);
    try {
      return await listener.listen(address, binding, forget);
    } catch (error) {
      forget();
      throw error;
    }
  }

  /** Applies to new handshakes. */
  update(state: ListenerState): void {
    this.#state = state;
    const tls = certificateOf(this.#options, state);
    if (tls !== null) for (const listener of this.#listeners) listener.renewTls(tls);
  }
}

function certificateOf({ name = '' }: ListenerLayers, { tls, ownTls }: ListenerState): ClientTls | null {
  return ownTls?.get(name) ?? tls;
}

class ClientListener {
  readonly #options: ClientListenerOptions;
  readonly #onConnection: (connection: Connection) => void;
  readonly #tcp: Server;
  readonly #tls: TlsServer | null;
  readonly #webSockets: WebSocketHandshake | null;
  /** Handshakes that wait for their clients, the oldest first. */
  readonly #handshakes = new Map<string, Handshake>();
  readonly #tlsStarts = new TurnQueue(new NodeClock(), tlsStartsPerTurn);
  #closed = false;

  constructor(options: ClientListenerOptions, onConnection: (connection: Connection) => void, budget: InputBudget) {
    this.#options = options;
    this.#onConnection = onConnection;
    const { isSecure, webSocket, state } = options;
    this.#tls = isSecure ? this.#createTlsServer(certificateOf(options, state())!) : null;
    this.#webSockets =
      webSocket === null
        ? null
        : new WebSocketHandshake({
            messageBytesMax: webSocket.messageBytesMax,
            // Users can be added or removed, so this is evaluated for each handshake.
            takesOrigin: (origin) =>
              allowedOrigins(webSocket.origins, webSocket.anonymous || !state().hasUsers)(origin),
            onOpened: (opened, socket, headers) => {
              const readNames = (): readonly string[] =>
                trustsCertificate(webSocket.origins, headers) ? certifiedNames(socket as TLSSocket) : [];
              const names = this.#tls === null ? {} : { certifiedNames: readNames() };
              this.#finish(
                socket,
                (remote) =>
                  new WebSocketConnection(opened, socket, { keepAlive: options.keepAlive, remote, budget, ...names }),
              );
            },
            onRefused: (socket, why) => this.#refuse(socket, why),
          });
    this.#tcp = createServer(SOCKET, (socket) => {
      if (options.slots?.admit(socket) !== false) this.#startHandshake(socket);
    });
  }

  listen(address: Address, { ip, reusePort }: Binding, onClosed: () => void): Promise<Listener> {
    const server = this.#tcp;
    const operation = `listen ${formatAddress(address)}`;
    return new Promise((resolve, reject) => {
      const onError = (error: Error): void => reject(toNetworkError(error, operation));
      server.once('error', onError);
      // Without `exclusive`, the workers of `node:cluster` would share the port, although each has a broker of its own.
      const options = { host: ip, port: address.port, backlog: listenBacklog, exclusive: true, reusePort };
      server.listen(options, () => {
        server.off('error', onError);
        // A failed accept (no file descriptors left) must not end the process. The client notices it and can retry.
        server.on('error', () => {});
        const bound = { host: address.host, port: (server.address() as AddressInfo).port };
        resolve({ address: bound, close: () => this.#close(onClosed) });
      });
    });
  }

  renewTls(tls: ClientTls): void {
    this.#tls?.setSecureContext(toSecureContext(tls));
  }

  /** Frees the port at once. Connections stay open, except those with an unfinished handshake. */
  #close(onClosed: () => void): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    onClosed();
    for (const { socket } of [...this.#handshakes.values()]) socket.destroy();
    return new Promise((resolve) => {
      this.#tcp.close();
      setImmediate(resolve);
    });
  }

  #startHandshake(socket: Socket): void {
    const key = keyOf(socket);
    const handshake: Handshake = { socket, timer: undefined, remote: remoteOf(socket) };
    socket.on('error', () => {});
    socket.once('close', () => this.#forget(key, handshake));
    // The client closed its side before it sent anything that needs an answer.
    socket.once('end', () => {
      if (this.#handshakes.get(key) === handshake) socket.destroy();
    });
    this.#awaitClient(key, handshake);
    if (this.#options.proxyProtocol) this.#readProxyHeader(handshake);
    else this.#startTls(handshake);
  }

  #awaitClient(key: string, handshake: Handshake): void {
    const { handshakeMs, onRefused, slots } = this.#options;
    handshake.timer = setTimeout(
      () => {
        onRefused(handshake.remote, `no handshake within ${handshakeMs} ms`);
        handshake.socket.destroy();
      },
      Math.min(handshakeMs, longestDelayMs),
    );
    this.#handshakes.set(key, handshake);
    const areSlotsShort = slots === undefined || slots.max - slots.used < handshakesMax;
    if (this.#handshakes.size <= handshakesMax || !areSlotsShort) return;
    const [oldest] = this.#handshakes.values();
    oldest?.socket.destroy();
  }

  #forget(key: string, handshake: Handshake): void {
    clearTimeout(handshake.timer);
    if (this.#handshakes.get(key) === handshake) this.#handshakes.delete(key);
  }

  #readProxyHeader(handshake: Handshake): void {
    const { socket } = handshake;
    let bytes: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk]);
      const header = readProxyHeader(bytes);
      if (header.state === 'partial') return;
      socket.off('data', onData);
      if (header.state === 'bad') return this.#refuse(socket, header.why, true);
      if (header.source !== null) handshake.remote = header.source;
      socket.pause();
      if (bytes.length > header.length) socket.unshift(bytes.subarray(header.length));
      this.#startTls(handshake);
    };
    socket.on('data', onData);
  }

  /** A client joins the queue for TLS with its first bytes, so silent ones take no place in it. */
  #startTls(handshake: Handshake): void {
    const { socket } = handshake;
    const tls = this.#tls;
    if (tls === null) return this.#upgrade(socket);
    const key = keyOf(socket);
    socket.once('data', (hello: Buffer) => {
      socket.pause().unshift(hello);
      this.#forget(key, handshake);
      this.#tlsStarts.run(() => {
        if (socket.destroyed || this.#closed) return void socket.destroy();
        this.#awaitClient(key, handshake);
        tls.emit('connection', socket);
      });
    });
    socket.resume();
  }

  #createTlsServer(tls: ClientTls): TlsServer {
    const { clientCertificates } = this.#options;
    const options: TlsOptions = {
      ...toSecureContext(tls),
      ...SOCKET,
      // `handshakeMs` is the only limit.
      handshakeTimeout: longestDelayMs,
      requestCert: clientCertificates !== 'none',
      // With `true`, Node.js would close untrusted connections itself, without a reason for the log.
      rejectUnauthorized: false,
    };
    const server = createTlsServer(options, (socket) => {
      limitTlsWrites(socket);
      const error = clientCertificates === 'none' ? null : explainDistrust(socket, clientCertificates === 'required');
      if (error === null) this.#upgrade(socket);
      else this.#refuse(socket, error.message, true);
    });
    server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
      const { code, message } = toTlsError(error, 'accept');
      // Port scans and health checks abort the handshake; they are not logged.
      if (code === 'untrusted') this.#refuse(socket, message, true);
      else socket.destroy();
    });
    return server;
  }

  #upgrade(socket: Socket): void {
    if (this.#webSockets === null)
      this.#finish(socket, (remote) => new NodeConnection(socket, this.#options.keepAlive, remote));
    else this.#webSockets.handle(socket);
  }

  #finish(socket: Socket, createConnection: (remote: Address | null) => Connection): void {
    const key = keyOf(socket);
    const handshake = this.#handshakes.get(key);
    // The handshake was cut off in the meantime.
    if (handshake === undefined || this.#closed) return void socket.destroy();
    this.#forget(key, handshake);
    this.#onConnection(createConnection(this.#options.proxyProtocol ? handshake.remote : null));
  }

  #refuse(socket: Socket, why: string, destroy = false): void {
    const remote = this.#handshakes.get(keyOf(socket))?.remote ?? remoteOf(socket);
    this.#options.onRefused(remote, why);
    if (destroy) socket.destroy();
  }
}

function toSecureContext({ cert, key, ca }: ClientTls): SecureContextOptions {
  const authorities = ca === null ? {} : { ca: Buffer.from(ca) };
  return { cert: Buffer.from(cert), key: Buffer.from(key), ...authorities, minVersion: 'TLSv1.2' };
}

/**
 * Returns a key that a TLS socket shares with its underlying socket. It is unique among the open sockets of this
 * process.
 */
function keyOf(socket: Socket): string {
  return `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;
}
