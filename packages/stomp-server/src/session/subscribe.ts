import {
  explainSelectorError,
  noConsumerAttributes,
  parseSelector,
  Selector,
  splitComposite,
  hasWildcard,
  hasInnerMultiLevelWildcard,
} from '@lockstep/core';
import {
  isAdvisoryTopic,
  isNamedQueue,
  isNamedTopic,
  isTemporaryTopic,
  isTopic,
  isVirtualTopicQueue,
} from '@lockstep/kernel';

import { readHeaders } from '../headers/header-rule.ts';
import { routingHeaders } from '../headers/send-headers.ts';
import { durableHeaders, subscribeHeaders } from '../headers/subscribe-headers.ts';
import { findExchanges, withConsumerOptions, resolveDestinations, toSendDestination } from './destination.ts';
import { toDurableName } from './durable-name.ts';
import { missingHeader, quoteForError, unsupportedFeature } from './frame-error.ts';
import { findNamedQueue } from './named-queue.ts';

import type { AckMode, ConsumerAttributes, QueueDeclaration, StreamLimits, SubscriptionOptions } from '@lockstep/core';

import type { Frame } from '../codec/index.ts';
import type { DurableHeaders, SubscribeHeaders } from '../headers/subscribe-headers.ts';
import type { Plan } from '../plan.ts';
import type { ExchangeDestination } from './exchange-destinations.ts';
import type { FrameError } from './frame-error.ts';
import type { SessionContext } from './session-context.ts';
import { withStreamHeaders } from './stream-subscribe.ts';

/** A parsed SUBSCRIBE. */
export interface ParsedSubscribe {
  readonly id: string;
  readonly destination: string;
  readonly mode: AckMode;
  readonly prefetchMessages: number;
  /** The limit that the client asks for; Infinity: none. */
  readonly prefetchBytes: number;
  readonly attributes: ConsumerAttributes | null;
  readonly options: SubscriptionOptions | null;
  /** Absent: the client has not used the name of a declared exchange. */
  readonly exchanges?: readonly ExchangeDestination[];
  /** See `Subscription.showsTopics`. */
  readonly showsTopics?: boolean;
  /** The client has given one of Artemis' routing types. */
  readonly hasRouting?: boolean;
  /** What the frame needs besides the permissions for its destination. */
  readonly lines?: Plan | undefined;
  /** The limits of the stream that it declares. */
  readonly stream?: StreamLimits;
}

type RequestedHeaders = SubscribeHeaders & DurableHeaders;

const headers = { ...subscribeHeaders, ...durableHeaders, ...routingHeaders };

export const PREFETCH_MESSAGES_DEFAULT = 1000;
/** Greater values are reduced to this one, because each unacknowledged message needs memory here. */
const PREFETCH_MESSAGES_MAX = 65_535;
/** For clients that request no limit. In practice the byte limit is reached first. */
const PREFETCH_MESSAGES_UNLIMITED = 1_000_000;

/** STOMP 1.2, SUBSCRIBE. In 1.0, where `id` is optional, the destination replaces it. */
export function readSubscribe(frame: Frame, context: SessionContext): ParsedSubscribe | FrameError {
  const { clientId } = context;
  const written = frame.header('destination');
  if (written === undefined) return missingHeader('SUBSCRIBE', 'destination', frame.version);
  const id = frame.header('id') ?? (frame.version === '1.0' ? written : undefined);
  if (id === undefined) return missingHeader('SUBSCRIBE', 'id', frame.version);
  const source = withConsumerOptions(frame, written);
  const asked = readHeaders(source, headers);
  if ('message' in asked) return asked;
  const parts = resolveDestinations('SUBSCRIBE', written, context, asked.routing === 'MULTICAST' ? 'topic' : 'queue');
  if ('message' in parts) return parts;
  const named = findNamedQueue(asked, parts, context);
  if (named !== null && 'message' in named) return named;
  const namedQueue = named?.queue ?? null;
  const destination = namedQueue ?? toSendDestination(parts);
  const attributes = toConsumerAttributes(asked);
  if (attributes !== null && 'message' in attributes) return attributes;
  const durableName = toDurableName(source, asked, clientId, isTopic(destination) ? destination : undefined);
  if (durableName !== null && typeof durableName !== 'string') return durableName;
  const declares = toQueueDeclaration(asked, toSendDestination(parts));
  if (declares !== null && 'message' in declares) return declares;
  const options = toSubscriptionOptions(asked, durableName, declares, destination);
  if (options !== null && 'message' in options) return options;
  const exchanges = findExchanges('SUBSCRIBE', written, context);
  const showsTopics = namedQueue !== null;
  const hasRouting = asked.routing !== null;
  const parsed = {
    id,
    destination,
    mode: asked.ackMode,
    ...toPrefetch(asked),
    attributes,
    options,
    exchanges,
    showsTopics,
    hasRouting,
    lines: named?.lines,
  };
  return withStreamHeaders(parsed, source, asked.queueName !== null && asked.subscriptionName === null);
}

function toPrefetch(asked: RequestedHeaders): Pick<ParsedSubscribe, 'prefetchMessages' | 'prefetchBytes'> {
  const { prefetchCount, windowBytes, ackMode } = asked;
  if (windowBytes === 0) return { prefetchMessages: 1, prefetchBytes: Infinity };
  const prefetchBytes = windowBytes === null || windowBytes === -1 ? Infinity : windowBytes;
  // A window in bytes replaces the default number.
  const count = prefetchCount ?? (windowBytes === null ? PREFETCH_MESSAGES_DEFAULT : 0);
  const unlimited = ackMode === 'auto' ? PREFETCH_MESSAGES_DEFAULT : PREFETCH_MESSAGES_UNLIMITED;
  return { prefetchMessages: Math.min(count, PREFETCH_MESSAGES_MAX) || unlimited, prefetchBytes };
}

/** More than the delivery count of any message. */
const UNLIMITED_DELIVERIES = 2 ** 31;

/** Returns null if the subscription uses the defaults only. */
function toConsumerAttributes(asked: SubscribeHeaders): ConsumerAttributes | null | FrameError {
  const { priority, isExclusiveConsumer, maxDeliveries, redeliveryDelayMs, redeliveryBackoff, ackTimeoutMs } = asked;
  const selector = checkSelector(asked.selector);
  if (typeof selector !== 'string') return selector;
  const attributes: ConsumerAttributes = {
    priority,
    exclusive: isExclusiveConsumer,
    maxDeliveries: maxDeliveries === 0 ? UNLIMITED_DELIVERIES : maxDeliveries,
    redeliveryDelayMs,
    redeliveryBackoff,
    ackTimeoutMs,
    selector,
  };
  const names = Object.keys(attributes) as (keyof ConsumerAttributes)[];
  return names.every((name) => attributes[name] === noConsumerAttributes[name]) ? null : attributes;
}

/** The text of a valid selector; empty if it matches all messages (JMS 2.0 §3.8.1). */
function checkSelector(text: string): string | FrameError {
  const selector = parseSelector(text);
  if (selector instanceof Selector) return selector.selectsAll ? '' : selector.text;
  const [place = '', ...lines] = explainSelectorError(text, selector).split('\n');
  return { message: `SUBSCRIBE: ${place}`, hint: lines.join('\n') };
}

type DeclarationHeaders = Pick<SubscribeHeaders & DurableHeaders, 'isExclusiveQueue' | 'isDeletedWhenUnused'>;

/**
 * The queue declaration in a SUBSCRIBE, as RabbitMQ's clients send it; null if there is none. Topic subscriptions and
 * temporary queues are always exclusive and deleted with their connection.
 */
function toQueueDeclaration(asked: DeclarationHeaders, destination: string): QueueDeclaration | null | FrameError {
  const isExclusive = asked.isExclusiveQueue;
  const isAutoDelete = asked.isDeletedWhenUnused === true;
  if (!(isExclusive || isAutoDelete) || !splitComposite(destination).some(isNamedQueue)) return null;
  if (splitComposite(destination).length === 1 && !hasWildcard(destination) && !isVirtualTopicQueue(destination)) {
    return { isExclusive, isAutoDelete };
  }
  const header = isExclusive ? 'exclusive' : 'auto-delete';
  return unsupportedFeature(
    'SUBSCRIBE',
    `${header}:true for ${quoteForError(destination)}`,
    'Use it with one queue: /queue/NAME.',
  );
}

type OptionHeaders = Pick<SubscribeHeaders, 'isBrowser' | 'isNoLocal' | 'isRetroactive' | 'pendingMessagesMax'>;

/** Options beyond a plain subscription to the canonical destination; null if there are none. */
function toSubscriptionOptions(
  { isBrowser: browser, isNoLocal: noLocal, isRetroactive, pendingMessagesMax }: OptionHeaders,
  durableName: string | null,
  declares: QueueDeclaration | null,
  destination: string,
): SubscriptionOptions | null | FrameError {
  const parts = splitComposite(destination);
  const topic = parts.find(isTopic);
  const retroactive = isRetroactive && parts.some(isNamedTopic);
  const isLimited = pendingMessagesMax > 0 && topic !== undefined && durableName === null;
  if (!browser && !noLocal && !retroactive && !isLimited && durableName === null && declares === null) return null;
  if (browser && topic !== undefined) {
    return {
      message: `SUBSCRIBE: browser:true, but ${quoteForError(topic)} is a topic`,
      hint: 'Only queues can be browsed.',
    };
  }
  const queue = parts.find((part) => !isTopic(part));
  if (noLocal && queue !== undefined) {
    const message = `SUBSCRIBE: no-local:true, but ${quoteForError(queue)} is a queue`;
    return { message, hint: 'no-local applies to topics only.' };
  }
  const asked = { browser, noLocal, retroactive, durableName, ...(isLimited && { pendingMessagesMax }) };
  return refuseDurable(durableName, destination) ?? (declares === null ? asked : { ...asked, declares });
}

function refuseDurable(durableName: string | null, destination: string): FrameError | null {
  if (durableName === null) return null;
  if (isTemporaryTopic(destination)) {
    const message = 'SUBSCRIBE: a durable subscription to a temporary topic';
    return {
      message,
      hint: 'A temporary topic is deleted with its connection. Use /topic/NAME for durable subscriptions.',
    };
  }
  if (!splitComposite(destination).every(isNamedTopic)) {
    const message = `SUBSCRIBE: a durable subscription, but ${quoteForError(destination)} is no topic`;
    return {
      message,
      hint: 'A queue stores its messages anyway: subscribe without the headers for a durable subscription.',
    };
  }
  if (splitComposite(destination).some(hasInnerMultiLevelWildcard)) {
    const message = `SUBSCRIBE: a durable subscription to ${quoteForError(destination)}: more levels behind the rest`;
    return { message, hint: 'Put the wildcard for several levels at the end, and select messages with a selector.' };
  }
  if (!isAdvisoryTopic(destination)) return null;
  return {
    message: `SUBSCRIBE: a durable subscription to ${quoteForError(destination)}`,
    hint: 'Advisories are not stored.',
  };
}
