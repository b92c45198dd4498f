import { advisoryPrefix, hasInnerMultiLevelWildcard, isTemporaryTopic, splitComposite } from '@lockstep/core';
import { quoteForError } from './frame-error.ts';
import type { QueueDeclaration, SubscriptionOptions } from '@lockstep/core';
import type { SubscribeHeaders } from '../headers/subscribe-headers.ts';
import type { FrameError } from './frame-error.ts';

type OptionHeaders = Pick<SubscribeHeaders, 'isBrowser' | 'isNoLocal' | 'isRetroactive' | 'pendingMessagesMax'>;

/** Options beyond a plain subscription to the canonical destination; null if there are none. */
export function toSubscriptionOptions(
  { isBrowser: browser, isNoLocal: noLocal, isRetroactive, pendingMessagesMax }: OptionHeaders,
  durableName: string | null,
  declares: QueueDeclaration | null,
  destination: string,
): SubscriptionOptions | null | FrameError {
  const parts = splitComposite(destination);
  const topic = parts.find(isTopicSubscription);
  const retroactive = isRetroactive && parts.some(isNamedTopic);
  const isLimited = pendingMessagesMax > 0 && topic !== undefined && durableName === null;
  if (!browser && !noLocal && !retroactive && !isLimited && durableName === null && declares === null) return null;
  if (browser && topic !== undefined) {
    return {
      message: `SUBSCRIBE: browser:true, but ${quoteForError(topic)} is a topic`,
      hint: 'Only queues can be browsed.',
    };
  }
  const queue = parts.find((part) => !isTopicSubscription(part));
  if (noLocal && queue !== undefined) {
    const message = `SUBSCRIBE: no-local:true, but ${quoteForError(queue)} is a queue`;
    return { message, hint: 'no-local applies to topics only.' };
  }
  const asked = { browser, noLocal, retroactive, durableName, ...(isLimited && { pendingMessagesMax }) };
  return refuseDurable(durableName, destination) ?? (declares === null ? asked : { ...asked, declares });
}

export function isTopicSubscription(destination: string): boolean {
  return isNamedTopic(destination) || isTemporaryTopic(destination);
}

function isNamedTopic(destination: string): boolean {
  return destination.startsWith('/topic/');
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
  if (!splitComposite(destination).every((part) => part.startsWith('/topic/'))) {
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
  if (!destination.startsWith(advisoryPrefix)) return null;
  return {
    message: `SUBSCRIBE: a durable subscription to ${quoteForError(destination)}`,
    hint: 'Advisories are not stored.',
  };
}
