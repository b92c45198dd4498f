import { DestinationPattern } from '@lockstep/core';
import { isNamedTopic, queueNamed } from '@lockstep/kernel';
import { quoteForError } from './frame-error.ts';
import type { DurableHeaders } from '../headers/subscribe-headers.ts';
import type { FrameError } from './frame-error.ts';
import type { SessionContext } from './session-context.ts';

/**
 * Returns the queue that a subscriber of these destinations consumes in their place: the one in `x-queue-name`, if its
 * policy has `subscribeByName`. Null: there is none.
 */
export function findNamedQueue(
  { queueName, subscriptionName }: DurableHeaders,
  destinations: readonly string[],
  context: Pick<SessionContext, 'broker' | 'findForbidden'>,
): string | null | FrameError {
  if (queueName === null || subscriptionName !== null || !destinations.every(isNamedTopic)) return null;
  const queue = queueNamed(queueName);
  const collected = context.broker.policyOf(queue).subscribedTopics?.map((topic) => DestinationPattern.parse(topic));
  if (collected === undefined) return null;
  // All who use the name share one subscription, so the name needs the permission of a queue.
  if (collected.length === 0) return context.findForbidden('SUBSCRIBE', 'read', queue);
  const missing = destinations.find((topic) => !collected.some((pattern) => pattern?.covers(topic) === true));
  if (missing === undefined) return queue;
  return (
    context.findForbidden('SUBSCRIBE', 'read', queue) ?? {
      message: `SUBSCRIBE: x-queue-name names ${quoteForError(queue)}, which does not collect ${quoteForError(missing)}`,
      hint: 'Use another name, or ask an administrator to add the topic to `topics` in the policy of the queue.',
    }
  );
}
