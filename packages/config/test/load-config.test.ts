import t from 'tap';

import type { Address } from '@lockstep/kernel';
import type { ListenerSettings } from '../src/load-config.ts';
import { load } from './load.ts';

/** A listener with default settings. */
function defaultListener(
  kind: ListenerSettings['kind'],
  listen: Address,
  advertise: Address | null = null,
): ListenerSettings {
  const others = { anonymous: false, proxyProtocol: false, clientCertificates: 'none', origins: null } as const;
  return { kind, listen, advertise, ...others };
}

const rabbitUser = 'ann:rabbit_password_hashing_sha256$kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR';

t.test('without settings, a node is a broker of its own on loopback with an admin port', (t) => {
  const settings = load({});
  t.equal(settings.broker, 'lockstep');
  t.equal(settings.node, 'a');
  t.equal(settings.data, '/srv/./data');
  t.same(settings.listeners, [
    defaultListener('stomp', { host: '127.0.0.1', port: 61613 }),
    defaultListener('ws', { host: '127.0.0.1', port: 61614 }),
  ]);
  t.same(settings.security, { users: [], permissions: null, hosts: null });
  t.equal(settings.tls, null);
  t.strictSame(settings.admin, { host: '127.0.0.1', port: 8161 });
  t.equal(settings.cluster.listen, null);
  t.equal(settings.cluster.members.length, 1);
  t.equal(settings.journal.segmentBytes, 64 * 1024 ** 2);
  t.equal(settings.journal.snapshotBytes, 64 * 1024 ** 2, 'one segment');
  t.same([settings.journal.softLimitBytes, settings.journal.hardLimitBytes], [null, null], 'shares of the disk');
  t.equal(settings.limits.indexBytes, 4 * 1024 ** 3 - 64 * 1024 ** 2, 'half of the memory, less that of the program');
  t.equal(settings.limits.halfSentBytes, 1024 ** 3, 'an eighth of the memory');
  t.equal(load({ memoryBytes: 1024 ** 3 }).limits.halfSentBytes, 128 * 1024 ** 2);
  t.equal(load({ memoryBytes: 64 * 1024 ** 3 }).limits.halfSentBytes, 1024 ** 3, 'at most 1 GiB');
  t.equal(load({ yaml: 'limits: { halfSentBytes: 2GiB }' }).limits.halfSentBytes, 2 * 1024 ** 3);
  t.equal(settings.limits.connectMs, 10_000);
  t.end();
});

t.test('the sizes that are not set follow from the budget of the process', async (t) => {
  const sizesOf = (yaml: string): number[] => {
    const { limits, journal } = load({ yaml });
    const sizes = [limits.processBytes!, limits.indexBytes, limits.halfSentBytes, journal.cacheBytes];
    return sizes.map((bytes) => bytes / 1024 ** 2);
  };
  t.same(sizesOf('limits: { memoryBytes: 1GiB }'), [8192, 4032, 1024, 64]);
  t.same(sizesOf('limits: { processBytes: 512MiB }'), [512, 192, 64, 16]);
  t.same(sizesOf('limits: { processBytes: 512MiB }\njournal: { cacheBytes: 100MiB }'), [512, 192, 64, 100]);
});

t.test('a configured listener replaces all default listeners', (t) => {
  const byFlag = load({ flags: { stomp: '0' } });
  t.same(byFlag.listeners, [defaultListener('stomp', { host: '127.0.0.1', port: 0 })]);
  t.same(load({ flags: { ws: '7' } }).listeners, [defaultListener('ws', { host: '127.0.0.1', port: 7 })]);
  t.equal(byFlag.admin, null);
  const byFile = load({ yaml: 'listeners: [{ stomp: 7000, advertise: "broker.example:61613" }]' });
  const advertised = { host: 'broker.example', port: 61613 };
  t.same(byFile.listeners, [defaultListener('stomp', { host: '127.0.0.1', port: 7000 }, advertised)]);
  t.equal(byFile.admin, null);
  t.strictSame(load({ flags: { stomp: '0', admin: '0' } }).admin, { host: '127.0.0.1', port: 0 });
  t.end();
});

t.test('--openwire adds a listener to the others, or to the default ones', async (t) => {
  const kindsOf = ({ listeners }: ReturnType<typeof load>): string[] =>
    listeners.map(({ kind, listen }) => `${kind} ${listen.port}`);
  const alone = load({ flags: { openwire: '61616' } });
  t.same([kindsOf(alone), alone.admin?.port], [['stomp 61613', 'ws 61614', 'openwire 61616'], 8161]);
  const withFile = load({ yaml: 'listeners: [{ stomp: 7000 }]', flags: { openwire: '7001' } });
  t.same([kindsOf(withFile), withFile.admin], [['stomp 7000', 'openwire 7001'], null]);
});

t.test('flags override the environment, which overrides the file', (t) => {
  const yaml = 'node: file\nbroker: file\ndata: file\nlisteners: [{ stomp: 1 }]\nlog: { level: error }';
  const environment = {
    LOCKSTEP_NODE: 'env',
    LOCKSTEP_BROKER: 'env',
    LOCKSTEP_STOMP: '2,3',
    LOCKSTEP_LOG_LEVEL: 'warn',
  };
  const settings = load({ yaml, environment, flags: { node: 'flag', stomp: '[::1]:4' } });
  t.equal(settings.node, 'flag');
  t.equal(settings.broker, 'env');
  t.equal(settings.data, '/etc/lockstep/file');
  t.same(settings.listeners, [defaultListener('stomp', { host: '::1', port: 4 })]);
  t.equal(settings.log.level, 'warn');
  t.strictSame(
    load({ yaml, environment }).listeners.map(({ listen }) => listen.port),
    [2, 3],
  );
  t.end();
});

t.test('relative paths start at the directory of the file, or at the working directory', (t) => {
  const yaml = 'data: d\ncluster: { secretFile: s }';
  t.equal(load({ yaml }).data, '/etc/lockstep/d');
  t.equal(load({ yaml }).secretFile, '/etc/lockstep/s');
  t.equal(load({ yaml, flags: { data: 'd' } }).data, '/srv/d');
  t.equal(load({ yaml, environment: { LOCKSTEP_SECRET_FILE: 's' } }).secretFile, '/srv/s');
  const tls = load({ yaml: 'cluster: { tls: { cert: c.pem, key: /k.pem, ca: d/a.pem } }' }).clusterTls;
  t.same(tls, { cert: '/etc/lockstep/c.pem', key: '/k.pem', ca: '/etc/lockstep/d/a.pem' });
  t.equal(load({ yaml }).clusterTls, null);
  t.equal(load({ yaml: 'data: /var/lib/lockstep' }).data, '/var/lib/lockstep');
  t.end();
});

t.test('a node listens at its own address in --members unless --peer-listen is given', (t) => {
  const members = 'a=127.0.0.1:7001, b=127.0.0.1:7002,c=127.0.0.1:7003';
  const settings = load({ flags: { node: 'b', members } });
  t.strictSame(settings.cluster.members, [
    { id: 'a', address: { host: '127.0.0.1', port: 7001 } },
    { id: 'b', address: { host: '127.0.0.1', port: 7002 } },
    { id: 'c', address: { host: '127.0.0.1', port: 7003 } },
  ]);
  t.strictSame(settings.cluster.listen, { host: '127.0.0.1', port: 7002 });
  const elsewhere = load({ flags: { node: 'b', members, 'peer-listen': '127.0.0.1:9' } });
  t.strictSame(elsewhere.cluster.listen, { host: '127.0.0.1', port: 9 });
  t.end();
});

t.test('sizes and times can be written with units', (t) => {
  const yaml =
    'journal: { segmentBytes: 1.5 MiB, snapshotBytes: 100000, hardLimitBytes: 2GB }\ncluster: { electionMs: 1s, heartbeatMs: 50 }';
  const { journal, cluster } = load({ yaml });
  t.equal(journal.segmentBytes, 1.5 * 1024 ** 2);
  t.equal(journal.snapshotBytes, 100_000);
  t.equal(journal.hardLimitBytes, 2_000_000_000);
  t.equal(cluster.electionMs, 1000);
  t.equal(cluster.heartbeatMs, 50);
  t.end();
});

t.test('the admin port can be an address or a map', (t) => {
  t.strictSame(load({ yaml: 'admin: 9000' }).admin, { host: '127.0.0.1', port: 9000 });
  t.strictSame(load({ yaml: 'admin: { listen: "*:9000", anonymous: true }' }).admin, { host: '0.0.0.0', port: 9000 });
  const moved = load({ yaml: 'admin: { listen: 9000, anonymous: true }', flags: { admin: '9001' } });
  t.strictSame([moved.admin?.port, moved.adminIsOpen], [9001, true], 'the flag changes only the address');
  t.end();
});

t.test('users, permissions, hosts, certificates and listener options are read from the file', (t) => {
  const yaml = `
tls: { cert: c.pem, key: k.pem, ca: a.pem }
listeners:
  - wss: 7
    clientCertificates: required
    proxyProtocol: true
    origins: [HTTPS://App.example, '*']
users:
  - { name: ann, groups: [ops] }
permissions:
  - { match: /queue/a.>, read: [ops] }
  - { match: '>', write: ['*'], create: [] }
hosts: [broker.example]
`;
  const { tls, listeners, security } = load({ yaml });
  t.same(tls, { cert: '/etc/lockstep/c.pem', key: '/etc/lockstep/k.pem', ca: '/etc/lockstep/a.pem' });
  t.match(listeners, [
    { kind: 'wss', clientCertificates: 'required', proxyProtocol: true, origins: ['https://app.example', '*'] },
  ]);
  t.same(security, {
    users: [{ name: 'ann', groups: ['ops'], password: null, link: false }],
    permissions: [
      { match: '/queue/a.>', read: ['ops'], write: [], create: null, admin: [] },
      { match: '>', read: [], write: ['*'], create: [], admin: [] },
    ],
    hosts: ['broker.example'],
  });
  t.end();
});

t.test('the file can have the line ends of any system', (t) => {
  for (const end of ['\n', '\r\n', '\r']) {
    const { node, security } = load({ yaml: ['# who', 'node: b', 'users:', '  - name: ann', ''].join(end) });
    t.same([node, security.users[0]?.name], ['b', 'ann'], JSON.stringify(end));
  }
  t.end();
});

t.test('a placeholder that the broker takes as plain text causes a warning', (t) => {
  const warningsOf = (match: string, userFilter: string): readonly string[] => {
    const ldap = { servers: ['ldaps://dc'], userBase: 'dc=x', userFilter };
    return load({ yaml: JSON.stringify({ permissions: [{ match }], ldap }) }).warnings;
  };
  t.same(warningsOf('/topic/user.{user}.>', '(cn={x} 100%sure)'), []);
  for (const level of ['{username}', '{name}', '{User}', '${username}', 'in-{sub}']) {
    const warning = /permissions\.0\.match: .* is plain text: .* only as \{user\}/;
    t.match(warningsOf(`/topic/user.${level}.>`, '(uid=*)'), [warning], level);
  }
  for (const value of ['{name}', '{0}', '%s', '${username}', '{user}@example.com']) {
    const warning = /ldap\.userFilter: .* is plain text: .*`userAttribute`/;
    t.match(warningsOf('>', `(&(objectClass=person)(uid=${value}))`), [warning], value);
  }
  t.end();
});

t.test('settings that are valid but probably wrong cause warnings', (t) => {
  const yaml = `
users: [{ name: a }, { name: J\uFFFDrg }]
permissions:
  - { match: /queue/orders.*.eu }
  - { match: /queue/orders* }
  - { match: /queue/orders/> }
  - { match: /topic/orders.# }
  - { match: '>' }
destinations: [{ match: /queue/a.>b }]
links: [{ name: a, uri: "tcp://b:1", exclude: [/queue/a, /queue/b*] }]
`;
  const literal =
    'matches only a destination with exactly this name: * and > are wildcards only if they are a whole level, as in /queue/orders.* or /queue/orders.>';
  t.same(load({ yaml }).warnings, [
    `l.yaml:5:7: permissions.1.match: '/queue/orders*': ${literal}`,
    `l.yaml:6:7: permissions.2.match: '/queue/orders/>': ${literal}`,
    "l.yaml:7:7: permissions.3.match: '/topic/orders.#': matches nothing: write /topic/orders.>",
    `l.yaml:9:18: destinations.0.match: '/queue/a.>b': ${literal}, or if the entry has \`glob: true\``,
    `l.yaml:10:58: links.0.exclude.1: '/queue/b*': ${literal}`,
    'l.yaml:2:24: users.1.name: contains characters that are not UTF-8 and cannot be read: save the file as UTF-8',
  ]);
  t.same(load({ yaml: '# users: []' }).warnings, [
    'l.yaml: the file has no settings: the node uses the defaults, without users',
  ]);
  t.same(load({ yaml: 'node: a' }).warnings, []);
  t.end();
});

t.test('a link that gets messages of virtual topics twice from ActiveMQ causes a warning', (t) => {
  const warnings = (keys: string, peer = 'activemq'): readonly string[] =>
    load({ yaml: `links:\n  - { name: a, peer: ${peer}, uri: "tcp://b:1", ${keys} }` }).warnings;
  const queue = '/queue/Consumer.A.VirtualTopic.T';
  t.match(warnings(`drain: [${queue}]`), [/twice, .* add \/topic\/VirtualTopic\.T to `exclude`$/]);
  t.match(warnings('drain: [/queue/>]'), [/twice, .* add \/topic\/VirtualTopic\.> to `exclude`$/]);
  t.match(warnings("drain: ['/queue/Consumer.*.VirtualTopic.T']"), [/list each queue, or use \/queue\/>$/]);
  t.same(warnings(`drain: [${queue}, /queue/>], exclude: [/topic/VirtualTopic.>]`), []);
  t.same(warnings(`drain: [${queue}], include: [/topic/news]`), []);
  t.same(warnings('drain: [/queue/orders.>]'), []);
  t.match(warnings('drain: [/queue/orders*]'), [/matches only a destination with exactly this name/]);
  t.same(warnings(`drain: [${queue}]`, 'stomp'), []);
  t.end();
});

t.test('entries that an earlier one covers cause warnings', (t) => {
  const covered = (key: string, ...matches: string[]): readonly string[] =>
    load({
      yaml: `${key}: ${JSON.stringify(matches.map((match) => ({ match })))}`,
      environment: { LOCKSTEP_USERS: rabbitUser },
    }).warnings.flatMap(
      (line) => /(\w+\.\d+)\.match: .* never applies, .* '(.*)' comes first/.exec(line)?.slice(1) ?? [],
    );
  t.same(covered('permissions', '/queue/>', '/topic/a', '/queue/a.*'), ['permissions.2', '/queue/>']);
  t.same(covered('permissions', '/queue/a', '/queue/a'), ['permissions.1', '/queue/a']);
  t.same(covered('permissions', '>', '>'), ['permissions.1', '>']);
  t.same(covered('destinations', '/queue/a.>.z', '/queue/a.*.z'), ['destinations.1', '/queue/a.>.z']);
  t.same(covered('permissions', '/queue/a.b', '/queue/a.*', '/queue/a.>', '/queue/>', '/topic/>', '>'), []);
  const yaml = "permissions: [{ host: /, match: '>' }, { match: '>', admin: [ops] }]";
  t.notMatch(load({ yaml, environment: { LOCKSTEP_USERS: rabbitUser } }).warnings.join(), /never applies/);
  t.end();
});

t.test('a warning names the users who have a hash of RabbitMQ', (t) => {
  t.match(load({ environment: { LOCKSTEP_USERS: rabbitUser } }).warnings, [/hashes are weaker .* again for ann$/]);
  t.end();
});
