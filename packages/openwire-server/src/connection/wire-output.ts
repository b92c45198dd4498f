import { Fifo } from '@lockstep/core';
import type { Connection } from '@lockstep/kernel';

/** So many bytes of commands that the translator has made by itself may wait for the client, and as many again. */
const ownBytesMax = 128 * 1024;

/**
 * Writes to the client's connection, and says how much of the STOMP session's output has left. The session sends only
 * as fast as that number grows, and charges the rest to the node's memory. So the translated bytes that wait here are
 * never more than what the session has been charged for, or not by much.
 */
export class WireOutput {
  readonly #transport: Connection;
  /** When the transport has sent `wireBytes`, it has sent the translation of `stompBytes`. */
  #marks = new Fifo<{ readonly wireBytes: number; readonly stompBytes: number }>();
  #wireBytes = 0;
  #stompBytes = 0;
  #sentStompBytes = 0;
  /** The translator's own bytes since `#ownEnds[1]`. */
  #ownBytes = 0;
  /** Where the last two portions of `ownBytesMax` have ended. */
  #ownEnds: readonly [number, number] = [0, 0];

  constructor(transport: Connection) {
    this.#transport = transport;
  }

  get sentStompBytes(): number {
    const { sentBytes } = this.#transport;
    while ((this.#marks.peek()?.wireBytes ?? Infinity) <= sentBytes)
      this.#sentStompBytes = this.#marks.shift()!.stompBytes;
    return this.#sentStompBytes;
  }

  get unsentStompBytes(): number {
    return this.#stompBytes - this.sentStompBytes;
  }

  /** Whether the client sends commands without reading their answers, which the session does not see. */
  get isCongested(): boolean {
    return this.#transport.sentBytes < this.#ownEnds[0];
  }

  /** A new session counts its output from 0. */
  beginSession(): void {
    this.#marks = new Fifo();
    this.#stompBytes = 0;
    this.#sentStompBytes = 0;
  }

  /** `stompBytes`: how much of the session's output these bytes stand for; 0: they are the translator's own. */
  write(bytes: Uint8Array, stompBytes: number): void {
    this.#wireBytes += bytes.length;
    this.#stompBytes += stompBytes;
    if (stompBytes > 0) this.#marks.push({ wireBytes: this.#wireBytes, stompBytes: this.#stompBytes });
    else this.#ownBytes += bytes.length;
    if (this.#ownBytes >= ownBytesMax) {
      this.#ownBytes = 0;
      this.#ownEnds = [this.#ownEnds[1], this.#wireBytes];
    }
    if (bytes.length > 0) this.#transport.write(bytes);
  }
}
