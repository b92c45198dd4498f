import { isOtherProduct, seriesInHost, seriesWithoutHost } from '@lockstep/core';
import type { LinkList, LocalBroker, SeriesId } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';

import { countDurable } from './backlogs.ts';
import type { DemandExchange } from './demand/demand-exchange.ts';
import type { LinkContext } from './link-context.ts';
import { incomingSeries, isIncomingLink, linkOfReceived } from './link-status.ts';

/** Interval between the checks whether removed links are still needed. */
const removedCheckMs = 1000;

/**
 * *Releases* a link: deletes what the log keeps about it. The log keeps two things even after the link has been removed
 * from the settings, because the link may return:
 *
 * - Its *series*: the numbered messages that wait for the remote broker's answer.
 * - Its entry (`LinkList`) in `NetworkLinks`, the map of all links. The entry's one *exit* has the link's peer and its
 *   filter. A topic message is dropped if filters stop it on every way on that map.
 *
 * An *incoming* link is one that another broker opens, so the settings here never have it.
 *
 * For example, an operator removes the link to Lyon while 3 messages wait for Lyon's answer. The link stays in the log.
 * `lockstep links release` then returns the 3 messages to their queues, marked as redelivered.
 *
 * Invariant: only an operator's release can lose or repeat a message. The master releases a removed link by itself only
 * when nothing depends on it.
 */
export class LinkReleases {
  /** When `releaseRemoved` is due; 0: at once; Infinity: no removed link is left. */
  nextCheckMs = 0;
  readonly #context: LinkContext;
  readonly #exchange: DemandExchange;

  constructor(context: LinkContext, exchange: DemandExchange) {
    this.#context = context;
    this.#exchange = exchange;
  }

  handleLinkRemoved(): void {
    this.nextCheckMs = 0;
  }

  /** Releases the links that this broker no longer has in its settings, unless that could cost or repeat a message. */
  releaseRemoved(): void {
    const { local, links } = this.#context;
    if (local.now() < this.nextCheckMs) return;
    const removed = local.forwards.networkLinks.own.filter(({ name }) => !isIncomingLink(name) && !links.has(name));
    for (const list of removed) {
      if (!isStillNeeded(local, list)) this.release(list.name);
    }
    this.nextCheckMs = removed.length === 0 ? Infinity : local.now() + removedCheckMs;
  }

  /** False: the log accepts no proposals now, and nothing has happened. */
  release(link: string): boolean {
    const { local, interests, releasedSeries } = this.#context;
    const series = local.state.seriesOf(link);
    if (series !== null) {
      // Without an answer from the receiver, each unconfirmed message returns. `isDoubtful` marks it as redelivered.
      const { id, settled } = series;
      const isProposed = local.propose({
        type: 'endSeries',
        series: id,
        received: settled,
        refused: [],
        isDoubtful: true,
      });
      if (!isProposed) return false;
      releasedSeries.add(series);
    }

    // An entry without exits deletes the link from `NetworkLinks`. It is found by its name, so `host` is ignored.
    if (!this.#staysKnown(link, series !== null))
      local.forwards.noteLinkList({ kind: 'own', name: link, host: defaultHost, exits: [] });
    this.#exchange.announceLinks();
    // The link may have been the last one whose filter admitted a topic that another broker wants (an *interest*). Such
    // an interest must end.
    interests.recheck();

    if (isIncomingLink(link)) this.#endReceivedSeries(link);
    return true;
  }

  /** Whether the link keeps its entry in `NetworkLinks`. */
  #staysKnown(link: string, hadSeries: boolean): boolean {
    const { local, links } = this.#context;
    // A link of this broker stays in `NetworkLinks` as long as the settings have it.
    if (!isIncomingLink(link)) return links.has(link);
    // An incoming link may return, and be the only way around another link's filter. Deleting its entry could then drop
    // messages. So a release that ends a series keeps the entry, and only a further release deletes it.
    return hadSeries && canBypassPresentFilter(local, link);
  }

  /**
   * Ends the series that have arrived over the link, because the other broker may have removed the link. If that broker
   * still has the link, it opens new series when it connects.
   */
  #endReceivedSeries(link: string): void {
    const { local, links } = this.#context;
    const isKnown = (name: string): boolean => links.has(name);
    for (const { id, ended } of local.state.receivedProgress()) {
      if (!ended && linkOfReceived(local, id, isKnown) === link) local.propose({ type: 'endReceived', series: id });
    }
  }
}

/**
 * Whether the release of a removed link could lose or repeat a message if the link returns.
 *
 * The link is needed if it can be a way around a filter, if messages await its answer, or if messages or durable
 * subscriptions exist for a broker behind it. Without the link's entry, two things would go wrong:
 *
 * - If a link with a narrower filter is added, the waiting messages count as stopped on every way, and are dropped.
 * - Messages that the link's own filter stops would fill the *forward queues*, where messages wait for other brokers.
 */
function isStillNeeded(local: LocalBroker, list: LinkList): boolean {
  const { name } = list;
  const hasUnansweredMessages = (local.state.seriesOf(name)?.size ?? 0) > 0;
  if (canBeDetour(local, list) || hasUnansweredMessages) return true;
  // A proposal that is not applied yet may add messages to the series.
  if (local.proposer.isSeriesChanging(name)) return true;
  const isBehindLink = ({ broker, host }: { broker: string; host: string }): boolean =>
    local.forwards.networkLinks.allLinksTo(broker, host).includes(name);
  return (
    local.forwards.queues().some(isBehindLink) ||
    local.state.interests.groups().some((group) => isBehindLink(group) && countDurable(group) > 0)
  );
}

/** Like `canBeDetour`, but true only if the link's virtual host has filters at present. */
function canBypassPresentFilter(local: LocalBroker, link: string): boolean {
  const list = local.forwards.networkLinks.ofLink(link);
  return list !== undefined && local.forwards.networkLinks.hasFilters(list.host) && canBeDetour(local, list);
}

/**
 * Whether the link can be a way around a filter. It cannot if it is the only link of its virtual host, or if it leads
 * to another product.
 */
function canBeDetour(local: LocalBroker, { name, host, exits }: LinkList): boolean {
  const { peer } = exits[0]!;
  if (isOtherProduct(peer)) return false;
  const hasOtherLink = local.forwards.networkLinks.own.some((other) => other.host === host && other.name !== name);
  // Another broker's incoming link may have no entry, and be known only by the series that it has brought.
  return hasOtherLink || incomingSeries(local).some((id) => id.broker !== peer && isSeriesOfHost(id, host));
}

/** A received series has its virtual host in its `link`: `hub@shop` is of the host `shop`. */
function isSeriesOfHost(id: SeriesId, host: string): boolean {
  return seriesInHost(seriesWithoutHost(id), host).link === id.link;
}
