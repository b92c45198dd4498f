import {
  explainSelectorError,
  noConsumerAttributes,
  parseSelector,
  Selector,
  selectorLengthMax,
  splitComposite,
  toTypedSelector,
  hasInnerMultiLevelWildcard,
} from '@lockstep/core';
import { isDurableQueue, isNamedQueue, isNamedTopic, isTopic, quoteForError } from '@lockstep/kernel';

import { readHeaders } from '../../headers/header-rule.ts';
import { routingHeaders } from '../../headers/send-headers.ts';
import { durableHeaders, subscribeHeaders } from '../../headers/subscribe-headers.ts';
import {
  findExchanges,
  namesForwardQueue,
  resolveDestinations,
  toSendDestination,
  withConsumerOptions,
} from '../names/destination.ts';
import { toDurableName } from '../names/durable-name.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import { findNamedQueue } from '../names/named-queue.ts';

import type {
  AckMode,
  ConsumerAttributes,
  Plan,
  PullWait,
  QueueDeclaration,
  StreamLimits,
  SubscriptionOptions,
} from '@lockstep/core';

import type { Frame } from '../../codec/index.ts';
import type { DurableHeaders, SubscribeHeaders } from '../../headers/subscribe-headers.ts';
import type { ExchangeDestination } from '../names/exchange-destinations.ts';
import type { SessionContext } from '../session-context.ts';
import { withStreamHeaders } from '../streams/stream-subscribe.ts';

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
  readonly isWorker?: boolean;
  readonly isAckAutomatic?: boolean;
  /** Absent: the subscription does not pull. */
  readonly firstPull?: PullWait;
  /** The client has given one of Artemis' routing types. */
  readonly hasRouting?: boolean;
  /** See `SubscriptionShape`. */
  readonly hasQueueName?: boolean;
  /** What the frame needs besides the permissions for its destination. */
  readonly checks?: Plan | undefined;
  /** The limits of the stream that it declares. */
  readonly stream?: StreamLimits;
}

type RequestedHeaders = SubscribeHeaders & DurableHeaders;

const headers = { ...subscribeHeaders, ...durableHeaders, ...routingHeaders };

export const prefetchMessagesDefault = 1000;
/** Greater values are reduced to this one, because each unacknowledged message needs memory here. */
const prefetchMessagesMax = 65_535;
/** For clients that request no limit. In practice the byte limit is reached first. */
const prefetchMessagesUnlimited = 1_000_000;

/**
 * STOMP 1.2, SUBSCRIBE. In 1.0, where `id` is optional, the destination replaces it. The result says what the client asks
 * for; `checkSubscribeHeaders` decides whether that fits the destination.
 */
export function readSubscribe(frame: Frame, context: SessionContext): ParsedSubscribe | FrameError {
  const { clientId } = context;
  const written = frame.header('destination');
  if (written === undefined) return missingHeader('SUBSCRIBE', 'destination', frame.version);
  const id = frame.header('id') ?? (frame.version === '1.0' ? written : undefined);
  if (id === undefined) return missingHeader('SUBSCRIBE', 'id', frame.version);
  const source = withConsumerOptions(frame, written);
  const asked = readHeaders(source, headers);
  if (asked instanceof FrameError) return asked;
  const parts =
    asked.isBrowser && namesForwardQueue(written)
      ? [written]
      : resolveDestinations('SUBSCRIBE', written, context, asked.routing === 'MULTICAST' ? 'topic' : 'queue');
  if (parts instanceof FrameError) return parts;
  const named = findNamedQueue(asked, parts, context);
  if (named instanceof FrameError) return named;
  const namedQueue = named?.queue ?? null;
  const destination = namedQueue ?? toSendDestination(parts);
  const topic = splitComposite(destination).find(isTopic) && destination;
  const durableName = toDurableName(source, asked, clientId, topic);
  if (durableName instanceof FrameError) return durableName;
  const refusal = durableName === null ? null : refuseDurable(destination);
  if (refusal !== null) return refusal;
  // `exclusive` usually declares a queue that ends with its connection. The queues of durable and named subscriptions
  // outlive their connections, so there the header only makes this consumer exclusive.
  const isShared = durableName !== null || namedQueue !== null || splitComposite(destination).some(isDurableQueue);
  const attributes = toConsumerAttributes(asked, asked.isExclusiveConsumer || (isShared && asked.isExclusiveQueue));
  if (attributes instanceof FrameError) return attributes;
  const options = toSubscriptionOptions(asked, durableName, toQueueDeclaration(asked, parts), destination);
  const pullRefusal = asked.pull === null ? null : refusePull(options, destination, context);
  if (pullRefusal !== null) return pullRefusal;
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
    isWorker: asked.isWorker,
    ...(asked.isAckAutomatic && { isAckAutomatic: true }),
    ...(asked.pull !== null && { firstPull: asked.pull, prefetchMessages: 1 }),
    hasQueueName: asked.queueName !== null && asked.subscriptionName === null,
    checks: named?.checks,
  };
  return withStreamHeaders(parsed, source);
}

function refusePull(
  options: SubscriptionOptions | null,
  destination: string,
  context: SessionContext,
): FrameError | null {
  if (options?.retroactive === true && options.durableName === null && splitComposite(destination).some(isNamedTopic)) {
    const message = 'SUBSCRIBE: a retroactive subscription to a topic cannot have lockstep-pull';
    return new FrameError({
      code: 'unsupported',
      message,
      hint: 'Use prefetch-count:1, and acknowledge each message to get the next.',
    });
  }
  return context.restricted?.refuseKeeping('SUBSCRIBE') ?? null;
}

function toPrefetch(asked: RequestedHeaders): Pick<ParsedSubscribe, 'prefetchMessages' | 'prefetchBytes'> {
  const { prefetchCount, windowBytes, ackMode } = asked;
  if (windowBytes === 0) return { prefetchMessages: 1, prefetchBytes: Infinity };
  const prefetchBytes = windowBytes === null || windowBytes === -1 ? Infinity : windowBytes;
  // A window in bytes replaces the default number.
  const count = prefetchCount ?? (windowBytes === null ? prefetchMessagesDefault : 0);
  const unlimited = ackMode === 'auto' ? prefetchMessagesDefault : prefetchMessagesUnlimited;
  return { prefetchMessages: Math.min(count, prefetchMessagesMax) || unlimited, prefetchBytes };
}

/** More than the delivery count of any message. */
const unlimitedDeliveries = 2 ** 31;

/** Returns null if the subscription uses the defaults only. */
function toConsumerAttributes(asked: SubscribeHeaders, exclusive: boolean): ConsumerAttributes | null | FrameError {
  const { priority, maxDeliveries, redeliveryDelayMs, redeliveryBackoff, ackTimeoutMs } = asked;
  const plain = checkSelector(asked.selector);
  const isTyped = asked.isSelectorTyped && typeof plain === 'string' && plain !== '';
  const selector = isTyped ? checkTypedSelector(plain) : plain;
  if (selector instanceof FrameError) return selector;
  const attributes: ConsumerAttributes = {
    priority,
    exclusive,
    maxDeliveries: maxDeliveries === 0 ? unlimitedDeliveries : maxDeliveries,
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
  return new FrameError({ code: 'invalid-selector', message: `SUBSCRIBE: ${place}`, hint: lines.join('\n') });
}

/** Returns the typed form of a valid selector. That form is longer, and so may exceed the limit. */
function checkTypedSelector(text: string): string | FrameError {
  const typed = toTypedSelector(text);
  const excess = typed.length - selectorLengthMax;
  return excess > 0
    ? new FrameError({
        code: 'invalid-selector',
        message: `SUBSCRIBE: the typed selector is ${excess} characters too long`,
      })
    : typed;
}

/** The queue declaration in a SUBSCRIBE, as RabbitMQ's clients send it; null if there is none. */
function toQueueDeclaration(asked: RequestedHeaders, parts: readonly string[]): QueueDeclaration | null {
  const isExclusive = asked.isExclusiveQueue;
  const isAutoDelete = asked.isDeletedWhenUnused === true;
  const isDeclared = (isExclusive || isAutoDelete) && !asked.isBrowser && parts.some(isNamedQueue);
  return isDeclared ? { isExclusive, isAutoDelete } : null;
}

/** Options beyond a plain subscription to the canonical destination; null if there are none. */
function toSubscriptionOptions(
  { isBrowser: browser, isNoLocal: noLocal, isRetroactive, pendingMessagesMax }: SubscribeHeaders,
  durableName: string | null,
  declares: QueueDeclaration | null,
  destination: string,
): SubscriptionOptions | null {
  const parts = splitComposite(destination);
  const hasTopic = parts.some(isTopic);
  // `retroactive` is meant for topics. It is also passed on for a queue, because the queue may be a stream.
  const retroactive = isRetroactive && (!hasTopic || parts.some(isNamedTopic));
  const isLimited = pendingMessagesMax > 0 && hasTopic && durableName === null;
  if (!browser && !noLocal && !retroactive && !isLimited && durableName === null && declares === null) return null;
  const asked = { browser, noLocal, retroactive, durableName, ...(isLimited && { pendingMessagesMax }) };
  return declares === null ? asked : { ...asked, declares };
}

/** Refuses what the binding of a durable subscription cannot express. */
function refuseDurable(destination: string): FrameError | null {
  if (!splitComposite(destination).some(hasInnerMultiLevelWildcard)) return null;
  const message = `SUBSCRIBE: a durable subscription to ${quoteForError(destination)}: a multi-level wildcard must be the last level`;
  return new FrameError({
    code: 'invalid-destination',
    message,
    hint: 'Put the wildcard for several levels at the end, and select messages with a selector.',
  });
}
