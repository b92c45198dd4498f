import type { Socket } from 'node:net';

import type { BrokerEndpoint, ClientStream, StreamHandlers } from '../connection/streams.ts';

/** Returns an IPv4 address that arrived on an IPv6 socket in IPv4 notation. */
function plainHost(host: string | undefined): string {
  if (host === undefined) return '';
  return host.startsWith('::ffff:') && host.includes('.') ? host.slice(7) : host;
}

export function remoteOf(socket: Socket): BrokerEndpoint {
  return { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
}

export function addressesOf(socket: Socket): { readonly remote: BrokerEndpoint; readonly local: BrokerEndpoint } {
  return { remote: remoteOf(socket), local: { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 } };
}

/** A TCP or TLS socket as a stream. */
export class SocketStream<Failure extends Error = Error> implements ClientStream {
  readonly remote: BrokerEndpoint;
  readonly local: BrokerEndpoint;
  protected readonly socket: Socket;
  #handlers: StreamHandlers<Failure> | null = null;
  #error: Failure | null = null;
  #isDestroyed = false;
  #isClosed = false;

  /**
   * `socket` is connected. This object takes ownership of it. `explain` converts its errors, and `remote` overrides its
   * remote address.
   */
  constructor(socket: Socket, explain: (error: Error) => Failure, remote: BrokerEndpoint | null = null) {
    this.socket = socket;
    socket.setNoDelay(true);
    const addresses = addressesOf(socket);
    this.remote = remote ?? addresses.remote;
    this.local = addresses.local;
    socket.on('error', (error) => {
      this.#error = explain(error);
      // When TLS fails after its handshake, Node.js reports the error and leaves the socket open.
      socket.destroy();
    });
    socket.on('close', () => {
      this.#isClosed = true;
      this.#handlers?.close(this.#error);
    });
  }

  start(handlers: StreamHandlers<Failure>): void {
    this.#handlers = handlers;
    if (this.#isClosed) {
      setImmediate(() => handlers.close(this.#error));
      return;
    }
    const { socket } = this;
    socket.on('drain', () => {
      if (socket.writable) handlers.drain();
    });
    socket.on('end', () => handlers.end());
    socket.on('data', (chunk: Uint8Array) => {
      // A stream with several buffered chunks may still emit them after `destroy`.
      if (!this.#isDestroyed) handlers.data(chunk);
    });
    // A node's listener may have paused the socket after reading its first bytes, such as the header of a proxy.
    if (socket.isPaused()) socket.resume();
  }

  get bufferedBytes(): number {
    return this.socket.writableLength;
  }

  write(chunk: Uint8Array): boolean {
    return !this.socket.writable || this.socket.write(chunk);
  }

  cork(): void {
    this.socket.cork();
  }

  uncork(): void {
    this.socket.uncork();
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  end(): void {
    if (this.socket.writable) this.socket.end();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.socket.destroy();
  }
}
