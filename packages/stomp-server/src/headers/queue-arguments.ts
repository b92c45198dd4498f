import { defaultPolicy } from '@lockstep/core';
import type { DestinationPolicy } from '@lockstep/core';
import { isNamedDestination, queueNamed, quoteForError, quoteForShell } from '@lockstep/kernel';

import { FrameError, unsupportedFeature } from '../session/frame-error.ts';
import type { Target } from './destination-kinds.ts';
import { headerRule, readHeaders } from './header-rule.ts';
import type { HeaderSource } from './header-rule.ts';
import { millisecondsType } from './header-type.ts';
import { ageType, declaresStream } from './stream-headers.ts';

/** Returns the value of an argument; undefined if it is absent or empty. */
type Arguments = (name: string) => string | undefined;

/** What an argument asks of the destination's policy. */
interface Demand {
  readonly isMetBy: (policy: DestinationPolicy) => boolean;
  /** The keys and values that meet it, as `lockstep policies set` takes them. */
  readonly settings: readonly string[];
}

/** An argument of RabbitMQ's queue declaration. Other headers with the prefix `x-` belong to the application. */
interface QueueArgument {
  /** The corresponding policy, or what the argument does. */
  readonly hint: string;
  /** Null: no policy meets this value. */
  readonly demand?: (value: string, others: Arguments) => Demand | null;
  /** Replaces `demand` for a stream. */
  readonly streamDemand?: (value: string) => Demand | null;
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

function limit(key: 'timeToLive' | 'maxMessages' | 'maxBytes'): QueueArgument {
  const demand = (value: string, others: Arguments): Demand | null => {
    const wanted = positiveNumber(value);
    if (wanted === null) return null;
    const whenFull = key === 'timeToLive' || others('x-overflow') !== undefined ? [] : [dropHead(others)];
    return { isMetBy: (policy) => policy[key] === wanted, settings: [`${key}=${wanted}`, ...whenFull] };
  };
  return { hint: `The policy must have this number, above 0, as ${key}.`, demand };
}

/**
 * The demand for a limit of a stream. If a policy makes the stream and sets this limit, any value is accepted: the
 * policy takes precedence over the argument, as it does over a declaration.
 */
function streamLimit(key: 'retainFor' | 'retainBytes', wanted: number | null, setting: string): Demand | null {
  if (wanted === null) return null;
  return {
    isMetBy: (policy) => policy[key] === wanted || (policy.stream && policy[key] > 0),
    settings: [setting],
  };
}

function streamAge(value: string): Demand | null {
  const ageMs = ageType.parse(value) ?? null;
  return streamLimit('retainFor', ageMs, `retainFor=${(ageMs ?? 0) / 1000}s`);
}

function overflow(value: string, others: Arguments): Demand | null {
  if (value === 'reject-publish')
    return { isMetBy: ({ whenFull }) => whenFull === 'reject', settings: ['whenFull=reject'] };
  if (value !== 'drop-head') return null;
  const isMetBy = ({ whenFull }: DestinationPolicy): boolean =>
    whenFull === 'drop-oldest' || whenFull === 'dead-letter';
  return { isMetBy, settings: [dropHead(others)] };
}

/**
 * The demand of `x-dead-letter-exchange` and `x-dead-letter-routing-key`. Without an exchange, the routing key must
 * name the policy's dead letter queue. With an exchange, any dead letter queue other than the default meets the demand.
 */
function deadLetters(_value: string, others: Arguments): Demand {
  const [exchange, key] = [others('x-dead-letter-exchange'), others('x-dead-letter-routing-key')];
  const queue = queueNamed(key ?? exchange ?? '');
  return {
    isMetBy: ({ deadLetterQueue: to }) =>
      to === queue || (exchange !== undefined && to !== null && to !== defaultPolicy.deadLetterQueue),
    settings: ['deadLetter=shared', `deadLetterQueue=${queue}`, 'expired=dead-letter'],
  };
}

/**
 * RabbitMQ's `x-delivery-limit` counts the returns of a message, and `maxDeliveries` counts its deliveries, which are
 * one more. Both numbers are accepted: `x-delivery-limit:3` agrees with a `maxDeliveries` of 4 or 3.
 */
function deliveryLimit(value: string): Demand | null {
  if (value !== '-1' && !/^\d{1,8}$/.test(value)) return null;
  const returns = value === '-1' ? Infinity : Number(value);
  const isMetBy = ({ maxDeliveries: max }: DestinationPolicy): boolean => max === returns + 1 || max === returns;
  return { isMetBy, settings: [`maxDeliveries=${Number(value) + 1}`] };
}

export type EffectiveArgumentName =
  | 'x-message-ttl'
  | 'x-max-length'
  | 'x-max-length-bytes'
  | 'x-overflow'
  | 'x-dead-letter-exchange'
  | 'x-dead-letter-routing-key'
  | 'x-delivery-limit'
  | 'x-max-age'
  | 'x-expires';

export const effectiveArguments: Readonly<Record<EffectiveArgumentName, QueueArgument>> = {
  'x-message-ttl': limit('timeToLive'),
  'x-max-length': limit('maxMessages'),
  'x-max-length-bytes': {
    ...limit('maxBytes'),
    hint: 'The policy must have this number, above 0, as maxBytes. A stream must have it as its limit, or retainBytes in a policy with `stream: true`.',
    streamDemand: (value) => streamLimit('retainBytes', positiveNumber(value), `retainBytes=${value}`),
  },
  'x-overflow': {
    hint: 'For drop-head, whenFull must be drop-oldest or dead-letter. For reject-publish, it must be reject or reject-publish.',
    demand: overflow,
  },
  'x-dead-letter-exchange': {
    hint: 'The policy must have a dead letter queue other than the default.',
    demand: deadLetters,
  },
  'x-dead-letter-routing-key': { hint: 'Without an exchange, it must name the deadLetterQueue.', demand: deadLetters },
  'x-delivery-limit': {
    hint: 'maxDeliveries must be this number or, since it also counts the first delivery, one more.',
    demand: deliveryLimit,
  },
  'x-max-age': {
    hint: 'The stream must have this age, such as 7D, as its limit, or retainFor in a policy with `stream: true`.',
    streamDemand: streamAge,
  },
  'x-expires': {
    hint: 'The queue or durable subscription is deleted after that many milliseconds without consumers, and its messages expire.',
  },
};

/** The arguments that have no effect anywhere, each with the reason. */
export const idleArguments: Readonly<Record<string, string>> = {
  'x-stream-max-segment-size-bytes': 'All streams share the segments of the journal.',
  'x-stream-filter-size-bytes': 'Filters are exact.',
  'x-max-priority': 'Every queue has the priorities 0 to 9. Higher ones are treated as 9.',
  'x-queue-mode': 'Messages are on disk, and also in memory if there is capacity.',
  'x-queue-version': 'There is one version.',
  'x-queue-master-locator': 'All queues have the same master.',
  'x-queue-leader-locator': 'All queues have the same master.',
  'x-initial-cluster-size': 'Every node has every queue.',
  'x-quorum-initial-group-size': 'Every node has every queue.',
  'x-dead-letter-strategy': 'No dead letter is lost on its way.',
};

const demanding = Object.entries(effectiveArguments).filter(([, one]) => one.demand ?? one.streamDemand);

/**
 * Returns why a SEND or SUBSCRIBE is refused for an argument that the destination's policy does not fulfil; otherwise
 * null. On a SEND, `x-message-ttl` sets the lifetime of the message and needs no policy.
 */
export function refuseQueueArguments(
  source: HeaderSource,
  targets: readonly Target<string>[],
  policies: { policyOf(destination: string): DestinationPolicy },
): FrameError | null {
  if (!demanding.some(([name]) => source.header(name))) return null;
  const { command } = source;
  const isOwnLimit = (name: string): boolean =>
    name === 'x-message-ttl'
      ? command === 'SEND'
      : (name === 'x-max-age' || name === 'x-max-length-bytes') && declaresStream(source);
  const given: Arguments = (name) => (source.header(name) && !isOwnLimit(name) ? source.header(name) : undefined);
  for (const { destination, stream } of targets) {
    const unmet: (Demand & { readonly argument: string; readonly owner: string })[] = [];
    for (const [name, { hint, demand, streamDemand }] of demanding) {
      const value = given(name);
      if (value === undefined) continue;
      const isOfStream = stream !== undefined && streamDemand !== undefined;
      const demanded = isOfStream ? streamDemand(value) : demand?.(value, given);
      const [argument, owner] = [`${name}:${quoteForError(value)}`, isOfStream ? stream : destination];
      if (demanded === null) return unsupportedFeature(command, `queue argument ${argument}`, hint);
      if (demanded?.isMetBy(policies.policyOf(owner)) === false) unmet.push({ ...demanded, argument, owner });
    }
    if (unmet.length === 0) continue;
    const { argument, owner } = unmet[0]!;
    const message = `${command}: queue argument ${argument} differs from the policy of ${quoteForError(destination)}`;
    if (!isNamedDestination(owner))
      return new FrameError({ code: 'unsupported', message, hint: 'Leave the argument out for this destination.' });
    const words = [destination, ...new Set(unmet.flatMap(({ settings }) => settings))].map(quoteForShell);
    return new FrameError({
      code: 'unsupported',
      message,
      hint: `An administrator can set it with: lockstep policies set ${words.join(' ')}`,
    });
  }
  return null;
}

/** The milliseconds of `x-expires`; null: it is absent, or no time above 0. */
export function readQueueExpiry(source: HeaderSource): number | null {
  return millisecondsType.parse(source.header('x-expires') ?? '') || null;
}

const expiryHeaders = { unusedMs: headerRule('x-expires', millisecondsType, 0, effectiveArguments['x-expires'].hint) };

/**
 * Refuses an `x-expires` that is not a number. Only for SUBSCRIBE: on a SEND, such a header counts as the application's
 * own.
 */
export function refuseBadExpiry(source: HeaderSource): FrameError | null {
  const asked = readHeaders<{ unusedMs: number }>(source, expiryHeaders);
  return asked instanceof FrameError ? asked : null;
}
