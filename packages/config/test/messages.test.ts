import t from 'tap';

import type { ConfigInput } from './load.ts';
import { configErrors } from './load.ts';

const OPEN =
  'is beyond loopback, and without users anybody could log in: bind it to 127.0.0.1, name users (in `users` or LOCKSTEP_USERS), or allow that with `anonymous: true` (or --anonymous)';
const OPEN_ADMIN =
  'is beyond loopback, and without users anybody could do everything: bind it to 127.0.0.1, name users (in `users` or LOCKSTEP_USERS), or allow that with `anonymous: true` (or --anonymous)';
const HASH = 'scrypt$ln=14,r=8,p=1$3ys8Fre/8xaEoz3gKx8Bhw$mjg26Cbyo5toGg07tVhb9Iq3oDsPzIiIUrtemOoHflM';
const ADDRESS = 'must be [HOST:]PORT, such as 61613, 127.0.0.1:61613 or [::1]:61613; port 0 selects a free port';
const PEER = 'must be HOST:PORT, such as 127.0.0.1:61619, with a port from 1 to 65535';
const ID = "must be 1 to 64 of the characters A-Z a-z 0-9 '.' '_' '-'";
const NO_BREAK =
  'a no-break space (U+00A0) is here, probably copied from a word processor or web page: replace it with a normal space';

interface Case {
  readonly name: string;
  readonly input: ConfigInput;
  readonly errors: readonly string[];
}

const cases: readonly Case[] = [
  {
    name: 'a broker id with a space is refused',
    input: { yaml: 'broker: paris lyon' },
    errors: [`l.yaml:1:1: broker: 'paris lyon': ${ID}`],
  },
  {
    name: 'a misspelt key is refused with the correct one',
    input: { yaml: 'node: a\njournal:\n  fsnyc: always' },
    errors: ["l.yaml:3:3: journal.fsnyc: there is no such key; did you mean 'fsync'?"],
  },
  {
    name: 'an unknown key is refused with a list of the known keys',
    input: { yaml: 'log: { colour: red }' },
    errors: ['l.yaml:1:8: log.colour: there is no such key; known keys: level, pretty, auditFile'],
  },
  {
    name: 'a duplicate link name and a link certificate without a key are refused',
    input: {
      yaml: 'links:\n  - { name: a, uri: "tcp://b:1" }\n  - { name: a, uri: "tcp://c:1", tls: { cert: c.pem } }',
    },
    errors: [
      "l.yaml:3:7: links.1.name: 'a': is already the name of another link",
      'l.yaml:3:34: links.1.tls: needs both cert and key, or neither',
    ],
  },
  {
    name: 'links with `peer: stomp` are refused without exact names of destinations',
    input: {
      yaml: 'links:\n  - { name: a, peer: stomp, uri: "tcp://b:1" }\n  - { name: b, peer: stomp, uri: "tcp://b:1", include: [/queue/>] }',
    },
    errors: [
      'l.yaml:2:5: links.0.include: must list destinations if the link has `peer: stomp`, for example [/queue/orders, /topic/prices]',
      "l.yaml:3:57: links.1.include.0: '/queue/>': must be a name without wildcards if the link has `peer: stomp`, such as /queue/orders or /topic/prices",
    ],
  },
  {
    name: 'links that drain wildcards, topics, static queues or Lockstep brokers are refused',
    input: {
      yaml: 'links:\n  - { name: a, uri: "tcp://b:1", drain: [/queue/a] }\n  - { name: b, peer: stomp, uri: "tcp://b:1", drain: [/queue/>, /topic/a] }\n  - { name: c, peer: activemq, uri: "tcp://b:1", static: [/queue/a.b], drain: [/queue/a.>] }',
    },
    errors: [
      "l.yaml:2:42: links.0.drain.0: '/queue/a': needs `peer: activemq` or `peer: stomp`: to fetch a queue from another Lockstep broker, add it to `static` of that broker's link to this one",
      "l.yaml:3:55: links.1.drain.0: '/queue/>': must be a name without wildcards if the link has `peer: stomp`, such as /queue/orders or /topic/prices",
      "l.yaml:3:65: links.1.drain.1: '/topic/a': must be a queue, such as /queue/orders: topics store no messages",
      "l.yaml:4:80: links.2.drain.0: '/queue/a.>': overlaps /queue/a.b in static",
    ],
  },
  {
    name: 'a link with an http URI is refused',
    input: { yaml: 'links: [{ name: a, uri: "http://b:1" }]' },
    errors: [
      "l.yaml:1:20: links.0.uri: 'http://b:1': must be tcp://HOST:PORT (or ssl://, ws://, wss://), or failover:(tcp://HOST:PORT,tcp://HOST:PORT)",
    ],
  },
  {
    name: 'frames that are one byte too long for an entry of the journal are refused',
    input: { yaml: 'limits: { bodyBytes: 134217729, headerBytes: 512KiB, halfSentBytes: 1GiB }' },
    errors: [
      'l.yaml:1:11: limits.bodyBytes: 134217729: allows frames of up to 134742017 bytes, but an entry of the journal holds only 134742016: set it to at most 134217728 (128MiB of body and 512KiB of headers fit), and send larger messages in parts',
    ],
  },
  {
    name: 'the largest possible frames and journal files are accepted',
    input: {
      yaml: 'limits: { bodyBytes: 128MiB, headerBytes: 512KiB }\njournal: { segmentBytes: 2GiB }',
      memoryBytes: 512 * 1024 ** 2,
    },
    errors: [],
  },
  {
    name: 'journal files above 2 GiB are refused',
    input: { yaml: 'journal: { segmentBytes: 2147483649 }' },
    errors: [
      'l.yaml:1:12: journal.segmentBytes: 2147483649: must be at most 2147483648 (2GiB): the node reads each journal file as a whole when it starts',
    ],
  },
  {
    name: 'an invalid address in --ws is refused',
    input: { flags: { ws: 'x' } },
    errors: [`--ws: listeners.0.ws: 'x': ${ADDRESS}`],
  },
  {
    name: 'a listener with two kinds is refused',
    input: { yaml: 'listeners: [{ stomp: 1, ws: 2 }]' },
    errors: ['l.yaml:1:25: listeners.0.ws: 127.0.0.1:2: needs a listener of its own: this one already has stomp'],
  },
  {
    name: 'TLS listeners without a certificate are refused',
    input: { yaml: 'listeners: [{ stomps: 1 }, { wss: 2 }]' },
    errors: [
      'l.yaml:1:15: listeners.0.stomps: 127.0.0.1:1: needs a certificate: see tls',
      'l.yaml:1:30: listeners.1.wss: 127.0.0.1:2: needs a certificate: see tls',
    ],
  },
  {
    name: 'client certificates are refused without TLS or without tls.ca',
    input: {
      yaml: 'tls: { cert: c, key: k }\nlisteners:\n  - { ws: 1, clientCertificates: optional }\n  - { wss: 2, clientCertificates: required }',
    },
    errors: [
      'l.yaml:3:14: listeners.0.clientCertificates: optional: must be none: ws has no TLS',
      'l.yaml:4:15: listeners.1.clientCertificates: required: needs tls.ca, the authorities that sign them',
    ],
  },
  {
    name: 'origins are refused for a listener without WebSocket',
    input: { yaml: 'listeners: [{ stomp: 1, origins: ["http://a"] }]' },
    errors: ['l.yaml:1:25: listeners.0.origins: ["http://a"]: is for ws and wss only, not for stomp'],
  },
  {
    name: 'an origin with a path is refused',
    input: { yaml: 'listeners: [{ ws: 1, origins: ["http://a/b"] }]' },
    errors: [
      "l.yaml:1:32: listeners.0.origins.0: 'http://a/b': must be an origin, such as https://app.example or http://localhost:8080, or * for all",
    ],
  },
  {
    name: 'a password that is not hashed is refused',
    input: { yaml: `users:\n  - { name: ann, password: secret }` },
    errors: ['l.yaml:2:18: users.0.password: must be a hash printed by `lockstep passwd USER`: scrypt$…'],
  },
  {
    name: 'a duplicate user is refused',
    input: { yaml: `users:\n  - { name: ann, password: "${HASH}" }\n  - { name: ann }` },
    errors: ["l.yaml:3:7: users.1.name: 'ann': is already the name of another user"],
  },
  {
    name: 'permissions without users are refused',
    input: { yaml: 'permissions: [{ match: ">" }]' },
    errors: ['l.yaml:1:1: permissions: needs users: without them, every login is accepted and can do everything'],
  },
  {
    name: 'an invalid pattern and a misspelt permission are refused',
    input: { yaml: 'users: [{ name: a }]\npermissions: [{ match: "orders.>", red: [a] }]' },
    errors: [
      "l.yaml:2:17: permissions.0.match: 'orders.>': must be '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels",
      "l.yaml:2:36: permissions.0.red: there is no such key; did you mean 'read'?",
    ],
  },
  {
    name: 'listeners beyond loopback are accepted with users',
    input: { yaml: 'users: [{ name: a }]\nlisteners: [{ stomp: "*:1" }, { ws: "*:2" }]' },
    errors: [],
  },
  {
    name: 'invalid limits for the detection of duplicates are refused',
    input: { yaml: 'duplicates: { ids: some, age: 0 }' },
    errors: [
      "l.yaml:1:15: duplicates.ids: 'some': must be a whole number; 0 means no detection",
      'l.yaml:1:26: duplicates.age: 0: must be a time of at least 1s, such as 5s, or a number of milliseconds',
    ],
  },
  {
    name: 'invalid policies of destinations are refused',
    input: {
      yaml: 'destinations:\n  - { match: "orders", maxDeliveries: -1 }\n  - { match: ">", deadLetter: own, deadLetterQueue: /topic/t, maxDelivery: 1 }',
    },
    errors: [
      "l.yaml:2:7: destinations.0.match: 'orders': must be '>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels",
      'l.yaml:2:24: destinations.0.maxDeliveries: -1: must be a whole number; 0 means no limit',
      "l.yaml:3:19: destinations.1.deadLetter: 'own': must be one of shared, individual, none",
      "l.yaml:3:36: destinations.1.deadLetterQueue: '/topic/t': must be a queue: /queue/NAME, or only NAME",
      'l.yaml:3:63: destinations.1.maxDelivery: there is no such key; known keys: host, match, glob, maxDeliveries, countLostConnections, ackTimeout, strictGroupOrder, rateLimit, rateLimitPeriod, maxUnacknowledged, alarmAfter, deadLetter, deadLetterQueue, deadLetterNonPersistent, deadLetterOnLoss, redeliveryDelay, redeliveryBackoff, redeliveryDelayMax, timeToLive, expired, maxMessages, maxBytes, countUnacknowledged, whenFull, deleteIdle, deleteIdleQueues, collectVirtualTopic, subscribeByName, stream, retain, retainFor, retainBytes, slowSubscriber, sharedSubscriptions, topics, selector',
    ],
  },
  {
    name: 'a queue collects only topics, with a valid selector',
    input: { yaml: 'destinations:\n  - { match: /queue/a, topics: [/queue/b, /topic/a.>.b], selector: "a =" }' },
    errors: [
      "l.yaml:2:33: destinations.0.topics.0: '/queue/b': must be a topic or a pattern, such as /topic/orders or /topic/orders.>, with > only at the end; advisories are not stored",
      "l.yaml:2:43: destinations.0.topics.1: '/topic/a.>.b': must be a topic or a pattern, such as /topic/orders or /topic/orders.>, with > only at the end; advisories are not stored",
      "l.yaml:2:58: destinations.0.selector: 'a =': must be a selector, such as `region = 'eu'` (selector, column 4: expected a name or a value, found the end)",
    ],
  },
  {
    name: 'topics need a single queue, and a selector needs topics',
    input: {
      yaml: 'destinations:\n  - { match: /queue/a.*, topics: [/topic/b] }\n  - { match: /queue/a, selector: a = 1 }',
    },
    errors: [
      "l.yaml:2:7: destinations.0.match: '/queue/a.*': must name one queue without wildcards, such as /queue/audit, if the entry has `topics`",
      "l.yaml:3:24: destinations.1.selector: 'a = 1': needs `topics`: it selects among the messages that a queue collects from topics",
    ],
  },
  {
    name: 'an unknown value of journal.fsync is refused with the possible values',
    input: { yaml: 'journal: { fsync: sometimes }' },
    errors: ["l.yaml:1:12: journal.fsync: 'sometimes': must be one of always, interval, never"],
  },
  {
    name: 'an unknown unit and a size below the minimum are refused',
    input: { yaml: 'journal:\n  segmentBytes: 64MBi\n  snapshotBytes: 1KiB' },
    errors: [
      "l.yaml:2:3: journal.segmentBytes: '64MBi': must be a size of at least 64KiB, such as 64MiB, or a number of bytes",
      "l.yaml:3:3: journal.snapshotBytes: '1KiB': must be a size of at least 64KiB, such as 64MiB, or a number of bytes",
    ],
  },
  {
    name: 'a time with an unknown unit is refused',
    input: { yaml: 'limits: { connectMs: 1 week }' },
    errors: [
      "l.yaml:1:11: limits.connectMs: '1 week': must be a time of at least 100ms, such as 5s, or a number of milliseconds",
    ],
  },
  {
    name: 'a count below the minimum is refused',
    input: { yaml: 'limits: { headers: 0 }' },
    errors: ['l.yaml:1:11: limits.headers: 0: must be a whole number of at least 1'],
  },
  {
    name: 'limits.halfSentBytes below the size of one frame is refused',
    input: { yaml: 'limits: { bodyBytes: 1MiB, headerBytes: 1KiB, halfSentBytes: 1MiB }' },
    errors: [
      'l.yaml:1:47: limits.halfSentBytes: 1048576: must be at least limits.bodyBytes and limits.headerBytes together, which is 1049600',
    ],
  },
  {
    name: 'disk limits are refused if they are too small or in the wrong order',
    input: { yaml: 'journal: { segmentBytes: 1MiB, softLimitBytes: 5MiB, hardLimitBytes: 4MiB }' },
    errors: [
      'l.yaml:1:54: journal.hardLimitBytes: 4194304: must be at least 8 times journal.segmentBytes, which is 8388608',
      'l.yaml:1:32: journal.softLimitBytes: 5242880: must be at most journal.hardLimitBytes, which is 4194304',
    ],
  },
  {
    name: 'a port above 65535 is refused',
    input: { flags: { stomp: '70000' } },
    errors: [`--stomp: listeners.0.stomp: '70000': ${ADDRESS}`],
  },
  {
    name: 'a text in place of a section is refused',
    input: { yaml: 'log: loud' },
    errors: ["l.yaml:1:1: log: 'loud': must be a map with the keys level, pretty, auditFile"],
  },
  {
    name: 'a listener without an address is refused',
    input: { yaml: 'listeners:\n  - advertise: a:1' },
    errors: [
      'l.yaml:2:5: listeners.0: a listener must name its address with one of the keys stomp, stomps, ws, wss, openwire, openwires',
    ],
  },
  {
    name: 'an empty list of listeners is refused',
    input: { yaml: 'listeners: []' },
    errors: ['l.yaml:1:1: listeners: []: must have at least one listener'],
  },
  {
    name: 'a member address without a host is refused',
    input: { flags: { members: 'a=1' } },
    errors: [`--members: cluster.members.a: '1': ${PEER}`],
  },
  {
    name: 'members in another form than ID=HOST:PORT are refused',
    input: { environment: { LOCKSTEP_MEMBERS: 'a:1' } },
    errors: [
      "LOCKSTEP_MEMBERS: 'a:1': must be ID=HOST:PORT for each member, such as a=127.0.0.1:61619,b=127.0.0.1:61629,c=127.0.0.1:61639",
    ],
  },
  {
    name: 'a duplicate member is refused',
    input: { flags: { members: 'a=h:1,a=h:2' } },
    errors: ["--members: 'a=h:1,a=h:2': must name each member once, but 'a' appears twice"],
  },
  {
    name: 'a node that is not one of the members is refused',
    input: { yaml: 'node: d\ncluster: { members: { a: "127.0.0.1:1", b: "127.0.0.1:2" } }' },
    errors: ["l.yaml:1:1: node: 'd': must be one of cluster.members, which are: a, b"],
  },
  {
    name: 'two members with the same address are refused',
    input: { yaml: 'cluster:\n  members:\n    a: 127.0.0.1:1\n    b: 127.0.0.1:1' },
    errors: [
      "l.yaml:4:5: cluster.members.b: 127.0.0.1:1: is already the address of member 'a'; each member needs its own",
    ],
  },
  {
    name: 'a listener for members is refused without members',
    input: { flags: { 'peer-listen': '127.0.0.1:1' } },
    errors: [
      '--peer-listen: cluster.listen: 127.0.0.1:1: needs cluster.members (--members), which names the nodes that may connect there',
    ],
  },
  {
    name: 'listeners beyond loopback are refused without users',
    input: {
      yaml: 'listeners:\n  - stomp: 0.0.0.0:61613\n  - stomp: 192.168.0.1:1\n    anonymous: true',
      flags: { admin: '*:8161' },
    },
    errors: [
      `l.yaml:2:5: listeners.0.stomp: 0.0.0.0:61613: ${OPEN}`,
      `--admin: admin.listen: 0.0.0.0:8161: ${OPEN_ADMIN}`,
    ],
  },
  {
    name: 'listeners beyond loopback are accepted with --anonymous',
    input: { flags: { stomp: '*:1', admin: '*:2' }, anonymous: true },
    errors: [],
  },
  {
    name: 'all of 127.0.0.0/8 counts as loopback',
    input: { flags: { stomp: '127.1.2.3:1,localhost:2,[::1]:3' } },
    errors: [],
  },
  {
    name: 'a host name that begins like a loopback address does not count as loopback',
    input: { flags: { stomp: '127.0.0.1.example:1' } },
    errors: [`--stomp: listeners.0.stomp: 127.0.0.1.example:1: ${OPEN}`],
  },
  {
    name: 'members beyond loopback are refused without a secret',
    input: { flags: { members: 'a=127.0.0.1:1,b=10.0.0.2:1' } },
    errors: [
      '--members: cluster.members.b: 10.0.0.2:1: is beyond loopback, where anybody could pose as a member: name a file with a shared secret in cluster.secretFile (--secret-file), give the secret in LOCKSTEP_SECRET, or name certificates in cluster.tls',
    ],
  },
  {
    name: 'members beyond loopback are accepted with a secret',
    input: { flags: { members: 'a=10.0.0.1:1,b=10.0.0.2:1', 'secret-file': 's' } },
    errors: [],
  },
  {
    name: 'members beyond loopback are accepted with certificates',
    input: {
      yaml: 'cluster: { members: { a: "10.0.0.1:1", b: "10.0.0.2:1" }, tls: { cert: c, key: k, ca: a } }',
    },
    errors: [],
  },
  {
    name: 'certificates of members are refused without an authority',
    input: { yaml: 'cluster: { tls: { cert: c, key: k } }' },
    errors: [
      'l.yaml:1:12: cluster.tls.ca: is missing; it must be a path, absolute or relative to the directory of this file',
    ],
  },
  {
    name: 'a heart-beat interval above a third of the election time is refused',
    input: { yaml: 'cluster: { electionMs: 200ms }' },
    errors: ['l.yaml:1:1: cluster.heartbeatMs: 100ms: must be at most a third of cluster.electionMs, which is 200ms'],
  },
  {
    name: 'a duplicate key is refused',
    input: { yaml: 'node: a\nnode: b' },
    errors: ['l.yaml:2:1: not valid YAML: Map keys must be unique'],
  },
  {
    name: 'a file that is not a map is refused',
    input: { yaml: '- a' },
    errors: ['l.yaml:1:1: must be a map of keys, such as `node: a`'],
  },
  { name: 'an empty file is accepted', input: { yaml: '' }, errors: [] },
  {
    name: 'ids that YAML changes because it reads them as numbers are refused',
    input: { yaml: 'node: 01\nbroker: 1.10\nhosts: [1e3]\ncluster: { members: { 01: "127.0.0.1:1" } }' },
    errors: [
      'l.yaml:1:1: node: 01: must be written "01": without quotes, YAML reads the number 1',
      'l.yaml:2:1: broker: 1.10: must be written "1.10": without quotes, YAML reads the number 1.1',
      'l.yaml:3:9: hosts.0: 1e3: must be written "1e3": without quotes, YAML reads the number 1000',
      'l.yaml:4:23: cluster.members.1: 01: must be written "01": without quotes, YAML reads the number 1',
    ],
  },
  {
    name: 'numeric ids that YAML does not change are accepted',
    input: { yaml: 'node: 1\nbroker: "01"\nhosts: [1.5]' },
    errors: [],
  },
  {
    name: 'an id that YAML changes is accepted if a flag overrides it',
    input: { yaml: 'node: 01', flags: { node: '01' } },
    errors: [],
  },
  {
    name: 'a number as the name of a user is refused',
    input: { yaml: 'users: [{ name: 007 }]' },
    errors: ['l.yaml:1:11: users.0.name: 7: must be 1 to 255 characters, without control characters; put it in quotes'],
  },
  {
    name: 'thousands separators in a size are refused',
    input: { yaml: 'journal: { segmentBytes: 100.000.000 }' },
    errors: [
      "l.yaml:1:12: journal.segmentBytes: '100.000.000': must be a size of at least 64KiB, such as 64MiB, or a number of bytes; it must be written without thousands separators, for example 500000",
    ],
  },
  {
    name: 'a thousands separator that YAML reads as a decimal point is refused',
    input: { yaml: 'journal: { segmentBytes: 500.000 }' },
    errors: [
      'l.yaml:1:12: journal.segmentBytes: 500: must be a size of at least 64KiB, such as 64MiB, or a number of bytes; it must be written without thousands separators, for example 500000',
    ],
  },
  {
    name: 'a thousands separator is refused even if the resulting number is valid',
    input: { yaml: 'limits: { connections: 10.000 }' },
    errors: [
      'l.yaml:1:11: limits.connections: 10.000: must be written without thousands separators, for example 500000',
    ],
  },
  {
    name: 'a thousands separator in a size with a unit is refused',
    input: { yaml: 'journal: { segmentBytes: 500.000 KB }' },
    errors: [
      "l.yaml:1:12: journal.segmentBytes: '500.000 KB': must be a size of at least 64KiB, such as 64MiB, or a number of bytes; it must be written without thousands separators, for example 500000",
    ],
  },
  {
    name: 'paths with shell variables are refused',
    input: {
      yaml: 'data: ~/lockstep\ncluster: { secretFile: "${HOME}/secret" }\ntls: { cert: a$b.pem, key: $1 }',
      environment: { LOCKSTEP_DATA: '$DATA' },
    },
    errors: [
      "LOCKSTEP_DATA: data: '$DATA': must be written in full: $DATA is not expanded here, and would be the name of a directory",
      "l.yaml:3:8: tls.cert: 'a$b.pem': must be written in full: $b is not expanded here, and would be the name of a directory",
      "l.yaml:2:12: cluster.secretFile: '${HOME}/secret': must be written in full: ${HOME} is not expanded here, and would be the name of a directory",
    ],
  },
  {
    name: 'a path with ~ is accepted if it exists',
    input: { yaml: 'data: ~/lockstep', existing: ['/etc/lockstep/~/lockstep'] },
    errors: [],
  },
  {
    name: 'a no-break space is refused',
    input: { yaml: 'node:\u00A0a' },
    errors: [`l.yaml:1:6: ${NO_BREAK}`],
  },
  {
    name: 'a no-break space in a key is refused with the correct key',
    input: { yaml: 'log:\n  \u00A0level: info' },
    errors: [`l.yaml:2:3: ${NO_BREAK}`, "l.yaml:2:3: log.\u00A0level: there is no such key; did you mean 'level'?"],
  },
  {
    name: 'a no-break space in quotes or in a comment is accepted',
    input: { yaml: 'users: [{ name: "a\u00A0b" }] # a\u00A0b' },
    errors: [],
  },
  { name: 'empty sections are accepted', input: { yaml: 'log: {}\nlimits: {}' }, errors: [] },
];

for (const { name, input, errors } of cases) {
  t.test(name, (t) => {
    t.strictSame(configErrors(input), errors);
    t.end();
  });
}

t.test('control characters in an unknown key are shown as text, on one line', async (t) => {
  const errors = configErrors({ yaml: '"a\\nb\\e[2J": 1' });
  t.same([errors.length, errors[0]!.split(': ')[1]], [1, 'a\\u{a}b\\u{1b}[2J']);
});
