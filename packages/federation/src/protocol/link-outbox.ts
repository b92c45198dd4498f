import { compareSeries, recordNotRead, recordUnreadable } from '@lockstep/core';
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
  /** Tells the message's brokers of earlier messages that they have missed. */
  reportBefore(link: string, message: ForwardedMessage): void;
  /** Notes a non-stored message, which is lost if the connection breaks now. */
  noteCarried(link: string, message: ForwardedMessage): void;
}

/** Records that are read from the log at a time. */
const recordsPerReadMax = 64;

/**
 * What a link has yet to write to its connection, in order. There are three kinds of action:
 *
 * - `send`: a message of the link's protocol.
 * - `sendBound`: a stored message, by its number in the link's *series* of consecutive numbers. It goes as `handOver`.
 * - `sendUnstored`: topic messages that are not stored in the log. Each goes as `pass`.
 *
 * Invariants:
 *
 * - `#queued` leaves in order. A stored message stops all behind it until its record has been read from the log.
 * - No message overtakes the announcement of an earlier subscription to a topic. Announcements go in numbered
 *   *batches*, and a message is *held* in `#awaitingBatch` until its batch is sent.
 *
 * For example, a client subscribes to /topic/answers, and then sends a request. The subscription will be in batch 4, so
 * the request is held until then. Otherwise the reply could find no subscriber at the other broker, and be lost.
 */
export class LinkOutbox {
  readonly #link: string;
  readonly #local: LocalBroker;
  readonly #demand: NetworkDemand;
  readonly #connections: ConnectionPort;
  /** The actions from the index `#head` on are still to be sent. */
  #queued: SendAction[] = [];
  #head = 0;
  /** Messages that wait for a batch of announcements, in order. They move to `#queued` when that `batch` is sent. */
  #awaitingBatch: { readonly action: SendAction; readonly batch: number }[] = [];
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
    return (this.#awaitingBatch.at(-1)?.batch ?? 0) > (this.#demand.neighbours.progressOf(this.#link)?.sentBatch ?? 0);
  }

  get hasUnstored(): boolean {
    return !this.#unstored.isEmpty;
  }

  /** Drops all messages, because the connection has ended. */
  clear(): void {
    this.#unstored.clear();
    this.#queued = [];
    this.#head = 0;
    this.#awaitingBatch = [];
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
   * Adds an action. Announcements go out in numbered batches, and the link *awaits* the batch with the latest
   * subscriptions to topics.
   *
   * - A client's message is held until that batch is sent.
   * - The `begin` and `end` of a series are held while such messages are.
   * - All other messages of the protocol pass, among them the announcement itself.
   */
  push(action: SendAction): void {
    const progress = this.#demand.neighbours.progressOf(this.#link);
    const isClientMessage = action.type !== 'send';
    // The beginning and the end of a series keep their place among the transfers.
    const keepsOrder = isClientMessage || action.message.type === 'begin' || action.message.type === 'end';
    const wouldOvertakeDemand = isClientMessage && progress !== null && progress.awaitedBatch > progress.sentBatch;
    const wouldOvertakeHeld = keepsOrder && this.#awaitingBatch.length > 0;
    if (!wouldOvertakeDemand && !wouldOvertakeHeld) return void this.#queued.push(action);
    this.#awaitingBatch.push({ action, batch: progress?.awaitedBatch ?? 0 });
  }

  /**
   * Sends all messages that are ready. Returns the number of a message that this master can't read from the log, or
   * null. It stops at a message that has to wait or is unreadable, and the next call begins with that one.
   */
  pump(): number | null {
    const { state, reader, checksInvariants } = this.#local;
    if (this.#awaitingBatch.length > 0)
      this.#queueAnnounced(this.#demand.neighbours.progressOf(this.#link)?.sentBatch ?? 0);
    for (; this.#head < this.#queued.length; this.#head++) {
      const action = this.#queued[this.#head]!;
      if (action.type === 'send') {
        this.#connections.send(this.#link, action.message);
        continue;
      }
      if (action.type === 'sendUnstored') {
        this.#unstored.take(action.through, Infinity, this.#pass);
        continue;
      }

      const { series, number, settled, creditKey, isRetry } = action;
      const bound = state.seriesOf(this.#link);
      // The replicated state has the message's log position, but not its bytes.
      const copy = bound?.at(number);
      // The message is settled already, by the answer to an earlier transfer, so it is skipped.
      if (copy === undefined) continue;
      if (checksInvariants)
        assert(compareSeries(bound!.id, series) === 0, 'a transfer carries the message of its own series');
      // The non-stored messages that were published before a topic's message go first. If the caller has not
      // released one of them yet, all wait. Only a topic's message has `forward`.
      const isOfTopic = copy.forward !== null;
      if (isOfTopic && !this.#unstored.take(Infinity, copy.position, this.#pass)) return null;

      const message = reader.toForwarded(copy);
      if (message === recordUnreadable) return number;
      if (message === recordNotRead) {
        this.#readAhead();
        return null;
      }
      this.#gaps.reportBefore(this.#link, message);
      this.#connections.send(this.#link, { type: 'handOver', series, number, settled, creditKey, isRetry, message });
    }
    this.#queued = [];
    this.#head = 0;
    return null;
  }

  /** Ends the hold of the messages whose batch has been sent. */
  #queueAnnounced(sentBatch: number): void {
    const first = this.#awaitingBatch.findIndex(({ batch }) => batch > sentBatch);
    for (const { action } of this.#awaitingBatch.splice(0, first === -1 ? Infinity : first)) this.#queued.push(action);
  }

  /** Requests the records of the next stored messages from the log. */
  #readAhead(): void {
    const series = this.#local.state.seriesOf(this.#link);
    const copies: BoundCopy[] = [];
    for (let at = this.#head; at < this.#queued.length && copies.length < recordsPerReadMax; at++) {
      const action = this.#queued[at]!;
      const copy = action.type === 'sendBound' ? series?.at(action.number) : undefined;
      if (copy !== undefined) copies.push(copy);
    }
    this.#local.reader.read(copies);
  }
}
