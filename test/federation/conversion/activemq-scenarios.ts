import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { SimRandom } from '@lockstep/testkit';

import { passcodeOf } from './scenario.ts';
import type { Consumer, Difference, Probe, Scenario } from './scenario.ts';

const groups = ['x', 'y', 'anonymous'];
const groupsOfUsers: Readonly<Record<string, string>> = { ann: 'x', bob: 'y', eve: 'x,y' };
const queuePatterns = [
  '>',
  '>',
  'orders.>',
  'orders.*',
  '*.audit',
  'billing',
  'orders.eu.>',
  'Consumer.*.VirtualTopic.>',
  'Consumer.A.>',
];
const topicPatterns = ['>', 'news.>', 'news.*', 'sales', 'VirtualTopic.>'];

/** ActiveMQ demands at least a second. */
const redeliveryMs = 1100;

function element(name: string, attributes: Readonly<Record<string, unknown>> = {}, inner = ''): string {
  const written = Object.entries(attributes).map(([key, value]) => ` ${key}="${String(value)}"`);
  return `<${name}${written.join('')}>${inner}</${name}>`;
}

/** `nest('a/b', inner)` is `<a><b>inner</b></a>`. */
function nest(path: string, ...inner: readonly string[]): string {
  return path.split('/').reduceRight((text, name) => element(name, {}, text), inner.join('\n'));
}

/** Spring treats an attribute `name` as the name of a bean, which must be unique among all brokers of the process. */
function named(value: string): string {
  return element('property', { xmlns: 'http://www.springframework.org/schema/beans', name: 'name', value });
}

/** ActiveMQ's schema wants the elements of a broker in the order of the alphabet. */
function toFiles(seed: number, port: number, elements: readonly string[]): Scenario['files'] {
  const attributes = { xmlns: 'http://activemq.apache.org/schema/core', brokerName: `broker${seed}` };
  const inMemory = { persistent: false, useJmx: false, schedulerSupport: true };
  const connector = nest('transportConnectors', element('transportConnector', { uri: `stomp://127.0.0.1:${port}` }));
  return { 'activemq.xml': element('broker', { ...attributes, ...inMemory }, [...elements, connector].join('\n')) };
}

/** The groups that an entry lets read the destinations of a pattern. */
interface Readers {
  readonly pattern: DestinationPattern;
  readonly groups: readonly string[];
}

function excuseAccess(difference: Difference, readers: readonly Readers[]): readonly RegExp[] {
  if (!('probe' in difference) || difference.probe.frame === undefined) return [];
  const { destination } = difference.probe.frame.headers;
  if (difference.isAcceptedHere) return destination.startsWith('/topic/') ? [/may use topics but not create them/] : [];
  const own = (groupsOfUsers[difference.probe.user ?? ''] ?? 'anonymous').split(',');
  const isCovered = readers.some(
    (one) => one.pattern.covers(destination) && one.groups.some((group) => own.includes(group)),
  );
  return hasWildcard(destination) && !isCovered ? [/ActiveMQ accepts some wider ones/] : [];
}

/** Users with permissions, and single frames of theirs. */
function generateAccess(seed: number, port: number, random: SimRandom): Scenario {
  const some = (): string => groups.filter(() => random.chance(0.5)).join(',') || 'nobody';
  const readers: Readers[] = [];
  const entry = (kind: string, patterns: readonly string[]): string => {
    const [read, write, pattern] = [some(), some(), random.pick(patterns)];
    readers.push({ pattern: DestinationPattern.parse(`/${kind}/${pattern}`)!, groups: read.split(',') });
    return element('authorizationEntry', {
      [kind]: pattern,
      read,
      write,
      admin: random.chance(0.6) ? `${read},${write}` : some(),
    });
  };
  const entries = [
    ...[1, 2, 3].flatMap(() => [entry('queue', queuePatterns), entry('topic', topicPatterns)]),
    // Without this entry, ActiveMQ admits nobody.
    element('authorizationEntry', { topic: 'ActiveMQ.Advisory.>', read: '*', write: '*', admin: '*' }),
  ];
  const users = Object.entries(groupsOfUsers).map(([username, own]) =>
    element('authenticationUser', { username, password: passcodeOf(username), groups: own }),
  );
  const plugins = nest(
    'plugins',
    element('simpleAuthenticationPlugin', { anonymousAccessAllowed: random.chance(0.5) }, nest('users', ...users)),
    nest('authorizationPlugin/map/authorizationMap/authorizationEntries', ...entries),
  );
  const declared = nest(
    'destinations',
    ...['billing', 'orders.new'].map((physicalName) => element('queue', { physicalName })),
  );
  const frames = Array.from({ length: 60 }, (_, number): Probe => {
    const command = random.pick(['SEND', 'SUBSCRIBE'] as const);
    // Each new destination has its own name, so that one difference causes no others.
    const queues = [
      'billing',
      'orders.new',
      'orders.N',
      'orders.eu.N',
      'N.audit',
      'N',
      'Consumer.A.VirtualTopic.N',
      'Consumer.B.VirtualTopic.N',
    ];
    const wildcards =
      command === 'SUBSCRIBE' ? ['/queue/orders.*', '/queue/orders.>', '/topic/news.*', '/topic/news.>'] : [];
    const names = [
      ...queues.map((name) => `/queue/${name}`),
      ...['news.N', 'news.eu.N', 'sales', 'VirtualTopic.N'].map((name) => `/topic/${name}`),
      ...wildcards,
    ];
    const destination = random.pick(names).replace('N', `n${number}`);
    return { user: random.pick(['ann', 'bob', 'eve', null]), frame: { command, headers: { destination } } };
  });
  // ActiveMQ keeps the pattern of a subscription as a queue, and then refuses users who may read only a part of it.
  const isWild = ({ frame }: Probe): number => Number(hasWildcard(frame!.headers.destination));
  frames.sort((a, b) => isWild(a) - isWild(b));
  const probes = [{ user: null }, { user: 'ann', passcode: 'wrong' }, { user: 'stranger' }, ...frames];
  return {
    seed,
    host: 'localhost',
    files: toFiles(seed, port, [declared, plugins]),
    probes,
    traffic: null,
    excuses: (difference) => excuseAccess(difference, readers),
  };
}

function generatePolicy(random: SimRandom, queue: string): string {
  const processNonPersistent = random.chance(0.5);
  const strategy = random.pick([
    element('sharedDeadLetterStrategy', { processNonPersistent }),
    element(
      'sharedDeadLetterStrategy',
      { processNonPersistent },
      nest('deadLetterQueue', element('queue', { physicalName: 'dead' })),
    ),
    element('individualDeadLetterStrategy', { processNonPersistent, queuePrefix: 'DLQ.' }),
    element('discarding'),
  ]);
  return element('policyEntry', { queue }, random.chance(0.8) ? nest('deadLetterStrategy', strategy) : '');
}

function excuseRouting(difference: Difference): readonly RegExp[] {
  if ('probe' in difference) return [];
  const { send, place, there, here } = difference;
  if (here < there || place === null) return [];
  if (/DLQ|dead/.test(place)) {
    const hasTwoCopies = send['destination'] === '/topic/sales' && send['colour'] === 'red';
    if (hasTwoCopies && there === 1 && here === 2) return [/becomes a dead letter of its own/];
    return send['persistent'] === 'true' ? [] : [/without `persistent:true` is stored/];
  }
  return place === 'sales' ? [/its own subscribers get the messages/] : [];
}

/** Policies, redelivery and virtual destinations, and messages that pass them. */
function generateRouting(seed: number, port: number, random: SimRandom): Scenario {
  const virtualTopic = `VirtualTopic.${seed}.X`;
  const virtualQueue = `Consumer.A.${virtualTopic}`;
  const queues = ['work.a', 'work.b', 'other', virtualQueue];
  const targets = [
    element('queue', { physicalName: 'work.a' }),
    element('filteredDestination', { queue: 'other', selector: "colour = 'red'" }),
  ];
  const composite = element(
    'compositeTopic',
    { forwardOnly: random.chance(0.5) },
    nest('forwardTo', ...targets) + named('sales'),
  );
  const virtual = element('virtualTopic', { name: `VirtualTopic.${seed}.>` });
  const policies = ['>', 'work.>', 'work.a', '*.b']
    .filter(() => random.chance(0.5))
    .map((one) => generatePolicy(random, one));
  const redelivery = (attributes: object): string =>
    element('redeliveryPolicy', {
      ...attributes,
      maximumRedeliveries: random.below(3),
      initialRedeliveryDelay: 1000,
      redeliveryDelay: redeliveryMs,
    });
  const map =
    nest('redeliveryPolicyEntries', redelivery({ queue: 'work.a' })) +
    (random.chance(0.5) ? nest('defaultEntry', redelivery({})) : '');
  const elements = [
    random.chance(0.7)
      ? nest('destinationInterceptors/virtualDestinationInterceptor/virtualDestinations', composite, virtual)
      : '',
    policies.length > 0 ? nest('destinationPolicy/policyMap/policyEntries', ...policies) : '',
    nest('destinations', element('queue', { physicalName: virtualQueue })),
    random.chance(0.5) ? nest('plugins/redeliveryPlugin/redeliveryPolicyMap/redeliveryPolicyMap', map) : '',
  ];
  const consumer = (prefix: string, place: string, answer: Consumer['answer']): Consumer => {
    return { place, headers: { destination: prefix + place, 'activemq.prefetchSize': '1' }, answer };
  };
  const deadLetterQueues = ['ActiveMQ.DLQ', 'dead', ...queues.map((name) => `DLQ.${name}`)];
  const subscribers = [
    ...['sales', virtualTopic].map((name) => consumer('/topic/', name, 'ack')),
    ...deadLetterQueues.map((name) => consumer('/queue/', name, 'ack')),
  ];
  const destinations = [...queues.map((name) => `/queue/${name}`), '/topic/sales', `/topic/${virtualTopic}`];
  const sends = Array.from({ length: 16 }, () => {
    return {
      destination: random.pick(destinations),
      colour: random.pick(['red', 'blue']),
      ...(random.chance(0.8) && { persistent: 'true' }),
    };
  });
  const consumers = queues.map((name) => consumer('/queue/', name, random.pick(['ack', 'nack', 'nack'] as const)));
  const traffic = {
    user: 'anybody',
    subscribers,
    sends,
    expiryMs: 0,
    redeliveryMs,
    consumers,
    lostQueue: '/queue/lost',
  };
  return {
    seed,
    host: 'localhost',
    files: toFiles(seed, port, elements),
    probes: [{ user: null }],
    traffic,
    excuses: excuseRouting,
  };
}

/**
 * The file of each scenario is one `broker` element with its own port, so that one ActiveMQ process can run many
 * scenarios.
 */
export function generateActiveMq(seed: number, port: number): Scenario {
  return (seed % 2 === 1 ? generateAccess : generateRouting)(seed, port, new SimRandom(`activemq ${seed}`));
}
