import { hasWildcard, parsePolicyPattern } from '@lockstep/core';
import { allQueues, allTopics, bareName, queueNamed } from '@lockstep/kernel';

import type { ConvertedBroker, ConvertedPolicy } from '../converted-broker.ts';
import { toFirstMatch } from '../patterns.ts';
import { formatKeys } from '../report.ts';
import type { Verdict } from '../report.ts';
import { fieldsOf, isSubscriberQueue, SUBSCRIPTION_QUEUE, textOf, toQueue } from './definitions.ts';
import type { Definition, Definitions, DefinitionFields } from './definitions.ts';
import { NameSet } from './name-set.ts';
import { DEFAULTS, merge, translate, translateQueue } from './queue-settings.ts';
import type { QueueContext, Translation } from './queue-settings.ts';
import { STREAM_MOVE, translateStream } from './streams.ts';

/** A policy with one of these keys does not apply to queues of that type at all. */
const UNSUPPORTED_KEYS: Readonly<Record<string, RegExp>> = {
  classic:
    /^(?:delivery-limit|dead-letter-strategy|max-in-memory-|target-group-size|max-age|stream-|initial-cluster-size)/,
  quorum:
    /^(?:max-priority|queue-mode|single-active-consumer|ha-|queue-master-locator|max-age|stream-|initial-cluster-size)/,
  stream:
    /^(?:expires|message-ttl|dead-letter-|max-length$|max-in-memory-|max-priority|overflow|queue-mode|queue-version|single-active-consumer|delivery-limit|ha-|queue-master-locator|target-group-size)/,
};

/**
 * `subscribeByName`: as in RabbitMQ, a SUBSCRIBE with `x-queue-name` needs the permissions for the queue that it names.
 */
const QUEUE_DEFAULTS: ConvertedPolicy = { ...DEFAULTS, subscribeByName: true };

function argumentsOf(queue: Definition | undefined): DefinitionFields {
  return Object.fromEntries(
    Object.entries(fieldsOf(queue?.fields['arguments'])).map(([key, value]) => [key.replace(/^x-/, ''), value]),
  );
}

function typeOf(queue: Definition | undefined, { defaultType }: QueueContext): string {
  // Only a classic queue can be transient, whatever the default is.
  const isTransient = queue?.fields['durable'] === false || queue?.fields['auto_delete'] === true;
  return (
    textOf(argumentsOf(queue)['queue-type']) || (queue?.text('type') ?? '') || (isTransient ? 'classic' : defaultType)
  );
}

interface Rule {
  readonly definition: Definition;
  readonly names: NameSet;
  readonly appliesTo: string;
  readonly priority: number;
  readonly settings: DefinitionFields;
}

function readRule(definition: Definition): Rule {
  const fields = { ...definition.fields, ...fieldsOf(definition.fields['value']) };
  return {
    definition,
    names: new NameSet(textOf(fields['pattern']), queueNamed('')),
    appliesTo: textOf(fields['apply-to']) || 'all',
    priority: Number(fields['priority']) || 0,
    settings: fieldsOf(fields['definition']),
  };
}

function appliesToType({ appliesTo, settings }: Rule, type: string): boolean {
  const isSupported = !Object.keys(settings).some((key) => UNSUPPORTED_KEYS[type]?.test(key) === true);
  return isSupported && ['all', 'queues', type === 'stream' ? 'streams' : `${type}_queues`].includes(appliesTo);
}

/** How the policies apply to the queues that clients create. */
interface RuleOrder {
  /** The first policies, which become entries with `glob` in the order of their priorities. */
  readonly globbed: readonly Rule[];
  /**
   * The policies that follow a policy whose pattern could not be converted exactly. Their `expires` could delete queues
   * to which that earlier policy applies in RabbitMQ.
   */
  readonly uncertain: readonly Rule[];
}

function orderRules(all: readonly Rule[], ofOperators: readonly Rule[], type: string): RuleOrder {
  const rules = all.filter((rule) => appliesToType(rule, type));
  // A glob cannot be intersected with the pattern of an operator policy.
  const isUniform = ofOperators.every(({ names }) => names.patterns.length === 1 && names.covers(allQueues));
  const end = isUniform ? rules.findIndex(({ names }) => names.globs === null) : 0;
  const possible = end === -1 ? rules : rules.slice(0, end);
  const globbed = possible.slice(0, possible.findLastIndex(({ names }) => !names.isExact) + 1);
  const inexactAt = rules.findIndex((rule) => !rule.names.isExact && !globbed.includes(rule));
  return { globbed, uncertain: inexactAt === -1 ? [] : rules.slice(inexactAt + 1) };
}

function describeRule(
  rule: Rule,
  { globbed, uncertain }: RuleOrder,
  { exchanges, defaultType }: QueueContext,
): readonly Verdict[] {
  const { names, appliesTo, settings } = rule;
  const isForStreams =
    appliesToType(rule, 'stream') &&
    (defaultType === 'stream' || !['classic', 'quorum'].some((type) => appliesToType(rule, type)));
  const { policy, remarks } = isForStreams ? translateStream(settings) : translate(settings, null, exchanges);
  if (Object.keys(policy).length === 0 || appliesTo === 'exchanges')
    return remarks.length > 0 ? remarks : [['unneeded', 'It sets nothing for queues.']];
  const text = `${formatKeys(policy)} in \`destinations\`, for the queues in the definitions that it matches`;
  if (!appliesToType(rule, defaultType)) {
    const remedy = `It does not apply to ${defaultType} queues. Add entries for queues of other types that clients create.`;
    return [['todo', `${text}. ${remedy}`], ...remarks];
  }
  if ('deleteIdle' in policy && uncertain.includes(rule)) {
    const remedy = 'Other queues get no `deleteIdle`, because a policy with a higher priority may match them: add it.';
    return [['todo', `${text}. ${remedy}`], ...remarks];
  }
  if (names.isExact || globbed.includes(rule))
    return [['converted', `${text}, and for others by pattern.`], ...remarks];
  return [
    [
      'todo',
      `${text}. Its expression has no exact pattern: add entries for queues that clients create, with \`glob: true\` to match within a level.`,
    ],
    ...remarks,
  ];
}

function describeQueue(
  definition: Definition,
  { policy, remarks }: Translation,
  {
    type,
    isBound,
    getsDeadLetters,
  }: { readonly type: string; readonly isBound: boolean; readonly getsDeadLetters: boolean },
): readonly Verdict[] {
  const queue = toQueue(definition.name);
  if (isSubscriberQueue(definition.name))
    return [
      ['unneeded', 'It belongs to a subscriber, who receives these messages at RabbitMQ and subscribes again here.'],
    ];
  if (queue === null)
    return [
      [
        'todo',
        'A name has no commas, empty levels or wildcards. Move the messages to a queue with another name first.',
      ],
    ];
  if (type === 'stream')
    return [['converted', `${queue} has ${formatKeys(policy)} in \`destinations\`.`], STREAM_MOVE, ...remarks];
  const keys = Object.keys(policy).length === 0 ? '' : ` It has ${formatKeys(policy)} in \`destinations\`.`;
  const verdicts: Verdict[] = [['converted', `The link fetches ${queue}.${keys}`], ...remarks];
  if (getsDeadLetters && 'timeToLive' in policy)
    verdicts.push(['todo', 'Dead letters do not expire: consume or purge them.']);
  if (getsDeadLetters && 'deadLetter' in policy) {
    verdicts.push([
      'todo',
      'This queue gets dead letters and has its own, but a dead letter is never moved again. For retries, use `redeliveryDelay` and `maxDeliveries` at the first queue.',
    ]);
  }
  if (isBound && policy['whenFull'] === 'reject-publish') {
    verdicts.push([
      'todo',
      'A message that this queue refuses reaches no other queue or subscriber either. At RabbitMQ they get it, and again when the producer repeats it.',
    ]);
  }
  if (isBound && 'deleteIdle' in policy)
    verdicts.push(['todo', 'A queue with `topics` is not deleted when it is unused: remove its entry then.']);
  if (definition.fields['auto_delete'] === true)
    verdicts.push(['todo', 'Consumers send `auto-delete:true` to have it deleted.']);
  return verdicts;
}

type Entry = ConvertedBroker['destinations'][number];

/**
 * Like `toFirstMatch`, with entries for globs before all other patterns. A single queue whose policy differs from that
 * of its glob gets an entry before the glob.
 */
function toEntries(
  patterns: readonly string[],
  globs: readonly Entry[],
  decide: (pattern: string) => ConvertedPolicy,
): readonly Entry[] {
  const parsed = globs.map(({ match, glob: _, ...policy }) => ({ pattern: parsePolicyPattern(match, true)!, policy }));
  const names: Entry[] = [];
  const others = [...new Set(patterns)].filter((match) => {
    const glob = hasWildcard(match) ? undefined : parsed.find(({ pattern }) => pattern.covers(match));
    if (glob === undefined) return true;
    if (JSON.stringify(decide(match)) !== JSON.stringify(glob.policy)) names.push({ match, ...decide(match) });
    return false;
  });
  const plain = globs.map(({ glob, match, ...policy }) => ({ match, ...(/[*?]/.test(match) && { glob }), ...policy }));
  const entries = new Map<string, Entry>();
  for (const entry of [...names, ...plain, ...toFirstMatch(others, decide)])
    if (!entries.has(entry.match)) entries.set(entry.match, entry);
  return [...entries.values()];
}

/**
 * Returns the policy for all topics. In RabbitMQ, each subscription to a topic is a queue, so the policies that match
 * the names of these queues apply to it.
 */
function convertSubscriptions(
  ruleLists: readonly (readonly Rule[])[],
  exchanges: QueueContext['exchanges'],
): ConvertedPolicy {
  const rules = ruleLists.flatMap(
    (list) => list.find((rule) => appliesToType(rule, 'classic') && rule.names.has(SUBSCRIPTION_QUEUE)) ?? [],
  );
  const all = translate(merge(rules.map(({ settings }) => settings)), null, exchanges).policy;
  const policy = Object.fromEntries(
    Object.entries(all).filter(([key]) => key !== 'timeToLive' && key !== 'deleteIdleQueues'),
  );
  for (const { definition } of Object.keys(all).length > 0 ? rules : []) {
    definition.report([
      'todo',
      `It also matches the queues of topic subscribers. Here it applies only to durable subscriptions, and without a time to live: \`timeToLive\` for ${allTopics} would also apply to bound queues. Check that entry.`,
    ]);
  }
  return { ...DEFAULTS, ...policy };
}

/** Converts queues and policies. Returns the queues whose messages a link can fetch. */
export function convertQueues(
  definitions: Definitions,
  context: QueueContext,
  broker: ConvertedBroker,
): readonly string[] {
  const { defaultType } = context;
  const ofOperators = definitions.parameters.filter((one) => one.text('component') === 'operator_policy');
  const read = [definitions.policies, ofOperators].map((list) => list.map(readRule));
  const [rules, operatorRules] = read.map((list) => list.toSorted((a, b) => b.priority - a.priority)) as [
    Rule[],
    Rule[],
  ];
  const order = orderRules(rules, operatorRules, defaultType);
  for (const rule of read.flat()) rule.definition.report(...describeRule(rule, order, context));
  const collecting = new Set([...broker.collectors.values()].map(({ match }) => match));
  const declared = new Map(definitions.queues.map((queue) => [queueNamed(queue.name), queue]));
  const translations = new Map<string, Translation>();
  const translationOf = (pattern: string): Translation => {
    if (translations.has(pattern)) return translations.get(pattern)!;
    const [queue, name] = [declared.get(pattern), hasWildcard(pattern) ? null : bareName(pattern)];
    const type = typeOf(queue, context);
    const applies = (rule: Rule): boolean => appliesToType(rule, type) && rule.names.covers(pattern);
    const rule = rules.find(applies);
    const own = { ...rule?.settings };
    if (rule !== undefined && name === null && order.uncertain.includes(rule)) delete own['expires'];
    const ofPolicies = merge([operatorRules.find(applies)?.settings ?? {}, own]);
    // The policies of a stream replace its arguments, also with a higher limit.
    const settings =
      type === 'stream' ? { ...argumentsOf(queue), ...ofPolicies } : merge([argumentsOf(queue), ofPolicies]);
    translations.set(pattern, translateQueue(settings, name, type, context));
    return translations.get(pattern)!;
  };

  const queues = definitions.queues.flatMap(({ name }) => (isSubscriberQueue(name) ? [] : (toQueue(name) ?? [])));
  const patterns = read.flat().flatMap((rule) => (order.globbed.includes(rule) ? [] : rule.names.patterns));
  const ofOperator = operatorRules.find((rule) => appliesToType(rule, defaultType))?.settings ?? {};
  const globs = order.globbed.flatMap(({ names, settings }) => {
    const { policy } = translateQueue(merge([ofOperator, settings]), null, defaultType, context);
    return names.globs!.map((match) => ({ match, glob: true, ...QUEUE_DEFAULTS, ...policy }));
  });
  const decide = (pattern: string): ConvertedPolicy => ({ ...QUEUE_DEFAULTS, ...translationOf(pattern).policy });
  broker.destinations = [
    ...toEntries([...queues, ...collecting, ...patterns, allQueues], globs, decide),
    { match: allTopics, ...convertSubscriptions([operatorRules, rules], context.exchanges) },
  ];
  const deadLetterQueues = new Set([...translations.values()].map(({ policy }) => policy['deadLetterQueue']));
  for (const definition of definitions.queues) {
    const queue = queueNamed(definition.name);
    const roles = {
      type: typeOf(definition, context),
      isBound: collecting.has(queue),
      getsDeadLetters: deadLetterQueues.has(queue),
    };
    definition.report(...describeQueue(definition, translationOf(queue), roles));
  }
  return [...new Set(queues)].filter((queue) => typeOf(declared.get(queue), context) !== 'stream');
}
