import { isNamedQueue, retainedQueueName, routeHeader, virtualTopicOf } from '@lockstep/kernel';

import type { Declaration, StreamLimits } from './declarations.ts';
import type { BrokerOptions } from './options.ts';
import { streamRefusal } from './refusals.ts';
import type { Refusal } from './requests.ts';

/** Selects the messages in `/queue/A::A` that are for `/queue/A`. */
export const aliasSelector: string = `"${routeHeader}" IS NULL`;

/** True if the policy makes this queue a stream. */
export function isStreamByPolicy(options: BrokerOptions, queue: string): boolean {
  return options.hasStreamPolicies() && isNamedQueue(queue) && options.policyOf(queue).stream;
}

/**
 * Like `isStreamByPolicy`, for a queue that may be declared as a stream. A declaration by a client counts, but not one
 * that the master has made for an earlier policy.
 */
export function staysStream(options: BrokerOptions, queue: string, declared?: Declaration<'stream'>): boolean {
  return declared?.isByPolicy === false || isStreamByPolicy(options, queue);
}

/** The declaration of a stream that only its policy asks for. */
export function policyStream(queue: string): Declaration<'stream'> {
  return { kind: 'stream', queue, ageMs: 0, bytesMax: 0, isByPolicy: true, topic: virtualTopicOf(queue) ?? '' };
}

/** Returns why a client's declaration does not fit the existing stream; null: it does. Limits that it omits always fit. */
export function findConflict(
  options: BrokerOptions,
  existing: Declaration<'stream'>,
  { ageMs, bytesMax }: StreamLimits,
): Refusal | null {
  const isSameAge = ageMs === 0 || ageMs === existing.ageMs;
  const isSameSize = bytesMax === 0 || bytesMax === existing.bytesMax;
  if (isSameAge && isSameSize) return null;
  // A differing limit is not a conflict if the stream was declared without that limit and its policy sets one. The
  // policy's limit would take precedence over the client's anyway.
  const { retainFor, retainBytes } = options.policyOf(existing.queue);
  const differs = (header: string, value: number, unit: string): Refusal =>
    streamRefusal(
      'unsupported',
      existing.queue,
      `${header} differs from the stream's (${value === 0 ? 'none' : value + unit}): omit it`,
    );
  if (!isSameAge && (existing.ageMs > 0 || retainFor === 0)) return differs('x-max-age', existing.ageMs / 1000, 's');
  const isSizeFixed = existing.bytesMax > 0 || retainBytes === 0;
  return !isSameSize && isSizeFixed ? differs('x-max-length-bytes', existing.bytesMax, '') : null;
}

/** Returns the binding of the stream in which a topic retains its messages. */
export function retainedBinding(topic: string): Declaration<'binding'> {
  return { kind: 'binding', queue: retainedQueueName(topic), topic, selector: '', notFrom: '' };
}
