import { hasWildcard, intersectPatterns } from '@lockstep/core';
import {
  activeMqDeadLetterPrefix,
  allQueues,
  allTopics,
  allVirtualTopics,
  bareName,
  consumerPrefix,
  fromActiveMqName,
  individualDeadLetterPrefix,
  isNamedQueue,
  isNamedTopic,
  prefixOf,
  queueNamed,
  toActiveMqName,
  topicNamed,
  virtualTopicOf,
  virtualTopicPrefix,
  virtualTopicQueueName,
} from '@lockstep/kernel';

import { collectTopics, isPolicy, servesJms } from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedPolicy } from '../converted-broker.ts';
import { covers, isPattern, toFirstMatch } from '../patterns.ts';
import { formatKeys } from '../report.ts';
import type { Outcome, Verdict } from '../report.ts';
import type { Bean } from './beans.ts';

export const ALL_DESTINATIONS: readonly string[] = [allQueues, allTopics];

/** Returns the patterns of a name in ActiveMQ's notation, which can be a list. Invalid ones are left out. */
function toPatterns(kind: 'queue' | 'topic', names: string | undefined): readonly string[] {
  const patterns = (names?.split(',') ?? []).map((written) => {
    const pattern = fromActiveMqName(written.trim().split('?')[0]!, kind);
    // ActiveMQ ignores the levels after a `>`, except that such a pattern needs one more level.
    const name = bareName(pattern).replace(/(?<=^|\.)>\..*/s, '*.>');
    return prefixOf(pattern) + (name === '*.>' ? '>' : name);
  });
  return patterns.filter(isPattern);
}

/** Returns the destinations that an entry names, or that a `<queue>` or `<topic>` is. */
export function patternsOf(bean: Bean): readonly string[] {
  if (bean.attributes.has('physicalName')) {
    return bean.name === 'queue' || bean.name === 'topic' ? toPatterns(bean.name, bean.get('physicalName')) : [];
  }
  const nested = bean.children.filter(({ name }) => name === 'destination').flatMap(destinationsIn);
  return [...toPatterns('queue', bean.get('queue')), ...toPatterns('topic', bean.get('topic')), ...nested];
}

export function destinationsIn(bean: Bean): readonly string[] {
  return bean.find(/^(?:queue|topic)$/).flatMap(patternsOf);
}

/**
 * Returns the policy that matches ActiveMQ's defaults. There, a STOMP client's NACK makes the message a dead letter at
 * once, and a lost connection never makes it one. But it counts, and a transacted JMS session gives a message up by
 * that count.
 */
function defaultsOf(broker: ConvertedBroker): ConvertedPolicy {
  return { maxDeliveries: 1, ...(servesJms(broker) ? { deadLetterOnLoss: false } : { countLostConnections: false }) };
}

interface PolicyEntry {
  readonly pattern: string;
  /** Returns the policy for a destination, or a narrower pattern, that this entry covers. */
  readonly policyOf: (pattern: string) => ConvertedPolicy;
}

/**
 * Returns the policy of the one entry that ActiveMQ applies to `pattern`, which is the narrowest matching entry. If
 * several entries overlap and none is narrower than the others, the first in the alphabet applies.
 */
function choose(entries: readonly PolicyEntry[], pattern: string): ConvertedPolicy {
  const matching = entries.filter((entry) => covers(entry.pattern, pattern));
  const narrowest = matching.filter(
    (one) => !matching.some((other) => other.pattern !== one.pattern && covers(one.pattern, other.pattern)),
  );
  return (
    narrowest.sort((a, b) => Number(a.pattern > b.pattern) - Number(a.pattern < b.pattern))[0]?.policyOf(pattern) ?? {}
  );
}

/** Reports the bean, and returns `policy`. Returns an empty policy if Lockstep does not accept one of its values. */
function checked(bean: Bean, policy: ConvertedPolicy, remark = '', outcome: Outcome = 'converted'): ConvertedPolicy {
  const isValid = isPolicy(policy);
  const text = `${formatKeys(policy)} in \`destinations\``;
  bean.reportAll(
    isValid ? [outcome, `${text}.${remark}`] : ['todo', `Lockstep does not accept ${text}. Set other values.`],
  );
  return isValid ? policy : {};
}

function convertDeadLetters(entry: Bean, patterns: readonly string[]): (pattern: string) => ConvertedPolicy {
  const [strategy] = entry.find(/^(?:(?:shared|individual|discarding)DeadLetterStrategy|discarding)$/);
  if (strategy === undefined) return () => ({});
  const takesAll = strategy.flag('processNonPersistent') === true || undefined;
  const expired = strategy.flag('processExpired') === false ? 'discard' : takesAll && 'dead-letter';
  const conditions = { expired, deadLetterNonPersistent: takesAll };
  const expiry = (strategy.number('expiration') ?? 0) > 0 ? ' Dead letters do not expire: purge their queue.' : '';
  const outcome = expiry === '' ? 'converted' : 'todo';
  if (!strategy.name.startsWith('individual')) {
    const named = toPatterns('queue', strategy.get('deadLetterQueue'));
    const deadLetterQueue = [...named, ...destinationsIn(strategy)][0];
    const keys = strategy.name.startsWith('shared')
      ? { deadLetter: 'shared', deadLetterQueue }
      : { deadLetter: 'none' };
    const policy = checked(strategy, { ...keys, ...conditions }, expiry, outcome);
    return () => policy;
  }
  const [prefix, suffix] = [strategy.get('queuePrefix') ?? activeMqDeadLetterPrefix, strategy.get('queueSuffix') ?? ''];
  const hasSameNames = prefix === individualDeadLetterPrefix && suffix === '';
  const policyOf = (pattern: string): ConvertedPolicy => {
    const named = { deadLetterQueue: queueNamed(prefix + bareName(pattern) + suffix), ...conditions };
    const keepsName = !hasSameNames && isNamedQueue(pattern) && !hasWildcard(pattern) && isPolicy(named);
    return keepsName ? named : { deadLetter: 'individual', ...conditions };
  };
  const renames = patterns.some((one) => isNamedTopic(one) || (!hasSameNames && 'deadLetter' in policyOf(one)));
  const text = `${[...new Set(patterns.map((pattern) => formatKeys(policyOf(pattern))))].join('; ')} in \`destinations\`.${expiry}`;
  const remedy = `Dead letters go to /queue/DLQ.NAME, except those of queues that the file names. Change the consumers and permissions of the old dead letter queues, or give each queue its \`deadLetterQueue\`.`;
  strategy.reportAll(renames ? ['todo', `${text} ${remedy}`] : [outcome, text]);
  return policyOf;
}

function convertTopicStrategies(entry: Bean): ConvertedPolicy {
  let policy: ConvertedPolicy = {};
  for (const limit of entry.find(/^(?:constant|prefetchRate)PendingMessageLimitStrategy$/)) {
    const remark =
      ' The backlog is limited by its size, `limits.topicBacklogBytes`, and not by the number of messages.';
    if ((limit.number('limit') ?? 0) < 0)
      limit.report(['unneeded', 'It sets no limit. `limits.topicBacklogBytes` always applies.']);
    else policy = checked(limit, { slowSubscriber: 'drop-oldest' }, remark);
  }
  for (const recovery of entry.find(/^(?:lastImage|fixedCount)SubscriptionRecoveryPolicy$/)) {
    const retain = recovery.name.startsWith('lastImage') ? 1 : (recovery.number('maximumSize') ?? 100);
    policy = { ...policy, ...checked(recovery, { retain }) };
  }
  return policy;
}

function convertPolicyEntry(entry: Bean): readonly PolicyEntry[] {
  const patterns = entry.parent?.name === 'defaultEntry' ? ALL_DESTINATIONS : patternsOf(entry);
  if (patterns.length === 0) {
    entry.reportAll(['unneeded', 'It names no queue or topic. Temporary destinations have no policies.']);
    return [];
  }
  const deadLettersOf = convertDeadLetters(entry, patterns);
  const ofTopics = convertTopicStrategies(entry);
  entry.report(
    ['converted', `Its converted settings apply to ${patterns.join(', ')} in \`destinations\`.`],
    'queue',
    'topic',
  );
  const policyOf = (pattern: string): ConvertedPolicy => ({
    ...deadLettersOf(pattern),
    ...(isNamedTopic(pattern) ? ofTopics : {}),
  });
  return patterns.map((pattern) => ({ pattern, policyOf }));
}

function convertRedelivery(bean: Bean): readonly PolicyEntry[] {
  const patterns = bean.parent?.name === 'defaultEntry' ? ALL_DESTINATIONS : patternsOf(bean);
  const [first, later] = [bean.number('initialRedeliveryDelay') ?? 1000, bean.number('redeliveryDelay') ?? 1000];
  const longest = bean.number('maximumRedeliveryDelay') ?? -1;
  const factor = bean.flag('useExponentialBackOff') === true ? (bean.number('backOffMultiplier') ?? 5) : 1;
  const growth = factor > 1 && {
    redeliveryBackoff: factor,
    redeliveryDelayMax: longest > 0 ? Math.max(longest, later) : undefined,
  };
  // ActiveMQ has one delay for the first redelivery and another for the later ones. A delay that reaches its maximum in
  // one step gives the same two delays.
  const step = first < later &&
    later <= first * 100 && { redeliveryBackoff: Math.ceil(later / first), redeliveryDelayMax: later };
  const isExact = first === later || (growth ? first > 0 : step !== false);
  const maxDeliveries = Math.max(-1, bean.number('maximumRedeliveries') ?? 6) + 1;
  const keys = { maxDeliveries, redeliveryDelay: isExact ? first : later, ...(growth || step) };
  const policy = isExact
    ? checked(bean, keys)
    : checked(bean, keys, ` The first redelivery has this delay, too, and not ${first} ms: check it.`, 'todo');
  return patterns.map((pattern) => ({ pattern, policyOf: () => policy }));
}

/**
 * Converts `redeliveryPlugin`. Returns the patterns that its entries name, and a function that gives the resulting
 * policy for a pattern.
 */
function convertRedeliveries(source: Bean): Pick<PolicyEntry, 'policyOf'> & { readonly patterns: readonly string[] } {
  const [plugin] = source.find('redeliveryPlugin');
  if (plugin === undefined) return { patterns: [], policyOf: () => ({}) };
  const entries = plugin.find('redeliveryPolicy').flatMap(convertRedelivery);
  const discards = (attribute: string): ConvertedPolicy => {
    if (plugin.flag(attribute) !== false) return {};
    const text =
      '`deadLetter: none` in `destinations`. It also drops expired messages, which ActiveMQ keeps: check that.';
    plugin.report(['todo', text], attribute);
    return { deadLetter: 'none' };
  };
  const [exceeded, unmatched] = [discards('sendToDlqIfMaxRetriesExceeded'), discards('fallbackToDeadLetter')];
  const policyOf = (pattern: string): ConvertedPolicy =>
    entries.some((entry) => covers(entry.pattern, pattern)) ? { ...choose(entries, pattern), ...exceeded } : unmatched;
  return { patterns: entries.map(({ pattern }) => pattern), policyOf };
}

/** Returns the keys that plugins set for all destinations. */
function convertPlugins(broker: Bean, hasJmsClients: boolean): ConvertedPolicy {
  let policy: ConvertedPolicy = {};
  for (const plugin of broker.find('timeStampingBrokerPlugin')) {
    const limits = [plugin.number('ttlCeiling') ?? 0, plugin.number('zeroExpirationOverride') ?? 0];
    if (limits.every((limit) => limit > 0)) policy = checked(plugin, { timeToLive: Math.max(...limits) });
    else if (limits.every((limit) => limit <= 0))
      plugin.report(
        hasJmsClients
          ? [
              'todo',
              "A JMS message keeps the timestamp and the expiry that its sender's clock has given it. Keep those clocks right.",
            ]
          : ['unneeded', 'A SEND with `ttl` expires by the clock of the broker.'],
      );
    else
      plugin.report([
        'todo',
        '`timeToLive` in `destinations` applies to messages with and without an expiry. Set it if both may expire.',
      ]);
  }
  for (const plugin of broker.find('discardingDLQBrokerPlugin')) {
    if (plugin.flag('dropAll') !== false && !plugin.attributes.has('dropOnly'))
      policy = { ...policy, ...checked(plugin, { deadLetter: 'none' }) };
    else plugin.report(['todo', 'Give these destinations `deadLetter: none` in `destinations`.']);
  }
  return policy;
}

function convertVirtualTopic(bean: Bean, queues: readonly string[], broker: ConvertedBroker): Verdict {
  const [prefix, postfix] = [bean.get('prefix') ?? consumerPrefix('*'), bean.get('postfix') ?? ''];
  const name = bean.get('name') ?? '>';
  const selectors =
    bean.flag('selectorAware') === true
      ? " A queue stores all messages, whatever its consumers' selectors are: give its entry a `selector`."
      : '';
  if (prefix === consumerPrefix('*') && postfix === '' && name.startsWith(virtualTopicPrefix)) {
    return [selectors === '' ? 'unneeded' : 'todo', `Virtual topics with these names are built in.${selectors}`];
  }
  const texts = queues.flatMap((queue) => {
    const levels = bareName(queue.slice(0, queue.length - postfix.length)).split('.');
    const topic = topicNamed(levels.slice(prefix.split('.').length - 1).join('.'));
    const fits =
      queue.endsWith(postfix) &&
      covers(queueNamed(`${prefix}>`), queue) &&
      isPattern(topic) &&
      covers(topicNamed(name), topic);
    return fits ? [`${collectTopics(broker, queue, topic)[1]} `] : [];
  });
  const topic = name.replace(/[*>]/g, 'X');
  const match = queueNamed(prefix.replaceAll('*', 'A') + topic + postfix);
  const example = `{ match: ${match}, topics: [${topicNamed(topic)}] }`;
  const remedy = `Only /queue/Consumer.NAME.VirtualTopic.X collects its topic by itself. Add an entry to \`destinations\` for each other queue of a consumer, such as \`${example}\`, and the topic to \`exclude\` of the link.`;
  return ['todo', `${texts.join('')}${remedy}${selectors}`];
}

function convertComposite(bean: Bean, broker: ConvertedBroker): void {
  const [source] = toPatterns(bean.name === 'compositeTopic' ? 'topic' : 'queue', bean.get('name'));
  const targets = bean.find(/^(?:queue|topic|filteredDestination)$/).filter((one) => one.parent?.name === 'forwardTo');
  const keepsCopy = bean.flag('forwardOnly') === false;
  if (source === undefined || !isNamedTopic(source)) {
    const all = [...(keepsCopy && source !== undefined ? [source] : []), ...targets.flatMap(patternsOf)];
    const forJms = servesJms(broker) ? ` (in JMS \`${all.map(toActiveMqName).join(',')}\`)` : '';
    const remedy = `Let producers send to \`${all.join(',')}\`${forJms}, or to a topic that the queues collect with \`topics\` and \`selector\` in \`destinations\`.`;
    return bean.reportAll(['todo', `A queue does not forward messages. ${remedy}`]);
  }
  for (const target of targets) {
    for (const queue of patternsOf(target)) {
      const isQueue = isNamedQueue(queue) && !hasWildcard(queue);
      const remedy = `Only single queues collect topics. Let the consumers of ${queue} subscribe to ${source}, too.`;
      target.reportAll(isQueue ? collectTopics(broker, queue, source, target.get('selector')) : ['todo', remedy]);
    }
  }
  const text = `Queues collect ${source} with \`topics\` in \`destinations\`.`;
  const remedy = 'Unlike at ActiveMQ, its own subscribers get the messages, too: check who may read it.';
  bean.report(keepsCopy ? ['converted', text] : ['todo', `${text} ${remedy}`]);
}

/** Returns the patterns of the queues of virtual topics that ActiveMQ fills also while they have no consumer. */
function findVirtualQueues(source: Bean): readonly string[] {
  if (source.flag('useVirtualTopics') === false) return [];
  const all = virtualTopicQueueName('*', allVirtualTopics);
  // ActiveMQ has a default interceptor for virtual topics, which applies only if the file lists no interceptors.
  if (source.find('destinationInterceptors').length === 0) return [all];
  return source.find('virtualTopic').flatMap((bean) => {
    const hasUsualNames = (bean.get('prefix') ?? consumerPrefix('*')) === consumerPrefix('*') && !bean.get('postfix');
    if (!hasUsualNames || bean.flag('selectorAware') === true) return [];
    return toPatterns('topic', bean.get('name') ?? '>').flatMap(
      (topic) => intersectPatterns(virtualTopicQueueName('*', topic), all) ?? [],
    );
  });
}

/** Converts policies and virtual destinations. Call it after the connectors are converted. `queues`: the queues that the file declares. */
export function convertDestinations(source: Bean, queues: readonly string[], broker: ConvertedBroker): void {
  const [entries, defaults]: [PolicyEntry[], PolicyEntry[]] = [[], []];
  for (const entry of source.find('policyEntry'))
    (entry.parent?.name === 'defaultEntry' ? defaults : entries).push(...convertPolicyEntry(entry));
  const { patterns: redelivered, policyOf: redeliveryOf } = convertRedeliveries(source);
  const ofPlugins = convertPlugins(source, servesJms(broker));
  for (const bean of source.find('virtualTopic')) bean.report(convertVirtualTopic(bean, queues, broker));
  for (const bean of source.find(/^composite(?:Topic|Queue)$/)) convertComposite(bean, broker);

  const virtualQueues = findVirtualQueues(source);
  const isVirtual = (pattern: string): boolean => virtualQueues.some((one) => covers(one, pattern));
  for (const queue of queues.filter(isVirtual)) {
    const topic = virtualTopicOf(queue);
    if (topic !== null) collectTopics(broker, queue, topic);
  }

  const patterns = [...entries.map(({ pattern }) => pattern), ...redelivered, ...virtualQueues];
  broker.destinations = toFirstMatch([...queues, ...patterns, ...ALL_DESTINATIONS], (pattern) => ({
    ...defaultsOf(broker),
    ...choose(entries.some((entry) => covers(entry.pattern, pattern)) ? entries : defaults, pattern),
    ...redeliveryOf(pattern),
    ...ofPlugins,
    ...(isVirtual(pattern) && { collectVirtualTopic: true }),
  }));
}
