import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';

import { addListener, allowBodies, hasTls, mebibyte } from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedListener } from '../converted-broker.ts';
import { isFile } from '../input-files.ts';
import type { Verdict } from '../report.ts';
import type { Conf, ConfSetting } from './conf-files.ts';

/** Verdicts on the keys that are not converted. The first one that matches applies. */
const EXPLANATIONS: readonly (readonly [RegExp, ...Verdict])[] = [
  [
    /^(?:listeners\.|mqtt\.|web_mqtt\.|amqp1_0\.|stream\.)/,
    'todo',
    'Lockstep speaks only STOMP. Clients of other protocols need a STOMP library: see docs/clients/libraries.md.',
  ],
  [
    /^(?:auth_ldap|auth_backend_ldap|auth_oauth2|auth_backend_oauth2|management\.oauth)/,
    'todo',
    'Configure `ldap` or `oidc`: see docs/operate/company-logins.md.',
  ],
  [
    /^(?:auth_http|auth_backend_http)/,
    'todo',
    'Lockstep asks no HTTP service about logins. Add these users, or use `ldap` or `oidc`.',
  ],
  [
    /^auth_mechanisms|ssl_cert_login/,
    'unneeded',
    'Clients log in with a passcode, or with a certificate whose common name is a user.',
  ],
  [
    /^(?:cluster_formation|cluster_nodes)/,
    'todo',
    'List the nodes in `cluster.members`: see docs/start/production-cluster.md.',
  ],
  [
    /^(?:cluster_|queue_(?:master|leader)_locator|quorum_|raft\.|mirroring|net_ticktime|distribution\.|kernel\.)/,
    'unneeded',
    'Every node has every queue, and the majority decides.',
  ],
  [
    /^disk_free_limit/,
    'unneeded',
    'SENDs are refused when the disk is 90 % full. `journal.hardLimitBytes` sets another limit.',
  ],
  [
    /^(?:vm_memory|total_memory|memory_monitor)/,
    'unneeded',
    'Messages are in the journal, and the limits of memory follow from that of the machine: see docs/operate/sizing.md.',
  ],
  [/^default_queue_type$/, 'converted', 'Queues without a type get the policies and the delivery limit of this one.'],
  [/^heartbeat$/, 'unneeded', 'STOMP clients agree on heart-beats in CONNECT.'],
  [/^consumer_timeout$/, 'todo', 'Set `ackTimeout` in the policies of the queues. Without it, there is no limit.'],
  [/^log/, 'unneeded', 'The log goes to standard output, as JSON unless `log.pretty` is set.'],
  [/^prometheus\./, 'todo', 'Point Prometheus to /metrics of the admin port: see docs/operate/monitoring.md.'],
  [/^management\.(?:ssl|listener\.ssl)/, 'todo', 'Set `admin.tls: true`, which uses the certificate in `tls`.'],
  [
    /^management\.(?:path_prefix|cors)/,
    'todo',
    'The admin port has no path prefix, and refuses pages of other origins. Use a proxy.',
  ],
  [
    /^(?:management|collect_statistics)/,
    'unneeded',
    'The admin port has the console, an HTTP API and metrics, and needs no tuning.',
  ],
  [
    /^(?:ssl_options|web_stomp\.ssl)\./,
    'unneeded',
    'No listener of Lockstep uses it. TLS has the versions and ciphers of Node.js.',
  ],
  [/^web_stomp\.ws_/, 'unneeded', 'WebSocket listeners accept any path, and text and binary frames.'],
  [
    /^(?:definitions\.|deprecated_features|feature_flags|enabled_plugins|channel_max|frame_max|initial_frame_max|.*tcp_listen_options|.*num_acceptors|.*handshake_timeout|hipe_|queue_index|msg_store|mnesia|classic_queue|lazy_queue|background_gc|reverse_dns|password_hashing|stomp\.hide_server)/,
    'unneeded',
    "It concerns only AMQP or RabbitMQ's own workings.",
  ],
  [/^default_(?:user|pass|permissions|vhost)/, 'unneeded', 'The definitions have the users and virtual hosts.'],
];

export function explainSetting({ key }: ConfSetting): Verdict {
  const [, ...verdict] = EXPLANATIONS.find(([pattern]) => pattern.test(key)) ?? [];
  return verdict.length === 2
    ? verdict
    : ['todo', 'Lockstep has no such setting. Check whether your clients rely on it.'];
}

function parseAddress(text: string): { readonly host: string; readonly port: number } | null {
  const [, written = '0.0.0.0', digits = ''] = /^(?:\[?(.*?)\]?:)?(\d{1,5})$/.exec(text) ?? [];
  const host = written === 'localhost' ? '127.0.0.1' : written;
  return digits === '' || Number(digits) > 65_535 || isIP(host) === 0 ? null : { host, port: Number(digits) };
}

function convertListeners(conf: Conf, broker: ConvertedBroker): void {
  const add = (
    kind: ConvertedListener['kind'],
    address: string,
    settings: readonly (ConfSetting | undefined)[],
  ): void => {
    const [plugin, options] = kind.startsWith('ws') ? ['web_stomp', 'web_stomp.ssl'] : ['stomp', 'ssl_options'];
    const isSecure = kind === 'stomps' || kind === 'wss';
    const verifies = isSecure && conf.get(`${options}.verify`)?.value === 'verify_peer';
    const demands = conf.get(`${options}.fail_if_no_peer_cert`)?.value === 'true';
    const proxy = conf.get(`${plugin}.proxy_protocol`);
    const parsed = parseAddress(address);
    const keys = {
      clientCertificates: verifies ? (demands ? 'required' : 'optional') : undefined,
      proxyProtocol: proxy?.value === 'true' || undefined,
    } as const;
    const verdict: Verdict =
      parsed === null
        ? ['todo', `The file does not tell the address. Add a listener \`${kind}\`.`]
        : addListener(broker, { kind, ...parsed, ...keys });
    for (const setting of settings) conf.report(setting, verdict);
    conf.report(proxy, ['converted', '`proxyProtocol` of the listeners.']);
  };
  const plugins = conf.get('enabled_plugins');
  const isNamed = (plugin: string): boolean =>
    plugins === undefined
      ? conf.find(new RegExp(`^${plugin}\\.`)).length > 0
      : plugins.value.includes(`rabbitmq_${plugin}`);
  // Web STOMP depends on the STOMP plugin, which opens its own listener.
  const isEnabled = (plugin: string): boolean => isNamed(plugin) || isNamed('web_stomp');
  for (const setting of conf.find(/^stomp\.listeners\.(?:tcp|ssl)/)) {
    if (setting.value === 'none') conf.report(setting, ['converted', 'No such listener.']);
    else add(setting.key.includes('.ssl') ? 'stomps' : 'stomp', setting.value, [setting]);
  }
  if (isEnabled('stomp') && conf.find(/^stomp\.listeners\.tcp/).length === 0) add('stomp', '61613', [plugins]);
  for (const [kind, section] of [
    ['ws', 'web_stomp.tcp'],
    ['wss', 'web_stomp.ssl'],
  ] as const) {
    const [ip, port] = [conf.get(`${section}.ip`), conf.get(`${section}.port`)];
    const isDefault = kind === 'ws' && isEnabled('web_stomp') && conf.get('web_stomp.tcp.listener')?.value !== 'none';
    if (port !== undefined || isDefault)
      add(kind, `${ip?.value ?? '0.0.0.0'}:${port?.value ?? 15_674}`, [ip, port ?? plugins]);
  }
}

function convertCertificates(conf: Conf, broker: ConvertedBroker): void {
  const secure = broker.listeners.filter(hasTls);
  if (secure.length === 0) return;
  const section = secure.some(({ kind }) => kind === 'stomps') ? 'ssl_options' : 'web_stomp.ssl';
  const checksClients = secure.some(({ clientCertificates }) => clientCertificates !== undefined);
  const [cert, key, ca] = ['certfile', 'keyfile', 'cacertfile'].map((name) => conf.get(`${section}.${name}`));
  const pathOf = (setting: ConfSetting | undefined, fallback: string): string =>
    setting === undefined ? fallback : resolve(dirname(setting.file.path), setting.value);
  const tls = {
    cert: pathOf(cert, 'node.crt'),
    key: pathOf(key ?? cert, 'node.key'),
    ca: checksClients ? pathOf(ca, 'ca.crt') : undefined,
  };
  const obstacles = [
    ...(cert !== undefined && Object.values(tls).every((path) => path === undefined || isFile(path))
      ? []
      : ['The files are not on this machine.']),
    ...(conf.get(`${section}.password`) === undefined ? [] : ['Remove the password of the key with `openssl pkey`.']),
    ...(checksClients
      ? ['A certificate whose common name is the name of a user logs in as this user, without a passcode.']
      : []),
  ];
  broker[obstacles.length === 0 ? 'tls' : 'laterTls'] = tls;
  const verdict: Verdict =
    obstacles.length === 0
      ? ['converted', '`tls`, for all listeners with TLS.']
      : ['todo', `${obstacles.join(' ')} Enable \`tls\` and its listeners in lockstep.yaml, where they are comments.`];
  const others = ['verify', 'fail_if_no_peer_cert', 'password'].map((name) => conf.get(`${section}.${name}`));
  for (const setting of [cert, key, ca, ...others]) conf.report(setting, verdict);
}

function convertLimits(conf: Conf, broker: ConvertedBroker): void {
  const numbers = (key: RegExp): readonly ConfSetting[] =>
    conf.find(key).filter(({ value }) => /^[1-9]\d{0,14}$/.test(value));
  const sizes = numbers(/^(?:max_message_size|stomp\.max_frame_size)$/);
  // A message must pass both limits. The default of Lockstep is that of RabbitMQ 4.
  const bytes = Math.min(...sizes.map(({ value }) => Number(value)), 1024 * mebibyte);
  for (const setting of sizes) conf.report(setting, allowBodies(broker, bytes));
  for (const setting of numbers(/^(?:connection_max|stomp\.max_connections)$/)) {
    broker.limits['connections'] = Math.min(1_000_000, Number(setting.value));
    conf.report(setting, ['converted', `\`limits.connections: ${broker.limits['connections']}\`.`]);
  }
  const levels = new Map([
    ['debug', 'debug'],
    ['info', 'info'],
    ['warning', 'warn'],
    ['error', 'error'],
    ['critical', 'error'],
  ]);
  for (const setting of conf.find(/^log\.(?:console|file|default)\.level$/)) {
    const level = broker.log['level'] ?? levels.get(setting.value);
    if (level === undefined) continue;
    broker.log['level'] = level;
    conf.report(setting, ['converted', `\`log.level: ${level}\`.`]);
  }
  for (const setting of numbers(/^management\.(?:tcp|listener)\.port$/).filter(({ value }) => Number(value) < 65_536)) {
    if (broker.listeners.some(({ port }) => port === Number(setting.value))) continue;
    broker.adminPort = Number(setting.value);
    const text = `The admin port is 127.0.0.1:${setting.value}, for users with a tag or with \`admin\` for any destination. Open it to other machines if they need it.`;
    for (const one of [setting, ...conf.find(/^management\.(?:tcp|listener)\.ip$/)]) conf.report(one, ['todo', text]);
  }
}

/** Converts the settings that belong to a node. */
export function convertNodeSettings(conf: Conf, broker: ConvertedBroker): void {
  convertListeners(conf, broker);
  convertCertificates(conf, broker);
  convertLimits(conf, broker);
}
