import { Fifo } from '@lockstep/core';
import type { Connection } from '@lockstep/kernel';

/** The translator's own output is counted in portions of this size. One to two of them may wait for the client. */
const portionBytes = 128 * 1024;

/**
 * Writes OpenWire commands to the client's connection, and keeps a client that does not read from filling the node's
 * memory. There are two kinds of output, each with its own limit:
 *
 * - Translated frames of the STOMP session. The session limits these itself, but counts in bytes of STOMP. This class
 *   therefore converts the transport's progress back. For example, frames of 100 and 200 bytes become commands of 150
 *   and 260 bytes. When the transport has sent 300 bytes, only the first is complete, so `sentStompBytes` is 100.
 * - The translator's *own* commands, such as answers that need no STOMP frame. The session does not see these, so the
 *   connection stops reading the client's commands while `isCongested`.
 *
 * A *wire offset* is a number of bytes since the connection began, like `Connection.sentBytes`.
 */
export class WireOutput {
  readonly #transport: Connection;
  /** The wire offset of the end of all that is written. */
  #wireBytes = 0;

  /** The output of the present session: all that is written, and the part that is known to be sent. */
  #stompBytes = 0;
  #sentStompBytes = 0;
  /**
   * One mark for each write of the session that is not known to be sent, oldest first. At the wire offset `wireBytes`,
   * the transport has sent the session's first `stompBytes`.
   */
  #marks = new Fifo<{ readonly wireBytes: number; readonly stompBytes: number }>();

  /** The own bytes in the present portion. Always less than `portionBytes`. */
  #ownBytes = 0;
  /** The wire offsets at which the last complete portion has ended, and the one before it; 0: there is none yet. */
  #lastPortionEnd = 0;
  #earlierPortionEnd = 0;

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

  /** Whether more than a whole portion of own commands waits: the client sends commands, and reads no answers. */
  get isCongested(): boolean {
    return this.#transport.sentBytes < this.#earlierPortionEnd;
  }

  /** The connection continues with a new STOMP session, which counts its output from 0. */
  beginSession(): void {
    this.#marks = new Fifo();
    this.#stompBytes = 0;
    this.#sentStompBytes = 0;
  }

  /** `stompBytes`: how much of the session's output these bytes stand for; 0: they are the translator's own. */
  write(chunks: readonly Uint8Array[], stompBytes: number): void {
    let bytes = 0;
    for (const chunk of chunks) bytes += chunk.length;
    this.#wireBytes += bytes;
    this.#stompBytes += stompBytes;
    if (stompBytes > 0) this.#marks.push({ wireBytes: this.#wireBytes, stompBytes: this.#stompBytes });
    else this.#ownBytes += bytes;
    if (this.#ownBytes >= portionBytes) {
      this.#ownBytes = 0;
      this.#earlierPortionEnd = this.#lastPortionEnd;
      this.#lastPortionEnd = this.#wireBytes;
    }
    if (chunks.length > 1) this.#transport.cork();
    for (const chunk of chunks) this.#transport.write(chunk);
    if (chunks.length > 1) this.#transport.uncork();
  }
}
