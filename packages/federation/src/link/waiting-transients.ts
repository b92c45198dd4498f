import { Fifo } from '@lockstep/core';
import type { LinkDropCause } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { LinkAction } from './messages.ts';

/** Further messages are dropped. */
const waitingMax = { messages: 25_000, bytes: 16 << 20 };

/** A topic message that is not stored, for one link. Its bytes must not change. */
export interface Transient<M> {
  readonly message: M;
  /** Size of header block and body. */
  readonly bytes: number;
  /** The stored messages up to this log position come before it, and the others after it. */
  readonly afterPosition: number;
}

/**
 * The transient messages of a link that wait for stored ones, in order. A message first waits until the stored ones
 * before it have room in the link's window. Then it has its place in the series, and waits until they are sent.
 */
export class WaitingTransients<M> {
  readonly #countDropped: (message: M, cause: LinkDropCause) => void;
  readonly #unplaced = new Fifo<Transient<M>>();
  readonly #placed = new Fifo<{ readonly transient: Transient<M>; readonly afterNumber: number }>();
  readonly #bytesMax: number;
  #bytes = 0;

  /** The messages may all leave at once, so no more wait than the link may send in a second. */
  constructor(bytesPerSecondMax: number, countDropped: (message: M, cause: LinkDropCause) => void) {
    this.#bytesMax = Math.min(waitingMax.bytes, bytesPerSecondMax);
    this.#countDropped = countDropped;
  }

  /** Returns false if the message is dropped. */
  add(transient: Transient<M>): boolean {
    if (this.#unplaced.size + this.#placed.size >= waitingMax.messages || this.#bytes >= this.#bytesMax) {
      this.#countDropped(transient.message, 'link-full');
      return false;
    }
    this.#unplaced.push(transient);
    this.#bytes += transient.bytes;
    return true;
  }

  /** The messages that come before that log position follow this number of the series. */
  place(beforePosition: number, afterNumber: number): void {
    while (this.#unplaced.size > 0 && this.#unplaced.peek()!.afterPosition < beforePosition)
      this.#placed.push({ transient: this.#unplaced.shift()!, afterNumber });
  }

  /** Sends the messages that follow the numbers up to this one. */
  sendAfter(number: number, out: LinkAction<M>[]): void {
    while (this.#placed.size > 0 && this.#placed.peek()!.afterNumber <= number) {
      const { message, bytes } = this.#placed.shift()!.transient;
      this.#bytes -= bytes;
      out.push({ type: 'send', message: { type: 'pass', creditKey: null, message } });
    }
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    while (this.#placed.size > 0) this.#countDropped(this.#placed.shift()!.transient.message, 'link-down');
    while (this.#unplaced.size > 0) this.#countDropped(this.#unplaced.shift()!.message, 'link-down');
    this.#bytes = 0;
  }

  checkInvariants(): void {
    assert(
      this.#unplaced.size + this.#placed.size <= waitingMax.messages,
      'a limited number of transient messages wait',
    );
  }
}
