import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { SimRandom } from '@lockstep/testkit';

import { passcodeOf } from './scenario.ts';
import type { Consumer, Difference, Headers, Probe, Scenario } from './scenario.ts';

/** The broker of one scenario. */
export interface Site {
  readonly seed: number;
  readonly port: number;
  readonly isForJms: boolean;
}

const groups = ['x', 'y', 'anonymous'];
const groupsOfUsers: Readonly<Record<string, string>> = { ann: 'x', bob: 'y', eve: 'x,y', ray: 'z' };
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
const expiryMs = 200;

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
function toFiles({ port, isForJms }: Site, elements: readonly string[], more: object = {}): Scenario['files'] {
  const attributes = { xmlns: 'http://activemq.apache.org/schema/core', brokerName: `broker${port}`, ...more };
  const uri = `${isForJms ? 'auto' : 'stomp'}://127.0.0.1:${port}`;
  const inMemory = { persistent: false, useJmx: false, schedulerSupport: true };
  const connector = nest('transportConnectors', element('transportConnector', { uri }));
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

/** Returns the headers of a browser or of a durable subscriber. */
function otherConsumerOf(destination: string, number: number): Headers {
  if (destination.startsWith('/topic/')) return { 'activemq.subscriptionName': `n${number}` };
  return hasWildcard(destination) ? {} : { browser: 'true' };
}

/** Users with permissions, and single frames of theirs. */
function generateAccess(site: Site, random: SimRandom): Scenario {
  const { seed, isForJms } = site;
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
    element('authorizationEntry', { topic: 'ActiveMQ.Advisory.>', read: '*', write: isForJms ? 'x' : '*', admin: '*' }),
    ...(isForJms ? [element('authorizationEntry', { queue: 'calls', read: 'y,z', write: 'x', admin: 'x,y,z' })] : []),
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
    const more = isForJms && command === 'SUBSCRIBE' && random.chance(0.3) ? otherConsumerOf(destination, number) : {};
    return { user: random.pick(['ann', 'bob', 'eve', null]), frame: { command, headers: { destination, ...more } } };
  });
  // ActiveMQ keeps the pattern of a subscription as a queue, and then refuses users who may read only a part of it.
  const isWild = ({ frame }: Probe): number => Number(hasWildcard(frame!.headers.destination));
  frames.sort((a, b) => isWild(a) - isWild(b));
  const probes = [{ user: null }, { user: 'ann', passcode: 'wrong' }, { user: 'stranger' }, ...frames];
  return {
    seed,
    host: 'localhost',
    files: toFiles(site, [declared, plugins], { populateJMSXUserID: seed % 4 === 1 }),
    probes,
    traffic: null,
    // `ray` may write nowhere.
    calls: ['bob', 'ray'].map((responder) => ({ queue: '/queue/calls', requester: 'ann', responder })),
    excuses: (difference) => excuseAccess(difference, readers),
  };
}

function generatePolicy(random: SimRandom, queue: string): string {
  const conditions = { processNonPersistent: random.chance(0.5), processExpired: random.chance(0.7) };
  const strategy = random.pick([
    element('sharedDeadLetterStrategy', conditions),
    element(
      'sharedDeadLetterStrategy',
      conditions,
      nest('deadLetterQueue', element('queue', { physicalName: 'dead' })),
    ),
    element('individualDeadLetterStrategy', { ...conditions, queuePrefix: 'DLQ.' }),
    element('discarding'),
  ]);
  return element('policyEntry', { queue }, random.chance(0.8) ? nest('deadLetterStrategy', strategy) : '');
}

/** The policy of a queue whose dead letters, also the non-persistent ones, go to `DLQ.NAME`. */
function keepingPolicy(queue: string): string {
  const strategy = element('individualDeadLetterStrategy', { processNonPersistent: true, queuePrefix: 'DLQ.' });
  return element('policyEntry', { queue }, nest('deadLetterStrategy', strategy));
}

function excuseRouting(difference: Difference, { isForJms }: Site): readonly RegExp[] {
  if ('probe' in difference) return [];
  const { send, place, there, here } = difference;
  const isRepeatedByPlugin = isForJms && here > 0 && here < there && !/DLQ|dead/.test(place ?? '');
  if (isRepeatedByPlugin) return [/only its own redelivery policy counts/];
  if (here < there || place === null) return [];
  if (/DLQ|dead/.test(place)) {
    const hasTwoCopies = send['destination'] === '/topic/sales' && send['colour'] === 'red';
    if (hasTwoCopies && there === 1 && here === 2) return [/becomes a dead letter of its own/];
    if (send['persistent'] === undefined) return [/without the header `persistent` is stored/];
    const isOfTopic = send['persistent'] === 'false' && send['destination']!.startsWith('/topic/');
    return isOfTopic ? [/non-persistent message that a topic has passed/] : [];
  }
  return place === 'sales' ? [/its own subscribers get the messages/] : [];
}

/** Returns the elements of a broker with policies, redelivery and virtual destinations. */
function generateRoutes(random: SimRandom, virtualPrefix: string, virtualQueue: string): readonly string[] {
  const targets = [
    element('queue', { physicalName: 'work.a' }),
    element('filteredDestination', { queue: 'other', selector: "colour = 'red'" }),
  ];
  const composite = element(
    'compositeTopic',
    { forwardOnly: random.chance(0.5) },
    nest('forwardTo', ...targets) + named('sales'),
  );
  const virtual = element('virtualTopic', { name: `${virtualPrefix}>` });
  const policies = ['>', 'work.>', 'work.a', '*.b']
    .filter(() => random.chance(0.5))
    .map((one) => generatePolicy(random, one));
  policies.push(keepingPolicy('kept'), keepingPolicy('lost'));
  const redelivery = (attributes: object): string =>
    element('redeliveryPolicy', {
      maximumRedeliveries: random.below(3),
      ...attributes,
      initialRedeliveryDelay: 1000,
      redeliveryDelay: redeliveryMs,
    });
  const map =
    nest(
      'redeliveryPolicyEntries',
      redelivery({ queue: 'work.a' }),
      redelivery({ queue: 'lost', maximumRedeliveries: 0 }),
    ) + (random.chance(0.5) ? nest('defaultEntry', redelivery({})) : '');
  return [
    random.chance(0.7)
      ? nest('destinationInterceptors/virtualDestinationInterceptor/virtualDestinations', composite, virtual)
      : '',
    nest('destinationPolicy/policyMap/policyEntries', ...policies),
    nest('destinations', element('queue', { physicalName: virtualQueue })),
    random.chance(0.5) ? nest('plugins/redeliveryPlugin/redeliveryPolicyMap/redeliveryPolicyMap', map) : '',
  ];
}

function generateSend(random: SimRandom, destinations: readonly string[], { isForJms }: Site): Headers {
  const destination = random.pick(destinations);
  // A JMS message always says whether it is persistent.
  const persistent = random.pick(['true', 'true', 'true', 'false', isForJms ? 'false' : undefined]);
  const expires = isForJms && destination.startsWith('/queue/') && random.chance(0.3);
  return {
    destination,
    colour: random.pick(['red', 'blue']),
    ...(persistent && { persistent }),
    ...(expires && { ttl: String(expiryMs) }),
  };
}

/** Policies, redelivery and virtual destinations, and messages that pass them. */
function generateRouting(site: Site, random: SimRandom): Scenario {
  const virtualPrefix = `VirtualTopic.${site.port}.`;
  const virtualTopic = `${virtualPrefix}X`;
  const virtualQueue = `Consumer.A.${virtualTopic}`;
  const queues = ['work.a', 'work.b', 'other', virtualQueue];
  const elements = generateRoutes(random, virtualPrefix, virtualQueue);
  const consumer = (prefix: string, place: string, answer: Consumer['answer']): Consumer => {
    return { place, headers: { destination: prefix + place, 'activemq.prefetchSize': '1' }, answer };
  };
  const deadLetterQueues = ['ActiveMQ.DLQ', 'dead', ...[...queues, 'kept'].map((name) => `DLQ.${name}`)];
  const subscribers = [
    ...['sales', virtualTopic].map((name) => consumer('/topic/', name, 'ack')),
    ...deadLetterQueues.map((name) => consumer('/queue/', name, 'ack')),
  ];
  const destinations = [...queues.map((name) => `/queue/${name}`), '/topic/sales', `/topic/${virtualTopic}`];
  const sends = Array.from({ length: 16 }, () => generateSend(random, destinations, site));
  sends.push({ destination: '/queue/kept', persistent: 'false' });
  const consumers = queues.map((name) => consumer('/queue/', name, random.pick(['ack', 'nack', 'nack'] as const)));
  consumers.push(consumer('/queue/', 'kept', 'nack'));
  const traffic = {
    user: 'anybody',
    subscribers,
    sends,
    expiryMs: site.isForJms ? expiryMs : 0,
    redeliveryMs,
    consumers,
    lostQueue: '/queue/lost',
  };
  return {
    seed: site.seed,
    host: 'localhost',
    files: toFiles(site, elements),
    probes: [{ user: null }],
    traffic,
    excuses: (difference) => excuseRouting(difference, site),
  };
}

/**
 * The file of each scenario is one `broker` element with its own port, so that one ActiveMQ process can run many
 * scenarios.
 */
export function generateActiveMq(site: Site): Scenario {
  return (site.seed % 2 === 1 ? generateAccess : generateRouting)(site, new SimRandom(`activemq ${site.seed}`));
}
