/*
 * Derives the options of the links' code from the configuration (`LinkSettings`). A link has two ends. The *outgoing*
 * one is configured here, and connects. The *incoming* one has no configuration, and takes its options from the
 * *hello*, the first message of the connecting side.
 *
 * A link to another product has a *bridge* as its far end, which translates to plain STOMP. Only a *duplex* link, or
 * one that *drains* queues of the other broker, brings messages to the connecting side.
 */
import { plainName } from '@lockstep/kernel';
import { bridgeWindowBytes } from '@lockstep/federation';
import { LinkFilter } from '@lockstep/core';
import type { BridgeOptions } from '@lockstep/federation';
import type { BrokerLink, BrokerLinksOptions, LinkFilterOptions, LinkHello } from '@lockstep/core';

import type { LinkSettings } from './link-settings.ts';
import { replyQueuesOf } from './rabbit-queues.ts';

/** Options that the configuration does not offer. */
const commonLinkOptions = {
  reconnect: { ms: 100, msMax: 5000 },
  refusalPause: { ms: 1000, msMax: 60_000 },
  announceEveryMs: 20,
  announcedRoutesMax: 1000,
  rerouteAfterMs: 10_000,
} as const;

/** This and the next default apply to a broker without links of its own. */
const networkTtl = 8;
const replayDelayMs = 100;
/** The longest wait of a message that moves back and forth between brokers. */
const replayDelayMsMax = 60_000;
/** After this time, subscribers behind a broken link miss messages. Durable subscriptions miss none. */
const holdMs = 60_000;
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
  const bridged = {
    // The link itself needs no static queues, because its bridge announces them as demand.
    statics: [],
    refusalPause: bridgeRefusalPause,
    windowBytesMin: bridgeWindowBytes,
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
    filter: linkFilterOf(link),
    preferLocal,
    ...(link.peer === 'lockstep' ? { statics: link.statics } : bridged),
  };
}

/** The filter for the messages that this broker sends over a configured link. */
export function linkFilterOf(link: LinkSettings): LinkFilter {
  const { include, exclude } = filterOf(link);
  return new LinkFilter({ include, exclude: [...exclude, ...link.drains] }, link.localHost);
}

/**
 * The destinations that may use the link. For a remote broker that does not announce demand, the listed ones are
 * included.
 */
function filterOf({ name, peer, include, exclude, statics }: LinkSettings): LinkFilterOptions {
  return { include: peer === 'stomp' ? [...include, ...statics, replyQueuesOf(name)] : include, exclude };
}

/**
 * The part of the bridge's options that follows from the configuration and from the remote broker's CONNECTED frame.
 */
export function bridgeOptions(
  link: LinkSettings,
  remote: ConnectedHeaders,
): Omit<BridgeOptions<unknown>, 'broker' | 'memory' | 'store' | 'openedMs' | 'sizeOf'> {
  const { name, peer, duplex, include, statics, drains } = link;
  const reportsConsumers = peer === 'activemq';
  const product = productOf(link, remote);
  return {
    // The id of a Lockstep broker has no colon, so this id is unique in the network.
    peer: `${peer}:${name}`,
    link: name,
    product,
    reportsConsumers,
    fetches: duplex,
    drains,
    filter: new LinkFilter(filterOf(link)),
    prefetch: link.inFlightMax,
    listed: reportsConsumers ? statics : [...new Set([...include, ...statics])],
    replies: product === 'rabbitmq' ? replyQueuesOf(name) : null,
  };
}

/** Two headers of the remote broker's CONNECTED frame. A missing header is empty. */
interface ConnectedHeaders {
  readonly session: string;
  readonly server: string;
}

/** With `stomp.hide_server_info`, only the form of its session ids shows that the broker is a RabbitMQ. */
function productOf({ peer }: LinkSettings, { server, session }: ConnectedHeaders): BridgeOptions<unknown>['product'] {
  if (server.includes('RabbitMQ') || (server === '' && /^session-[\w-]{22}$/.test(session))) return 'rabbitmq';
  return server.startsWith('ActiveMQ/') || (peer === 'activemq' && !server.includes('Artemis')) ? 'activemq' : 'other';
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
    ...(include.length + exclude.length > 0 && { filter: filterOf(link) }),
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

/** Options of the whole network, although each link can configure them. */
export function networkOptions(links: readonly LinkSettings[]): BrokerLinksOptions {
  const ms = Math.min(...links.map((link) => link.replayDelayMs), links.length === 0 ? replayDelayMs : Infinity);
  return { networkTtl: networkTtlOf(links), replayDelay: { ms, msMax: Math.max(ms, replayDelayMsMax) }, holdMs };
}

/** Returns the `networkTTL` of a broker with these links of its own. It applies to incoming links too. */
export function networkTtlOf(links: readonly LinkSettings[]): number {
  return links.length === 0 ? networkTtl : Math.max(...links.map((link) => link.networkTtl));
}
