import { hasWildcard, parsePolicyPattern } from '@lockstep/core';
import { allQueues, bareName, queueNamed } from '@lockstep/kernel';

import { isPolicy } from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedPolicy } from '../converted-broker.ts';
import { toFirstMatch } from '../patterns.ts';
import { formatKeys } from '../report.ts';
import type { Verdict } from '../report.ts';
import { fieldsOf, isSubscriberQueue, textOf, toQueue } from './definitions.ts';
import type { Definition, Definitions, DefinitionFields } from './definitions.ts';
import type { Exchanges } from './exchanges.ts';
import { NameSet } from './name-set.ts';

/** RabbitMQ's limits and their keys. If an argument and a policy both have one, the lower value applies. */
const LIMITS = {
  'message-ttl': 'timeToLive',
  'max-length': 'maxMessages',
  'max-length-bytes': 'maxBytes',
  'delivery-limit': 'maxDeliveries',
  expires: 'deleteIdle',
} as const;

/** Verdicts on the other arguments and keys of policies, without `x-`. */
const EXPLANATIONS: readonly (readonly [RegExp, ...Verdict])[] = [
  [
    /^(?:ha-|queue-(?:type|master-locator|leader-locator)$|.*-(?:group|cluster)-size$)/,
    'unneeded',
    'Every node has every queue.',
  ],
  [
    /^(?:queue-(?:mode|version)$|max-in-memory-|dead-letter-strategy$)/,
    'unneeded',
    'All queues are stored in the same way.',
  ],
  [/^max-priority$/, 'unneeded', 'Every queue has the priorities 0 to 9.'],
  [/^single-active-consumer$/, 'todo', 'Consumers ask to be the only one with `activemq.exclusive:true`.'],
  [/^consumer-timeout$/, 'todo', 'Consumers set their time limit with `ack-timeout`.'],
  [/^federation-upstream/, 'todo', 'A link takes the place of federation: see its upstream.'],
  [/^alternate-exchange$/, 'todo', 'There is no alternate exchange: a message that no queue collects is dropped.'],
];

/** Without a dead letter exchange, RabbitMQ drops rejected and expired messages. It does not count deliveries. */
const DEFAULTS: ConvertedPolicy = { maxDeliveries: 0, deadLetter: 'none', expired: 'discard' };

function argumentsOf(queue: Definition | undefined): DefinitionFields {
  return Object.fromEntries(
    Object.entries(fieldsOf(queue?.fields['arguments'])).map(([key, value]) => [key.replace(/^x-/, ''), value]),
  );
}

function typeOf(queue: Definition | undefined): string {
  return textOf(argumentsOf(queue)['queue-type']) || (queue?.text('type') ?? '') || 'classic';
}

/** `sources`: the arguments, and then the policies. */
function merge(sources: readonly DefinitionFields[]): DefinitionFields {
  const merged = Object.fromEntries(sources.toReversed().flatMap((source) => Object.entries(source)));
  for (const key of Object.keys(LIMITS)) {
    const values = sources.flatMap((source) => (/^\d+$/.test(textOf(source[key])) ? [Number(source[key])] : []));
    if (values.length > 0) merged[key] = Math.min(...values);
  }
  return merged;
}

interface Translation {
  readonly policy: ConvertedPolicy;
  readonly remarks: readonly Verdict[];
}

/** `queue`: its name, or null for the queues of a pattern. */
function translateDeadLetters(settings: DefinitionFields, queue: string | null, exchanges: Exchanges): Translation {
  if (settings['dead-letter-exchange'] === undefined) return { policy: {}, remarks: [] };
  const key = settings['dead-letter-routing-key'] === undefined ? null : textOf(settings['dead-letter-routing-key']);
  const targets = exchanges.queuesFor(textOf(settings['dead-letter-exchange']), key, queue ?? '*');
  const [deadLetterQueue] = targets
    .flatMap((name) => toQueue(name) ?? [])
    .filter((one) => bareName(one) !== queue && isPolicy({ deadLetterQueue: one }));
  if (deadLetterQueue === undefined) {
    const text =
      'No binding in the definitions leads from the dead letter exchange to another queue, so dead letters go to /queue/DLQ.NAME. Check its permissions, or set `deadLetterQueue`.';
    return { policy: { deadLetter: 'individual', expired: 'dead-letter' }, remarks: [['todo', text]] };
  }
  const remarks: Verdict[] =
    targets.length > 1
      ? [['todo', `Dead letters go to one queue, not to all of ${targets.join(', ')}. Check the choice.`]]
      : [];
  return { policy: { deadLetter: 'shared', deadLetterQueue, expired: 'dead-letter' }, remarks };
}

function translate(settings: DefinitionFields, queue: string | null, exchanges: Exchanges): Translation {
  const deadLetters = translateDeadLetters(settings, queue, exchanges);
  const policy = { ...deadLetters.policy };
  const remarks = [...deadLetters.remarks];
  for (const [key, value] of Object.entries(settings)) {
    const target = Object.entries(LIMITS).find(([name]) => name === key)?.[1];
    if (target === undefined) {
      const [, ...verdict] = EXPLANATIONS.find(([pattern]) => pattern.test(key)) ?? [];
      if (/^(?:overflow|dead-letter-(?:exchange|routing-key))$/.test(key)) continue;
      remarks.push(verdict.length === 2 ? verdict : ['todo', `Lockstep has no equivalent of ${key}.`]);
      continue;
    }
    // RabbitMQ counts the deliveries after the first one. -1 is no limit.
    const limit = Number(textOf(value) || NaN) + (key === 'delivery-limit' ? 1 : 0);
    if ((limit > 0 || key === 'delivery-limit') && isPolicy({ [target]: limit })) policy[target] = limit;
    else remarks.push(['todo', `\`${target}\` cannot express ${key} ${textOf(value)}. Choose another value.`]);
  }
  if ('maxMessages' in policy || 'maxBytes' in policy || 'overflow' in settings) {
    const dropped = 'deadLetter' in policy ? 'dead-letter' : 'drop-oldest';
    policy['whenFull'] = textOf(settings['overflow']).startsWith('reject') ? 'reject-publish' : dropped;
  }
  if ('maxMessages' in policy || 'maxBytes' in policy) policy['countUnacknowledged'] = false;
  if ('deleteIdle' in policy) policy['deleteIdleQueues'] = true;
  return { policy, remarks };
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

function appliesToType({ appliesTo }: Rule, queue: Definition | undefined): boolean {
  return ['all', 'queues', `${typeOf(queue)}_queues`].includes(appliesTo);
}

/** How the policies apply to the queues that clients create. */
interface RuleOrder {
  /** The first policies, which become entries with `glob` in the order of their priorities. */
  readonly globbed: readonly Rule[];
  /** The policies behind one whose names are not all known. Their `expires` could delete the queues of that one. */
  readonly uncertain: readonly Rule[];
}

function orderRules(all: readonly Rule[], ofOperators: readonly Rule[]): RuleOrder {
  const rules = all.filter((rule) => appliesToType(rule, undefined));
  // A glob cannot be intersected with the pattern of an operator policy.
  const isUniform = ofOperators.every(({ names }) => names.patterns.length === 1 && names.covers(allQueues));
  const end = isUniform ? rules.findIndex(({ names }) => names.globs === null) : 0;
  const possible = end === -1 ? rules : rules.slice(0, end);
  const globbed = possible.slice(0, possible.findLastIndex(({ names }) => !names.isExact) + 1);
  const inexactAt = rules.findIndex((rule) => !rule.names.isExact && !globbed.includes(rule));
  return { globbed, uncertain: inexactAt === -1 ? [] : rules.slice(inexactAt + 1) };
}

function describeRule(rule: Rule, { globbed, uncertain }: RuleOrder, exchanges: Exchanges): readonly Verdict[] {
  const { names, appliesTo, settings } = rule;
  const { policy, remarks } = translate(settings, null, exchanges);
  if (Object.keys(policy).length === 0 || appliesTo === 'exchanges')
    return remarks.length > 0 ? remarks : [['unneeded', 'It sets nothing for queues.']];
  const text = `${formatKeys(policy)} in \`destinations\`, for the queues in the definitions that it matches`;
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
  getsDeadLetters: boolean,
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
  if (typeOf(definition) === 'stream')
    return [['todo', 'There are no streams, and the link cannot fetch one. Use a topic with durable subscriptions.']];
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
  if ('deleteIdle' in policy && 'subscribeByName' in policy)
    verdicts.push(['todo', 'A queue with `topics` is not deleted when it is unused: remove its entry then.']);
  if (definition.fields['auto_delete'] === true)
    verdicts.push(['todo', 'Consumers send `auto-delete:true` to have it deleted.']);
  return verdicts;
}

type Entry = ConvertedBroker['destinations'][number];

/** Like `toFirstMatch`, with entries for globs before all other patterns. Names that differ from their glob precede it. */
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

/** Converts queues and policies. Returns the queues whose messages a link can fetch. */
export function convertQueues(
  definitions: Definitions,
  exchanges: Exchanges,
  broker: ConvertedBroker,
): readonly string[] {
  const ofOperators = definitions.parameters.filter((one) => one.text('component') === 'operator_policy');
  const read = [definitions.policies, ofOperators].map((list) => list.map(readRule));
  const [rules, operatorRules] = read.map((list) => list.toSorted((a, b) => b.priority - a.priority)) as [
    Rule[],
    Rule[],
  ];
  const order = orderRules(rules, operatorRules);
  for (const rule of read.flat()) rule.definition.report(...describeRule(rule, order, exchanges));
  const collecting = new Set([...broker.collectors.values()].map(({ match }) => match));
  const declared = new Map(definitions.queues.map((queue) => [queueNamed(queue.name), queue]));
  const translations = new Map<string, Translation>();
  const translationOf = (pattern: string): Translation => {
    if (translations.has(pattern)) return translations.get(pattern)!;
    const [queue, name] = [declared.get(pattern), hasWildcard(pattern) ? null : bareName(pattern)];
    const applies = (rule: Rule): boolean => appliesToType(rule, queue) && rule.names.covers(pattern);
    const rule = rules.find(applies);
    const own = { ...rule?.settings };
    if (rule !== undefined && name === null && order.uncertain.includes(rule)) delete own['expires'];
    const { policy, remarks } = translate(
      merge([argumentsOf(queue), operatorRules.find(applies)?.settings ?? {}, own]),
      name,
      exchanges,
    );
    const translation = { policy: collecting.has(pattern) ? { ...policy, subscribeByName: true } : policy, remarks };
    translations.set(pattern, translation);
    return translation;
  };

  const queues = definitions.queues.flatMap((queue) =>
    typeOf(queue) === 'stream' || isSubscriberQueue(queue.name) ? [] : (toQueue(queue.name) ?? []),
  );
  const patterns = read.flat().flatMap((rule) => (order.globbed.includes(rule) ? [] : rule.names.patterns));
  const ofOperator = operatorRules.find((rule) => appliesToType(rule, undefined))?.settings ?? {};
  const globs = order.globbed.flatMap(({ names, settings }) => {
    const { policy } = translate(merge([ofOperator, settings]), null, exchanges);
    return names.globs!.map((match) => ({ match, glob: true, ...DEFAULTS, ...policy }));
  });
  const decide = (pattern: string): ConvertedPolicy => ({ ...DEFAULTS, ...translationOf(pattern).policy });
  broker.destinations = toEntries([...queues, ...collecting, ...patterns, allQueues], globs, decide);
  const deadLetterQueues = new Set([...translations.values()].map(({ policy }) => policy['deadLetterQueue']));
  for (const definition of definitions.queues) {
    const queue = queueNamed(definition.name);
    definition.report(...describeQueue(definition, translationOf(queue), deadLetterQueues.has(queue)));
  }
  return [...new Set(queues)];
}
