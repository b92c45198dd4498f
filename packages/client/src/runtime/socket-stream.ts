import type { Socket } from 'node:net';

import type { BrokerEndpoint, ClientStream, StreamHandlers } from '../connection/streams.ts';

export function endpointsOf(socket: Socket): { readonly remote: BrokerEndpoint; readonly local: BrokerEndpoint } {
  return {
    remote: { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 },
    local: { host: socket.localAddress ?? '', port: socket.localPort ?? 0 },
  };
}

/** A TCP or TLS socket as a stream. */
export class SocketStream implements ClientStream {
  readonly remote: BrokerEndpoint;
  readonly local: BrokerEndpoint;
  readonly #socket: Socket;
  #error: Error | null = null;
  #isDestroyed = false;

  /** `socket` is connected. This object takes ownership of it. */
  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    const { remote, local } = endpointsOf(socket);
    this.remote = remote;
    this.local = local;
    socket.on('error', (error) => (this.#error = error));
  }

  start(handlers: StreamHandlers): void {
    const socket = this.#socket;
    socket.on('drain', () => handlers.drain());
    socket.on('end', () => handlers.end());
    socket.on('close', () => handlers.close(this.#error));
    socket.on('data', (chunk: Uint8Array) => {
      // A stream with several buffered chunks may still emit them after `destroy`.
      if (!this.#isDestroyed) handlers.data(chunk);
    });
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  write(chunk: Uint8Array): boolean {
    return !this.#socket.writable || this.#socket.write(chunk);
  }

  cork(): void {
    this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#socket.destroy();
  }
}
