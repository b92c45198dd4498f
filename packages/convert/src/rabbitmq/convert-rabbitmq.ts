import { defaultHost, isLoopback, queueNamed } from '@lockstep/kernel';
import { parsePasswordHash, ScryptHasher } from '@lockstep/security';

import { allowDefaultBodies, freeName, mebibyte, MOVE_LINK, newBroker, toId } from '../converted-broker.ts';
import type { ConvertedBroker, User } from '../converted-broker.ts';
import { isPlaceholder, lastPartOf } from '../input-files.ts';
import type { InputFile, InputFiles } from '../input-files.ts';
import { listDifferences } from '../report.ts';
import type { Report, Verdict } from '../report.ts';
import { convertRabbitMqAccess, convertUser, seesAllHosts } from './access.ts';
import type { RabbitMqUser } from './access.ts';
import { Conf } from './conf-files.ts';
import { Definition, fieldsOf, ofVhost, readDefinitions, textOf, toQueue } from './definitions.ts';
import type { Definitions } from './definitions.ts';
import { Exchanges } from './exchanges.ts';
import { NameSet } from './name-set.ts';
import { convertNodeSettings, explainSetting } from './node-settings.ts';
import { convertQueues } from './queues.ts';
import { defaultVhostOf, VirtualHosts } from './virtual-hosts.ts';
import type { Server } from './virtual-hosts.ts';

const DEFINITION_KEYS = /^(?:(?:management\.)?load_definitions|definitions\.local\.path)$/;

const DIFFERENCES = [
  'Lockstep speaks only STOMP. The definitions do not tell which clients use AMQP.',
  'A topic subscriber that is far behind is disconnected when `limits.topicSpoolBytes` is used up. At RabbitMQ, its queue grows.',
  'The keys of amq.topic and of all other exchanges are topics alike: /topic/NAME.KEY is /exchange/NAME/KEY, and /topic/# has the messages of all exchanges.',
  '`x-queue-name` adds no binding to a queue: a queue with `topics` refuses other ones, and any other queue only passes its messages to the subscription. Consumers of /queue/NAME or /amq/queue/NAME do not get those of the topic.',
  'A second connection with the same `client-id` gets an ERROR. RabbitMQ ignores this header.',
  'A message with a higher `priority` overtakes others in every queue. In a classic queue of RabbitMQ, it does so only with `x-max-priority`.',
  'Dead letters go to a queue, and not to the subscribers of the dead letter exchange. Lost connections never make a queue drop a message.',
  'A frame for /amq/queue/NAME creates a missing queue, and a queue accepts frames that omit its arguments. `x-queue-type:stream` turns an empty queue without consumers into a stream.',
  'Every user may use temporary queues. Users with a tag, or with `admin` for any destination, can log in at the admin port, which shows the names of all queues and users.',
];

/** Returns the given files of definitions, or else those that `rabbitmq.conf` loads. */
function findDefinitions(given: readonly InputFile[], conf: Conf, files: InputFiles): readonly InputFile[] {
  const found = new Map(given.map((file) => [file.name, file]));
  for (const setting of conf.find(DEFINITION_KEYS)) {
    const file = given.length > 0 ? undefined : files.find(setting.value, setting.file);
    if (file !== undefined) found.set(file.name, file);
    const missing: Verdict = [
      'todo',
      `Convert again with ${lastPartOf(setting.value)}, which has the users and queues.`,
    ];
    conf.report(setting, found.size > 0 ? ['converted', `See the lines of ${[...found.keys()].join(', ')}.`] : missing);
  }
  return given.length > 0 ? given : [...found.values()];
}

/**
 * Adds the user that RabbitMQ creates if no definitions have users. The user is added only if the configuration shows
 * that it exists: by giving its name or password, or by letting it connect from other machines.
 */
function withDefaultUser(definitions: Definitions, conf: Conf, report: Report): Definitions {
  const [name, password] = [conf.get('default_user'), conf.get('default_pass')];
  const opening = conf.find(/^loopback_users(?:\.guest)?$/).find(({ value }) => value === 'none' || value === 'false');
  const isLoaded = conf.find(DEFINITION_KEYS).length > 0;
  const first = name ?? password ?? (isLoaded ? undefined : opening);
  if (definitions.users.length > 0 || first === undefined) return definitions;
  const user = name?.value ?? 'guest';
  const place = `${first.file.name}:${first.line}`;
  const tags = conf.get('default_user_tags.administrator')?.value === 'false' ? [] : ['administrator'];
  const rights = ['configure', 'write', 'read'].map(
    (key) => [key, conf.get(`default_permissions.${key}`)?.value ?? '.*'] as const,
  );
  const permission = { user, vhost: conf.get('default_vhost')?.value ?? '/', ...Object.fromEntries(rights) };
  for (const setting of conf.find(/^default_(?:user|pass|permissions|vhost)/))
    conf.report(setting, ['converted', `It describes the user ${user}.`]);
  if (password === undefined) {
    const text = `The user ${user} has RabbitMQ's default password, guest, which everybody knows. Change it, or remove the user if RabbitMQ no longer has it.`;
    report.add(place, '', ['todo', text]);
  }
  return {
    ...definitions,
    users: [new Definition({ name: user, password: password?.value ?? 'guest', tags }, place, report)],
    permissions: [new Definition(permission, place, report), ...definitions.permissions],
  };
}

/** Whether RabbitMQ's own users can log in, and have the permissions of the definitions. */
function usesInternalUsers(conf: Conf): boolean {
  const backends = conf.find(/^auth_backends\b|^auth_cache\.cached_backend/);
  const isInternal = (value: string): boolean => /^(?:rabbit_auth_backend_)?internal$/.test(value);
  const alone = backends.filter(({ key, value }) => {
    const partner = conf.get(key.replace(/auth[nz]$/, (part) => (part === 'authn' ? 'authz' : 'authn')));
    return isInternal(value) && (partner === undefined ? key.endsWith('authn') : isInternal(partner.value));
  });
  const others =
    'Its users cannot log in yet. Add them, or configure `ldap` or `oidc`: see docs/operate/company-logins.md.';
  for (const setting of backends)
    conf.report(setting, alone.includes(setting) ? ['converted', '`users` and `permissions`.'] : ['todo', others]);
  return backends.length === 0 || alone.length > 0;
}

function convertUsers(
  definitions: Definitions,
  conf: Conf,
  node: ConvertedBroker,
  sharesBroker: boolean,
): ReadonlyMap<string, RabbitMqUser> {
  const users = new Map<string, RabbitMqUser>();
  const isInternal = usesInternalUsers(conf);
  const isReachable = node.listeners.some(({ host }) => !isLoopback(host));
  const permitted = new Set(definitions.permissions.map((permission) => permission.text('user')));
  for (const setting of conf.find(/^loopback_users/))
    conf.report(setting, [
      'converted',
      'A user who may connect only from the same machine is left out if a listener is beyond loopback.',
    ]);
  for (const definition of definitions.users) {
    const { user, verdicts } = convertUser(definition, sharesBroker);
    const byDefault = definition.name === 'guest' && conf.get('loopback_users')?.value !== 'none';
    const isLocal = (conf.get(`loopback_users.${definition.name}`)?.value ?? String(byDefault)) !== 'false';
    const remedy = 'Add the user with `lockstep users add` if it is needed.';
    if (!isInternal)
      definition.report([
        'todo',
        `It is left out, because \`auth_backends\` names another source of logins or permissions. ${remedy}`,
      ]);
    else if (!permitted.has(definition.name) && (user === undefined || !seesAllHosts(user)))
      definition.report(['todo', `It is left out, because it has no permissions in any virtual host. ${remedy}`]);
    else if (isLocal && isReachable)
      definition.report([
        'todo',
        `It is left out, because RabbitMQ admits it only from the same machine, and Lockstep has no such limit. ${remedy}`,
      ]);
    else {
      if (user !== undefined) users.set(user.name, user);
      const warning: Verdict = [
        'todo',
        'RabbitMQ admits it only from the same machine: remove it before you open a listener to others.',
      ];
      definition.report(...verdicts, ...(isLocal ? [warning] : []));
    }
  }
  return users;
}

/** Returns the user as whom the STOMP plugin admits clients without a login; null if there is none that works. */
async function findAnonymousUser(conf: Conf, users: ReadonlyMap<string, User>, report: Report): Promise<string | null> {
  const [name, passcode] = [conf.get('stomp.default_user'), conf.get('stomp.default_pass')];
  const user = users.get(name?.value ?? conf.get('anonymous_login_user')?.value ?? 'guest');
  const hash = parsePasswordHash(user?.hash ?? '');
  const password = passcode?.value ?? conf.get('anonymous_login_pass')?.value ?? 'guest';
  const works =
    hash === undefined
      ? user?.plainPassword === password
      : await new Promise<boolean>((resolve) => new ScryptHasher().matches(password, hash, resolve));
  const verdict: Verdict = works
    ? [
        'converted',
        `\`anonymous: true\` of the listeners. The group \`anonymous\` has the permissions of ${user?.name}.`,
      ]
    : ['todo', 'No converted user has this name and password, so clients need a login.'];
  for (const setting of [name, passcode]) conf.report(setting, verdict);
  if (works && name === undefined) {
    const text = `RabbitMQ admits STOMP clients without a login as ${user!.name}, and so do the listeners here. Remove \`anonymous\` if no client needs it.`;
    report.add('lockstep.yaml', 'anonymous: true', ['todo', text]);
  }
  return works ? user!.name : null;
}

/** Returns the keys of a link to the broker of an AMQP URI; null if the URI names the local RabbitMQ itself. */
function linkTo(
  written: unknown,
): { readonly uri: string; readonly login: string | undefined; readonly host: string } | null {
  const [, secure, login, host = '', vhost = ''] =
    /^amqp(s?):\/\/(?:([^:@]*)[^/]*@)?(\[[\da-f:]+\]|[\w.-]*)(?::\d+)?\/?([^?]*)/i.exec(textOf([written].flat()[0])) ??
    [];
  if (['', 'localhost', '127.0.0.1'].includes(host)) return null;
  return {
    uri: secure === '' ? `tcp://${host}:61613` : `ssl://${host}:61614`,
    login,
    host: vhost.replace(/%2f/gi, '/') || '/',
  };
}

function convertShovelOrUpstream(
  parameter: Definition,
  definitions: Definitions,
  broker: ConvertedBroker,
  localHost: string,
): Verdict {
  const value = fieldsOf(parameter.fields['value']);
  const add = (keys: { readonly uri: string; readonly [key: string]: unknown }): Verdict => {
    const name = freeName(
      toId(parameter.name, 'link'),
      (one) => one === MOVE_LINK || broker.laterLinks.some((link) => link.name === one),
    );
    broker.laterLinks.push({ name, peer: 'stomp', ...keys, ...(localHost !== defaultHost && { localHost }) });
    return [
      'todo',
      `The link ${name} in broker.yaml, as a comment. Enable it when the old broker is stopped, or messages take both ways. The other broker needs its STOMP plugin: check the port.`,
    ];
  };
  const remedy = 'Add an entry to `links`: see docs/operate/networks.md.';
  if (parameter.text('component') === 'federation-upstream') {
    const policies = definitions.policies.filter(
      (policy) =>
        policy.text('apply-to') !== 'exchanges' &&
        Object.keys(fieldsOf(policy.fields['definition'])).some((key) => key.startsWith('federation-upstream')),
    );
    const sets = policies.map((policy) => new NameSet(policy.text('pattern'), queueNamed('')));
    const include = definitions.queues.flatMap(({ name }) =>
      sets.some((names) => names.has(name)) ? (toQueue(name) ?? []) : [],
    );
    const upstream = linkTo(value['uri']);
    if (upstream !== null && include.length > 0) return add({ ...upstream, duplex: true, include });
    return ['todo', `A link lists its queues and topics by name, and connects two different brokers. ${remedy}`];
  }
  const [from, to] = [linkTo(value['src-uri']), linkTo(value['dest-uri'])];
  const queue = toQueue(textOf(value['src-queue']));
  const keepsName =
    queue !== null &&
    value['dest-exchange'] === undefined &&
    (value['dest-queue'] ?? value['src-queue']) === value['src-queue'];
  if (from === null && to === null)
    return [
      'todo',
      'It moves messages within the broker. Let the target queue collect the topics with `topics` in `destinations`, or let producers send there.',
    ];
  if (!keepsName || (from !== null && to !== null))
    return ['todo', `A link moves messages between queues of the same name, one of them at this broker. ${remedy}`];
  return from === null ? add({ ...to!, static: [queue] }) : add({ ...from, drain: [queue] });
}

function defaultQueueTypeOf(vhost: string, { vhosts }: Definitions, conf: Conf): string {
  const fields = vhosts.find(({ name }) => name === vhost)?.fields ?? {};
  const types = [fields, fieldsOf(fields['metadata'])].map((one) => textOf(one['default_queue_type']));
  return (
    types.find((type) => type !== '' && type !== 'undefined') ?? conf.get('default_queue_type')?.value ?? 'classic'
  );
}

/**
 * Converts one virtual host. `host` is its name in a Lockstep broker with several virtual hosts, or null if the virtual
 * host becomes a broker of its own.
 */
function convertVhost(
  vhost: string,
  definitions: Definitions,
  { node, users, anonymous, conf, version }: Server,
  host: string | null,
): ConvertedBroker {
  // The virtual hosts of one broker share one list of links, because the names of links must differ within a broker.
  const laterLinks = host === null ? [] : node.laterLinks;
  const broker: ConvertedBroker = { ...node, name: toId(vhost, node.name), collectors: new Map(), laterLinks };
  const exchanges = new Exchanges(definitions);
  broker.access = convertRabbitMqAccess(definitions, users, anonymous, exchanges);
  exchanges.convert(broker);
  const drain = convertQueues(
    definitions,
    { exchanges, version, defaultType: defaultQueueTypeOf(vhost, definitions, conf) },
    broker,
  );
  const old =
    node.listeners.find(({ kind }) => kind === 'stomp') ?? node.listeners.find(({ kind }) => kind === 'stomps');
  const uri = `${old?.kind === 'stomps' ? 'ssl' : 'tcp'}://rabbitmq.example:${old?.port || 61_613}`;
  if (drain.length > 0) broker.move = { name: MOVE_LINK, peer: 'stomp', uri, host: vhost, duplex: true, drain };
  for (const parameter of definitions.parameters) {
    if (parameter.text('component') === 'vhost-limits' && host === null)
      parameter.report([
        'todo',
        '`limits.connections` limits the connections of each node. The number of queues has no limit.',
      ]);
    if (parameter.text('component') === 'federation-upstream-set')
      parameter.report(['unneeded', 'Each upstream is a link of its own.']);
    if (/^(?:shovel|federation-upstream)$/.test(parameter.text('component')))
      parameter.report(convertShovelOrUpstream(parameter, definitions, broker, host ?? defaultHost));
  }
  return broker;
}

/** Returns the virtual hosts that have content, the one with the most queues first. */
function findVhosts({ queues, exchanges, permissions }: Definitions): readonly string[] {
  const sizes = new Map<string, number>();
  for (const { vhost } of [...permissions, ...exchanges]) sizes.set(vhost, vhost === '/' ? 0.5 : 0);
  for (const { vhost } of queues) sizes.set(vhost, (sizes.get(vhost) ?? 0) + 1);
  return sizes.size === 0 ? ['/'] : [...sizes.keys()].sort((a, b) => sizes.get(b)! - sizes.get(a)!);
}

function convertToBrokers(
  vhosts: readonly string[],
  definitions: Definitions,
  server: Server,
): readonly ConvertedBroker[] {
  const brokers = vhosts.map((vhost) => {
    const broker = convertVhost(vhost, ofVhost(definitions, vhost), server, null);
    // If there are several brokers, `hosts` makes each refuse the clients that name another virtual host.
    return vhosts.length > 1 ? { ...broker, hosts: [vhost] } : broker;
  });
  const text =
    vhosts.length > 1
      ? 'A logical broker of its own, which `hosts` limits to the clients of this virtual host.'
      : 'The logical broker. It accepts any `host` in CONNECT.';
  for (const definition of definitions.vhosts.filter(({ name }) => vhosts.includes(name))) {
    const limits: Verdict[] =
      Object.keys(definition.fields['limits'] ?? {}).length === 0
        ? []
        : [['todo', 'Its limits are not converted: see `limits`.']];
    definition.report(['converted', text], ...limits);
  }
  return brokers;
}

function convertToOneBroker(
  vhosts: readonly string[],
  definitions: Definitions,
  server: Server,
  login: string | undefined,
): VirtualHosts {
  const hosts = new VirtualHosts(vhosts, definitions, server);
  for (const vhost of vhosts)
    hosts.add(vhost, convertVhost(vhost, ofVhost(definitions, vhost), server, hosts.nameOf(vhost)), login);
  return hosts;
}

interface RabbitMqInput {
  readonly json: readonly InputFile[];
  readonly confs: readonly InputFile[];
  readonly files: InputFiles;
  readonly report: Report;
}

/**
 * Converts each virtual host to a logical broker, or all to one. `login`: the user of the links at RabbitMQ.
 * @throws CommandError
 */
export async function convertRabbitMq(
  { json, confs, files, report }: RabbitMqInput,
  { isOneBroker, login }: { readonly isOneBroker: boolean; readonly login: string | undefined },
): Promise<readonly ConvertedBroker[]> {
  const conf = new Conf(confs, report);
  const { definitions: exported, version } = readDefinitions(findDefinitions(json, conf, files), report);
  const definitions = withDefaultUser(exported, conf, report);
  const node = newBroker();
  const clusterName = conf.get('cluster_name');
  if (clusterName !== undefined && !isPlaceholder(clusterName.value)) node.name = toId(clusterName.value, node.name);
  conf.report(clusterName, ['converted', `\`broker: ${node.name}\`, for the virtual host /.`]);
  convertNodeSettings(conf, node);
  const vhosts = findVhosts(definitions);
  const sharesBroker = isOneBroker && vhosts.some((vhost) => vhost !== defaultVhostOf(conf));
  const users = convertUsers(definitions, conf, node, sharesBroker);
  const anonymous = await findAnonymousUser(conf, users, report);
  const place = files.given[0]!.name;
  // From version 4 on, RabbitMQ's default for the size of a message is the same as Lockstep's.
  if ((version ?? 3) < 4) allowDefaultBodies(node, 128 * mebibyte, place, report);
  if (definitions.users.length === 0)
    report.add(place, '', [
      'todo',
      'The files name no users, so only the administrator can log in. Convert an export of all virtual hosts, or add `users` and `permissions`.',
    ]);
  if (definitions.queues.length === 0)
    report.add(place, '', [
      'todo',
      'The files name no queues, so there is no link that fetches messages. Convert an export of the running broker: `rabbitmqctl export_definitions FILE`.',
    ]);

  const server = { node, users, anonymous, conf, version };
  const brokers = sharesBroker
    ? [convertToOneBroker(vhosts, definitions, server, login).join(place, report)]
    : convertToBrokers(vhosts, definitions, server);
  if (isOneBroker && !sharesBroker)
    conf.report(conf.get('stomp.default_vhost'), ['converted', 'It is the only virtual host.']);
  for (const definition of definitions.vhosts)
    if (!vhosts.includes(definition.name))
      definition.report(['unneeded', 'It has no queues, exchanges or permissions.']);
  for (const definition of definitions.global_parameters)
    definition.report(['unneeded', "It concerns only RabbitMQ's own cluster and plugins."]);
  for (const definition of Object.values(definitions).flat()) {
    if (definition.isReported) continue;
    definition.report(
      vhosts.includes(definition.vhost)
        ? ['todo', 'Lockstep has no such setting. Check whether your clients rely on it.']
        : ['unneeded', 'Its virtual host has no queues, exchanges or permissions.'],
    );
  }
  report.add(place, '', listDifferences(DIFFERENCES));
  conf.reportRest(explainSetting);
  return brokers;
}
