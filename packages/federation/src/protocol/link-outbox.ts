import { compareSeries } from '@lockstep/core';
import type { BoundCopy, ForwardedMessage, LocalBroker, UnstoredMessage } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { BrokerLink, ConnectionPort } from '../broker-links.ts';
import type { NetworkDemand } from '../demand/network-demand.ts';
import { UnstoredBuffer } from '../topics/unstored-buffer.ts';
import type { LinkAction } from './messages.ts';

type SendAction =
  | Extract<LinkAction<ForwardedMessage>, { type: 'send' | 'sendBound' }>
  /** At this place in the order, the messages of the `UnstoredBuffer` up to the number `through` are sent. */
  | { readonly type: 'sendUnstored'; readonly through: number };

/** The part of `GapReporter` that learns of each message before it is written. */
interface OutboxGaps {
  reportBefore(link: string, message: ForwardedMessage): void;
  noteCarried(link: string, message: ForwardedMessage): void;
}

/** Records that are read from the log at a time. */
const recordsPerReadMax = 64;

/**
 * What a link has yet to write to its connection, in order. There are three kinds: messages of the protocol (`send`),
 * stored messages by their number in the link's series (`sendBound`), and topic messages that are not stored.
 *
 * Invariants:
 *
 * - `#waiting` leaves in order. A stored message stops all behind it until its record has been read from the log.
 * - No message overtakes the announcement of an earlier subscription to a topic. Announcements go in numbered
 *   *batches*, and a message stays in `#held` until its batch is sent.
 *
 * For example, a client subscribes to /topic/answers, and then sends a request. The subscription will be in batch 4, so
 * the request is held until then. Otherwise the reply could find no subscriber at the other broker, and be lost.
 *
 * A *series* is the consecutive numbers of the link's stored messages, and a message is *bound* from its numbering
 * until the receiver's answer is logged. On the connection, a stored message is a `handOver`, and a non-stored one a
 * `pass`.
 */
export class LinkOutbox {
  readonly #link: string;
  readonly #local: LocalBroker;
  readonly #demand: NetworkDemand;
  readonly #connections: ConnectionPort;
  /** The actions from the index `#head` on are still to be sent. */
  #waiting: SendAction[] = [];
  #head = 0;
  /** Messages that wait for a batch of announcements, in order. They move to `#waiting` when that `batch` is sent. */
  #held: { readonly action: SendAction; readonly batch: number }[] = [];
  readonly #unstored: UnstoredBuffer;
  readonly #gaps: OutboxGaps;
  readonly #pass = (message: ForwardedMessage): void => {
    this.#gaps.reportBefore(this.#link, message);
    this.#gaps.noteCarried(this.#link, message);
    this.#connections.send(this.#link, { type: 'pass', creditKey: null, message });
  };

  constructor(
    link: BrokerLink,
    local: LocalBroker,
    demand: NetworkDemand,
    connections: ConnectionPort,
    gaps: OutboxGaps,
  ) {
    this.#gaps = gaps;
    this.#link = link.name;
    this.#unstored = new UnstoredBuffer(local.unstored, link.bytesPerSecondMax);
    this.#local = local;
    this.#demand = demand;
    this.#connections = connections;
  }

  /** True if messages are held, so that the link should announce at once. */
  get awaitsAnnouncement(): boolean {
    return (this.#held.at(-1)?.batch ?? 0) > (this.#demand.neighbours.progressOf(this.#link)?.sentBatch ?? 0);
  }

  get hasUnstored(): boolean {
    return !this.#unstored.isEmpty;
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    this.#unstored.clear();
    this.#waiting = [];
    this.#head = 0;
    this.#held = [];
  }

  /** False: the message is dropped. */
  addUnstored(unstored: UnstoredMessage): boolean {
    return this.#unstored.add(unstored, this.#connections.countUnsentBytes(this.#link));
  }

  /**
   * Lets the non-stored messages go that precede that log position. The caller guarantees that all of the link's stored
   * topic messages before that position have been pushed.
   */
  releaseUnstored(beforePosition: number): void {
    const through = this.#unstored.release(beforePosition);
    if (through !== null) this.push({ type: 'sendUnstored', through });
  }

  /**
   * Adds an action. A client's message is held while `awaitedBatch`, which has all subscriptions to topics that this
   * broker knows now, is beyond `sentBatch`. Most messages of the protocol are never held, so the announcement itself
   * can pass.
   *
   * `progress` is null if the link announces nothing. Once a message is held, all later stored and non-stored messages
   * are held behind it.
   */
  push(action: SendAction): void {
    const progress = this.#demand.neighbours.progressOf(this.#link);
    const message = action.type === 'send' ? action.message : null;
    const isClientMessage = message === null;
    const isEarly = isClientMessage && progress !== null && progress.awaitedBatch > progress.sentBatch;
    // The beginning and the end of a series keep their place among the transfers.
    const isBehind = this.#held.length > 0 && (isClientMessage || message.type === 'begin' || message.type === 'end');
    if (!isEarly && !isBehind) return void this.#waiting.push(action);
    this.#held.push({ action, batch: progress?.awaitedBatch ?? 0 });
  }

  /**
   * Sends all messages that are ready. Returns the number of a message that this master can't read from the log, or
   * null. It stops at a message that has to wait or is unreadable, and the next call begins with that one.
   *
   * A stored message takes the first case that fits:
   *
   * 1. It is not bound any more: it is skipped.
   * 2. It is of a topic, and an earlier non-stored message may not leave yet: it waits.
   * 3. Its record in the log is unreadable: its number is returned.
   * 4. Its record is not in memory: it waits, and the next records are requested.
   * 5. It is sent.
   */
  pump(): number | null {
    if (this.#held.length > 0) this.#release(this.#demand.neighbours.progressOf(this.#link)?.sentBatch ?? 0);
    while (this.#head < this.#waiting.length) {
      const action = this.#waiting[this.#head]!;
      if (action.type === 'send') this.#connections.send(this.#link, action.message);
      else if (action.type === 'sendUnstored') this.#unstored.take(action.through, Infinity, this.#pass);
      else {
        // A message that is not bound any more was settled while it waited here. The receiver has it, so it is skipped.
        // `copy` is what the replicated state has of the message: its log position, but not its bytes.
        const bound = this.#local.state.seriesOf(this.#link);
        const copy = bound?.at(action.number);
        if (this.#local.checksInvariants && copy !== undefined)
          assert(compareSeries(bound!.id, action.series) === 0, 'a transfer carries the message of its own series');
        // A copy without `place` is of a topic. The non-stored messages that were published before it go first.
        if (copy?.place === null && !this.#unstored.take(Infinity, copy.position, this.#pass)) return null;
        const message = copy === undefined ? null : this.#local.reader.toForwarded(copy);
        // Undefined: the record is unreadable. Null: it is not in memory yet, or there is no copy.
        if (message === undefined) return action.number;
        if (message === null && copy !== undefined) {
          this.#readAhead();
          return null;
        }
        if (message !== null) {
          const { series, number, settled, creditKey, isRetry } = action;
          const transfer = { type: 'handOver', series, number, settled, creditKey, isRetry, message } as const;
          this.#gaps.reportBefore(this.#link, message);
          this.#connections.send(this.#link, transfer);
        }
      }
      this.#head++;
    }
    this.#waiting = [];
    this.#head = 0;
    return null;
  }

  #release(sentBatch: number): void {
    const first = this.#held.findIndex(({ batch }) => batch > sentBatch);
    for (const { action } of this.#held.splice(0, first === -1 ? Infinity : first)) this.#waiting.push(action);
  }

  /** Requests the records of the next stored messages from the log. */
  #readAhead(): void {
    const series = this.#local.state.seriesOf(this.#link);
    const copies: BoundCopy[] = [];
    for (let at = this.#head; at < this.#waiting.length && copies.length < recordsPerReadMax; at++) {
      const action = this.#waiting[at]!;
      const copy = action.type === 'sendBound' ? series?.at(action.number) : undefined;
      if (copy !== undefined) copies.push(copy);
    }
    this.#local.reader.read(copies);
  }
}
