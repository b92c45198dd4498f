import { assert } from '@lockstep/kernel';

import type { RefusedNumber } from './received-series.ts';
import type { LinkedBroker, SeriesId } from './series-id.ts';

/** The outcome for messages that were bound to a series. */
export interface ReleasedMessages<T> {
  /** Messages that the receiver has stored, with their numbers. This broker can delete them. */
  readonly gone: readonly { readonly item: T; readonly number: number }[];
  /**
   * Messages that return to their old place at this broker. `reason` is why the receiver has refused the message; null:
   * the series has ended, and the receiver has neither stored nor refused the message.
   */
  readonly back: readonly { readonly item: T; readonly reason: RefusedNumber['reason'] | null }[];
}

/**
 * The sender's side of a *series*: the consecutive numbers that a link gives to its messages. It is a part of the
 * replicated state. A message with a number is *bound*: it has left its queue, and no consumer gets it. It is *settled*
 * when the receiver's answer for it is committed here.
 *
 * For example, the messages A, B and C are bound as 5, 6 and 7. The receiver answers "up to 6, and 6 is refused".
 * `settle` then reports A as `gone` and B as `back`, and only C stays bound.
 *
 * Invariant: exactly the numbers from `settled + 1` to `last` are bound, and each message is released once.
 */
export class BoundSeries<T> {
  readonly id: SeriesId;
  /**
   * The broker for which the series was opened. If a different broker answers on the link, the sender must first ask
   * that broker to end the series.
   */
  readonly peer: LinkedBroker;
  /** The bound messages, from number `#settled + 1` on. */
  readonly #items: T[] = [];
  /** For each of `#items`, the value that `#settledBefore` had when the message was bound. */
  readonly #settledAtBinding: number[] = [];
  #settled = 0;
  /** The value of `#settled` before its last change, or 0. Not part of the replicated state. */
  #settledBefore = 0;

  constructor(id: SeriesId, peer: LinkedBroker) {
    this.id = id;
    this.peer = peer;
  }

  /** Restores a series from a snapshot: the numbers up to `settled` are settled, and `items` are bound after them. */
  static restore<T>(id: SeriesId, peer: LinkedBroker, settled: number, items: Iterable<T>): BoundSeries<T> {
    const series = new BoundSeries<T>(id, peer);
    series.#settled = settled;
    for (const item of items) series.bind(item);
    return series;
  }

  /** The last number that the receiver has answered and that is committed here. */
  get settled(): number {
    return this.#settled;
  }

  /**
   * Returns the number that the sender reports as settled when it sends the bound message `number`. For example, the
   * answers "up to 4" and "up to 6" are committed, and then message 9 is bound. Message 9 always reports 4.
   *
   * - The report lags by one answer, because the receiver forgets its refusals up to the reported number. If a repair
   *   of the sender's damaged log loses the last answer, the sender can still ask for that answer again.
   * - The report is fixed at the binding, because it also promises that message 9 overtakes no message that was refused
   *   up to 4. Those messages were back in their queues when the sender chose message 9. Messages that returned after
   *   the binding were not.
   */
  settledFor(number: number): number {
    return this.#settledAtBinding[number - this.#settled - 1]!;
  }

  /** The last assigned number; equal to `settled` if no message is bound. */
  get last(): number {
    return this.#settled + this.#items.length;
  }

  get size(): number {
    return this.#items.length;
  }

  /** Returns the bound messages by number; the first number is `settled + 1`. */
  items(): IterableIterator<T> {
    return this.#items.values();
  }

  at(number: number): T | undefined {
    return number > this.#settled ? this.#items[number - this.#settled - 1] : undefined;
  }

  /** Binds a message and returns its number. */
  bind(item: T): number {
    this.#items.push(item);
    this.#settledAtBinding.push(this.#settledBefore);
    return this.last;
  }

  /**
   * The receiver has committed the numbers up to `upTo`, except for the refused ones. Repeated or late answers have no
   * effect.
   */
  settle(upTo: number, refused: readonly RefusedNumber[]): ReleasedMessages<T> {
    assert(upTo <= this.last, 'the receiver has settled a number that was never assigned');
    const gone: { item: T; number: number }[] = [];
    const back: { item: T; reason: RefusedNumber['reason'] }[] = [];
    if (upTo <= this.#settled) return { gone, back };
    const reasons = reasonsByNumber(refused);
    let number = this.#settled;
    this.#settledBefore = this.#settled;
    for (const item of this.#releaseUpTo(upTo)) {
      const reason = reasons.get(++number);
      if (reason === undefined) gone.push({ item, number });
      else back.push({ item, reason });
    }
    return { gone, back };
  }

  /**
   * The receiver has ended the series after `received` and accepts no further number. Afterwards no message is bound. A
   * broker restored from a backup may have assigned fewer numbers than the receiver reports.
   *
   * The messages up to `received` are settled as by `settle`, and all later ones are `back`.
   */
  end(received: number, refused: readonly RefusedNumber[]): ReleasedMessages<T> {
    const { gone, back } = this.settle(Math.min(received, this.last), refused);
    const reasons = reasonsByNumber(refused);
    const first = this.#settled + 1;
    const rest = this.#releaseUpTo(this.last).map((item, i) => ({ item, reason: reasons.get(first + i) ?? null }));
    return { gone, back: [...back, ...rest] };
  }

  /** Moves `#settled` to `number`, and removes and returns the messages up to it. */
  #releaseUpTo(number: number): T[] {
    const count = number - this.#settled;
    this.#settled = number;
    this.#settledAtBinding.splice(0, count);
    return this.#items.splice(0, count);
  }
}

function reasonsByNumber(refused: readonly RefusedNumber[]): Map<number, RefusedNumber['reason']> {
  return new Map(refused.map(({ number, reason }) => [number, reason]));
}
