// Artemis' `A::Q` is the queue `Q` of the address `A`. Here that queue is `/queue/A::Q`. Programs also use names with
// `::` as ordinary names. So a subscription to `A::Q` gets the messages for `A` only if its frame has a routing type,
// such as `subscription-type:MULTICAST`.
import { parseSelector, Selector, splitComposite } from '@lockstep/core';
import {
  aliasTargetOf,
  bareName,
  hasPrefix,
  isNamedQueue,
  isNamedTopic,
  mayBeQualified,
  plainName,
  qualifiedTopicOf,
  queueNamed,
  routeHeader,
  splitQualifiedName,
} from '@lockstep/kernel';
import { toSendDestination } from './destination.ts';
import type { QualifiedSelector, SubscribeRequest, SubscriptionOptions } from '@lockstep/core';
import type { SessionContext } from '../session-context.ts';
import type { ParsedSubscribe } from '../subscribe/subscribe.ts';

const NO_OPTIONS: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

/** The destinations of a SEND for which `mayBeQualified` holds. `parts`: their literal names. */
export function toQualifiedTargets(parts: readonly string[], context: SessionContext): readonly string[] {
  return [...new Set(parts.map((part) => targetOf(part, parts, context)))];
}

function targetOf(literal: string, parts: readonly string[], context: SessionContext): string {
  const queue = findQueueBehind(literal, parts, context);
  return queue !== null && context.permits('write', queue) ? queue : literal;
}

/**
 * The queue that gets the messages for a qualified name instead of the destination of that name; null: there is none.
 */
function findQueueBehind(literal: string, parts: readonly string[], { broker }: SessionContext): string | null {
  if (splitQualifiedName(literal) === null) return null;
  if (isNamedTopic(literal)) return broker.needsLiteralName(literal) ? null : queueNamed(bareName(literal));
  const queue = aliasTargetOf(literal);
  if (queue === null || broker.isStream(literal)) return null;
  // `A::A` is an alias of `A`, and the message goes straight to `A` in two cases. If the list also names `A`, its
  // consumers would get the message twice. If `A` is a stream, its readers could not take the message out of the
  // ordinary queue `A::A`.
  return parts.includes(queue) || broker.isStream(queue) ? queue : null;
}

/**
 * The fields with which a subscription to `Q` also consumes the queues `A::Q`. `written`: its destination in the frame.
 */
export function toQualifiedOptions(
  destination: string,
  written: string,
  context: SessionContext,
): Pick<SubscribeRequest, 'isBare' | 'qualifiedSelector'> {
  if (!isNamedQueue(destination) || destination.includes('::')) return {};
  const isBare = !hasPrefix(written.trim());
  return { isBare, qualifiedSelector: qualifiedSelectorOf(isBare, context) };
}

/**
 * Chooses the messages of `/queue/A::Q` for a subscriber of `Q`: those whose sender may write to `Q`. A subscriber with
 * a prefix has asked for a queue, and gets nothing that was sent to a topic or with `MULTICAST`.
 */
function qualifiedSelectorOf(isBare: boolean, context: SessionContext): QualifiedSelector {
  return (queue, isCollector, selector) => {
    const inherits = isBare && (isCollector || context.permits('inherit', plainName(queue)));
    const routes = inherits ? "'multicast', 'topic'" : "'multicast'";
    const condition = `"${routeHeader}" IS NULL${isBare ? ` OR "${routeHeader}" IN (${routes})` : ''}`;
    if (selector === '') return condition;
    const both = `(${selector}) AND (${condition})`;
    return parseSelector(both) instanceof Selector ? both : null;
  };
}

/** Extends a subscription to qualified names to all their sources. `written`: its destination in the frame. */
export function withQualifiedSources(
  request: ParsedSubscribe,
  written: string,
  context: SessionContext,
): ParsedSubscribe {
  const { destination, options, hasRouting } = request;
  // A client can declare only a single queue.
  if (!mayBeQualified(written) || hasRouting !== true || options?.declares !== undefined) return request;
  const parts = splitComposite(destination);
  if (parts.every((part) => splitQualifiedName(part) === null) || keepsDurable(request, context)) return request;
  const mayRead = (name: string): boolean => context.permits('read', name);
  const sources = parts.flatMap((part) => {
    const permitted = sourcesOf(part, mayRead).filter(mayRead);
    return permitted.length > 0 ? permitted : [part];
  });
  const extended = { ...request, destination: toSendDestination([...new Set(sources)]) };
  if (!parts.some(isNamedTopic) || extended.destination === destination) return extended;
  // As in Artemis, the queue is the durable subscription, whatever name the client gives it.
  return { ...extended, options: { ...(options ?? NO_OPTIONS), durableName: null, bindsQualified: true } };
}

/**
 * Whether the request stays a durable subscription, instead of becoming a consumer of the queue `A::Q`. It stays if the
 * subscription exists already, and so may hold messages, or if it has several topics, which cannot be one such queue.
 */
function keepsDurable(request: ParsedSubscribe, { broker, clientId }: SessionContext): boolean {
  if ((request.options?.durableName ?? null) === null) return false;
  if (splitComposite(request.destination).length > 1) return true;
  return broker.durableChange(request, clientId ?? '') !== 'new';
}

function sourcesOf(literal: string, mayRead: (name: string) => boolean): readonly string[] {
  const name = splitQualifiedName(literal);
  if (name === null) return [literal];
  if (name.address === '') return [literal, queueNamed(name.queue)];
  if (!isNamedTopic(literal)) return [literal, queueNamed(name.address)];
  const bound = queueNamed(bareName(literal));
  const topic = qualifiedTopicOf(bound)!;
  // Consuming `/queue/A::Q` binds that queue to `/topic/A`, so the subscriber needs the permission to read both.
  // Otherwise the source is the topic itself.
  return [literal, mayRead(topic) && mayRead(bound) ? bound : topic];
}
