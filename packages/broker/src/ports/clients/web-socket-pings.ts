import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

import type { KeepAlive } from '../keep-alive.ts';
import { LONGEST_DELAY_MS } from '../node-clock.ts';

/** Maximum time for the answer to a ping. */
const PONG_MS = 4000;

/**
 * Checks whether the peer of a WebSocket still responds. TCP probes only reach the next proxy, so WebSocket pings are
 * sent too.
 */
export class WebSocketPings {
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #keepAlive: KeepAlive;
  readonly #timer: NodeJS.Timeout;
  #bytesRead = 0;
  #isPinged = false;

  constructor(webSocket: WebSocket, socket: Socket, keepAlive: KeepAlive) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#keepAlive = keepAlive;
    keepAlive.watch(socket);
    this.#timer = setInterval(() => this.#check(), Math.min(keepAlive.afterMs, LONGEST_DELAY_MS)).unref();
    webSocket.once('close', () => clearInterval(this.#timer));
  }

  async isAnswering(): Promise<boolean> {
    const { bytesRead } = this.#socket;
    this.#webSocket.ping();
    if (!(await this.#keepAlive.isAnswering(this.#socket))) return false;
    const untilMs = performance.now() + PONG_MS;
    while (!this.#webSocket.isPaused && this.#socket.bytesRead === bytesRead && performance.now() < untilMs) {
      await new Promise((resolve) => void setTimeout(resolve, 100).unref());
    }
    return this.#webSocket.isPaused || this.#socket.bytesRead > bytesRead;
  }

  /**
   * Sends a ping after one silent interval, and closes the connection after two. A paused socket is not read, so its
   * silence means nothing.
   */
  #check(): void {
    const { bytesRead } = this.#socket;
    const isSilent = bytesRead === this.#bytesRead && !this.#webSocket.isPaused;
    this.#bytesRead = bytesRead;
    if (isSilent && this.#isPinged) return this.#webSocket.terminate();
    this.#isPinged = isSilent;
    if (isSilent && this.#webSocket.readyState === this.#webSocket.OPEN) this.#webSocket.ping();
  }
}
