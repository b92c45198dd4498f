// Artemis' `A::Q` is the queue `Q` of the address `A`. Messages can also be under the literal names `/queue/A::Q` and
// `/topic/A::Q`: from earlier versions, and from users whose permissions name these. Subscribers therefore get both.
import { splitComposite } from '@lockstep/core';
import {
  bareName,
  isNamedTopic,
  mayBeQualified,
  qualifiedTopicOf,
  queueNamed,
  splitQualifiedName,
} from '@lockstep/kernel';
import { toSendDestination } from './destination.ts';
import type { SubscriptionOptions } from '@lockstep/core';
import type { SessionContext } from './session-context.ts';
import type { ParsedSubscribe } from './subscribe.ts';

const NO_OPTIONS: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

/** The destinations of a SEND for which `mayBeQualified` holds. `parts`: their literal names. */
export function toQualifiedTargets(parts: readonly string[], context: SessionContext): readonly string[] {
  return [...new Set(parts.map((part) => targetOf(part, 'write', context)))];
}

function targetOf(literal: string, action: 'read' | 'write', { broker, access }: SessionContext): string {
  const name = splitQualifiedName(literal);
  if (name === null || broker.needsLiteralName(literal)) return literal;
  const queue = queueNamed(name.queue);
  return access.denies(action, queue) !== null && access.denies(action, literal) === null ? literal : queue;
}

/** Extends a subscription to qualified names to all their sources. `written`: its destination in the frame. */
export function withQualifiedSources(
  request: ParsedSubscribe,
  written: string,
  context: SessionContext,
): ParsedSubscribe {
  if (!mayBeQualified(written)) return request;
  const { destination, options } = request;
  const parts = splitComposite(destination);
  if (parts.every((part) => splitQualifiedName(part) === null) || keepsDurable(request, context)) return request;
  // A client can declare only a single queue.
  if (options?.declares !== undefined) return { ...request, destination: targetOf(destination, 'read', context) };
  const mayRead = (name: string): boolean => context.access.denies('read', name) === null;
  const sources = parts.flatMap((part) => {
    const permitted = sourcesOf(part, mayRead).filter(mayRead);
    return permitted.length > 0 ? permitted : [part];
  });
  const extended = { ...request, destination: toSendDestination([...new Set(sources)]) };
  if (!parts.some(isNamedTopic) || extended.destination === destination) return extended;
  // As in Artemis, the queue is the durable subscription, whatever name the client gives it.
  return { ...extended, options: { ...(options ?? NO_OPTIONS), durableName: null, bindsQualified: true } };
}

/** A durable subscription that exists has messages for the client. One to several topics cannot be one queue. */
function keepsDurable(request: ParsedSubscribe, { broker, id, clientId }: SessionContext): boolean {
  if ((request.options?.durableName ?? null) === null) return false;
  if (splitComposite(request.destination).length > 1) return true;
  const asked = { ...request, type: 'subscribe' as const, session: id, token: 0, subscription: 0 };
  return broker.durableChange(asked, clientId ?? '') !== 'new';
}

function sourcesOf(literal: string, mayRead: (name: string) => boolean): readonly string[] {
  const name = splitQualifiedName(literal);
  if (name === null) return [literal];
  const queue = queueNamed(name.queue);
  if (name.address === '') return [literal, queue];
  if (!isNamedTopic(literal)) return [literal, queue, queueNamed(name.address)];
  const bound = queueNamed(bareName(literal));
  const topic = qualifiedTopicOf(bound)!;
  // The queue is bound to the topic, so it needs the permissions for both.
  return [literal, queue, mayRead(topic) && mayRead(bound) ? bound : topic];
}
