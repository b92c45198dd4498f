import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

import { SocketStream } from '@lockstep/client/sockets';
import { assert } from '@lockstep/kernel';
import type { Address, Connection, ConnectionHandlers, NetworkError } from '@lockstep/kernel';

import type { KeepAlive } from './keep-alive.ts';
import { toNetworkError } from './network-errors.ts';
import { certifiedNames, toTlsError } from './node-tls.ts';
import { watchLargeWrite } from './write-progress.ts';

/** Adapts a TCP or TLS socket to the `Connection` port: a stream that counts its sent bytes, and watches its peer. */
export class NodeConnection extends SocketStream<NetworkError> implements Connection {
  declare readonly certifiedNames?: readonly string[];
  readonly #keepAlive: KeepAlive;
  #handlers: ConnectionHandlers | null = null;
  #writtenBytes = 0;
  #sentBytes = 0;

  /**
   * `socket` is connected and was created with `allowHalfOpen`. This object takes ownership of it. `remote` overrides
   * the remote address of the socket.
   */
  constructor(socket: Socket, keepAlive: KeepAlive, remote: Address | null = null) {
    const isTls = socket instanceof TLSSocket;
    super(socket, (error) => (isTls ? toTlsError : toNetworkError)(error, 'connection'), remote);
    this.#keepAlive = keepAlive;
    keepAlive.watch(socket);
    if (isTls) this.certifiedNames = certifiedNames(socket);
  }

  override start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === null, 'a connection was started twice');
    this.#handlers = handlers;
    super.start(handlers);
  }

  isAnswering(): Promise<boolean> {
    return this.#keepAlive.isAnswering(this.socket);
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  override write(chunk: Uint8Array, onFlushed?: () => void): boolean {
    if (!this.socket.writable) return true;
    this.#writtenBytes += chunk.length;
    // `onFlushed` is also called when the socket is destroyed, because the bytes are then no longer needed.
    const callback = onFlushed === undefined ? this.#onWritten : () => (onFlushed(), this.#onWritten());
    const hasCapacity = this.socket.write(chunk, callback);
    this.#countSent();
    if (!hasCapacity) watchLargeWrite(this.socket, () => this.#handlers?.sent?.());
    return hasCapacity;
  }

  override uncork(): void {
    super.uncork();
    this.#countSent();
  }

  /**
   * Updates `sentBytes`, and returns whether it has grown. The bytes of a failed or cancelled write also leave the
   * socket's buffer, so nothing is counted once the socket has failed or is destroyed.
   */
  #countSent(): boolean {
    const { socket } = this;
    const sentBytes = this.#writtenBytes - socket.writableLength;
    if (sentBytes <= this.#sentBytes || socket.destroyed || socket.errored !== null) return false;
    this.#sentBytes = sentBytes;
    return true;
  }

  readonly #onWritten = (): void => {
    if (this.#countSent()) this.#handlers?.sent?.();
  };
}
