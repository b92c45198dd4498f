import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

import type { KeepAlive } from '../keep-alive.ts';

/** Maximum time for the answer to a ping. */
const pongMs = 4000;
/**
 * A silent peer is pinged after one to two intervals. Even two intervals must be well below the 60 s after which nginx
 * and cloud load balancers close an idle connection.
 */
const intervalMsMax = 20_000;

/**
 * Checks whether the peer of a WebSocket still responds. TCP probes only reach the next proxy, so WebSocket pings are
 * sent too.
 */
export class WebSocketPings {
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #keepAlive: KeepAlive;
  readonly #onSilent: () => void;
  readonly #timer: NodeJS.Timeout;
  #bytesRead = 0;
  #bytesWritten = 0;
  /**
   * The number of checks after a ping that must find the peer silent. The peer thus has `keepAlive.afterMs` to answer.
   */
  readonly #checksToAnswer: number;
  #silentChecks = 0;

  /** `onSilent` must close the WebSocket. */
  constructor(webSocket: WebSocket, socket: Socket, keepAlive: KeepAlive, onSilent: () => void) {
    this.#onSilent = onSilent;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#keepAlive = keepAlive;
    keepAlive.watch(socket);
    this.#checksToAnswer = Math.ceil(keepAlive.afterMs / intervalMsMax);
    this.#timer = setInterval(() => this.#check(), keepAlive.afterMs / this.#checksToAnswer).unref();
    webSocket.once('close', () => clearInterval(this.#timer));
  }

  async isAnswering(): Promise<boolean> {
    const { bytesRead } = this.#socket;
    this.#webSocket.ping();
    if (!(await this.#keepAlive.isAnswering(this.#socket))) return false;
    const untilMs = performance.now() + pongMs;
    while (!this.#webSocket.isPaused && this.#socket.bytesRead === bytesRead && performance.now() < untilMs) {
      await new Promise((resolve) => void setTimeout(resolve, 100).unref());
    }
    return this.#webSocket.isPaused || this.#socket.bytesRead > bytesRead;
  }

  /**
   * Sends a ping after each interval in which either side was silent: nginx waits for bytes from the node. Closes the
   * connection if the peer stays silent. The peer's silence proves nothing while the socket is paused, because it is
   * not read then. Nor does it while the socket is closing or has unsent output, because the ping may not have left.
   */
  #check(): void {
    const { bytesRead, bytesWritten } = this.#socket;
    const isSilent = bytesRead === this.#bytesRead;
    const isIdle = bytesWritten === this.#bytesWritten;
    this.#bytesRead = bytesRead;
    this.#bytesWritten = bytesWritten;
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return;
    const couldAnswer = !this.#webSocket.isPaused && this.#socket.writableLength === 0;
    this.#silentChecks = isSilent && couldAnswer ? this.#silentChecks + 1 : 0;
    if (this.#silentChecks > this.#checksToAnswer) return this.#onSilent();
    if (isSilent || isIdle) this.#webSocket.ping();
  }
}
