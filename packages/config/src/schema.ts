import { z } from 'zod';

import { listener, permission, restricted, tls, user, xaRecovery } from './access-schema.ts';
import { clusterSection, clusterTlsSection } from './cluster-schema.ts';
import { destinationKey, duplicatesKey } from './destination-schema.ts';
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
  textKey,
  textOrNumberKey,
  timeKey,
  wordKey,
  listKey,
  sectionKey,
} from './leaves.ts';
import { link, linkTls } from './link-schema.ts';
import { ldap } from './login-schema.ts';
import { oidc } from './oidc-schema.ts';
import { virtualHostKey } from './host-schema.ts';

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
    'Refuse users who have neither `admin` nor `watch` in any permission. See docs/operate/security.md#the-admin-port.',
  ).prefault(false),
  trustedProxies: listKey(
    proxy,
    '[10.0.0.5, 192.168.7.0/24]',
    'Reverse proxies in front of the admin port. The node trusts their `X-Forwarded-For`, `X-Forwarded-Host` and `X-Forwarded-Proto`.',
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

const journal = sectionKey('The replicated journal on disk.', {
  fsync: choiceKey(
    ['always', 'interval', 'never'],
    'When writes are synced to disk: before their receipt (`always`), every second (`interval`), or when the operating system decides (`never`). Only with `always` do all confirmed messages survive a power failure.',
  ).prefault('always'),
  segmentBytes: bytesKey(
    '64KiB',
    'Size of one journal file (segment), at most 2 GiB. A node uses at most a sixteenth of its file system.',
  ).prefault('64MiB'),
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
    'Memory for messages that were read back from the disk. The newest messages are in memory in addition. Default: a thirty-second of `limits.processBytes`, at most 64 MiB.',
  ).optional(),
});

const limits = sectionKey(
  'Limits for each client, unless a key says otherwise. A client that exceeds a limit gets an ERROR that names it.',
  {
    headerBytes: bytesKey('1KiB', 'Maximum size of the command line and headers of a frame.').prefault('64KiB'),
    headers: countKey('Maximum number of headers in a frame.').prefault(1000),
    bodyBytes: bytesKey(
      '1KiB',
      'Maximum size of the body of a frame. `bodyBytes` and `headerBytes` together can be at most 128.5 MiB.',
    ).prefault('16MiB'),
    processBytes: bytesKey(
      '192MiB',
      'Memory of the whole process: see docs/operate/sizing.md#memory. Default: the memory of the container or machine.',
    ).optional(),
    halfSentBytes: bytesKey(
      '1MiB',
      'Memory for unfinished frames above 16 KiB and open transactions, for all connections of this node together. Default: an eighth of `processBytes`, at most 1 GiB.',
    ).optional(),
    indexBytes: bytesKey(
      '1MiB',
      'Memory for the index of waiting messages, about 32 bytes for each message. When it is used up, SENDs are refused; ACKs continue. Default: half of `processBytes`, less 64 MiB.',
    ).optional(),
    memoryBytes: bytesKey('1KiB', 'Has no effect. The key keeps older configuration files valid.').prefault('64MiB'),
    connections: countKey(
      'Maximum number of client connections to this node. Each needs a file descriptor (`ulimit -n`). A node that is short of memory admits fewer.',
    ).prefault(10_000),
    subscriptions: countKey(
      'Maximum number of subscriptions of one connection, and of its temporary destinations.',
    ).prefault(1000),
    transactions: countKey('Maximum number of open transactions of one connection.').prefault(1000),
    transactionFrames: countKey('Maximum number of frames in a transaction.').prefault(50_000),
    transactionBytes: bytesKey(
      '1KiB',
      'Maximum size of all open transactions of one STOMP connection, or of one JMS transaction, headers and bodies. Increase it with care: a very large COMMIT can delay the heartbeats of a busy master until it loses mastership.',
    ).prefault('32MiB'),
    connectMs: durationKey(
      '100ms',
      'How long a new client can take for its handshakes (PROXY header, TLS and HTTP), and again for its CONNECT frame.',
    ).prefault('10s'),
    sendWait: durationKey(
      '1s',
      'How long a frame can wait while the broker accepts nothing, for example because there is no majority or the disk hangs. Then the client gets an ERROR with the reason.',
    ).prefault('30s'),
    parkedBytes: bytesKey(
      '1KiB',
      'Maximum size of the frames that wait behind a blocked SEND of one connection: see docs/clients/flow-control.md.',
    ).prefault('1MiB'),
    transactionAge: timeKey(
      'no limit',
      'How long a transaction can stay open without a new frame. Then the client gets an ERROR, and messages acknowledged in the transaction return to their queues.',
    ).prefault('30m'),
    topicBacklogBytes: bytesKey(
      '1KiB',
      'Maximum memory for the backlog of a topic subscription. Beyond it, `topicSpoolBytes` or the policy `slowSubscriber` applies: see docs/clients/topics.md#slow-subscribers. Default: 16MiB.',
    ).optional(),
    topicSpoolBytes: bytesKey(
      '0',
      'Room on the disk for the backlogs of all topic subscriptions of the node beyond `topicBacklogBytes`. Default: 1GiB, or 0 if `topicBacklogBytes` is set.',
    ).optional(),
  },
);

const log = sectionKey('The log, on standard output.', {
  level: choiceKey(['debug', 'info', 'warn', 'error'], 'The lowest level that is logged.').prefault('info'),
  pretty: flagKey('Write human-readable lines instead of JSON.').prefault(false),
  auditFile: pathKey('File for a copy of the audit trail: see docs/operate/security.md#the-audit-trail.').optional(),
});

const threadsAllowed = 'auto, or a whole number from 0 to 64';
const clientThreads = valueKey(
  textOrNumberKey(threadsAllowed),
  threadsAllowed,
  "Threads for the clients' sockets, TLS and WebSocket: see docs/operate/sizing.md#more-cores. In `createBroker`, the default is 0.",
  (given) =>
    given === 'auto' ? given : /^\d+$/.test(String(given)) && Number(given) <= 64 ? Number(given) : undefined,
);

/**
 * The schema of the configuration. It validates the file, and the JSON Schema and the documentation are generated from
 * it.
 */
export const configSchema = sectionKey('', {
  broker: idKey('Id of the logical broker, the same on all its nodes.').prefault('lockstep'),
  node: idKey('Id of this node, unique in its logical broker.').prefault('a'),
  data: pathKey('Data directory, with the journal. No other broker or node can use it later.').prefault('./data'),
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
    "Without `users`, any login is accepted. Those in a node's file override the broker's users of the same name: see docs/operate/settings.md#local-users.",
  ).optional(),
  anonymousNeedsPermissions: flagKey(
    'Refuse anonymous clients while there are users but no `permissions`. They could otherwise do everything.',
  ).prefault(false),
  ldap: ldap.optional(),
  oidc: oidc.optional(),
  permissions: listKey(
    permission,
    '[{ match: /queue/orders.>, read: [ops], write: [ops, shop] }]',
    'Permissions of user groups. The first entry that matches a destination applies. Without a matching entry, nobody has access. Without `permissions`, every user can do everything.',
  ).optional(),
  restricted: restricted.optional(),
  xaRecovery: xaRecovery.optional(),
  populateJMSXUserID: flagKey(
    "Whether the broker puts the sender's login into the header and JMS property `JMSXUserID` of each message, in place of the sender's own value. A message of a client without a login has none. Links pass the header on unchanged.",
  ).prefault(false),
  hosts: listKey(
    wordKey('a name, as in the header `host` of CONNECT'),
    '[broker.example]',
    'Aliases of the default host: values of `host` in CONNECT that lead to it, besides `/`. Default: any value leads to the default host, unless there are `virtualHosts`; then only `/` does.',
  ).optional(),
  virtualHosts: listKey(
    virtualHostKey,
    '[{ name: shop, groups: [shop, ops] }]',
    'Virtual hosts, each with its own destinations: see docs/operate/virtual-hosts.md.',
  ).optional(),
  destinations: listKey(
    destinationKey,
    '[{ match: /queue/orders.>, maxDeliveries: 10, deadLetter: individual }]',
    'Policies of destinations. The first entry that matches a destination applies. Missing keys have their defaults: see docs/operate/queue-admin.md#which-policy-applies.',
  ).optional(),
  exchanges: listKey(
    exchangeKey,
    '[{ name: chat, type: topic }]',
    "RabbitMQ's exchanges that clients can use as `/exchange/NAME/KEY`: see docs/clients/topics.md#rabbitmqs-exchanges. The first entry that matches a name applies.",
  ).optional(),
  duplicates: duplicatesKey.prefault({}),
  links: listKey(
    link,
    '[{ name: lyon, uri: "failover:(tcp://lyon-a:61613,tcp://lyon-b:61613)", duplex: true }]',
    'Links to other logical brokers: see docs/operate/networks.md. The master opens them.',
  ).optional(),
  secrets: z
    .record(z.string(), textKey('text, in quotes if it looks like a number'), {
      error: 'must be a map of names to secrets, such as { lyon: "…" }',
    })
    .meta({
      description:
        'Values for `{ secret: NAME }` in the settings of the broker. The variable `LOCKSTEP_SECRETS_NAME` overrides an entry.',
      allowed: 'a map of names to text',
    })
    .optional(),
  cluster: clusterSection.prefault({}),
  slaveClients: choiceKey(
    ['serve', 'refuse'],
    'Whether slaves serve clients. With `refuse`, the listeners of a node are open only while it is the master.',
  ).prefault('serve'),
  clientThreads: clientThreads.prefault('auto'),
  keepAlive: durationKey(
    '1s',
    'How long any connection can be silent before the node checks whether the other machine still answers: see docs/clients/libraries.md#detection-of-dead-clients.',
  ).prefault('60s'),
  journal: journal.prefault({}),
  limits: limits.prefault({}),
  log: log.prefault({}),
});

/**
 * A configuration in which each value is valid by itself. Rules between keys are checked later. Keys without a fixed
 * default can be absent. This package turns `isolatedDeclarations` off, so that such types can be inferred.
 */
export type ConfigValues = z.output<typeof configSchema>;
export type LogLevel = ConfigValues['log']['level'];
export type LimitValues = ConfigValues['limits'];

/** The keys of each section, by the path of the section; empty for the top level. */
export const knownKeys: Readonly<Record<string, readonly string[]>> = {
  '': Object.keys(configSchema.shape),
  listeners: Object.keys(listener.shape),
  'listeners.tls': Object.keys(tls.shape),
  admin: Object.keys(adminSection.shape),
  cluster: Object.keys(clusterSection.shape),
  'cluster.tls': Object.keys(clusterTlsSection.shape),
  tls: Object.keys(tls.shape),
  users: Object.keys(user.shape),
  ldap: Object.keys(ldap.shape),
  oidc: Object.keys(oidc.shape),
  permissions: Object.keys(permission.shape),
  restricted: Object.keys(restricted.shape),
  xaRecovery: Object.keys(xaRecovery.shape),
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
