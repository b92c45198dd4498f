import { compareSeries } from '@lockstep/core';
import type { BoundCopy, ForwardedMessage, LinkPort } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { NetworkDemand } from '../demand/network-demand.ts';
import type { LinkAction } from '../link/messages.ts';
import type { ConnectionPort } from './broker-links.ts';

type SendAction = Extract<LinkAction<ForwardedMessage>, { type: 'send' | 'sendBound' }>;

/** Records that are read from the log at a time. */
const recordsPerReadMax = 64;

/** Memory for the transient messages that wait for an announcement. Beyond it, all messages go ahead. */
const heldBytesMax = 16 << 20;
/** No window limits transient messages, so they are dropped while this much waits for a slow line. */
const unsentBytesMax = 32 << 20;
/** Memory for a transient message besides its header block and body. */
const overheadBytes = 300;

/** Returns the memory of a transient message; 0 for other actions. */
function transientBytesOf(action: SendAction): number {
  if (action.type !== 'send' || action.message.type !== 'pass') return 0;
  const { headerBlock, body } = action.message.message;
  return headerBlock.length + body.length + overheadBytes;
}

/**
 * The outgoing messages of a link, in order. Transfers wait until their records have been read from the log. No message
 * overtakes the announcement of an earlier subscription to a topic, because the reply to it would be lost.
 */
export class LinkOutbox {
  readonly #link: string;
  readonly #port: LinkPort;
  readonly #demand: NetworkDemand;
  readonly #connections: ConnectionPort;
  #waiting: SendAction[] = [];
  #head = 0;
  /** The memory of all transient messages here, held or not. */
  #transientBytes = 0;
  /** Messages that wait for a batch of announcements. */
  #held: { readonly action: SendAction; readonly batch: number; readonly bytes: number }[] = [];
  #heldBytes = 0;

  constructor(link: string, port: LinkPort, demand: NetworkDemand, connections: ConnectionPort) {
    this.#link = link;
    this.#port = port;
    this.#demand = demand;
    this.#connections = connections;
  }

  get awaitsAnnouncement(): boolean {
    return (this.#held.at(-1)?.batch ?? 0) > (this.#demand.progressOf(this.#link)?.sentBatch ?? 0);
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    for (const action of [...this.#waiting.slice(this.#head), ...this.#held.map((held) => held.action)])
      if (action.type === 'send' && action.message.type === 'pass')
        this.#port.topicMessages.countDropped(action.message.message, 'link-down');
    this.#waiting = [];
    this.#head = 0;
    this.#held = [];
    this.#heldBytes = 0;
    this.#transientBytes = 0;
  }

  push(action: SendAction): void {
    const progress = this.#demand.progressOf(this.#link);
    const message = action.type === 'send' ? action.message : null;
    if (
      message?.type === 'pass' &&
      this.#transientBytes + this.#connections.countUnsentBytes(this.#link) > unsentBytesMax
    )
      return this.#port.topicMessages.countDropped(message.message, 'link-full');
    const bytes = transientBytesOf(action);
    this.#transientBytes += bytes;
    const isTransfer = message === null || message.type === 'pass';
    const isEarly = isTransfer && progress !== null && progress.awaitedBatch > progress.sentBatch;
    // The beginning and the end of a series keep their place among the transfers.
    const isBehind = this.#held.length > 0 && (isTransfer || message.type === 'begin' || message.type === 'end');
    if (!isEarly && !isBehind) return void this.#waiting.push(action);
    this.#held.push({ action, batch: progress?.awaitedBatch ?? 0, bytes });
    this.#heldBytes += bytes;
    if (this.#heldBytes > heldBytesMax) this.#release(Infinity);
  }

  /**
   * Sends all messages that are ready. Returns the number of a message that this master can't read from the log, or
   * null.
   */
  pump(): number | null {
    if (this.#held.length > 0) this.#release(this.#demand.progressOf(this.#link)?.sentBatch ?? 0);
    while (this.#head < this.#waiting.length) {
      const action = this.#waiting[this.#head]!;
      if (action.type === 'send') this.#connections.send(this.#link, action.message);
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
          this.#connections.send(this.#link, { type: 'handOver', series, number, settled, creditKey, message });
        }
      }
      this.#transientBytes -= transientBytesOf(action);
      this.#head++;
    }
    this.#waiting = [];
    this.#head = 0;
    return null;
  }

  #release(sentBatch: number): void {
    const first = this.#held.findIndex(({ batch }) => batch > sentBatch);
    for (const { action, bytes } of this.#held.splice(0, first === -1 ? Infinity : first)) {
      this.#waiting.push(action);
      this.#heldBytes -= bytes;
    }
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
