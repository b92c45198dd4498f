import { assert } from '@lockstep/kernel';

import type { RefusedNumber } from './received-series.ts';
import type { LinkedBroker, SeriesId } from './series-id.ts';

/** The outcome for messages that were bound to a series. */
export interface ReleasedMessages<T> {
  /** Messages that the receiver has stored, with their numbers. This broker can delete them. */
  readonly gone: readonly { readonly item: T; readonly number: number }[];
  /** Messages that return to their old place at this broker, with the receiver's reason for a refusal or null. */
  readonly back: readonly { readonly item: T; readonly reason: RefusedNumber['reason'] | null }[];
}

/**
 * The sender's side of a series, as a part of the replicated state: it maps numbers to messages. A bound message is
 * delivered to no other consumer. It is released only after the receiver has committed its answer.
 */
export class BoundSeries<T> {
  readonly id: SeriesId;
  /**
   * The broker for which the series was opened. If another one answers, the sender must first request the end of the
   * series from it.
   */
  readonly peer: LinkedBroker;
  readonly #items = new Map<number, T>();
  #settled = 0;
  #settledBefore = 0;
  #last = 0;

  constructor(id: SeriesId, peer: LinkedBroker) {
    this.id = id;
    this.peer = peer;
  }

  /** Restores a series from a snapshot: the numbers up to `settled` are settled, and `items` are bound after them. */
  static restore<T>(id: SeriesId, peer: LinkedBroker, settled: number, items: Iterable<T>): BoundSeries<T> {
    const series = new BoundSeries<T>(id, peer);
    series.#settled = series.#last = settled;
    for (const item of items) series.bind(item);
    return series;
  }

  /** The last number that the receiver has answered and that is committed here. */
  get settled(): number {
    return this.#settled;
  }

  /**
   * The value of `settled` before its last change, or 0. The receiver keeps its refusals after this number, so that a
   * repair that loses the last answer can ask for it again. Not part of the replicated state.
   */
  get settledBefore(): number {
    return this.#settledBefore;
  }

  /** The last assigned number; equal to `settled` if no message is bound. */
  get last(): number {
    return this.#last;
  }

  get size(): number {
    return this.#items.size;
  }

  /** Returns the bound messages by number; the first number is `settled + 1`. */
  items(): IterableIterator<T> {
    return this.#items.values();
  }

  at(number: number): T | undefined {
    return this.#items.get(number);
  }

  /** Binds a message and returns its number. */
  bind(item: T): number {
    this.#items.set(++this.#last, item);
    this.#assertConsecutive();
    return this.#last;
  }

  /**
   * The receiver has committed the numbers up to `upTo`, except for the refused ones. Repeated or late answers have no
   * effect.
   */
  settle(upTo: number, refused: readonly RefusedNumber[]): ReleasedMessages<T> {
    assert(upTo <= this.#last, 'the receiver has settled a number that was never assigned');
    const gone: { item: T; number: number }[] = [];
    const back: { item: T; reason: RefusedNumber['reason'] }[] = [];
    if (this.#settled < upTo) this.#settledBefore = this.#settled;
    while (this.#settled < upTo) {
      const number = ++this.#settled;
      const item = this.#items.get(number)!;
      this.#items.delete(number);
      const refusal = refused.find((one) => one.number === number);
      if (refusal === undefined) gone.push({ item, number });
      else back.push({ item, reason: refusal.reason });
    }
    this.#assertConsecutive();
    return { gone, back };
  }

  /**
   * The receiver has ended the series after `received` and accepts no further number. Afterwards no message is bound. A
   * broker restored from a backup may have assigned fewer numbers than the receiver reports.
   */
  end(received: number, refused: readonly RefusedNumber[]): ReleasedMessages<T> {
    const { gone, back } = this.settle(Math.min(Math.max(received, this.#settled), this.#last), refused);
    const rest = [...this.#items].map(([number, item]) => ({
      item,
      reason: refused.find((one) => one.number === number)?.reason ?? null,
    }));
    this.#items.clear();
    this.#settled = this.#last;
    return { gone, back: [...back, ...rest] };
  }

  #assertConsecutive(): void {
    assert(this.#items.size === this.#last - this.#settled, 'each number that is not settled has one message');
  }
}
