import { isOtherProduct, keyInHost } from '@lockstep/core';

import { presenceIn } from '../demand/demand-route.ts';
import type { LinkContext } from '../link-context.ts';

/**
 * `holdMs` is how long a broker keeps topic messages for another one that it cannot reach. Two brokers notice the end
 * of their connection at times that differ by up to this part of `holdMs`.
 */
const noticeMarginShare = 1 / 4;
/** After a fail-over, links return within this part of `holdMs`: 15 s if `holdMs` is a minute. */
const failOverShare = 1 / 4;
/** The clock of the other broker may be behind by this much. */
const clockMarginMs = 1000;

/** A time in which a source cannot be reached. */
interface Outage {
  /** The virtual host. */
  readonly host: string;
  /** The source keeps no messages from this time on. */
  readonly gapFromMs: number;
  /** The first mark has been reported. */
  isReported: boolean;
}

/**
 * Tells this broker's subscribers of topics when they may have missed messages of a *source*: a broker that sends to
 * this one, directly or through others. A source keeps its messages for an unreachable subscriber only for `holdMs`,
 * and another product keeps none.
 *
 * The class reports *marks*. A mark is a time: each subscriber gets `gap:true` with its first message that was sent at
 * that time or later. For example, `holdMs` is a minute:
 *
 *   12:00   The link from Paris breaks. Paris keeps its messages.
 *   12:01   Paris begins to drop new messages. `reportDue` reports the first mark, 12:01.
 *   12:05   The link returns, and Paris sends what it has kept. `#endOutage` reports the second mark, 12:03.
 *
 * The second mark is needed because a local producer's message may have used up the first, while Paris went on dropping
 * messages. It must lie after the messages that Paris has kept, and not after its first new one. This broker knows
 * neither end of the gap exactly, so it takes the middle.
 */
export class SourceOutages {
  readonly #context: LinkContext;
  readonly #startedMs: number;
  /** The sources that are reached, and those that are away, by broker and virtual host. No source is in both. */
  readonly #reached = new Set<string>();
  readonly #outages = new Map<string, Outage>();
  /** The brokers that have sent messages before this node became the master, which was at about `#startedMs`. */
  readonly #earlierSenders: ReadonlySet<string>;
  /** When `reportDue` has work. */
  nextMs: number = Infinity;

  constructor(context: LinkContext) {
    this.#context = context;
    this.#startedMs = context.local.now();
    this.#earlierSenders = new Set(Array.from(context.local.state.receivedProgress(), ({ id }) => id.broker));
  }

  /** A link or a route to that broker has come or gone. */
  update(broker: string, host: string): void {
    const wasReached = this.#reached.has(keyInHost(broker, host));
    const isReached = this.#isReached(broker, host);
    if (wasReached && !isReached) this.#beginOutage(broker, host);
    if (!wasReached && isReached) this.#endOutage(broker, host);
  }

  #beginOutage(broker: string, host: string): void {
    const { local, options } = this.#context;
    const key = keyInHost(broker, host);
    const gapFromMs = isOtherProduct(broker) ? local.now() : local.now() + options.holdMs;
    this.#reached.delete(key);
    this.#outages.set(key, { host, gapFromMs, isReported: false });
    this.nextMs = Math.min(this.nextMs, gapFromMs);
  }

  /** Reports the second mark if the source has returned too late. */
  #endOutage(broker: string, host: string): void {
    const key = keyInHost(broker, host);
    const gapFromMs = this.#outages.get(key)?.gapFromMs ?? this.#assumeGapStart(broker);
    this.#reached.add(key);
    this.#outages.delete(key);
    if (gapFromMs === null) return;

    const { local, options } = this.#context;
    const nowMs = local.now();
    // The source may have noticed the outage earlier than this broker, and so have begun earlier to drop messages.
    const earliestDropMs = gapFromMs - noticeMarginShare * options.holdMs;
    if (nowMs < earliestDropMs) return;
    const middleMs = (gapFromMs + nowMs) / 2;
    // The mark lies at least `clockMarginMs` in the past, so that the source's next message gets it.
    this.#report(host, Math.min(middleMs, nowMs - clockMarginMs));
  }

  /** Reports the outages in which the source has begun to drop messages. */
  reportDue(): void {
    const { local } = this.#context;
    if (this.nextMs === Infinity || local.now() < this.nextMs) return;
    this.nextMs = Infinity;
    for (const outage of this.#outages.values()) {
      if (outage.isReported) continue;
      const { host, gapFromMs } = outage;
      outage.isReported = gapFromMs <= local.now();
      if (outage.isReported) this.#report(host, gapFromMs);
      else this.nextMs = Math.min(this.nextMs, gapFromMs);
    }
  }

  /**
   * For a source that this master reaches for the first time, returns the time from which it has kept no messages for
   * this broker. Null: it is a new source.
   */
  #assumeGapStart(broker: string): number | null {
    // Another product keeps nothing, and the link's subscriptions there have ended with the previous master.
    if (isOtherProduct(broker)) return this.#startedMs;
    if (!this.#earlierSenders.has(broker)) return null;
    // A new master does not know for how long a source has been away. It reports a gap only if the source returns later
    // than is usual after a fail-over. `#endOutage` subtracts `noticeMarginShare`, so that share is added here.
    return this.#startedMs + (failOverShare + noticeMarginShare) * this.#context.options.holdMs;
  }

  /**
   * Whether an open link that brings topic messages leads to the broker. The broker is either that link's peer, or lies
   * further on and has announced its presence over the link. It can announce that only over links that send both ways.
   */
  #isReached(broker: string, host: string): boolean {
    const { links, linkOptions, demand } = this.#context;
    const routedOver = demand.findRoute(presenceIn(host), broker)?.link;
    for (const [name, { state, peer, filter }] of links) {
      // Only a link to another product sets `fetchesTopics`. Any other link brings topics if it `takes` messages at
      // all.
      const { takes, fetchesTopics = takes } = linkOptions.get(name)!;
      const bringsTopics = state === 'open' && filter.host === host && fetchesTopics;
      if (bringsTopics && (peer === broker || name === routedOver)) return true;
    }
    return false;
  }

  /** Reports a mark to all topic subscribers in the host, through the log. */
  #report(host: string, fromMs: number): void {
    const { local, proposals } = this.#context;
    // `proposals` repeats the call until the log accepts the entry.
    proposals.add(() => local.writer.reportGap(host, fromMs));
  }
}
