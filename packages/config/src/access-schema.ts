import type { z } from 'zod';

import type { Address } from '@lockstep/kernel';
import { parseOrigin } from '@lockstep/platform';
import { isUserName, parsePasswordHash } from '@lockstep/security';

import { patternKey } from './destination-schema.ts';
import {
  addressKey,
  flagKey,
  valueKey,
  choiceKey,
  pathKey,
  reachableAddressKey,
  textKey,
  listKey,
  sectionKey,
} from './leaves.ts';
import { entryHostKey } from './host-schema.ts';

export const listenerKinds = ['stomp', 'stomps', 'ws', 'wss'] as const;
export type ConfiguredListenerKind = (typeof listenerKinds)[number];

/** Has exactly one of the kinds once the rules have been checked. */
export interface ListenerValues extends Readonly<Partial<Record<ConfiguredListenerKind, Address | undefined>>> {
  readonly advertise?: Address | undefined;
  readonly anonymous: boolean;
  readonly proxyProtocol: boolean;
  readonly clientCertificates: 'none' | 'optional' | 'required';
  readonly origins?: readonly string[] | undefined;
}

export interface TlsValues {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string | undefined;
}

export interface UserValues {
  readonly name: string;
  readonly password?: string | undefined;
  readonly groups: readonly string[];
  readonly link: boolean;
}

export interface PermissionValues {
  readonly host?: string | undefined;
  readonly match: string;
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly create?: readonly string[] | undefined;
  readonly watch?: readonly string[] | undefined;
  readonly admin: readonly string[];
}

const originAllowed = 'an origin, such as https://app.example or http://localhost:8080, or * for all';
const origin = valueKey(textKey(originAllowed), originAllowed, '', (given) => parseOrigin(String(given)));

export const listener: z.ZodObject = sectionKey('', {
  stomp: addressKey(
    'Address for STOMP over TCP; without a host, on loopback. Each listener has exactly one of the keys `stomp`, `stomps`, `ws` and `wss`.',
  ).optional(),
  stomps: addressKey('Address for STOMP over TLS, usually port 61612.').optional(),
  ws: addressKey('Address for STOMP over WebSocket.').optional(),
  wss: addressKey('Address for STOMP over WebSocket and TLS, usually port 61615.').optional(),
  advertise: reachableAddressKey(
    "Address that clients get for fail-over, in the header `failover` of CONNECTED. Set it if clients connect through a proxy or NAT. Default: the listener's own address. If that is a wildcard, the host is this node's name in `cluster.members`, or the name of the machine if there is only an IP address.",
  ).optional(),
  anonymous: flagKey(
    'Accept clients without a login. Required beyond loopback if there are no `users`. If there are, a client without a login belongs to the group `anonymous` only.',
  ).prefault(false),
  proxyProtocol: flagKey(
    'Require a PROXY protocol header (version 1 or 2) at the start of each connection, so that the log shows the addresses of clients behind a proxy such as HAProxy. The node trusts every sender of this header: make the port reachable for the proxy only.',
  ).prefault(false),
  clientCertificates: choiceKey(
    ['none', 'optional', 'required'],
    'For `stomps` and `wss`: whether clients can or must present a certificate signed by `tls.ca`. A client with a certificate and no passcode logs in as the user that the certificate names: see docs/operate/security.md.',
  ).prefault('none'),
  origins: listKey(
    origin,
    "['https://app.example']",
    'For `ws` and `wss`: origins of the web pages that can connect. Programs other than browsers send no origin and are not checked. Default: all if a login is required, otherwise only pages from this machine.',
  ).optional(),
});

export const tls: z.ZodObject = sectionKey(
  'Certificate for the listeners `stomps` and `wss`, and for `admin` with `tls: true`. SIGHUP reloads it.',
  {
    cert: pathKey('PEM file with the certificate and any intermediate certificates.'),
    key: pathKey('PEM file with the private key of `cert`.'),
    ca: pathKey(
      "PEM file with the certificate authorities for clients' certificates. No others are trusted.",
    ).optional(),
  },
);

const nameAllowed = '1 to 255 characters, without control characters';
const name = (description: string): z.ZodType<string> =>
  valueKey(textKey(nameAllowed), nameAllowed, description, (given) => {
    return isUserName(String(given)) ? String(given) : undefined;
  });

const passwordAllowed = 'a hash printed by `lockstep passwd USER`: scrypt$…';

export const user: z.ZodObject = sectionKey('', {
  name: name('Name of the user, which clients send as `login`.'),
  password: valueKey(
    textKey(passwordAllowed),
    passwordAllowed,
    'Hash of the password, which clients send as `passcode`. Without it, the user can log in with a certificate only. A hash of RabbitMQ or Artemis is accepted, too: see docs/operate/security.md.',
    (given) => (parsePasswordHash(String(given)) === undefined ? undefined : String(given)),
  ).optional(),
  groups: listKey(name(''), '[ops, shop]', 'Groups of the user. `permissions` are given to groups.').prefault([]),
  link: flagKey(
    'Let other logical brokers log in as this user for their links. They can send to all destinations and receive from all: see docs/operate/networks.md.',
  ).prefault(false),
});

const groups = (what: string): z.ZodType => listKey(name(''), '[ops, shop]', what);

export const permission: z.ZodObject = sectionKey('', {
  host: entryHostKey,
  match: patternKey(
    "The destinations to which this entry applies. The level `{user}` stands for the client's name, as in `/topic/user.{user}.>`: see docs/operate/security.md.",
  ),
  read: groups('Groups that can SUBSCRIBE. `*` means every client, in all these lists.').prefault([]),
  write: groups('Groups that can SEND.').prefault([]),
  create: groups(
    'Groups whose SEND or SUBSCRIBE can create a queue. They need `write` or `read` as well. Default: all groups with that permission.',
  ).optional(),
  watch: groups(
    "Groups that can see the destinations with their sizes, rates and consumers at the admin port, but no messages. With `match: '>'`, they see all destinations, whatever earlier entries say. Default: none.",
  ).optional(),
  admin: groups(
    "Groups that can purge, move, pause and delete through the admin port. With `match: '>'`, they can also manage the members, links and connections of the broker, or if the entry names one `host`, the jobs and connections of that host.",
  ).prefault([]),
});
