import type { LinkHello, LinkMessage } from '@lockstep/federation';
import type { Clock } from '@lockstep/kernel';

import type { LinkTransport } from './link-transport.ts';

type TimeNotice = Extract<LinkMessage<never>, { readonly type: 'time' }>;

const noticeEveryMs = 10_000;
/** As the time of the last notice, this makes the first one due at once. */
const neverSent = -Infinity;

export interface TimeDifference {
  readonly link: string;
  readonly broker: string;
  /** Negative if the other broker's time is behind this one's. */
  readonly aheadMs: number;
}

interface Comparison {
  readonly broker: string;
  /** When this side sent its last notice, by the monotonic clock. */
  sentAtMs: number;
  /** How far this broker has found its time behind the other's; 0: not behind, or not measured yet. */
  ownBehindMs: number;
  /** The same measurement by the other broker, from its last notice. */
  otherBehindMs: number;
}

/**
 * Compares this broker's time with those of its neighbours. Each side regularly sends a *notice* with its time.
 *
 * If a notice says 12:00:05 and arrives at 12:00:00, the receiver is at least 5 s behind. If it arrives at 12:00:10, it
 * may just have been slow, which proves nothing. Each side therefore measures only how far it is behind, and reports
 * the result in its next notice.
 */
export class LinkClocks {
  readonly #clock: Clock;
  readonly #timeMs: () => number;
  readonly #comparisons = new WeakMap<LinkTransport, Comparison>();

  /** `timeMs` returns the broker's time. */
  constructor(clock: Clock, timeMs: () => number) {
    this.#clock = clock;
    this.#timeMs = timeMs;
  }

  /** Starts a comparison if the other broker's first message says that it understands notices (`takesTimes`). */
  handleHello(connection: LinkTransport, { broker, takesTimes }: LinkHello): void {
    if (takesTimes === true)
      this.#comparisons.set(connection, { broker, sentAtMs: neverSent, ownBehindMs: 0, otherBehindMs: 0 });
  }

  handleNotice(connection: LinkTransport, { timeMs, behindMs }: TimeNotice): void {
    const comparison = this.#comparisons.get(connection);
    if (comparison === undefined) return;
    comparison.ownBehindMs = Math.max(0, Math.floor(timeMs - this.#timeMs()));
    comparison.otherBehindMs = behindMs;
  }

  /** Call it at intervals, with the connections of the open links. It sends the notices that are due. */
  compare(connections: Iterable<readonly [link: string, connection: LinkTransport]>): readonly TimeDifference[] {
    const nowMs = this.#clock.monotonicMs();
    const differences: TimeDifference[] = [];
    for (const [link, connection] of connections) {
      const comparison = this.#comparisons.get(connection);
      if (comparison === undefined) continue;
      const { broker, sentAtMs, ownBehindMs, otherBehindMs } = comparison;
      differences.push({ link, broker, aheadMs: ownBehindMs > 0 ? ownBehindMs : -otherBehindMs });
      if (nowMs - sentAtMs < noticeEveryMs) continue;
      comparison.sentAtMs = nowMs;
      connection.send({ type: 'time', timeMs: Math.floor(this.#timeMs()), behindMs: ownBehindMs });
      connection.flush();
    }
    return differences;
  }
}
