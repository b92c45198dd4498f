import { SimRandom } from '@lockstep/testkit';

import { passcodeOf } from './scenario.ts';
import type { Consumer, Difference, Headers, Probe, Scenario } from './scenario.ts';

type Item = Readonly<Record<string, unknown>>;
export type Definitions = Readonly<Record<string, readonly Item[]>>;

export interface RabbitMqScenario extends Scenario {
  readonly definitions: Definitions;
}

export const rabbitMqSettings = 'loopback_users = none\n';

const everything = { configure: '.*', write: '.*', read: '.*' };
const nameExpressions = [
  '^orders\\.',
  '^billing$',
  '^amq\\.default$',
  '^amq\\.(default|topic)$',
  '^(stomp-subscription-.*|amq\\.topic)$',
  '^(stomp-.*|chat)$',
  '^app-',
  '^shard[12]\\.',
  '^shard\\d{2}$',
  'orders',
];
const wholeExpressions = ['.*', '.*', '^$', '', '^(?!amq\\.).*', '^(?!orders\\.).*'];
const keyExpressions = [
  '.*',
  '^$',
  '^news\\..*',
  '^news\\.[^.]+$',
  '^user\\.{username}\\.',
  '^(news|sales)\\.eu$',
  '^(?!news\\.).*',
];

function queue(name: string, given: Item = {}): Item {
  return { name, durable: true, auto_delete: false, arguments: given };
}

function exchange(name: string, type: string): Item {
  return { name, type, durable: true, auto_delete: false, internal: false, arguments: {} };
}

function binding(source: string, key: string, destination: string, more: Item = {}): Item {
  return { source, routing_key: key, destination, destination_type: 'queue', arguments: {}, ...more };
}

function filesOf(version: string, definitions: Definitions): Scenario['files'] {
  const json = JSON.stringify({ rabbit_version: version, ...definitions });
  return { 'definitions.json': json, 'rabbitmq.conf': rabbitMqSettings };
}

function toScenario(
  seed: number,
  version: string,
  users: readonly string[],
  lists: Definitions,
): Pick<RabbitMqScenario, 'seed' | 'host' | 'files' | 'definitions'> {
  const host = `host${seed}`;
  const definitions = {
    vhosts: [{ name: host }],
    users: users.map((name) => ({ name, password: name === 'guest' ? name : passcodeOf(name), tags: [] })),
    ...Object.fromEntries(
      Object.entries(lists).map(([key, list]) => [key, list.map((item) => ({ vhost: host, ...item }))]),
    ),
  };
  return { seed, host, definitions, files: filesOf(version, definitions) };
}

function generateFrame(random: SimRandom, user: string, number: number): NonNullable<Probe['frame']> {
  const command = random.pick(['SEND', 'SUBSCRIBE'] as const);
  const declared = random.pick(['orders.new', 'billing', 'shard1.a', 'shard12']);
  // Each new queue has its own name, so that one difference causes no others.
  const fresh = `${random.pick(['orders.', 'orders.eu.', 'app-', 'shard2.', 'shard3.', 'other'])}n${number}`;
  const wildcards = command === 'SUBSCRIBE' ? ['news.#', 'news.*', '#', '*.eu', `user.${user}.#`] : [];
  const key = random.pick([
    'news',
    'news.eu',
    'news.eu.x',
    'sales.eu',
    `user.${user}.x`,
    'user.nobody.x',
    ...wildcards,
  ]);
  const topic = { destination: `/topic/${key}` };
  const named = [
    {
      destination: '/topic/sales.eu',
      'x-queue-name': 'billing',
      durable: 'true',
      'auto-delete': 'false',
      exclusive: 'false',
    },
    { destination: '/topic/sales.eu', 'x-queue-name': fresh },
  ];
  const headers = random.pick([
    ...[`/amq/queue/${declared}`, `/queue/${declared}`, `/queue/${fresh}`, `/exchange/chat/${key}`].map(
      (destination) => ({ destination }),
    ),
    topic,
    topic,
    ...(command === 'SUBSCRIBE' ? named : []),
  ]);
  return { command, headers };
}

function excuseAccess(difference: Difference, permissions: readonly Item[]): readonly RegExp[] {
  if (!('probe' in difference) || difference.probe.frame === undefined) return [];
  const { isAcceptedHere, probe } = difference;
  const { command, headers } = difference.probe.frame;
  const user = probe.user ?? 'guest';
  const says = (text: string): RegExp => new RegExp(`user: "${user}".*${text}`, 's');
  const name = headers['x-queue-name'] ?? /^\/queue\/(.*)/.exec(headers.destination)?.[1];
  const isFresh = name !== undefined && /n\d+$/.test(name);
  const key = /^\/(?:topic|exchange\/chat)\/(.*)/.exec(headers.destination)?.[1] ?? '';
  if (isAcceptedHere) {
    const rights = permissions.find((one) => one['user'] === user)!;
    const matches = (right: string, text: string): boolean => new RegExp(String(rights[right]) || '^$').test(text);
    const mayUse = name !== undefined && (command === 'SEND' ? matches('write', 'amq.default') : matches('read', name));
    const ofBinding = headers['x-queue-name'] === 'billing' ? [says('is a bound queue')] : [];
    if (mayUse && (!isFresh || matches('configure', name))) return [says('asks for `configure`'), ...ofBinding];
    return command === 'SUBSCRIBE' && name === undefined
      ? [says(`may also subscribe to \\S*${key.replace('*', '\\*')}[, ]`)]
      : [];
  }
  return [
    ...(isFresh ? [says('add entries for other queues')] : []),
    ...('x-queue-name' in headers ? [says('If its clients bind queues of their own')] : []),
    ...(/^[#*]/.test(key) ? [says('begin with a wildcard')] : []),
    ...(/[#*]/.test(key) ? [says('accepts subscriptions with wildcards')] : []),
  ];
}

/** Users with permissions, and single frames of theirs. */
function generateAccess(seed: number, version: string, random: SimRandom): RabbitMqScenario {
  const users = [`ann${seed}`, `bob${seed}`, 'guest'];
  const expression = (): string =>
    random.chance(0.3) ? random.pick(wholeExpressions) : [1, 2, 3].map(() => random.pick(nameExpressions)).join('|');
  const permissions = users.slice(0, random.chance(0.5) ? 3 : 2).map((user) => {
    const usual = expression();
    const [configure, write, read] = [1, 2, 3].map(() => (random.chance(0.7) ? usual : expression()));
    return { user, configure, write, read };
  });
  const limits = permissions.flatMap(({ user }) =>
    ['amq.topic', 'chat']
      .filter(() => random.chance(0.5))
      .map((name) => ({ user, exchange: name, write: random.pick(keyExpressions), read: random.pick(keyExpressions) })),
  );
  const lists = {
    permissions,
    topic_permissions: limits,
    queues: ['orders.new', 'billing', 'shard1.a', 'shard12'].map((name) => queue(name)),
    exchanges: [exchange('chat', 'topic')],
    bindings: [binding('amq.topic', 'sales.#', 'billing')],
  };
  const logins = [{ user: null }, { user: 'guest', passcode: 'guest' }, { user: users[0]!, passcode: 'wrong' }];
  const frames = Array.from({ length: 60 }, (_, number) => {
    const { user } = random.pick(permissions);
    return { user: user === 'guest' ? null : user, frame: generateFrame(random, user, number) };
  });
  // RabbitMQ deletes the queue of a subscriber who may not bind it, so these frames come last.
  const namesBilling = ({ frame }: Probe): number => Number(frame?.headers['x-queue-name'] === 'billing');
  frames.sort((a, b) => namesBilling(a) - namesBilling(b));
  const excuses = (difference: Difference): readonly RegExp[] => excuseAccess(difference, permissions);
  return { ...toScenario(seed, version, users, lists), probes: [...logins, ...frames], traffic: null, excuses };
}

const workQueues = ['work.a', 'work.b', 'work-c'];
/** A quorum queue whose consumer returns every message, so that each scenario reaches a limit of deliveries. */
const countingQueue = 'work.b';
const routingKeys = ['a', 'a.b', 'a.b.c', 'b'];

/**
 * The kind of limit on a scenario's queues. A scenario has only one kind, because the results of limits on both time
 * and size would depend on timing. With `refusal`, only one queue refuses messages, because several would fill at
 * different rates.
 */
type Limit = 'time' | 'size' | 'refusal';
const expiryMs = 100;

/** The keys of a policy; with `x-`, the arguments of a queue. */
function generateLimits(random: SimRandom, limit: Limit, mayCount: boolean): Item {
  const limits = { time: { 'message-ttl': expiryMs }, size: { 'max-length': 1 + random.below(3) }, refusal: {} };
  const deadLetters = random.pick<Item>([
    { 'dead-letter-exchange': 'dlx' },
    { 'dead-letter-exchange': '', 'dead-letter-routing-key': 'dead' },
    { 'dead-letter-exchange': 'keyed', 'dead-letter-routing-key': 'failed' },
    { 'dead-letter-exchange': 'keyed' },
  ]);
  return {
    ...(random.chance(0.5) && limits[limit]),
    ...(random.chance(0.6) && deadLetters),
    ...(mayCount && random.chance(0.6) && { 'delivery-limit': 1 + random.below(3) }),
  };
}

function generateBinding(random: SimRandom, name: string): Item {
  const header = { 'x-match': random.pick(['all', 'any']), colour: 'red', size: 'big' };
  return random.pick([
    binding('amq.topic', random.pick([...routingKeys, 'a.*', 'a.#']), name),
    binding('events', random.pick([...routingKeys, '*.b', 'a.#', '#']), name),
    binding('amq.direct', random.pick(routingKeys), name),
    binding('all', '', name),
    binding('sorted', '', name, { arguments: header }),
  ]);
}

function generateSend(random: SimRandom, queues: readonly string[]): Headers {
  const key = random.pick(routingKeys);
  const exchanges = ['events', 'amq.direct', 'all', 'sorted'].map((name) => `/exchange/${name}/${key}`);
  const destination = random.pick([`/topic/${key}`, ...exchanges, ...queues]);
  return { destination, persistent: 'true', colour: random.pick(['red', 'blue']), size: random.pick(['big', 'small']) };
}

function excuseRouting(difference: Difference): readonly RegExp[] {
  if ('probe' in difference) return [];
  const { send, place, there, here } = difference;
  const says = (name: string, text: string): RegExp =>
    new RegExp(`queues\\[\\d+\\] \`vhost: "\\w+", name: "${name}.*${text}`, 's');
  return [
    ...(place === 'dead' && here > there ? [/also those that no binding of the exchange matches/] : []),
    ...(place === null && here < there ? [says('work', 'beyond its limit')] : []),
    ...(difference.isRefused === true && here < there ? [/reaches no other queue or subscriber either/] : []),
    ...(place === 'all-topics' && here > there && send['destination']!.startsWith('/exchange/')
      ? [/\/topic\/# has the messages of all exchanges/]
      : []),
    ...(place === 'linked' && here < there ? [/Let its subscribers also subscribe to/] : []),
  ];
}

/** The stream's name matches some policies of the work queues, which do not apply to streams. */
const stream = 'work.log';
const streamHeaders = { destination: `/amq/queue/${stream}`, 'prefetch-count': '100' };
/** These readers subscribe after the last message. The first reader leaves all messages to the second. */
const streamReaders: readonly Consumer[] = ['first', 'first'].map((offset, i) => ({
  place: `reader${i}`,
  headers: { ...streamHeaders, 'x-stream-offset': offset },
  answer: 'ack',
}));

function generateStream(random: SimRandom): Item {
  const limits = random.pick([{}, { 'x-max-age': '1h' }, { 'x-max-length-bytes': 1_000_000 }]);
  return queue(stream, { 'x-queue-type': 'stream', ...limits });
}

const subscriberHeaders = {
  durable: { destination: '/topic/a.#', durable: 'true', 'auto-delete': 'false' },
  plain: { destination: '/exchange/events/*.b' },
};

/** Queues with arguments, policies and bindings, and messages that pass them. */
function generateRouting(seed: number, version: string, random: SimRandom): RabbitMqScenario {
  const user = `ann${seed}`;
  const limit = random.pick<Limit>(['time', 'size', 'refusal']);
  const queues = workQueues.map((name) => {
    const isQuorum = name === countingQueue || random.chance(0.3);
    const refusal = limit === 'refusal' && name === workQueues[0] && { 'max-length': 2, overflow: 'reject-publish' };
    const limits = Object.entries({ ...(random.chance(0.7) && generateLimits(random, limit, isQuorum)), ...refusal });
    return queue(name, {
      ...Object.fromEntries(limits.map(([key, value]) => [`x-${key}`, value])),
      'x-queue-type': isQuorum ? 'quorum' : 'classic',
    });
  });
  const policies = [0, 1].flatMap((priority) => {
    const definition = generateLimits(random, limit, true);
    const pattern = random.pick(['^work\\.', '^work', '^work[.-][ac]$', 'k\\.b', '^work\\.(a|new)$']);
    return Object.keys(definition).length === 0
      ? []
      : [{ name: `p${priority}`, pattern, priority, 'apply-to': 'queues', definition }];
  });
  const types = { events: 'topic', all: 'fanout', sorted: 'headers', dlx: 'fanout', keyed: 'direct' };
  const bindings = [
    ...[...workQueues, stream].flatMap((name) => [generateBinding(random, name), generateBinding(random, name)]),
    ...(random.chance(0.3) ? [binding('events', 'a.#', 'all', { destination_type: 'exchange' })] : []),
    binding('dlx', '', 'dead'),
    binding('keyed', 'failed', 'dead'),
    ...workQueues.map((name) => binding('keyed', name, 'dead')),
  ];
  const lists = {
    permissions: [{ user, ...everything }],
    queues: [...queues, queue('dead'), generateStream(random)],
    exchanges: Object.entries(types).map(([name, type]) => exchange(name, type)),
    policies,
    bindings,
  };
  const answer = (): Consumer['answer'] => random.pick(['ack', 'nack', 'reject'] as const);
  const addresses = [...workQueues.map((name) => `/amq/queue/${name}`), '/queue/work.new'];
  const subscribers: Consumer[] = [
    { place: 'durable', headers: subscriberHeaders.durable, answer: 'nack' },
    { place: 'plain', headers: subscriberHeaders.plain, answer: answer() },
    { place: 'all-topics', headers: { destination: '/topic/#' }, answer: 'ack' },
    { place: 'linked', headers: { destination: '/exchange/all' }, answer: 'ack' },
    { place: 'dead', headers: { destination: '/amq/queue/dead' }, answer: 'ack' },
  ];
  const consumers = addresses.map((destination) => ({
    place: destination.split('/').at(-1)!,
    headers: { destination },
    answer: destination.endsWith(countingQueue) ? 'nack' : answer(),
  }));
  const sends = Array.from({ length: 30 }, () => generateSend(random, [...addresses, streamHeaders.destination]));
  const traffic = {
    user,
    subscribers,
    sends,
    expiryMs: limit === 'time' ? expiryMs : 0,
    consumers: [...consumers, ...streamReaders],
    lostQueue: '/queue/lost',
  };
  return { ...toScenario(seed, version, [user], lists), probes: [], traffic, excuses: excuseRouting };
}

/** Joins the lists. An item that several have, such as the user guest, is there once. */
export function mergeDefinitions(all: readonly Definitions[]): Definitions {
  const merged: Record<string, readonly Item[]> = {};
  for (const [key, list] of all.flatMap((definitions) => Object.entries(definitions))) {
    const texts = new Set([...(merged[key] ?? []), ...list].map((item) => JSON.stringify(item)));
    merged[key] = [...texts].map((text) => JSON.parse(text) as Item);
  }
  return merged;
}

function generateHost(seed: number, version: string): RabbitMqScenario {
  return (seed % 2 === 1 ? generateAccess : generateRouting)(seed, version, new SimRandom(`rabbitmq ${seed}`));
}

/**
 * Each scenario has its own virtual host, so that one RabbitMQ can run many scenarios. Half of the scenarios are
 * converted to one broker together with the host of a neighbouring seed.
 */
export function generateRabbitMq(seed: number, version: string): RabbitMqScenario {
  const own = generateHost(seed, version);
  if (seed % 4 !== 1 && seed % 4 !== 2) return own;
  const other = generateHost(seed % 4 === 1 ? seed + 1 : seed - 1, version);
  const definitions = mergeDefinitions([other.definitions, own.definitions]);
  const logins = [null, `ann${seed}`, `ann${other.seed}`].flatMap((user) =>
    [own.host, other.host, 'missing'].map((host) => ({ user, host })),
  );
  const files = filesOf(version, definitions);
  return { ...own, definitions, files, isOneBroker: true, probes: [...logins, ...own.probes] };
}
