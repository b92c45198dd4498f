import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

import { assert } from '@lockstep/kernel';
import type { Address, Connection, ConnectionHandlers, NetworkError } from '@lockstep/kernel';

import type { KeepAlive } from './keep-alive.ts';
import { toNetworkError } from './network-errors.ts';
import { certifiedNames, toTlsError } from './node-tls.ts';

/** Returns an IPv4 address that arrived on an IPv6 socket in IPv4 notation. */
function plainHost(host: string | undefined): string {
  if (host === undefined) return '';
  return host.startsWith('::ffff:') && host.includes('.') ? host.slice(7) : host;
}

export function remoteOf(socket: Socket): Address {
  return { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
}

export function addressesOf(socket: Socket): { readonly remote: Address; readonly local: Address } {
  return { remote: remoteOf(socket), local: { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 } };
}

/** Adapts a TCP or TLS socket to the `Connection` port. */
export class NodeConnection implements Connection {
  readonly remote: Address;
  readonly local: Address;
  declare readonly certifiedNames?: readonly string[];
  readonly #socket: Socket;
  readonly #keepAlive: KeepAlive;
  #handlers: ConnectionHandlers | null = null;
  #error: NetworkError | null = null;
  #writtenBytes = 0;
  #sentBytes = 0;
  #isWritable = true;
  #isDestroyed = false;
  #isClosed = false;

  /**
   * `socket` is connected and was created with `allowHalfOpen`. This object takes ownership of it. `remote` overrides
   * the remote address of the socket.
   */
  constructor(socket: Socket, keepAlive: KeepAlive, remote: Address | null = null) {
    this.#socket = socket;
    this.#keepAlive = keepAlive;
    keepAlive.watch(socket);
    // Before Node.js 24, `tls.connect` ignores the option `noDelay`.
    socket.setNoDelay(true);
    const addresses = addressesOf(socket);
    this.remote = remote ?? addresses.remote;
    this.local = addresses.local;
    const isTls = socket instanceof TLSSocket;
    if (isTls) this.certifiedNames = certifiedNames(socket);
    socket.on('error', (error) => {
      this.#isWritable = false;
      this.#error = (isTls ? toTlsError : toNetworkError)(error, 'connection');
      // When TLS fails after its handshake, Node.js reports the error and leaves the socket open.
      socket.destroy();
    });
    socket.on('close', () => {
      this.#isWritable = false;
      this.#isClosed = true;
      this.#handlers?.close(this.#error);
    });
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === null, 'a connection was started twice');
    this.#handlers = handlers;
    if (this.#isClosed) {
      setImmediate(() => handlers.close(this.#error));
      return;
    }
    const socket = this.#socket;
    socket.on('drain', () => {
      if (this.#isWritable) handlers.drain();
    });
    socket.on('end', () => handlers.end());
    socket.on('data', (chunk: Uint8Array) => {
      // A stream with several buffered chunks may still emit them after `destroy`.
      if (!this.#isDestroyed) handlers.data(chunk);
    });
    // A reader of the first bytes may have paused the socket.
    if (socket.isPaused()) socket.resume();
  }

  isAnswering(): Promise<boolean> {
    return this.#keepAlive.isAnswering(this.#socket);
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  write(chunk: Uint8Array, onFlushed?: () => void): boolean {
    if (!this.#isWritable) return true;
    this.#writtenBytes += chunk.length;
    // Also called when the socket is destroyed, because the bytes are then no longer needed.
    const callback = onFlushed === undefined ? this.#onWritten : () => (onFlushed(), this.#onWritten());
    const hasCapacity = this.#socket.write(chunk, callback);
    this.#countSent();
    return hasCapacity;
  }

  cork(): void {
    this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
    this.#countSent();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    if (!this.#isWritable) return;
    this.#isWritable = false;
    this.#socket.end();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#isWritable = false;
    this.#socket.destroy();
  }

  /** Returns whether the count has grown. A write that has failed or was cancelled also leaves the socket's buffer. */
  #countSent(): boolean {
    const socket = this.#socket;
    const sentBytes = this.#writtenBytes - socket.writableLength;
    if (sentBytes <= this.#sentBytes || socket.destroyed || socket.errored !== null) return false;
    this.#sentBytes = sentBytes;
    return true;
  }

  readonly #onWritten = (): void => {
    if (this.#countSent()) this.#handlers?.sent?.();
  };
}
