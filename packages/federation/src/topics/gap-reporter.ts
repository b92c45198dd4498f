import { CarriedTopics, hasWildcard } from '@lockstep/core';
import type { BrokerGap, ForwardedMessage, InterestChange, MissedTopics } from '@lockstep/core';
import { allTopics, hostOf, inHost, isNamedTopic, temporaryDestinationDemand } from '@lockstep/kernel';

import type { ConnectionPort } from '../broker-links.ts';
import type { DemandChange } from '../demand/network-demand.ts';
import type { LinkContext } from '../link-context.ts';
import type { GapNotice } from '../protocol/messages.ts';
import { anySize } from '../routing/message-router.ts';

/** A notice normally goes just before the broker's next message. If no message follows, it goes within this time. */
const reportEveryMs = 1000;
/** No route is this long, so a notice with more hops has gone in a circle. */
const hopsMax = 64;
/** The size of a notice without its topics. */
const noticeBytes = 150;

/**
 * Tells brokers of the topic messages that they may have missed, so that their subscribers get `gap:true`. The broker
 * that notices the loss reports it. A message is lost in one of three ways:
 *
 * - It is not stored, and a link drops it (`UnstoredMessages.countDropped`).
 * - It is not stored, and is in transit when its connection ends. Nobody confirms such messages, so both ends assume a
 *   loss in the topics that the connection has lately carried (`CarriedTopics`).
 * - It is published during a long outage. The log's note that the broker wants the topic, its *interest*, has then
 *   expired, so the message is not kept for that broker.
 *
 * For example, Paris drops a message of /topic/prices for Nice, because its link to Lyon is down. When the link is
 * back, Paris sends a `GapNotice` before its next message for Nice, and Lyon does the same. Nice logs the notice, and
 * each of its nodes marks the next message of the subscribers of that topic.
 *
 * Invariants:
 *
 * - No message for a broker leaves over a link before the notice of an earlier loss.
 * - Losses are collected, so that a flood of lost messages causes few notices.
 * - While a broker that must be told is unreachable, the log says so (`untoldGaps`). The next master then tells it of a
 *   gap in all topics.
 */
export class GapReporter {
  readonly #context: LinkContext;
  readonly #connections: ConnectionPort;
  /**
   * One *record* of topics and times for each broker and virtual host that must be told. `#missed.changed` has those
   * that are due a report.
   */
  readonly #missed: MissedTopics;
  /** By link: the topics of the non-stored messages that its connection has lately carried. */
  readonly #carried = new Map<string, CarriedTopics>();
  /** The keys that the log's `untoldGaps` will have once this master's proposals are applied. */
  readonly #loggedUntold: Set<string>;
  /** The records of losses for this broker's own subscribers, for which `#tellSubscribers` has queued a proposal. */
  readonly #proposing = new WeakSet<BrokerGap>();
  #nextReportMs = 0;

  constructor(context: LinkContext, connections: ConnectionPort) {
    const { state, unstored } = context.local;
    this.#context = context;
    this.#connections = connections;
    this.#missed = unstored.missed;
    this.#loggedUntold = new Set(state.untoldGaps.keys());
    // The log has only the time of the first loss, so each gap covers all topics from then until now. A record spans
    // the times of all its losses, so one loss at each end gives that range.
    for (const { broker, host, sinceMs } of state.untoldGaps.values()) {
      this.#missed.addMessage(broker, inHost(host, allTopics), sinceMs);
      unstored.noteMissedNow(broker, inHost(host, allTopics));
    }
  }

  /** When `reportDue` has work; Infinity: never. */
  get nextMs(): number {
    return this.#missed.changed.size === 0 ? Infinity : this.#nextReportMs;
  }

  /** Reports the losses that no message has followed. */
  reportDue(): void {
    if (this.#missed.changed.size === 0) return;
    const nowMs = this.#context.local.now();
    if (nowMs < this.#nextReportMs) return;
    this.#nextReportMs = nowMs + reportEveryMs;
    for (const missed of [...this.#missed.changed]) this.#report(missed);
  }

  /** Call it directly before a topic's message is written to a link. */
  reportBefore(link: string, { destination, to }: ForwardedMessage): void {
    if (this.#missed.changed.size === 0) return;
    const { local, links } = this.#context;
    for (const [broker] of to) {
      const missed = this.#missed.get(broker, hostOf(destination));
      if (missed === undefined || !this.#missed.changed.has(missed)) continue;
      // This notice counts for the link's rate limit. The periodic ones do not, or they could use up all of a low rate.
      const bytes = noticeBytes + [...missed.topics].join().length;
      links.get(link)!.spendRate(bytes, local.now());
      this.#report(missed);
    }
  }

  /** The link has sent or received a message that is not stored. */
  noteCarried(link: string, { destination, timestampMs, to }: ForwardedMessage): void {
    const carried = this.#carriedBy(link);
    for (const [broker] of to) carried.addMessage(broker, destination, timestampMs);
  }

  handleDisconnect(link: string): void {
    this.#carried.get(link)?.end(this.#context.local.now(), this.#missed);
    this.#carried.delete(link);
  }

  /** A *route* says over which link a broker wants a destination. Changes of routes can begin or end interests. */
  handleDemandChanges(routeChanges: readonly DemandChange[], interestChanges: readonly InterestChange[]): void {
    const { local, demand } = this.#context;
    for (const { destination, broker, interest } of interestChanges) {
      // An interest that ends while its broker is unreachable was not withdrawn by that broker.
      const hasExpired = interest === null && demand.findAnyRoute(hostOf(destination), broker) === undefined;
      if (hasExpired) local.unstored.noteMissedNow(broker, destination);
    }
    if (this.#missed.isEmpty) return;
    // A notice that has had no route may have one now, and then goes at once.
    for (const { destination, broker } of routeChanges) {
      const missed = this.#missed.get(broker, hostOf(destination));
      if (missed === undefined) continue;
      this.#missed.changed.add(missed);
      this.#nextReportMs = 0;
    }
  }

  /** Takes a notice from a link of that virtual host, for this broker or a further one. */
  receive(notice: GapNotice, host: string): void {
    const { local, self, demand } = this.#context;
    const { broker, hops } = notice;
    // Notices for unknown brokers are ignored. An unreachable broker is known by its interest in its own
    // temporary destinations, which every broker has.
    const isKnown =
      broker === self.broker ||
      demand.findAnyRoute(host, broker) !== undefined ||
      local.state.interests.get(inHost(host, temporaryDestinationDemand), broker) !== undefined;
    if (!isKnown || hops > hopsMax) return;
    const topics = notice.topics.filter((topic) => isNamedTopic(topic) && hostOf(topic) === host);
    this.#missed.addNotice({ ...notice, topics });
    const missed = this.#missed.get(broker, host);
    if (missed !== undefined) this.#report(missed);
  }

  /** Tells the record's broker as much as possible now. The topics without an open link stay in the record. */
  #report(missed: BrokerGap): void {
    const { self, demand } = this.#context;
    this.#missed.changed.delete(missed);
    if (missed.broker === self.broker) return this.#tellSubscribers(missed);
    const anyRoute = demand.findAnyRoute(missed.host, missed.broker);
    if (anyRoute !== undefined)
      for (const [link, topics] of this.#takeRoutedTopics(missed, anyRoute.link)) this.#send(link, missed, topics);
    if (missed.topics.size === 0) this.#missed.delete(missed);
    this.#logUntold(missed);
  }

  /**
   * Logs a gap for local subscribers. The proposal reads the record only when it runs, so it covers later losses too.
   */
  #tellSubscribers(missed: BrokerGap): void {
    const { local, proposals } = this.#context;
    if (this.#proposing.has(missed)) return;
    this.#proposing.add(missed);
    proposals.add(() => {
      const isAccepted = local.writer.reportMissed(missed);
      if (isAccepted) this.#missed.delete(missed);
      return isAccepted;
    });
  }

  /**
   * Returns the topics that can be reported now, by the open link for each, and removes them from the record. A topic
   * that filters keep from the broker is removed without a report. The other topics stay for a later notice.
   */
  #takeRoutedTopics(missed: BrokerGap, fallbackLink: string): ReadonlyMap<string, readonly string[]> {
    const { local, links } = this.#context;
    const { broker, topics } = missed;
    const byLink = new Map<string, string[]>();
    for (const topic of topics) {
      const way = this.#findWay(missed, topic, fallbackLink);
      if (way === null) {
        if (local.state.isExcluded(topic, broker, [])) topics.delete(topic);
        continue;
      }
      // A link that has just broken can still have routes, because they are removed gradually.
      if (links.get(way.link)?.state !== 'open') continue;
      byLink.getOrInsert(way.link, []).push(way.reportedAs);
      topics.delete(topic);
    }
    return byLink;
  }

  /**
   * Chooses the link for a topic's notice; null: there is none. The notice takes the same link as the topic's messages,
   * so that the topic's name passes no filter that stops them. If a pattern has no such link, it takes `fallbackLink`,
   * and is reported as "all topics", which reveals no name.
   */
  #findWay(
    { broker, host }: BrokerGap,
    topic: string,
    fallbackLink: string,
  ): { link: string; reportedAs: string } | null {
    const link = this.#context.router.linkTo({ destination: topic, path: [], bytes: anySize }, broker);
    if (link !== undefined) return { link: link.name, reportedAs: topic };
    return hasWildcard(topic) ? { link: fallbackLink, reportedAs: inHost(host, allTopics) } : null;
  }

  /**
   * The notice overtakes the messages in the link's outbox. The subscribers' nodes compare a message's timestamp with
   * the notice's times, so those older messages do not get `gap:true`.
   */
  #send(name: string, { broker, firstMs, lastMs, hops }: BrokerGap, topics: readonly string[]): void {
    // Other products and old versions of Lockstep cannot read a notice, so it is dropped.
    if (this.#context.links.get(name)?.takesGaps !== true) return;
    const notice = { type: 'gap', broker, topics, firstMs, lastMs, hops: hops + 1 } as const;
    this.#connections.send(name, notice);
    // Nobody confirms a notice, so it is noted like a non-stored message, and repeated if the connection breaks soon.
    // A repetition adds 1 to `hops` again, so the value before the increment is stored.
    this.#carriedBy(name).addNotice({ ...notice, hops });
  }

  /** Keeps the log's `untoldGaps` in step with the record: it lists the broker while topics are left to report. */
  #logUntold({ key, broker, host, topics, firstMs }: BrokerGap): void {
    const { local, proposals } = this.#context;
    const isUntold = topics.size > 0;
    if (isUntold === this.#loggedUntold.has(key)) return;
    if (isUntold) this.#loggedUntold.add(key);
    else this.#loggedUntold.delete(key);
    const gap = { broker, host, sinceMs: Math.floor(firstMs) };
    proposals.add(() => local.propose({ type: 'untoldGap', gap, isUntold }));
  }

  /** Returns the topics that the link carries now. They count as missed if its connection ends soon. */
  #carriedBy(link: string): MissedTopics {
    let carried = this.#carried.get(link);
    if (carried === undefined) this.#carried.set(link, (carried = new CarriedTopics()));
    return carried.at(this.#context.local.now());
  }
}
