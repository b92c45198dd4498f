// Artemis' `A::Q` is the queue `Q` of the address `A`. Here that queue is `/queue/A::Q`. Programs also use such names as
// ordinary ones, so only a routing type connects them with `A`.
import { splitComposite } from '@lockstep/core';
import {
  bareName,
  hasPrefix,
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
  return [...new Set(parts.map((part) => targetOf(part, context)))];
}

function targetOf(literal: string, { broker, access }: SessionContext): string {
  if (!isNamedTopic(literal) || splitQualifiedName(literal) === null || broker.needsLiteralName(literal))
    return literal;
  const queue = queueNamed(bareName(literal));
  return access.denies('write', queue) === null ? queue : literal;
}

/** Extends a subscription to qualified names to all their sources. `written`: its destination in the frame. */
export function withQualifiedSources(
  request: ParsedSubscribe,
  written: string,
  context: SessionContext,
): ParsedSubscribe {
  const { destination, options, hasRouting } = request;
  if (!mayBeQualified(written)) return hasPrefix(written.trim()) ? request : { ...request, isBare: true };
  // A client can declare only a single queue.
  if (hasRouting !== true || options?.declares !== undefined) return request;
  const parts = splitComposite(destination);
  if (parts.every((part) => splitQualifiedName(part) === null) || keepsDurable(request, context)) return request;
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
  if (name.address === '') return [literal, queueNamed(name.queue)];
  if (!isNamedTopic(literal)) return [literal, queueNamed(name.address)];
  const bound = queueNamed(bareName(literal));
  const topic = qualifiedTopicOf(bound)!;
  // The queue is bound to the topic, so it needs the permissions for both.
  return [literal, mayRead(topic) && mayRead(bound) ? bound : topic];
}
