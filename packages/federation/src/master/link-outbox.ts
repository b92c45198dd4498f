import { compareSeries } from '@lockstep/core';
import type { BoundCopy, ForwardedMessage, LinkPort } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { LinkAction, LinkMessage } from '../link/messages.ts';

type SendAction = Extract<LinkAction<ForwardedMessage>, { type: 'send' | 'sendBound' }>;

/** Records that are read from the log at a time. */
const recordsPerReadMax = 64;

/** The outgoing messages of a link, in order. Transfers wait until their records have been read from the log. */
export class LinkOutbox {
  readonly #link: string;
  readonly #port: LinkPort;
  readonly #send: (message: LinkMessage<ForwardedMessage>) => void;
  #waiting: SendAction[] = [];
  #head = 0;

  constructor(link: string, port: LinkPort, send: (message: LinkMessage<ForwardedMessage>) => void) {
    this.#link = link;
    this.#port = port;
    this.#send = send;
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    this.#waiting = [];
    this.#head = 0;
  }

  push(action: SendAction): void {
    this.#waiting.push(action);
  }

  /**
   * Sends all messages that are ready. Returns the number of a message that this master can't read from the log, or
   * null.
   */
  pump(): number | null {
    while (this.#head < this.#waiting.length) {
      const action = this.#waiting[this.#head]!;
      if (action.type === 'send') this.#send(action.message);
      else {
        // The receiver already has messages that were settled since.
        const bound = this.#port.bound(this.#link);
        const copy = bound?.at(action.number);
        if (this.#port.checksInvariants && copy !== undefined)
          assert(compareSeries(bound!.id, action.series) === 0, 'a transfer carries the message of its own series');
        const message = copy === undefined ? null : this.#port.toForwarded(copy);
        if (message === undefined) return action.number;
        if (message === null && copy !== undefined) {
          this.#readAhead();
          return null;
        }
        if (message !== null) {
          const { series, number, settled, creditKey } = action;
          this.#send({ type: 'handOver', series, number, settled, creditKey, message });
        }
      }
      this.#head++;
    }
    this.clear();
    return null;
  }

  #readAhead(): void {
    const series = this.#port.bound(this.#link);
    const copies: BoundCopy[] = [];
    for (let at = this.#head; at < this.#waiting.length && copies.length < recordsPerReadMax; at++) {
      const action = this.#waiting[at]!;
      const copy = action.type === 'sendBound' ? series?.at(action.number) : undefined;
      if (copy !== undefined) copies.push(copy);
    }
    this.#port.read(copies);
  }
}
