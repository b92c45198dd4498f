import { defaultPolicy, splitComposite } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import { isNamedDestination, queueNamed } from '@lockstep/kernel';

import { quoteForError, quoteForShell, unsupportedFeature } from '../session/frame-error.ts';
import type { FrameError } from '../session/frame-error.ts';
import type { HeaderSource } from './header-rule.ts';
import { declaresStream } from './stream-headers.ts';

/** Returns the value of an argument; undefined if it is absent or empty. */
type Arguments = (name: string) => string | undefined;

/** What an argument asks of the destination's policy. */
interface Demand {
  readonly isMetBy: (policy: DestinationPolicy) => boolean;
  /** The keys and values that meet it, as `lockstep policies set` takes them. */
  readonly settings: readonly string[];
}

/** An argument of RabbitMQ's queue declaration. Other headers with the prefix `x-` belong to the application. */
export interface QueueArgument {
  readonly name: string;
  readonly treatment: 'accepted' | 'accepted if the policy agrees';
  /** The corresponding policy, the alternative, or how every queue behaves. */
  readonly hint: string;
  /** Null: no policy meets this value. */
  readonly demand?: (value: string, others: Arguments) => Demand | null;
}

function byPolicy(name: string, hint: string, demand: NonNullable<QueueArgument['demand']>): QueueArgument {
  return { name, treatment: 'accepted if the policy agrees', hint, demand };
}

function accepted(name: string, hint: string): QueueArgument {
  return { name, treatment: 'accepted', hint };
}

/** A limit of 0 means "none" in a policy, so 0 has no equivalent. */
function positiveNumber(value: string): number | null {
  return /^\d{1,15}$/.test(value) && Number(value) > 0 ? Number(value) : null;
}

/** RabbitMQ removes the oldest messages of a full queue, unless `x-overflow` says otherwise. */
function dropHead(others: Arguments): string {
  const hasDeadLetters = (others('x-dead-letter-exchange') ?? others('x-dead-letter-routing-key')) !== undefined;
  return `whenFull=${hasDeadLetters ? 'dead-letter' : 'drop-oldest'}`;
}

function limit(name: string, key: string, field: 'timeToLiveMs' | 'messagesMax' | 'bytesMax'): QueueArgument {
  return byPolicy(name, `The policy must have this number, above 0, as ${key}.`, (value, others) => {
    const wanted = positiveNumber(value);
    if (wanted === null) return null;
    const whenFull = field === 'timeToLiveMs' || others('x-overflow') !== undefined ? [] : [dropHead(others)];
    return { isMetBy: (policy) => policy[field] === wanted, settings: [`${key}=${wanted}`, ...whenFull] };
  });
}

function overflow(value: string, others: Arguments): Demand | null {
  if (value === 'reject-publish')
    return { isMetBy: ({ whenFull }) => whenFull === 'reject', settings: ['whenFull=reject'] };
  if (value !== 'drop-head') return null;
  const isMetBy = ({ whenFull }: DestinationPolicy): boolean =>
    whenFull === 'drop-oldest' || whenFull === 'dead-letter';
  return { isMetBy, settings: [dropHead(others)] };
}

/** Without an exchange, the routing key names a queue. An exchange stands for the queue that the operator chose. */
function deadLetters(_value: string, others: Arguments): Demand {
  const [exchange, key] = [others('x-dead-letter-exchange'), others('x-dead-letter-routing-key')];
  const queue = queueNamed(key ?? exchange ?? '');
  return {
    isMetBy: ({ deadLetterQueue: to }) =>
      to === queue || (exchange !== undefined && to !== null && to !== defaultPolicy.deadLetterQueue),
    settings: ['deadLetter=shared', `deadLetterQueue=${queue}`, 'expired=dead-letter'],
  };
}

/** RabbitMQ counts the returns of a message, and `maxDeliveries` its deliveries. Both readings are accepted. */
function deliveryLimit(value: string): Demand | null {
  if (value !== '-1' && !/^\d{1,8}$/.test(value)) return null;
  const returns = value === '-1' ? Infinity : Number(value);
  const isMetBy = ({ maxDeliveries: max }: DestinationPolicy): boolean => max === returns + 1 || max === returns;
  return { isMetBy, settings: [`maxDeliveries=${Number(value) + 1}`] };
}

export const queueArguments: readonly QueueArgument[] = [
  limit('x-message-ttl', 'timeToLive', 'timeToLiveMs'),
  limit('x-max-length', 'maxMessages', 'messagesMax'),
  limit('x-max-length-bytes', 'maxBytes', 'bytesMax'),
  byPolicy(
    'x-overflow',
    'For drop-head, whenFull must be drop-oldest or dead-letter. For reject-publish, it must be reject or reject-publish.',
    overflow,
  ),
  byPolicy('x-dead-letter-exchange', 'The policy must have a dead letter queue other than the default.', deadLetters),
  byPolicy('x-dead-letter-routing-key', 'Without an exchange, it must name the deadLetterQueue.', deadLetters),
  byPolicy(
    'x-delivery-limit',
    'maxDeliveries must be this number or, since it also counts the first delivery, one more.',
    deliveryLimit,
  ),
  byPolicy('x-max-age', 'It needs `x-queue-type:stream`, or a policy with `stream: true`.', () => ({
    isMetBy: ({ isStream }) => isStream,
    settings: ['stream=true'],
  })),
  accepted('x-stream-max-segment-size-bytes', 'All streams share the segments of the journal.'),
  accepted('x-stream-filter-size-bytes', 'Filters are exact.'),
  accepted(
    'x-expires',
    'The queue or durable subscription is deleted after that many milliseconds without consumers, and its messages expire.',
  ),
  accepted('x-max-priority', 'Every queue has the priorities 0 to 9. Higher ones are treated as 9.'),
  accepted('x-queue-mode', 'Messages are on disk, and also in memory if there is capacity.'),
  accepted('x-queue-version', 'There is one version.'),
  accepted('x-queue-master-locator', 'All queues have the same master.'),
  accepted('x-queue-leader-locator', 'All queues have the same master.'),
  accepted('x-initial-cluster-size', 'Every node has every queue.'),
  accepted('x-quorum-initial-group-size', 'Every node has every queue.'),
  accepted('x-dead-letter-strategy', 'No dead letter is lost on its way.'),
];

/**
 * Returns why a SEND or SUBSCRIBE is refused for an argument that the destination's policy does not fulfil; otherwise
 * null. On a SEND, `x-message-ttl` sets the lifetime of the message and needs no policy.
 */
export function refuseQueueArguments(
  source: HeaderSource,
  destination: string,
  policyOf: (destination: string) => DestinationPolicy,
): FrameError | null {
  const { command } = source;
  const isOwnLimit = (name: string): boolean =>
    name === 'x-message-ttl'
      ? command === 'SEND'
      : (name === 'x-max-age' || name === 'x-max-length-bytes') && declaresStream(source);
  const given: Arguments = (name) => (source.header(name) && !isOwnLimit(name) ? source.header(name) : undefined);
  const demands: (Demand & { readonly argument: string })[] = [];
  for (const { name, hint, demand } of queueArguments) {
    const value = given(name);
    if (value === undefined || demand === undefined) continue;
    const demanded = demand(value, given);
    if (demanded === null) return unsupportedFeature(command, `queue argument ${name}:${quoteForError(value)}`, hint);
    demands.push({ ...demanded, argument: `${name}:${quoteForError(value)}` });
  }
  for (const part of demands.length === 0 ? [] : splitComposite(destination)) {
    const unmet = demands.filter(({ isMetBy }) => !isMetBy(policyOf(part)));
    if (unmet.length === 0) continue;
    const message = `${command}: queue argument ${unmet[0]!.argument} differs from the policy of ${quoteForError(part)}`;
    if (!isNamedDestination(part)) return { message, hint: 'Leave the argument out for this destination.' };
    const words = [part, ...new Set(unmet.flatMap(({ settings }) => settings))].map(quoteForShell);
    return { message, hint: `An administrator can set it with: lockstep policies set ${words.join(' ')}` };
  }
  return null;
}

/** The milliseconds of `x-expires`; null: it is absent, or no time above 0. */
export function readQueueExpiry(source: HeaderSource): number | null {
  return positiveNumber(source.header('x-expires') ?? '');
}
