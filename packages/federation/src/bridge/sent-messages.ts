import type { RefusedNumber, SeriesId } from '@lockstep/core';

import type { BridgeAction } from './bridge-host.ts';

/**
 * The link may always have this many bytes in flight to a bridge. It is more than to another broker, because one
 * destination that waits for a receipt must leave room for the others.
 */
export const bridgeWindowBytes: number = 16 * 1024 * 1024;

/**
 * Replies to the link's series in place of the remote broker, which knows nothing about series. A message with a
 * receipt counts as stored; after a disconnect, those without one are sent again.
 */
export class SentMessages<M> {
  #series: SeriesId | null = null;
  /** The link has replies up to this number. */
  #answered = 0;
  /** Sizes of the later messages, in order. */
  #sizes: number[] = [];
  /** Replies beyond `#answered`: the id of a message that the remote broker has accepted, or null for a refusal. */
  readonly #outcomes = new Map<number, string | null>();

  /** Ids of the accepted messages that the link has not been told about. */
  get unreported(): readonly string[] {
    return [...this.#outcomes.values()].filter((id) => id !== null);
  }

  /** Whether a message without a reply holds up others, after `flush`. `window`: how many the link binds at most. */
  isWindowBlocked(window: number): boolean {
    if (this.#outcomes.size > 0 || this.#sizes.length >= window) return true;
    return this.#sizes.reduce((sum, bytes) => sum + bytes, 0) >= bridgeWindowBytes;
  }

  /** Continues the series after `settled`, the last number that this broker knows to be settled. */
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
   */
  end(series: SeriesId, out: BridgeAction<M>[]): void {
    const progress = { id: series, received: 0, ended: true, refused: [] };
    out.push({ type: 'toLink', message: { type: 'ended', series, progress } });
  }

  add(bytes: number): void {
    this.#sizes.push(bytes);
  }

  accept(number: number, id: string): void {
    this.#outcomes.set(number, id);
  }

  /** The message returns to its place in the queue. That counts no delivery, so it never becomes a dead letter. */
  refuse(number: number): void {
    this.#outcomes.set(number, null);
  }

  /** Sends the link all replies that follow without a gap. */
  flush(out: BridgeAction<M>[]): void {
    const refused: RefusedNumber[] = [];
    let upTo = this.#answered;
    for (let next = this.#outcomes.get(upTo + 1); next !== undefined; next = this.#outcomes.get(upTo + 1)) {
      upTo++;
      this.#outcomes.delete(upTo);
      if (next === null) refused.push({ number: upTo, reason: 'destination' });
    }
    if (this.#series === null || upTo === this.#answered) return;
    this.#sizes.splice(0, upTo - this.#answered);
    this.#answered = upTo;
    out.push({ type: 'toLink', message: { type: 'taken', upTo, refused } });
  }
}
