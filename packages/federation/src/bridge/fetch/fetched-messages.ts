import { compareSeries } from '@lockstep/core';
import type { TransferRefusal, RefusedNumber, SeriesId, SeriesProgress } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { BridgeAction, RemoteDelivery } from '../bridge-types.ts';
import { bridgeIncarnation } from '../remote-demand-view.ts';

/** The result of a transfer. `refusal` null: the message is stored. */
export interface TransferOutcome<M> {
  readonly delivery: RemoteDelivery<M>;
  readonly refusal: TransferRefusal | null;
}

/** A fetched message that has a number, and no answer from the link yet. `transfer` describes the fields. */
interface Transfer<M> {
  readonly delivery: RemoteDelivery<M>;
  readonly message: M;
  readonly creditKey: string | null;
}

/**
 * Gives the messages that a bridge has fetched from another product to the link, as a Lockstep broker would send them:
 * with the consecutive numbers of a *series*. The *link* is the part of this broker that stores them, and answers each
 * number. A new series starts each time the link comes up.
 *
 * For example, two messages get the numbers 1 and 2. The link answers "up to 2, and 2 is refused". `handleTaken`
 * returns both outcomes, and the caller acknowledges the first message at the remote broker.
 *
 * Invariant: `#transfers` has exactly the numbers above `#answered`, up to `#last`, so each can be sent again.
 */
export class FetchedMessages<M> {
  /**
   * Names the sender, which is the remote broker, and the time at which the series began. Its `incarnation`, by which a
   * Lockstep broker shows a loss of data, never changes.
   */
  #series: SeriesId;
  #isOpen = false;
  /** The link has answered the numbers up to this one. Each `handOver` repeats it as `settled`. */
  #answered = 0;
  /** The highest number that a message has got. */
  #last = 0;
  readonly #transfers = new Map<number, Transfer<M>>();

  /** `peer`: the remote broker's id. `openedMs`: when the link came up, in milliseconds since the epoch. */
  constructor(peer: string, link: string, openedMs: number) {
    this.#series = { broker: peer, link, incarnation: bridgeIncarnation, opened: openedMs };
  }

  /** Whether the link has replied to `begin`. Until then, transfers get their numbers and are not sent. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Asks the link to accept the series. The link replies with its progress (`handleSeriesProgress`). */
  begin(out: BridgeAction<M>[]): void {
    out.push({ type: 'toLink', message: { type: 'begin', series: this.#series } });
  }

  /**
   * `message`: the delivery's message as the link gets it. `creditKey`: the destination or pattern whose credit it
   * uses; null: none.
   */
  transfer(delivery: RemoteDelivery<M>, message: M, creditKey: string | null, out: BridgeAction<M>[]): void {
    const number = ++this.#last;
    this.#transfers.set(number, { delivery, message, creditKey });
    if (this.#isOpen) this.#send(number, out);
  }

  /**
   * Handles the link's report of how much of the series is committed. The link sends it in reply to `begin`, and when a
   * transfer was lost. Sends all later transfers again, and returns the results that the report contains.
   */
  handleSeriesProgress(progress: SeriesProgress, out: BridgeAction<M>[]): readonly TransferOutcome<M>[] {
    const order = compareSeries(progress.id, this.#series);
    if (order > 0) {
      // The link knows a series with a later `opened`, so the clock was set back since. The link accepts only the
      // latest series, so this one takes a still later time, and begins again.
      this.#series = { ...this.#series, opened: progress.id.opened + 1 };
      this.begin(out);
    }
    // A report about another series has no results for this one.
    if (order !== 0) return [];
    const outcomes = this.handleTaken(progress.received, progress.refused);
    this.#isOpen = true;
    for (let number = this.#answered + 1; number <= this.#last; number++) this.#send(number, out);
    return outcomes;
  }

  /**
   * Handles the link's answer: all messages up to `upTo` are stored, except the `refused` ones. Returns the new
   * results.
   */
  handleTaken(upTo: number, refused: readonly RefusedNumber[]): readonly TransferOutcome<M>[] {
    const outcomes: TransferOutcome<M>[] = [];
    while (this.#answered < Math.min(upTo, this.#last)) {
      const number = ++this.#answered;
      const { delivery } = this.#transfers.get(number)!;
      this.#transfers.delete(number);
      outcomes.push({ delivery, refusal: refused.find((one) => one.number === number)?.reason ?? null });
    }
    assert(this.#transfers.size === this.#last - this.#answered, 'each number without a reply has one message');
    return outcomes;
  }

  #send(number: number, out: BridgeAction<M>[]): void {
    const { message, creditKey } = this.#transfers.get(number)!;
    const settled = this.#answered;
    out.push({
      type: 'toLink',
      message: { type: 'handOver', series: this.#series, number, settled, creditKey, message },
    });
  }
}
