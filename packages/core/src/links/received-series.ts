import { assert } from '@lockstep/kernel';

import { compareSeries } from './series-id.ts';
import type { SeriesId } from './series-id.ts';

/**
 * Why a receiver refuses a message:
 *
 * - `gone`: the destination was deleted for good, and the message with it.
 * - `message`: this one message is unacceptable, for example because it is too large.
 * - `destination`: the destination accepts no messages at present, for example because it is full. The sender tries
 *   again later.
 */
export type TransferRefusal = 'gone' | 'message' | 'destination';

export interface RefusedNumber {
  readonly number: number;
  readonly reason: TransferRefusal;
}

/**
 * Refused transfers that hold up all topics of a full queue, because that queue needs one order across its topics. The
 * receiver tells the sender about them, and the log does not record them.
 */
export interface SharedRefusal {
  /** The topics and patterns that feed the queue. */
  readonly topics: readonly string[];
  /** The numbers of the refused transfers. */
  readonly numbers: readonly number[];
}

/** The receiver's progress in a series. */
export interface SeriesProgress {
  /** Names the sender and its link. `compareSeries` orders the series of one link: positive if the first is later. */
  readonly id: SeriesId;
  /** All numbers up to this one were stored or refused. */
  readonly received: number;
  /** True if no further number is accepted. */
  readonly ended: boolean;
  /** The refused numbers, in order, for as long as the sender may need to hear of them again. */
  readonly refused: readonly RefusedNumber[];
}

/**
 * The receiver's side of a *series*: the consecutive numbers that another broker gives to the messages of one link. It
 * is a part of the replicated state, and consists of a few integers, however many messages were received.
 *
 * Invariant: number n is accepted only directly after n − 1, and in the log entry that stores or refuses its message.
 * So each message is stored once, however often it is sent. For example, 5 is stored, and the connection breaks before
 * the sender learns of that. It sends 5 and 6: the second 5 has no effect, and 6 is stored.
 */
export class ReceivedSeries {
  #progress: SeriesProgress;

  constructor(progress: SeriesProgress) {
    this.#progress = progress;
  }

  static begin(id: SeriesId): ReceivedSeries {
    return new ReceivedSeries({ id, received: 0, ended: false, refused: [] });
  }

  get progress(): SeriesProgress {
    return this.#progress;
  }

  /** The sender has opened this series, which ends all earlier ones. An outdated call has no effect. */
  begin(id: SeriesId): void {
    if (compareSeries(id, this.#progress.id) > 0) this.#progress = ReceivedSeries.begin(id).progress;
  }

  /** True if a message with that number takes effect. */
  takes(id: SeriesId, number: number): boolean {
    const { ended, received } = this.#progress;
    return compareSeries(id, this.#progress.id) === 0 && !ended && number === received + 1;
  }

  /**
   * Applies the log entry of one message. Returns true if the entry takes effect, whether it stores the message or
   * records its `refusal`. `settled`: the sender has processed the answers up to this number, so the refusals up to it
   * are forgotten.
   */
  take(id: SeriesId, number: number, settled: number, refusal: TransferRefusal | null): boolean {
    if (!this.takes(id, number)) return false;
    let { refused } = this.#progress;
    if (refused.length > 0 && refused[0]!.number <= settled) refused = refused.filter((one) => one.number > settled);
    if (refusal !== null) refused = [...refused, { number, reason: refusal }];
    this.#progress = { id: this.#progress.id, received: number, ended: false, refused };
    return true;
  }

  /**
   * Makes `number` the next one of that series. It is for a damaged log, which may lack the earlier entries. It never
   * goes back to an earlier number or series, and does not reopen a series that has ended.
   */
  skipTo(id: SeriesId, number: number): void {
    this.begin(id);
    const { ended, received } = this.#progress;
    if (compareSeries(id, this.#progress.id) === 0 && !ended && number > received)
      this.#progress = { ...this.#progress, received: number - 1 };
  }

  /**
   * Ends the series, so that the sender can take back messages that were not accepted. The call has no effect if `id`
   * is older than the present series.
   */
  end(id: SeriesId): void {
    this.begin(id);
    if (compareSeries(id, this.#progress.id) === 0) this.#progress = { ...this.#progress, ended: true };
  }

  checkInvariants(): void {
    let previous = 0;
    for (const { number } of this.#progress.refused) {
      assert(number > previous, 'refused numbers ascend');
      previous = number;
    }
    assert(previous <= this.#progress.received, 'only a received number is refused');
  }
}
