import { defaultHost } from '@lockstep/kernel';
import { parseBrokerUri, StompClientError } from '@lockstep/client/connection';
import type { ExchangeNames } from '@lockstep/kernel';
import type { z } from 'zod';

import { patternKey } from './destination-schema.ts';
import { toLinkedExchange } from './exchange-schema.ts';
import {
  bytesKey,
  countKey,
  durationKey,
  flagKey,
  idKey,
  matchingKey,
  choiceKey,
  pathKey,
  listKey,
  sectionKey,
} from './leaves.ts';
import { linkPeers } from '@lockstep/node';
import type { LinkSettings } from '@lockstep/node';
import { hostKey } from './host-schema.ts';

const uriAllowed = 'tcp://HOST:PORT (or ssl://, ws://, wss://), or failover:(tcp://HOST:PORT,tcp://HOST:PORT)';

function isUri(given: string): boolean {
  try {
    parseBrokerUri(given);
    return true;
  } catch (error) {
    if (error instanceof StompClientError) return false;
    throw error;
  }
}

const patterns = (what: string): z.ZodType<readonly string[]> => listKey(patternKey(''), '[/queue/>, /topic/>]', what);

const anyText = (what: string): z.ZodType<string> => matchingKey('text', () => true, what);

export const linkTls = sectionKey('', {
  ca: pathKey(
    "PEM file with the certificate authorities for the other broker's certificate. Default: those of Node.js.",
  ).optional(),
  cert: pathKey('PEM file with the client certificate of this broker. Default: none.').optional(),
  key: pathKey('PEM file with the private key of `cert`.').optional(),
});

export const link = sectionKey('', {
  name: idKey(
    'Name of the link. If you change it, messages in transfer wait for a link with the old name, or for `lockstep links release`.',
  ),
  peer: choiceKey(
    linkPeers,
    'Type of the other broker. `stomp` is RabbitMQ or any other STOMP broker. With other products, messages can arrive twice after a failure: see docs/operate/other-brokers.md.',
  ).prefault('lockstep'),
  uri: matchingKey(uriAllowed, isUri, 'URI of the other broker, with one or more of its nodes.'),
  duplex: flagKey('Transfer messages in both directions. With `false`, they only go to the other broker.').prefault(
    false,
  ),
  include: patterns(
    'Destinations whose messages can pass. Replies to temporary destinations need no entry. With `peer: stomp`, an entry can be `/exchange/NAME/KEY` for one of `exchanges`. Default: all.',
  ).prefault([]),
  exclude: patterns('Destinations whose messages cannot pass, even if `include` matches them.').prefault([]),
  static: patterns(
    'Queues whose messages go to the other broker even without known consumers there, if no reachable consumer has capacity. With `peer: activemq`, also topics, whose messages then all go there.',
  ).prefault([]),
  drain: patterns(
    'Queues of the other broker (`peer: stomp` or `activemq`) whose messages all come here, even without consumers here. None of them goes back.',
  ).prefault([]),
  networkTTL: countKey(
    'Maximum distance of a consumer, in brokers, to which messages are forwarded. The broker learns of no subscription beyond that distance. The highest value in this list applies to the whole broker, also to links that other brokers open.',
  ).prefault(8),
  preferLocal: flagKey(
    'Prefer the consumers of this broker; others get the messages beyond their capacity. If any link has `false`, local and remote consumers take turns.',
  ).prefault(true),
  login: anyText(
    'User for the login at the other broker. If that is Lockstep, the user needs `link: true`.',
  ).optional(),
  passcode: matchingKey(
    'text, in quotes if it looks like a number',
    () => true,
    'Passcode of this user, or `{ secret: NAME }` for an entry of `secrets`.',
  ).optional(),
  host: anyText(
    'Virtual host of the other broker, sent as `host` in CONNECT. Default: the host in `uri`, or `/` with `peer: stomp`.',
  ).optional(),
  localHost: hostKey('The virtual host of this broker that the link serves. Default: the default host.', [
    defaultHost,
  ]).optional(),
  tls: linkTls
    .meta({ description: 'Certificates for `ssl://` and `wss://`.', allowed: 'a map with the keys ca, cert, key' })
    .optional(),
  prefetch: countKey(
    'Maximum number of messages in transfer that the other broker has not confirmed yet. Default: 4000 with `peer: lockstep`, otherwise 1000, because a failure can duplicate this many.',
  ).optional(),
  replayDelay: durationKey(
    '1ms',
    'Delay before a message can go back to a broker where it has been. It doubles with each visit. The lowest value of all links applies.',
  ).prefault('100ms'),
  bytesPerSecond: bytesKey(
    '1KiB',
    'Maximum bandwidth for messages in each direction, on average over a second or longer. Default: no limit.',
  ).optional(),
  messageBytes: bytesKey(
    '1KiB',
    'Maximum size of a message, headers and body. Larger messages do not use this link, in either direction. Default: no limit.',
  ).optional(),
});

export type LinkValues = z.output<typeof link>;

/** The default virtual host of RabbitMQ. Other brokers ignore it. */
const defaultVirtualHost = '/';

/** `absolute`: makes the path at this key of the link absolute. */
export function linkSettings(
  values: LinkValues,
  exchanges: ExchangeNames,
  absolute: (key: readonly string[], path: string) => string,
): LinkSettings {
  const { name, peer, uri, duplex, include, exclude, preferLocal, tls, localHost = defaultHost } = values;
  const file = (key: 'ca' | 'cert' | 'key'): string | null => {
    const path = tls?.[key];
    return path === undefined ? null : absolute(['tls', key], path);
  };
  const linked = include.map((text) => (peer === 'stomp' ? toLinkedExchange(text, exchanges) : null));
  return {
    name,
    peer,
    uri,
    duplex,
    include: include.map((text, i) => linked[i]?.pattern ?? text),
    ...(linked.some((one) => one !== null) && { exchanges: linked.filter((one) => one !== null) }),
    exclude,
    preferLocal,
    statics: values.static,
    drains: values.drain,
    networkTtl: values.networkTTL,
    login: values.login ?? null,
    passcode: values.passcode ?? null,
    host: values.host ?? (peer === 'stomp' ? defaultVirtualHost : null),
    ...(localHost !== defaultHost && { localHost }),
    tls: { ca: file('ca'), cert: file('cert'), key: file('key') },
    inFlightMax: values.prefetch ?? (peer === 'lockstep' ? 4000 : 1000),
    replayDelayMs: values.replayDelay,
    bytesPerSecondMax: values.bytesPerSecond ?? Infinity,
    messageBytesMax: values.messageBytes ?? Infinity,
  };
}
