import type { RefusedNumber, SeriesId } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { BridgeAction } from '../bridge-types.ts';

/**
 * The link may always have this many bytes in flight to a bridge. That is more than a link to another Lockstep broker
 * gets, because one destination that waits for a receipt must leave room for the others.
 */
export const bridgeWindowBytes: number = 16 * 1024 * 1024;

/** The outcome of a number that the link has left out (see `add`). The link is told that it is accepted. */
const skipped = Symbol('skipped');
/** The outcome of a message that returns to its queue. */
const returned = Symbol('returned');

/** A string is the id of a message that the remote broker has accepted. */
type Outcome = string | typeof skipped | typeof returned;

/**
 * Answers the link in place of another product. The link gives its messages the consecutive numbers of a *series*, and
 * expects answers in that order. A message with a receipt counts as stored; after a disconnect, those without one are
 * sent again.
 *
 * For example, 5, 6 and 7 are sent on different connections. The receipts of 5 and 7 arrive, so `flush` answers "up to
 * 5". When 6 is refused, it answers "up to 7, and 6 is refused".
 *
 * Invariant: each number that the link has handed over gets one outcome, and is answered once.
 */
export class SentMessages<M> {
  /** Null until the link's first `begin`. Nothing is answered before that. */
  #series: SeriesId | null = null;
  /** The link has answers up to this number. */
  #answered = 0;
  /**
   * Sizes in bytes of the messages after `#answered`, in order: index 0 belongs to the number `#answered + 1`. A
   * skipped number has the size 0.
   */
  #sizes: number[] = [];
  /** The outcomes that the link has not been told yet, by number. */
  readonly #outcomes = new Map<number, Outcome>();

  /** Ids of the accepted messages that the link has not been told about. */
  get unreported(): readonly string[] {
    return [...this.#outcomes.values()].filter((outcome) => typeof outcome === 'string');
  }

  /**
   * Whether a message without an outcome holds up others: later outcomes wait behind it, or the link may send no more.
   * Call `flush` first. `window`: the greatest number of messages that the link hands over without an answer.
   */
  isWindowBlocked(window: number): boolean {
    if (this.#outcomes.size > 0 || this.#sizes.length >= window) return true;
    return this.#sizes.reduce((sum, bytes) => sum + bytes, 0) >= bridgeWindowBytes;
  }

  /**
   * Continues the series after `settled`, the last number whose answer this broker has committed to its log. Forgets
   * all messages and outcomes. The reply `progress` tells the link to hand over the numbers after `received`.
   */
  begin(series: SeriesId, settled: number, out: BridgeAction<M>[]): void {
    this.#series = series;
    this.#answered = settled;
    this.#sizes = [];
    this.#outcomes.clear();
    const progress = { id: series, received: settled, ended: false, refused: [] };
    out.push({ type: 'toLink', message: { type: 'progress', progress } });
  }

  /**
   * Ends the series, so that messages without a receipt are taken back. The remote broker may have them nevertheless.
   * The reply claims no number as `received`, so the link takes back all that have no answer.
   */
  end(series: SeriesId, out: BridgeAction<M>[]): void {
    const progress = { id: series, received: 0, ended: true, refused: [] };
    out.push({ type: 'toLink', message: { type: 'ended', series, progress } });
  }

  /**
   * Notes a message that the link has handed over. Numbers must rise, but some may be left out. That happens after a
   * reconnect, if the previous bridge's last answer is committed only after `begin`: the link then knows that these
   * numbers are answered, and does not hand them over again.
   */
  add(number: number, bytes: number): void {
    while (this.#answered + this.#sizes.length + 1 < number) {
      this.#sizes.push(0);
      this.#outcomes.set(this.#answered + this.#sizes.length, skipped);
    }
    this.#sizes.push(bytes);
  }

  /**
   * The remote broker has confirmed the message. `id` identifies it even if the link hands it over again with another
   * number.
   */
  accept(number: number, id: string): void {
    this.#outcomes.set(number, id);
  }

  /** The message returns to its place in the queue. That counts no delivery, so it never becomes a dead letter. */
  refuse(number: number): void {
    this.#outcomes.set(number, returned);
  }

  /** `pending`: the numbers that still get an outcome. A number that never gets one would hold up all later answers. */
  checkInvariants(pending: readonly number[]): void {
    const numbers = [...pending, ...this.#outcomes.keys()].sort((left, right) => left - right);
    const isComplete =
      numbers.length === this.#sizes.length && numbers.every((number, i) => number === this.#answered + 1 + i);
    assert(isComplete, 'each number that was handed over gets one outcome');
  }

  /** Sends the link all answers that follow without a gap. */
  flush(out: BridgeAction<M>[]): void {
    const refused: RefusedNumber[] = [];
    let upTo = this.#answered;
    for (let next = this.#outcomes.get(upTo + 1); next !== undefined; next = this.#outcomes.get(upTo + 1)) {
      upTo++;
      this.#outcomes.delete(upTo);
      // The reason `destination` makes the link try the message again later.
      if (next === returned) refused.push({ number: upTo, reason: 'destination' });
    }
    if (this.#series === null || upTo === this.#answered) return;
    this.#sizes.splice(0, upTo - this.#answered);
    this.#answered = upTo;
    out.push({ type: 'toLink', message: { type: 'taken', upTo, refused } });
  }
}
