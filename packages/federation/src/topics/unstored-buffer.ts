import { Fifo } from '@lockstep/core';
import type { ForwardedMessage, UnstoredMessage, UnstoredMessages } from '@lockstep/core';

/** Memory for the waiting messages, together with the bytes that wait in the link's connection. */
export const memoryBytesMax: number = 32 << 20;
/** Memory for a message besides its header block and body. */
export const overheadBytes = 400;

export function sizeOf({ headerBlock, body }: ForwardedMessage): number {
  return headerBlock.length + body.length;
}

/**
 * The topic messages that a link has yet to send and that are not stored in the log, in order. A message waits here
 * until its `state` is decided, and until the link has sent the earlier stored messages and announcements of demand.
 * The link's limit on unconfirmed messages does not apply, so the buffer drops and counts those for which it has no
 * room.
 *
 * A message has one of three states. It can only change from `pending` to one of the others, and never back.
 *
 * - `pending`: this broker is still giving the message to its own nodes, or applying the stored messages before it.
 * - `ready`: the message may leave.
 * - `void`: the message never leaves. Its producer's node has lost contact with the master, and publishes the message
 *   again if it returns. So `take` removes it without counting a drop.
 *
 * A message's `after` is its place in the order: it follows the stored messages up to that log position. For example,
 * the log has the stored messages S1 at position 40 and S2 at 41, and N was published between them, so its `after` is
 * 40. Once S1 is in the link's outbox, `release(41)` makes N due, and the outbox sends it with `take`. The outbox also
 * calls `take` before it sends S2. Invariant: the link carries S1, N and S2 in this order, or drops N.
 */
export class UnstoredBuffer {
  readonly #drops: Pick<UnstoredMessages, 'countDropped'>;
  readonly #bytesMax: number;
  readonly #messages = new Fifo<UnstoredMessage>();
  /** The sum of `sizeOf` the waiting messages. */
  #bytes = 0;
  /** The messages are numbered from 1. `release` has found those up to this number due, and not `pending`. */
  #released = 0;
  /** The messages up to this number are gone. It can exceed `#released`, because `take` needs no release. */
  #taken = 0;

  /** All waiting messages may leave at once, so the buffer holds no more bytes than the link may send in a second. */
  constructor(drops: Pick<UnstoredMessages, 'countDropped'>, bytesPerSecondMax: number) {
    this.#drops = drops;
    this.#bytesMax = bytesPerSecondMax;
  }

  get isEmpty(): boolean {
    return this.#messages.size === 0;
  }

  /**
   * False: the message is dropped. `unsentBytes`: the bytes that wait in the link's connection. The limits apply to
   * what waits already, so the size of the new message does not matter.
   */
  add(unstored: UnstoredMessage, unsentBytes: number): boolean {
    const memoryBytes = this.#bytes + this.#messages.size * overheadBytes + unsentBytes;
    if (this.#bytes >= this.#bytesMax || memoryBytes > memoryBytesMax) {
      this.#drops.countDropped(unstored.message, 'link-full');
      return false;
    }
    this.#messages.push(unstored);
    this.#bytes += sizeOf(unstored.message);
    return true;
  }

  /**
   * Releases the messages whose place in the order is before that log position, up to the first one that is still
   * `pending`. Returns the number of the last released message; null: this call has released none.
   */
  release(beforePosition: number): number | null {
    this.#released = Math.max(this.#released, this.#taken);
    const from = this.#released;
    for (; this.#released < this.#taken + this.#messages.size; this.#released++) {
      const next = this.#messages.at(this.#released - this.#taken)!;
      if (next.after >= beforePosition || next.state() === 'pending') break;
    }
    return this.#released === from ? null : this.#released;
  }

  /**
   * Sends messages until one has a number above `through`, or does not come before that log position. Returns false if
   * it had to stop earlier, at a message that is still `pending`.
   */
  take(through: number, beforePosition: number, send: (message: ForwardedMessage) => void): boolean {
    while (this.#taken < through && (this.#messages.peek()?.after ?? Infinity) < beforePosition) {
      const state = this.#messages.peek()!.state();
      if (state === 'pending') return false;
      const message = this.#shift();
      if (state === 'ready') send(message);
    }
    return true;
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    while (this.#messages.size > 0) this.#drops.countDropped(this.#shift(), 'link-down');
  }

  #shift(): ForwardedMessage {
    const { message } = this.#messages.shift()!;
    this.#bytes -= sizeOf(message);
    this.#taken++;
    return message;
  }
}
