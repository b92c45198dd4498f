import { compareSeries, receivedSeriesKey } from '@lockstep/core';
import type { RefusedNumber, SeriesId, SeriesProgress, SharedRefusal, TransferRefusal } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import { GrantedCredit } from './link-credit.ts';
import type { ReceiverCapacity } from './link-credit.ts';
import type { LinkAction, LinkHello, LinkMessage } from './messages.ts';

/** The committed state that the receiving side of a link reads. */
export interface ReceivingStore<M> {
  /** Committed progress of the series from that broker over that link; undefined: it has never sent any. */
  received(key: string): SeriesProgress | undefined;
  /** Only a topic's message may arrive without a number. */
  isOfTopic(message: M): boolean;
  /** Why the message is refused; null: it is accepted. */
  refusalFor(message: M): TransferRefusal | null;
  /** Returns the refusals that a full queue has caused, each with all topics that feed that queue. */
  sharedRefusals(series: SeriesId, refused: readonly RefusedNumber[]): readonly SharedRefusal[];
}

/**
 * A proposal that is not committed after this time counts as lost, and the receiver asks the sender for the message
 * again. The time doubles with each repetition.
 */
const stalledMs = 1000;
const stalledMsMax = 30_000;

type HandOver<M> = Extract<LinkMessage<M>, { type: 'handOver' }>;

/**
 * The receiving half of a link, for one connection. The sender numbers its messages, and these numbers form a *series*.
 * This class proposes an entry for each request, and replies when `pump` finds that entry committed. For example:
 *
 *   from the sender   proposal        reply after the commit
 *   begin             beginReceived   progress: received up to 6
 *   handOver 7, 8     takeOver 7, 8   taken: up to 8
 *   end               endReceived     ended: received up to 8
 *
 * It also grants *credit*: the number of queue messages that the sender may transfer.
 *
 * Invariant: a reply states only what is committed. It therefore holds after a change of master, and the sender may
 * repeat any request.
 */
export class IncomingMessages<M> {
  readonly #store: ReceivingStore<M>;
  readonly #granted = new GrantedCredit();
  /** Series whose `begin` and `end` still need a reply. */
  #beginningSeries: SeriesId | null = null;
  #endingSeries: SeriesId | null = null;
  /** The series that is open now. */
  #series: SeriesId | null = null;
  /** The sender has had replies up to this number of `#series`. */
  #confirmedUpTo = 0;
  #confirmedCount: number;
  /** The highest number that has arrived. While it exceeds `#confirmedUpTo`, the link waits for its log. */
  #proposedUpTo = 0;
  /** When the wait for the log began, or the log last advanced. The wait times out `#retryDelayMs` later. */
  #lastProgressMs = 0;
  #retryDelayMs = stalledMs;

  /** `confirmedBefore`: messages that were confirmed on earlier connections. */
  constructor(store: ReceivingStore<M>, confirmedBefore: number = 0) {
    this.#store = store;
    this.#confirmedCount = confirmedBefore;
  }

  /** When `pump` must be called even if nothing was committed; Infinity: not at all. */
  get nextMs(): number {
    return this.#isWaiting ? this.#lastProgressMs + this.#retryDelayMs : Infinity;
  }

  /** Messages that were stored. */
  get confirmedCount(): number {
    return this.#confirmedCount;
  }

  beginSeries(series: SeriesId, nowMs: number, out: LinkAction<M>[]): void {
    this.#beginningSeries = series;
    out.push({ type: 'propose', command: { type: 'beginReceived', series } });
    this.pump(nowMs, out);
  }

  endSeries(series: SeriesId, nowMs: number, out: LinkAction<M>[]): void {
    this.#endingSeries = series;
    this.#series = null;
    out.push({ type: 'propose', command: { type: 'endReceived', series } });
    this.pump(nowMs, out);
  }

  /**
   * Proposes the entry that stores or refuses the message. The log ignores a number that is not the next one, so a
   * repeated transfer does no harm. `settled`: the sender has processed the replies up to that number. `creditKey`: the
   * queue or pattern whose credit the message uses. Returns false if the remote broker has not begun this series.
   */
  receiveTransfer(
    { series, number, settled, creditKey, isRetry: isMarked = false, message }: HandOver<M>,
    { isBridge }: LinkHello,
    nowMs: number,
    out: LinkAction<M>[],
  ): boolean {
    if (this.#series === null || compareSeries(series, this.#series) !== 0) return false;
    this.countReceived(creditKey);
    if (!this.#isWaiting) this.#lastProgressMs = nowMs;
    this.#proposedUpTo = Math.max(this.#proposedUpTo, number);
    const refusal = this.#store.refusalFor(message);
    // After a refusal for lack of room, this broker also refuses the destination's later messages, to keep their order.
    // `isRetry` true: the sender has begun again with the oldest one, which ends these refusals. False: an ordinary
    // transfer. Undefined: the sender is a *bridge* to another product, and never marks its retries.
    const isRetry = isBridge === true ? undefined : isMarked;
    out.push({
      type: 'propose',
      command: { type: 'takeOver', series, number, settled, refusal, isRetry, message },
    });
    return true;
  }

  /** Counts an arrived message against the credit of `creditKey`; null: it uses none. */
  countReceived(creditKey: string | null): void {
    if (creditKey !== null) this.#granted.countReceived(creditKey);
  }

  /**
   * Grants credit for these destinations and patterns. A `grant` has the new limits, as totals of messages.
   * `closeCredit` names those that nobody wants any more.
   */
  grantCredit(available: Iterable<ReceiverCapacity>, out: LinkAction<M>[]): void {
    const limits: [string, number][] = [];
    const creditKeys: string[] = [];
    for (const credit of available) {
      if (credit.isEnded === true) {
        if (this.#granted.close(credit.creditKey)) creditKeys.push(credit.creditKey);
        continue;
      }
      const limit = this.#granted.updateLimit(credit);
      if (limit !== null) limits.push([credit.creditKey, limit]);
    }
    if (creditKeys.length > 0) out.push({ type: 'send', message: { type: 'closeCredit', creditKeys } });
    if (limits.length > 0) out.push({ type: 'send', message: { type: 'grant', limits } });
  }

  /** Sends the replies that are due. Call it whenever an entry may have been committed. */
  pump(nowMs: number, out: LinkAction<M>[]): void {
    if (this.#beginningSeries !== null) this.#answerBegin(this.#beginningSeries, out);
    if (this.#endingSeries !== null) this.#answerEnd(this.#endingSeries, out);
    const progress = this.#series === null ? undefined : this.#store.received(receivedSeriesKey(this.#series));
    if (progress === undefined) return;
    if (progress.received > this.#confirmedUpTo) {
      const refused = progress.refused.filter(({ number }) => number > this.#confirmedUpTo);
      this.#confirmedCount += progress.received - this.#confirmedUpTo - refused.length;
      this.#confirmedUpTo = progress.received;
      this.#lastProgressMs = nowMs;
      this.#retryDelayMs = stalledMs;
      const taken = { type: 'taken', upTo: progress.received, refused } as const;
      const shared = this.#store.sharedRefusals(progress.id, refused);
      out.push({ type: 'send', message: shared.length === 0 ? taken : { ...taken, shared } });
    } else if (nowMs >= this.nextMs) {
      // The proposals count as lost. `progress` makes the sender repeat all transfers after `received`.
      this.#proposedUpTo = progress.received;
      this.#retryDelayMs = Math.min(this.#retryDelayMs * 2, stalledMsMax);
      out.push({ type: 'send', message: { type: 'progress', progress } });
    }
  }

  checkInvariants(): void {
    if (this.#series === null) return;
    const progress = this.#store.received(receivedSeriesKey(this.#series));
    assert(progress !== undefined, 'a series is open only after its beginning is committed');
    // `compareSeries` is positive if its first argument is the later series.
    const order = compareSeries(progress.id, this.#series);
    assert(order >= 0, 'the committed series of a sender never goes back');
    assert(order > 0 || this.#confirmedUpTo <= progress.received, 'only committed numbers are confirmed');
  }

  get #isWaiting(): boolean {
    return this.#series !== null && this.#proposedUpTo > this.#confirmedUpTo;
  }

  /**
   * Replies once the log has the requested series, or a later one of the same link. Transfers are accepted afterwards
   * only if the log's series is the requested one, and has not ended.
   */
  #answerBegin(series: SeriesId, out: LinkAction<M>[]): void {
    const progress = this.#store.received(receivedSeriesKey(series));
    if (progress === undefined || compareSeries(progress.id, series) < 0) return;
    this.#beginningSeries = null;
    const canContinue = compareSeries(progress.id, series) === 0 && !progress.ended;
    this.#series = canContinue ? series : null;
    this.#confirmedUpTo = this.#proposedUpTo = progress.received;
    out.push({ type: 'send', message: { type: 'progress', progress } });
  }

  /** Replies once the log has ended that series, or has a later one of the same link. */
  #answerEnd(series: SeriesId, out: LinkAction<M>[]): void {
    const progress = this.#store.received(receivedSeriesKey(series));
    if (progress === undefined) return;
    const order = compareSeries(progress.id, series);
    if (order < 0 || (order === 0 && !progress.ended)) return;
    this.#endingSeries = null;
    out.push({ type: 'send', message: { type: 'ended', series, progress } });
  }
}
