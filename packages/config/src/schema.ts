import type { VirtualHostSettings } from '@lockstep/security';
import { z } from 'zod';

import type { Address, ExchangeEntry } from '@lockstep/kernel';

import type { DestinationRule, LimitOptions } from '@lockstep/node';
import { listener, permission, tls, user } from './access-schema.ts';
import type { ListenerValues, PermissionValues, TlsValues, UserValues } from './access-schema.ts';
import { destinationKey, duplicatesKey } from './destination-schema.ts';
import type { DuplicateValues } from './destination-schema.ts';
import { exchangeKey } from './exchange-schema.ts';
import {
  addressKey,
  bytesKey,
  countKey,
  durationKey,
  flagKey,
  idKey,
  valueKey,
  choiceKey,
  pathKey,
  reachableAddressKey,
  secretKey,
  textKey,
  textOrNumberKey,
  timeKey,
  wordKey,
  listKey,
  sectionKey,
} from './leaves.ts';
import { link, linkTls } from './link-schema.ts';
import type { LinkValues } from './link-schema.ts';
import { ldap } from './login-schema.ts';
import type { LoginValues } from './login-schema.ts';
import { oidc } from './oidc-schema.ts';
import { virtualHostKey } from './host-schema.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/**
 * A configuration in which each value is valid by itself. Rules between keys are checked later. Keys without a fixed
 * default can be absent.
 */
export interface ConfigValues extends LoginValues {
  readonly broker: string;
  readonly node: string;
  readonly data: string;
  readonly listeners?: readonly ListenerValues[] | undefined;
  readonly admin?: AdminValues | undefined;
  readonly tls?: TlsValues | undefined;
  readonly users?: readonly UserValues[] | undefined;
  readonly anonymousNeedsPermissions: boolean;
  readonly permissions?: readonly PermissionValues[] | undefined;
  readonly hosts?: readonly string[] | undefined;
  readonly destinations?: readonly DestinationRule[] | undefined;
  readonly exchanges?: readonly ExchangeEntry[] | undefined;
  readonly virtualHosts?: readonly VirtualHostSettings[] | undefined;
  readonly duplicates: DuplicateValues;
  readonly links?: readonly LinkValues[] | undefined;
  readonly secrets?: Readonly<Record<string, string>> | undefined;
  readonly cluster: ClusterValues;
  readonly slaveClients: 'serve' | 'refuse';
  readonly clientThreads: number | 'auto';
  readonly keepAlive: number;
  readonly journal: JournalValues;
  readonly limits: LimitValues;
  readonly log: { readonly level: LogLevel; readonly pretty: boolean; readonly auditFile?: string | undefined };
}

export interface AdminValues {
  readonly listen: Address;
  readonly tls: boolean;
  readonly anonymous: boolean;
  readonly operatorsOnly: boolean;
  readonly trustedProxies: readonly string[];
  readonly hosts?: readonly string[] | undefined;
}

export interface ClusterTlsValues {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

export interface ClusterValues {
  readonly listen?: Address | undefined;
  readonly members?: Readonly<Record<string, Address>> | undefined;
  readonly secretFile?: string | undefined;
  readonly secret?: string | undefined;
  readonly tls?: ClusterTlsValues | undefined;
  readonly witness: boolean;
  readonly refusedMeansDead: boolean;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly lease: number;
  readonly masterWait: number;
  readonly portsWithoutMaster: 'closed' | 'open';
  readonly standbyLag: number;
}

export interface JournalValues {
  readonly fsync: 'always' | 'interval' | 'never';
  readonly segmentBytes: number;
  readonly snapshotBytes?: number | undefined;
  readonly softLimitBytes?: number | undefined;
  readonly hardLimitBytes?: number | undefined;
  readonly cacheBytes: number;
}

export interface LimitValues extends Omit<
  LimitOptions,
  'halfSentBytes' | 'indexBytes' | 'sendWaitMs' | 'transactionAgeMs'
> {
  readonly sendWait: number;
  readonly transactionAge: number;
  readonly halfSentBytes?: number | undefined;
  readonly indexBytes?: number | undefined;
}

const anonymousAdmin = flagKey(
  'Accept requests without a login, even if there are `users`. Required beyond loopback if there are none.',
).prefault(false);

const proxyAllowed = 'an IP address or range, such as 10.0.0.5 or 192.168.7.0/24';
const addressRange = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);
const proxy = valueKey(textKey(proxyAllowed), proxyAllowed, '', (given) => addressRange.safeParse(given).data);

const adminSection = sectionKey('', {
  listen: addressKey('Address of the admin API and the console.'),
  tls: flagKey('Serve HTTPS instead of HTTP, with the certificate in `tls`.').prefault(false),
  anonymous: anonymousAdmin,
  operatorsOnly: flagKey(
    'Refuse users who have neither `admin` nor `watch` in any permission. Otherwise every user can see the names and addresses of all users, and the names of all destinations: see docs/operate/security.md.',
  ).prefault(false),
  trustedProxies: listKey(
    proxy,
    '[10.0.0.5, 192.168.7.0/24]',
    'Reverse proxies in front of the admin port. The node trusts their `X-Forwarded-For`, `X-Forwarded-Host` and `X-Forwarded-Proto`, so the log and the delay after wrong passcodes use the address of the client. Default: none.',
  ).prefault([]),
  hosts: listKey(
    wordKey('a host name, such as broker.example'),
    '[broker.example]',
    'Host names that requests can use if no login is required. IP addresses, `localhost` and the names of this node are always accepted. Default: no others on loopback, any elsewhere.',
  ).optional(),
});

/** The value of `admin` is an address, or a map with further settings. */
const admin = z
  .preprocess(
    (given) => (typeof given === 'string' || typeof given === 'number' ? { listen: given } : given),
    adminSection,
  )
  .meta({ shorthand: 'listen' });

const clusterTls = sectionKey('', {
  cert: pathKey(
    "PEM file with this node's certificate and any intermediate certificates. The certificate must name the node: see docs/operate/membership.md.",
  ),
  key: pathKey('PEM file with the private key of `cert`.'),
  ca: pathKey("PEM file with the certificate authorities for members' certificates. No others are trusted."),
});

const cluster = sectionKey('The nodes of this logical broker. Without `members`, it has only this node.', {
  listen: addressKey(
    "Address where this node listens for the other nodes. Default: this node's address in `members`.",
  ).optional(),
  members: z
    .record(z.string(), reachableAddressKey('Id of a member, and the address where the others reach it.'), {
      error: 'must be a map of node ids to HOST:PORT, such as { a: 127.0.0.1:61619, b: 127.0.0.1:61629 }',
    })
    .meta({
      description:
        'Founding members of the logical broker, including this node. All of them need the same entries; a node that joins later lists itself and at least one member. Once the broker is founded, the replicated membership applies, and the node logs differences: see docs/operate/membership.md.',
      allowed: 'a map of node ids to HOST:PORT',
    })
    .optional(),
  secretFile: pathKey(
    'File with the secret that all members share, at least 16 bytes. `secretFile` or `tls` is required if any member is beyond loopback.',
  ).optional(),
  secret: secretKey(
    'The secret itself, in place of `secretFile`. In containers it comes from the environment variable `LOCKSTEP_SECRET`.',
  ).optional(),
  tls: clusterTls
    .meta({
      description:
        'Mutual TLS between the members. Either all of them use it, or none. SIGHUP reloads the certificates.',
      allowed: 'a map with the keys cert, key, ca',
    })
    .optional(),
  witness: flagKey(
    'Run this node as a witness: it votes and keeps the part of the journal that another member lacks, but it has no queues and serves no clients. This cannot change once the node is a member. Fewer than half of the members can be witnesses.',
  ).prefault(false),
  refusedMeansDead: flagKey(
    'Treat a member as dead if its connection breaks and it refuses a new one, so that another node takes over at once. Set this to `false` if there is a proxy between the nodes.',
  ).prefault(true),
  electionMs: durationKey(
    '50ms',
    'How long the master can be silent before a slave starts an election. Each slave waits for a random time between this value and twice this value. Increase it if a slow network causes unnecessary elections.',
  ).prefault('500ms'),
  heartbeatMs: durationKey(
    '10ms',
    'Interval of the heartbeats that the master sends to the other nodes. At most a third of `electionMs`.',
  ).prefault('100ms'),
  lease: durationKey(
    '1s',
    'How long an unreachable node keeps the unacknowledged messages of its clients. Then the master delivers them to other consumers, marked as redelivered. If the process of the node has ended, this happens at once. If an unreachable node was the master, all messages of the queues that its clients consume wait for this time.',
  ).prefault('10s'),
  masterWait: durationKey(
    '1s',
    'How long clients stay connected while there is no master. The node sends them heart-beats but reads no frames, and then closes their connections without an ERROR. It also closes them if it has a master but makes no progress for this time. If `limits.sendWait` is shorter, clients with a waiting frame get its ERROR first.',
  ).prefault('20s'),
  portsWithoutMaster: choiceKey(
    ['closed', 'open'],
    'With `closed`, the node refuses new clients until it has its first master, and after half of `masterWait` without one, so that they try another node. Use `open` if a TCP probe of a client port would restart the node. A listener with port 0 stays open.',
  ).prefault('closed'),
  standbyLag: durationKey(
    '1s',
    'How far a standby member may be behind before the alarm `standby-behind` is raised.',
  ).prefault('30s'),
});

const journal = sectionKey('The replicated journal on disk.', {
  fsync: choiceKey(
    ['always', 'interval', 'never'],
    'When writes are synced to disk: before they are confirmed (`always`), every second (`interval`), or when the operating system decides (`never`). With `always`, a receipt means that a majority of the nodes has the message on disk. With the others, a power failure can lose acknowledged messages.',
  ).prefault('always'),
  segmentBytes: bytesKey('64KiB', 'Size of one journal file (segment), at most 2 GiB.').prefault('64MiB'),
  snapshotBytes: bytesKey(
    '64KiB',
    'How much the journal grows, or how much of it becomes obsolete, before the node takes a snapshot and can delete older files. Default: `segmentBytes`.',
  ).optional(),
  softLimitBytes: bytesKey(
    '1MiB',
    "Size of the journal's files above which producers are slowed down. Default: 80 % of the file system, including other programs' files.",
  ).optional(),
  hardLimitBytes: bytesKey(
    '1MiB',
    "Size of the journal's files above which SENDs are refused; ACKs continue. At least eight times `segmentBytes`. Default: 90 % of the file system, including other programs' files.",
  ).optional(),
  cacheBytes: bytesKey(
    '1MiB',
    'Memory for messages that were read back from the disk. The newest messages are in memory in addition.',
  ).prefault('64MiB'),
});

const limits = sectionKey(
  'Limits for each client, unless a key says otherwise. A client that exceeds a limit gets an ERROR that names it, and is disconnected.',
  {
    headerBytes: bytesKey('1KiB', 'Maximum size of the command line and headers of a frame.').prefault('64KiB'),
    headers: countKey('Maximum number of headers in a frame.').prefault(1000),
    bodyBytes: bytesKey(
      '1KiB',
      'Maximum size of the body of a frame. `bodyBytes` and `headerBytes` together can be at most 128.5 MiB, because a message is one entry of the journal.',
    ).prefault('16MiB'),
    halfSentBytes: bytesKey(
      '1MiB',
      'Memory for unfinished frames above 16 KiB and open transactions, for all connections of this node together. When it is used up, a client that sends more gets the ERROR. Default: an eighth of the memory of the machine or container, at most 1 GiB.',
    ).optional(),
    indexBytes: bytesKey(
      '1MiB',
      'Memory for the index of waiting messages, about 32 bytes for each message. When it is used up, SENDs are refused; ACKs continue. Default: half of the memory of the machine or container.',
    ).optional(),
    memoryBytes: bytesKey(
      '1KiB',
      'Has no effect. It is accepted so that older configuration files stay valid.',
    ).prefault('64MiB'),
    connections: countKey(
      'Maximum number of client connections to this node. Each needs a file descriptor. The node logs a warning at the start if `ulimit -n` is too low.',
    ).prefault(10_000),
    subscriptions: countKey(
      'Maximum number of subscriptions of one connection, and of its temporary destinations.',
    ).prefault(1000),
    transactions: countKey('Maximum number of open transactions of one connection.').prefault(100),
    transactionFrames: countKey('Maximum number of frames in a transaction.').prefault(10_000),
    transactionBytes: bytesKey(
      '1KiB',
      'Maximum size of all open transactions of one connection, headers and bodies. Increase it with care: a COMMIT is one entry of the journal, and a very large one can delay the heartbeats of a busy master until it loses mastership.',
    ).prefault('32MiB'),
    connectMs: durationKey(
      '100ms',
      'How long a new client can take to send its CONNECT frame. The same limit applies to the handshakes before it (PROXY header, TLS and HTTP).',
    ).prefault('10s'),
    sendWait: durationKey(
      '1s',
      'How long a frame can wait while the broker accepts nothing, for example because there is no majority or the disk hangs. Then the client gets an ERROR with the reason.',
    ).prefault('30s'),
    parkedBytes: bytesKey(
      '1KiB',
      'Maximum size of the frames that wait behind a blocked SEND of one connection. The node continues to read from a blocked producer that has unacknowledged messages, so that its ACKs take effect. If more than this waits for 5 s, the client gets an ERROR: see docs/clients/flow-control.md.',
    ).prefault('1MiB'),
    transactionAge: timeKey(
      'no limit',
      'How long a transaction can stay open without a new frame. Then the client gets an ERROR, and messages acknowledged in the transaction return to their queues.',
    ).prefault('30m'),
    topicBacklogBytes: bytesKey(
      '1KiB',
      'Maximum backlog of a topic subscription. Each message counts with its headers, its body and 420 bytes of memory. One message that is larger than the limit can wait besides. A client that exceeds it is too slow, and is disconnected unless `slowSubscriber` of the destination says otherwise.',
    ).prefault('16MiB'),
  },
);

const log = sectionKey('The log, on standard output.', {
  level: choiceKey(['debug', 'info', 'warn', 'error'], 'The lowest level that is logged.').prefault('info'),
  pretty: flagKey('Write human-readable lines instead of JSON.').prefault(false),
  auditFile: pathKey(
    'File for a copy of the audit trail: see docs/operate/security.md#the-audit-trail. SIGHUP reopens it, so it can be rotated. Default: none.',
  ).optional(),
});

const threadsAllowed = 'auto, or a whole number from 0 to 64';
const clientThreads = valueKey(
  textOrNumberKey(threadsAllowed),
  threadsAllowed,
  "Threads for the clients' sockets, TLS and WebSocket; with 0, the main thread serves them. `auto` is 0 below 4 cores, and otherwise half of the cores, at most 4, for the listeners with TLS or WebSocket. A number applies to all listeners: see docs/operate/sizing.md#more-cores. Each node can have its own value. In `createBroker`, the default is 0.",
  (given) =>
    given === 'auto' ? given : /^\d+$/.test(String(given)) && Number(given) <= 64 ? Number(given) : undefined,
);

const top = sectionKey('', {
  broker: idKey('Id of the logical broker, the same on all its nodes.').prefault('lockstep'),
  node: idKey('Id of this node, unique in its logical broker.').prefault('a'),
  data: pathKey(
    'Data directory, with the journal. The node locks it while it runs. No other broker or node can use it later.',
  ).prefault('./data'),
  listeners: z
    .array(listener, { error: 'must be a list, such as [{ stomp: 127.0.0.1:61613 }]' })
    .min(1, { error: 'must have at least one listener' })
    .meta({
      description: 'Addresses where clients connect. Default: `stomp` at 127.0.0.1:61613 and `ws` at 127.0.0.1:61614.',
    })
    .optional(),
  admin: admin
    .meta({
      description:
        'The admin API and the console: an address, or a map. Default: 127.0.0.1:8161 if `listeners` is not set either, otherwise none.',
    })
    .optional(),
  tls: tls.optional(),
  users: listKey(
    user,
    '[{ name: ann, password: "scrypt$…" }]',
    "Users that can log in. Without `users`, any login is accepted. Those in the file of a node are added to the broker's, and override users of the same name: see docs/operate/settings.md.",
  ).optional(),
  anonymousNeedsPermissions: flagKey(
    'Refuse clients without a login while there are users but no `permissions`, with which they could do everything. Set it if the permissions come later, with the settings of the broker.',
  ).prefault(false),
  ldap: ldap.optional(),
  oidc: oidc.optional(),
  permissions: listKey(
    permission,
    '[{ match: /queue/orders.>, read: [ops], write: [ops, shop] }]',
    'Permissions of user groups. The first entry that matches a destination applies; a destination without a matching entry is closed to everybody. Without `permissions`, every user can do everything. Keep them in the settings of the broker: see docs/operate/settings.md.',
  ).optional(),
  hosts: listKey(
    wordKey('a name, as in the header `host` of CONNECT'),
    '[broker.example]',
    'Aliases of the default host: values of the header `host` of CONNECT that lead to it. `/`, and a CONNECT without this header, always do. Default: any value, or with `virtualHosts` none. `lockstep hosts aliases` changes them.',
  ).optional(),
  virtualHosts: listKey(
    virtualHostKey,
    '[{ name: shop, groups: [shop, ops] }]',
    'Virtual hosts, each with its own destinations: see docs/operate/virtual-hosts.md. Keep them in the settings of the broker: see docs/operate/settings.md.',
  ).optional(),
  destinations: listKey(
    destinationKey,
    '[{ match: /queue/orders.>, maxDeliveries: 10, deadLetter: individual }]',
    'Policies of destinations. The first entry that matches a destination applies. Missing keys, and destinations without a matching entry, have the defaults. `lockstep queues NAME` shows the policy of a queue: see docs/operate/queue-admin.md#which-policy-applies. Keep them in the settings of the broker: see docs/operate/settings.md.',
  ).optional(),
  exchanges: listKey(
    exchangeKey,
    '[{ name: chat, type: topic }]',
    "RabbitMQ's exchanges that clients can use as `/exchange/NAME/KEY`: see docs/clients/topics.md#rabbitmqs-exchanges. The first entry that matches a name applies. Keep them in the settings of the broker: see docs/operate/settings.md.",
  ).optional(),
  duplicates: duplicatesKey.prefault({}),
  links: listKey(
    link,
    '[{ name: lyon, uri: "failover:(tcp://lyon-a:61613,tcp://lyon-b:61613)", duplex: true }]',
    'Links to other logical brokers: see docs/operate/networks.md. The master opens them. Keep them in the settings of the broker: see docs/operate/settings.md.',
  ).optional(),
  secrets: z
    .record(z.string(), textKey('text, in quotes if it looks like a number'), {
      error: 'must be a map of names to secrets, such as { lyon: "…" }',
    })
    .meta({
      description:
        'Values of the secrets that the settings of the broker name with `{ secret: NAME }`, such as the passcodes of links. The environment variable `LOCKSTEP_SECRETS_NAME` overrides an entry. SIGHUP reloads them.',
      allowed: 'a map of names to text',
    })
    .optional(),
  cluster: cluster.prefault({}),
  slaveClients: choiceKey(
    ['serve', 'refuse'],
    'Whether slaves serve clients. With `refuse`, the listeners of a node are open only while it is the master.',
  ).prefault('serve'),
  clientThreads: clientThreads.prefault('auto'),
  keepAlive: durationKey(
    '1s',
    'How long a connection of a client, node or link can be silent before the node checks whether the other machine still answers. If not, the connection is closed about 10 s later, or at most a quarter of this time later if data was waiting for it: see docs/clients/libraries.md#detection-of-dead-clients.',
  ).prefault('60s'),
  journal: journal.prefault({}),
  limits: limits.prefault({}),
  log: log.prefault({}),
});

/**
 * The schema of the configuration. It validates the file, and the JSON Schema and the documentation are generated from
 * it.
 */
export const configSchema: z.ZodType<ConfigValues> = top as unknown as z.ZodType<ConfigValues>;

/** The keys of each section, by the path of the section; empty for the top level. */
export const knownKeys: Readonly<Record<string, readonly string[]>> = {
  '': Object.keys(top.shape),
  listeners: Object.keys(listener.shape),
  admin: Object.keys(adminSection.shape),
  cluster: Object.keys(cluster.shape),
  'cluster.tls': Object.keys(clusterTls.shape),
  tls: Object.keys(tls.shape),
  users: Object.keys(user.shape),
  ldap: Object.keys(ldap.shape),
  oidc: Object.keys(oidc.shape),
  permissions: Object.keys(permission.shape),
  destinations: Object.keys(destinationKey.shape),
  exchanges: Object.keys(exchangeKey.shape),
  virtualHosts: Object.keys(virtualHostKey.shape),
  duplicates: Object.keys(duplicatesKey.shape),
  links: Object.keys(link.shape),
  'links.tls': Object.keys(linkTls.shape),
  journal: Object.keys(journal.shape),
  limits: Object.keys(limits.shape),
  log: Object.keys(log.shape),
};
