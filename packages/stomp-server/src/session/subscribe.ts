import { readHeaders } from '../headers/header-rule.ts';
import { routingHeaders } from '../headers/send-headers.ts';
import { durableHeaders, subscribeHeaders } from '../headers/subscribe-headers.ts';
import { resolveDestinations, toSendDestination } from './composite.ts';
import { toConsumerAttributes } from './consumer-attributes.ts';
import { withConsumerOptions } from './destination-options.ts';
import { toDurableName } from './durable-name.ts';
import { missingHeader } from './frame-error.ts';
import { toQueueDeclaration } from './queue-declaration.ts';
import { isTopicSubscription, toSubscriptionOptions } from './subscription-options.ts';
import type { AckMode, ConsumerAttributes, SubscriptionOptions } from '@lockstep/core';
import type { Frame } from '../codec/index.ts';
import type { DurableHeaders, SubscribeHeaders } from '../headers/subscribe-headers.ts';
import type { FrameError } from './frame-error.ts';
import type { TemporaryDestinations } from './temporary-destinations.ts';

/** A parsed SUBSCRIBE. */
export interface ParsedSubscribe {
  readonly id: string;
  readonly destination: string;
  readonly mode: AckMode;
  readonly prefetchMessages: number;
  readonly attributes: ConsumerAttributes | null;
  readonly options: SubscriptionOptions | null;
}

type RequestedHeaders = SubscribeHeaders & DurableHeaders;

const headers = { ...subscribeHeaders, ...durableHeaders, ...routingHeaders };

export const PREFETCH_MESSAGES_DEFAULT = 1000;
/** Greater values are reduced to this one, because each unacknowledged message needs memory here. */
const PREFETCH_MESSAGES_MAX = 65_535;
/** For clients that request no limit. In practice the byte limit is reached first. */
const PREFETCH_MESSAGES_UNLIMITED = 1_000_000;

/** STOMP 1.2, SUBSCRIBE. In 1.0, where `id` is optional, the destination replaces it. */
export function readSubscribe(
  frame: Frame,
  temporary: TemporaryDestinations,
  clientId: string | null,
): ParsedSubscribe | FrameError {
  const written = frame.header('destination');
  if (written === undefined) return missingHeader('SUBSCRIBE', 'destination', frame.version);
  const id = frame.header('id') ?? (frame.version === '1.0' ? written : undefined);
  if (id === undefined) return missingHeader('SUBSCRIBE', 'id', frame.version);
  const source = withConsumerOptions(frame, written);
  const asked = readHeaders(source, headers);
  if ('message' in asked) return asked;
  const parts = resolveDestinations('SUBSCRIBE', written, temporary, asked.routing === 'MULTICAST' ? 'topic' : 'queue');
  if ('message' in parts) return parts;
  const destination = toSendDestination(parts);
  const attributes = toConsumerAttributes(asked);
  if (attributes !== null && 'message' in attributes) return attributes;
  const durableName = toDurableName(
    source,
    asked,
    clientId,
    isTopicSubscription(destination) ? destination : undefined,
  );
  if (durableName !== null && typeof durableName !== 'string') return durableName;
  const declares = toQueueDeclaration(asked, destination);
  if (declares !== null && 'message' in declares) return declares;
  const options = toSubscriptionOptions(asked, durableName, declares, destination);
  if (options !== null && 'message' in options) return options;
  return { id, destination, mode: asked.ackMode, prefetchMessages: toPrefetch(asked), attributes, options };
}

function toPrefetch({ prefetchCount, ackMode }: RequestedHeaders): number {
  if (prefetchCount === 0 && ackMode !== 'auto') return PREFETCH_MESSAGES_UNLIMITED;
  return Math.min(prefetchCount ?? 0, PREFETCH_MESSAGES_MAX) || PREFETCH_MESSAGES_DEFAULT;
}
