import { bareName } from '@lockstep/kernel';

import { isPolicy } from '../converted-broker.ts';
import type { ConvertedPolicy } from '../converted-broker.ts';
import type { Verdict } from '../report.ts';
import { textOf, toQueue } from './definitions.ts';
import type { DefinitionFields } from './definitions.ts';
import type { Exchanges } from './exchanges.ts';
import { translateStream } from './streams.ts';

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
  [/^consumer-timeout$/, 'todo', 'Set `ackTimeout` in its policy.'],
  [/^federation-upstream/, 'todo', 'A link takes the place of federation: see its upstream.'],
  [/^alternate-exchange$/, 'todo', 'There is no alternate exchange: a message that no queue collects is dropped.'],
];

/** Without a dead letter exchange, RabbitMQ drops rejected and expired messages. It does not count deliveries. */
export const DEFAULTS: ConvertedPolicy = {
  maxDeliveries: 0,
  countLostConnections: false,
  deadLetter: 'none',
  expired: 'discard',
};

/**
 * Merges a queue's arguments and policies. The earliest source that has a key wins, except that the lowest value wins
 * for the keys in `LIMITS`.
 */
export function merge(sources: readonly DefinitionFields[]): DefinitionFields {
  const merged = Object.fromEntries(sources.toReversed().flatMap((source) => Object.entries(source)));
  for (const key of Object.keys(LIMITS)) {
    const values = sources.flatMap((source) => (/^\d+$/.test(textOf(source[key])) ? [Number(source[key])] : []));
    if (values.length > 0) merged[key] = Math.min(...values);
  }
  return merged;
}

/** The redeliveries of a quorum queue without `delivery-limit`, from RabbitMQ 4 on. */
const deliveryLimit = 20;

/** What the queues of a virtual host share. */
export interface QueueContext {
  readonly exchanges: Exchanges;
  /** RabbitMQ's major version; null: the files do not tell it. */
  readonly version: number | null;
  /** The type of the queues that are declared without one. */
  readonly defaultType: string;
}

export interface Translation {
  readonly policy: ConvertedPolicy;
  readonly remarks: readonly Verdict[];
}

/** `queue`: the name of the queue with these settings, or null if they apply to all queues of a pattern. */
function translateDeadLetters(settings: DefinitionFields, queue: string | null, exchanges: Exchanges): Translation {
  if (settings['dead-letter-exchange'] === undefined) return { policy: {}, remarks: [] };
  const key = settings['dead-letter-routing-key'] === undefined ? null : textOf(settings['dead-letter-routing-key']);
  const { queues: targets, getAll } = exchanges.queuesFor(textOf(settings['dead-letter-exchange']), key, queue ?? '*');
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
  if (!getAll)
    remarks.push([
      'todo',
      `All dead letters go to ${deadLetterQueue}, also those that no binding of the exchange matches.`,
    ]);
  return { policy: { deadLetter: 'shared', deadLetterQueue, expired: 'dead-letter' }, remarks };
}

/** Only quorum queues count deliveries, and they include those to lost connections. */
function translateDeliveries(policy: ConvertedPolicy, { version }: QueueContext): Translation {
  if ('maxDeliveries' in policy) return { policy: { countLostConnections: true }, remarks: [] };
  // If the version is unknown, the default limit is set only for a queue that has a dead letter queue, so that a wrong
  // guess destroys no messages.
  const hasLimit = version === null ? 'deadLetter' in policy : version >= 4;
  const text = `The files do not tell RabbitMQ's version. From 4.0 on, a quorum queue has \`maxDeliveries: ${deliveryLimit + 1}\`, and before that 0: check the value.`;
  return {
    policy: hasLimit ? { maxDeliveries: deliveryLimit + 1, countLostConnections: true } : {},
    remarks: version === null ? [['todo', text]] : [],
  };
}

/** Like `translate`, with the defaults of the queue's type. */
export function translateQueue(
  settings: DefinitionFields,
  queue: string | null,
  type: string,
  context: QueueContext,
): Translation {
  if (type === 'stream') return translateStream(settings);
  const { policy, remarks } = translate(settings, queue, context.exchanges);
  if (type !== 'quorum') return { policy, remarks };
  const deliveries = translateDeliveries(policy, context);
  const overshoots: Verdict[] =
    policy['whenFull'] === 'reject-publish'
      ? [['todo', 'A quorum queue accepts at least one message beyond its limit, and Lockstep none: check the limit.']]
      : [];
  return { policy: { ...policy, ...deliveries.policy }, remarks: [...remarks, ...deliveries.remarks, ...overshoots] };
}

/** Returns the keys for the arguments of a queue or the definition of a policy. */
export function translate(settings: DefinitionFields, queue: string | null, exchanges: Exchanges): Translation {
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
    // RabbitMQ counts the deliveries after the first one. -1 means no limit.
    const limit = Number(textOf(value) || NaN) + (key === 'delivery-limit' ? 1 : 0);
    if ((limit > 0 || key === 'delivery-limit') && isPolicy({ [target]: limit })) policy[target] = limit;
    else remarks.push(['todo', `\`${target}\` cannot express ${key} ${textOf(value)}. Choose another value.`]);
  }
  if ('maxMessages' in policy || 'maxBytes' in policy || 'overflow' in settings) {
    const dropped = 'deadLetter' in policy ? 'dead-letter' : 'drop-oldest';
    policy['whenFull'] = textOf(settings['overflow']).startsWith('reject') ? 'reject-publish' : dropped;
  }
  if (settings['overflow'] === 'reject-publish-dlx')
    remarks.push(['todo', 'A refused message does not become a dead letter.']);
  if ('maxBytes' in policy)
    remarks.push(['todo', '`maxBytes` also counts headers, and RabbitMQ only bodies: raise it.']);
  if ('maxMessages' in policy || 'maxBytes' in policy) policy['countUnacknowledged'] = false;
  if ('deleteIdle' in policy) policy['deleteIdleQueues'] = true;
  return { policy, remarks };
}
