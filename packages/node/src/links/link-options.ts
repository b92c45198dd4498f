/*
 * Derives the options of a link's two ends from the configuration. The *outgoing* end is configured here, and connects.
 * `LinkSettings` describes its settings. The *incoming* end has no configuration, and takes its options from the
 * *hello*, the first message of the connecting side. In options and in a hello, `sends` and `takes` say whether that
 * side sends and accepts messages.
 *
 * If the other broker is not a Lockstep, the link talks to a *bridge* in this process, which translates to plain STOMP.
 */
import { LinkFilter } from '@lockstep/core';
import { bridgeFilterOf, bridgeWindowBytes } from '@lockstep/federation';
import type { BrokerLink, BrokerLinksOptions, LinkHello } from '@lockstep/federation';
import { allTopics, inHost, plainName } from '@lockstep/kernel';

import type { LinkSettings } from './link-settings.ts';

/** Options that the configuration does not offer. A pause begins at `ms`, and doubles up to `msMax`. */
const commonLinkOptions = {
  reconnect: { ms: 100, msMax: 5000 },
  // The pause after the other broker has refused a message.
  refusalPause: { ms: 1000, msMax: 60_000 },
  // How often a link announces *demand*, the destinations that consumers want, and how many in one announcement.
  announceEveryMs: 20,
  announcedRoutesMax: 1000,
  // After a link has been down for this long, its topic messages may take another link.
  rerouteAfterMs: 10_000,
} as const;

/** The most links that a message may cross, for a broker without configured links. */
const defaultNetworkTtl = 8;
/**
 * How long a message waits before it returns to a broker that it has passed, for a broker without configured links. The
 * wait doubles with each visit.
 */
const defaultReplayDelayMs = 100;
/** The longest wait of a message that moves back and forth between brokers. */
const replayDelayMsMax = 60_000;
/** After this time, subscribers behind a broken link miss messages. Durable subscriptions miss none. */
const holdMs = 60_000;
/** The most messages that an incoming link sends without a confirmation. */
const incomingInFlightMax = 4000;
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
  const bridgeOptions = {
    // Whether the bridge may bring topic messages here.
    fetchesTopics: duplex && filter.passes(inHost(filter.host, allTopics)),
    // `statics` are queues whose messages take the link even without demand. A bridge announces them as demand instead.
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
    // Messages come here over a duplex link, or from the queues that the link *drains* (empties) at the other broker.
    takes: duplex || drains.length > 0,
    filter,
    preferLocal,
    ...(link.peer === 'lockstep' ? { statics: link.statics } : bridgeOptions),
  };
}

/**
 * The filter for the messages that this broker sends over a configured link. It also excludes the drained queues, so
 * that their messages do not go back to the other broker. The bridge's own filter must admit these queues, because it
 * applies to the messages that come here.
 */
export function linkFilterOf(link: LinkSettings): LinkFilter {
  const { include, exclude } = link.peer === 'lockstep' ? link : bridgeFilterOf(link);
  return new LinkFilter({ include, exclude: [...exclude, ...link.drains] }, link.localHost);
}

/**
 * Adds the filter and limits of a duplex link to its hello: the other broker must apply them to the messages that it
 * sends. `drains` play no part, because a link to a Lockstep broker can't have any.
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
    inFlightMax: incomingInFlightMax,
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
  const ms = links.length === 0 ? defaultReplayDelayMs : Math.min(...links.map((link) => link.replayDelayMs));
  return { networkTtl: networkTtlOf(links), replayDelay: { ms, msMax: Math.max(ms, replayDelayMsMax) }, holdMs };
}

/** Returns the `networkTTL` of a broker with these links of its own. It applies to incoming links too. */
export function networkTtlOf(links: readonly LinkSettings[]): number {
  return links.length === 0 ? defaultNetworkTtl : Math.max(...links.map((link) => link.networkTtl));
}
