import { isUtf8 } from 'node:buffer';
import type { Socket } from 'node:net';
import { WebSocket } from 'ws';

import type { BrokerEndpoint, ClientStream, StreamHandlers } from '../connection/streams.ts';
import { watchMessageParts } from './message-parts.ts';
import { addressesOf } from './socket-stream.ts';

/** RFC 6455, §7.4.1. */
const normalClosure = 1000;

/**
 * A WebSocket as a stream. A message of valid UTF-8 is sent as text, which all brokers take, and any other as binary.
 */
export class MessageSocketStream implements ClientStream {
  readonly remote: BrokerEndpoint;
  readonly local: BrokerEndpoint;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  #error: Error | null = null;

  /** `webSocket` is open on `socket`. This object takes ownership of both. */
  constructor(webSocket: WebSocket, socket: Socket) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    const { remote, local } = addressesOf(socket);
    this.remote = remote;
    this.local = local;
    webSocket.on('error', (error) => (this.#error = error));
  }

  start(handlers: StreamHandlers): void {
    this.#socket.on('drain', () => handlers.drain());
    this.#webSocket.on('message', (data) => handlers.data(data as Buffer));
    watchMessageParts(this.#webSocket, this.#socket, () => handlers.receiving?.());
    this.#webSocket.on('close', () => handlers.close(this.#error));
  }

  get bufferedBytes(): number {
    return this.#webSocket.bufferedAmount;
  }

  write(chunk: Uint8Array): boolean {
    return this.writeMessage([chunk]);
  }

  writeMessage(chunks: readonly Uint8Array[]): boolean {
    if (this.#webSocket.readyState !== WebSocket.OPEN) return true;
    const binary = !chunks.every((chunk) => isUtf8(chunk));
    const last = chunks.length - 1;
    for (const [index, chunk] of chunks.entries()) this.#webSocket.send(chunk, { binary, fin: index === last });
    return !this.#socket.writableNeedDrain;
  }

  cork(): void {
    this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
  }

  pause(): void {
    this.#webSocket.pause();
  }

  resume(): void {
    this.#webSocket.resume();
  }

  end(): void {
    this.#webSocket.close(normalClosure);
  }

  destroy(): void {
    this.#webSocket.terminate();
  }
}
