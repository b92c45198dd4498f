/*
 * Derives the options of the links' code from the configuration (`LinkSettings`). A link has two ends. The *outgoing*
 * one is configured here, and connects. The *incoming* one has no configuration, and takes its options from the
 * *hello*, the first message of the connecting side.
 *
 * A link to another product has a *bridge* as its far end, which translates to plain STOMP. Only a *duplex* link, or
 * one that *drains* queues of the other broker, brings messages to the connecting side.
 *
 * A link normally sends only what the other broker's consumers want, their *demand*. The settings add to that:
 *
 * - `peer` is the kind of the other broker. `lockstep` and `activemq` report their demand, and `stomp` does not.
 * - `include` and `exclude` are the *filter*: the destinations that may use the link. An empty `include` admits all.
 * - `statics` are the *static queues*, whose messages go to the other broker even without demand there.
 * - `drains` are queues of another product whose messages all come here, even without demand here.
 * - `preferLocal`: this broker's clients come first, and the link gets only what exceeds their capacity.
 * - `inFlightMax`: the most messages without a confirmation. `localHost`: the virtual host that the link serves here.
 *
 * In options and in a hello, `sends` and `takes` say whether that side sends and accepts messages. A *route* is one
 * broker's demand for one destination.
 */
import { LinkFilter } from '@lockstep/core';
import { bridgeFilterOf, bridgeWindowBytes } from '@lockstep/federation';
import type { BrokerLink, BrokerLinksOptions, LinkHello } from '@lockstep/federation';
import { allTopics, inHost, plainName } from '@lockstep/kernel';

import type { LinkSettings } from './link-settings.ts';

/**
 * Options that the configuration does not offer. A pause begins at `ms`, and doubles up to `msMax`. `refusalPause`
 * follows a message that the other broker has refused. Demand is announced every `announceEveryMs`, in parts of
 * `announcedRoutesMax` routes. After a link has been down for `rerouteAfterMs`, its topic messages may take another
 * link.
 */
const commonLinkOptions = {
  reconnect: { ms: 100, msMax: 5000 },
  refusalPause: { ms: 1000, msMax: 60_000 },
  announceEveryMs: 20,
  announcedRoutesMax: 1000,
  rerouteAfterMs: 10_000,
} as const;

/** The most links that a message may cross. This and the next default apply to a broker without links of its own. */
const networkTtl = 8;
/** How long a message waits before it returns to a broker that it has passed. The wait doubles with each visit. */
const replayDelayMs = 100;
/** The longest wait of a message that moves back and forth between brokers. */
const replayDelayMsMax = 60_000;
/** After this time, subscribers behind a broken link miss messages. Durable subscriptions miss none. */
const holdMs = 60_000;
/** The most messages that an incoming link sends without a confirmation. */
const inFlightMax = 4000;
/**
 * The pause after a refusal is short and fixed for a link to another product, because its bridge has its own pauses.
 */
const bridgeRefusalPause = { ms: 500, msMax: 500 };

/** Options of a configured link. */
export function outgoingLinkOptions(
  link: LinkSettings,
  bridges: { admits(link: string, destination: string, bytes: number): boolean },
): BrokerLink {
  const { name, duplex, preferLocal, bytesPerSecondMax, messageBytesMax, drains } = link;
  const filter = linkFilterOf(link);
  const bridged = {
    fetchesTopics: duplex && filter.passes(inHost(filter.host, allTopics)),
    // The link itself needs no static queues, because its bridge announces them as demand.
    statics: [],
    refusalPause: bridgeRefusalPause,
    // The link may always have this many bytes without a confirmation, however slow the connection is.
    windowBytesMin: bridgeWindowBytes,
    // The bridge can make a message stay in its queue. It knows names without their virtual host.
    admits: (destination: string, bytes: number) => bridges.admits(name, plainName(destination), bytes),
  };
  return {
    ...commonLinkOptions,
    inFlightMax: link.inFlightMax,
    bytesPerSecondMax,
    messageBytesMax,
    name,
    connects: true,
    sends: true,
    takes: duplex || drains.length > 0,
    filter,
    preferLocal,
    ...(link.peer === 'lockstep' ? { statics: link.statics } : bridged),
  };
}

/**
 * The filter for the messages that this broker sends over a configured link. It excludes the drained queues, so that
 * their messages do not go back. The link's other filters need not: that of the bridge concerns the messages
 * that come here, and that of a hello goes to a Lockstep broker, for which the configuration allows no `drains`.
 */
export function linkFilterOf(link: LinkSettings): LinkFilter {
  const { include, exclude } = link.peer === 'lockstep' ? link : bridgeFilterOf(link);
  return new LinkFilter({ include, exclude: [...exclude, ...link.drains] }, link.localHost);
}

/**
 * Adds the filter and limits of a duplex link to its hello: the other broker must apply them to the messages that it
 * sends.
 */
export function withRestrictions(hello: LinkHello, link: LinkSettings | undefined): LinkHello {
  if (link?.peer !== 'lockstep' || !link.duplex) return hello;
  const { include, exclude, bytesPerSecondMax, messageBytesMax } = link;
  return {
    ...hello,
    ...(include.length + exclude.length > 0 && { filter: { include, exclude } }),
    ...(bytesPerSecondMax !== Infinity && { bytesPerSecondMax }),
    ...(messageBytesMax !== Infinity && { messageBytesMax }),
  };
}

/**
 * Options of the local end of a link that another broker has opened. That broker sets directions, filters and limits.
 */
export function incomingLinkOptions(name: string, hello: LinkHello, host: string): BrokerLink {
  return {
    ...commonLinkOptions,
    inFlightMax,
    bytesPerSecondMax: hello.bytesPerSecondMax ?? Infinity,
    messageBytesMax: hello.messageBytesMax ?? Infinity,
    name,
    connects: false,
    sends: hello.takes,
    takes: hello.sends,
    filter: new LinkFilter(hello.filter ?? { include: [], exclude: [] }, host),
    statics: [],
    preferLocal: true,
  };
}

/**
 * Options that all links of this broker share, although each link can configure them. The shortest replay delay and the
 * greatest `networkTTL` apply.
 */
export function networkOptions(links: readonly LinkSettings[]): BrokerLinksOptions {
  const ms = Math.min(...links.map((link) => link.replayDelayMs), links.length === 0 ? replayDelayMs : Infinity);
  return { networkTtl: networkTtlOf(links), replayDelay: { ms, msMax: Math.max(ms, replayDelayMsMax) }, holdMs };
}

/** Returns the `networkTTL` of a broker with these links of its own. It applies to incoming links too. */
export function networkTtlOf(links: readonly LinkSettings[]): number {
  return links.length === 0 ? networkTtl : Math.max(...links.map((link) => link.networkTtl));
}
