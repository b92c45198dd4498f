import type { z } from 'zod';

import { parseOrigin } from '@lockstep/platform';
import { isUserName, parsePasswordHash } from '@lockstep/security';

import { patternKey } from './destination-schema.ts';
import {
  addressKey,
  bytesKey,
  countKey,
  flagKey,
  idKey,
  matchingKey,
  valueKey,
  choiceKey,
  pathKey,
  reachableAddressKey,
  textKey,
  listKey,
  sectionKey,
} from './leaves.ts';
import { entryHostKey } from './host-schema.ts';

export const listenerKinds = ['stomp', 'stomps', 'ws', 'wss', 'openwire', 'openwires'] as const;
export type ConfiguredListenerKind = (typeof listenerKinds)[number];

const originAllowed = 'an origin, such as https://app.example or http://localhost:8080, or * for all';
const origin = valueKey(textKey(originAllowed), originAllowed, '', (given) => parseOrigin(String(given)));

const certificateKeys = {
  cert: pathKey('PEM file with the certificate and any intermediate certificates.'),
  key: pathKey('PEM file with the private key of `cert`.'),
  ca: pathKey("PEM file with the certificate authorities for clients' certificates. No others are trusted.").optional(),
};

export const listener = sectionKey('', {
  stomp: addressKey(
    'Address for STOMP over TCP. Each listener has exactly one of the keys `stomp`, `stomps`, `ws`, `wss`, `openwire` and `openwires`.',
  ).optional(),
  stomps: addressKey('Address for STOMP over TLS, usually port 61612.').optional(),
  ws: addressKey('Address for STOMP over WebSocket.').optional(),
  wss: addressKey('Address for STOMP over WebSocket and TLS, usually port 61615.').optional(),
  openwire: addressKey(
    "Address for OpenWire over TCP, which ActiveMQ's JMS client speaks, usually port 61616.",
  ).optional(),
  openwires: addressKey('Address for OpenWire over TLS, usually port 61617.').optional(),
  detectOpenWire: flagKey(
    "For `stomp` and `stomps`: serve JMS clients at this port too, like ActiveMQ's `auto://`. The first byte of a connection tells the protocol.",
  ).prefault(false),
  advertise: reachableAddressKey(
    "Address that clients get for fail-over. Set it behind a proxy or NAT. Default: the listener's address. A wildcard becomes this node's host name in `cluster.members`, or else the name of the machine.",
  ).optional(),
  network: idKey(
    'A name for the network of the clients. A client gets for fail-over only the listeners with the same `network` as its own. Set it if some clients reach the nodes at other addresses than the rest.',
  ).optional(),
  anonymous: flagKey(
    'Accept clients without a login. Required beyond loopback if there are no `users`. Permissions for the groups `anonymous` and `*` apply to them.',
  ).prefault(false),
  proxyProtocol: flagKey(
    'Require a PROXY protocol header (version 1 or 2) with the client address. The node trusts every sender of this header, so let only the proxy reach the port.',
  ).prefault(false),
  tls: sectionKey('', certificateKeys)
    .meta({
      description:
        "For `stomps`, `wss` and `openwires`: this listener's own certificate. It replaces the whole section `tls`, including `ca`. See docs/operate/security.md#a-certificate-for-one-listener.",
      allowed: 'a map with the keys cert, key, ca',
    })
    .optional(),
  clientCertificates: choiceKey(
    ['none', 'optional', 'required'],
    'For `stomps`, `wss` and `openwires`: whether clients can or must present a certificate signed by `tls.ca`. See docs/operate/security.md#users.',
  ).prefault('none'),
  origins: listKey(
    origin,
    "['https://app.example']",
    'For `ws` and `wss`: origins of the web pages that can connect. Default: all if a login is required, otherwise only pages from this machine.',
  ).optional(),
});

/** Has exactly one of the kinds once the rules have been checked. */
export type ListenerValues = z.output<typeof listener>;
export type TlsValues = z.output<typeof tls>;

export const tls = sectionKey(
  'Certificate for the listeners `stomps`, `wss` and `openwires` that have none of their own, and for `admin` with `tls: true`.',
  certificateKeys,
);

const name = (description: string): z.ZodType<string> =>
  matchingKey('1 to 255 characters, without control characters', isUserName, description);

export const user = sectionKey('', {
  name: name('Name of the user, which clients send as `login`.'),
  password: matchingKey(
    'a hash printed by `lockstep passwd USER`: scrypt$…',
    (hash) => parsePasswordHash(hash) !== undefined,
    'Hash of the password, also one of RabbitMQ or Artemis. Without it, the user needs a certificate: see docs/operate/security.md#users.',
  ).optional(),
  groups: listKey(name(''), '[ops, shop]', 'Groups of the user, for `permissions`.').prefault([]),
  link: flagKey(
    'Let links of other brokers log in as this user, with access to all destinations: see docs/operate/networks.md.',
  ).prefault(false),
});

const groups = (what: string): z.ZodType<readonly string[]> => listKey(name(''), '[ops, shop]', what);

export const permission = sectionKey('', {
  host: entryHostKey,
  match: patternKey(
    "The destinations to which this entry applies. The level `{user}` stands for the client's name, as in `/topic/user.{user}.>`: see docs/operate/permissions.md.",
  ),
  read: groups('Groups that can SUBSCRIBE. `*` means every client, in all these lists.').prefault([]),
  write: groups('Groups that can SEND.').prefault([]),
  create: groups(
    'Groups whose SEND or SUBSCRIBE can create a queue. They need `write` or `read` as well. Default: all groups with that permission.',
  ).optional(),
  watch: groups(
    "Groups that see sizes, rates and consumers at the admin port, but no messages. With `match: '>'`, they see all destinations, whatever earlier entries say.",
  ).optional(),
  admin: groups(
    "Groups that can purge, move, pause and delete. With `match: '>'`, they administer the broker, or the `host` that the entry names.",
  ).prefault([]),
});

export const restricted = sectionKey(
  'Users who need not be trusted, such as those of browsers: see docs/operate/permissions.md#restricted-users. Each limit counts for one user at one node.',
  {
    groups: groups('Groups whose users are restricted. `*` means every client.'),
    except: groups('Groups whose users are not restricted, whatever other groups they have.').prefault([]),
    maxConnections: countKey('Maximum number of connections.').prefault(20),
    maxSubscriptions: countKey('Maximum number of subscriptions.').prefault(100),
    maxTemporaryQueues: countKey(
      'Maximum number of temporary queues and topics. Each counts until its connection ends.',
    ).prefault(20),
    maxFramesPerSecond: countKey('Beyond this rate, the node reads more slowly. An ACK counts as a tenth.').prefault(
      100,
    ),
    maxBytesPerSecond: bytesKey(
      '1KiB',
      'Beyond this rate of bytes in frames, the node reads more slowly. It is also the maximum size of open transactions, and of the messages that the user has pulled or keeps beyond its prefetch.',
    ).prefault('1MiB'),
  },
);

export const xaRecovery = sectionKey(
  'Who can finish the XA branches of other users: see docs/clients/xa.md#recovery.',
  {
    groups: groups(
      'Groups whose users recover, commit and roll back the prepared branches of all users of their virtual host. `*` means every client that is not restricted.',
    ),
  },
);
