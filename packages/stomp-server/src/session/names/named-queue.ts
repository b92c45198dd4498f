import { DestinationPattern } from '@lockstep/core';
import type { Plan } from '@lockstep/core';
import { isNamedTopic, queueNamed, quoteForError } from '@lockstep/kernel';
import { FrameError } from '../frame-error.ts';
import type { DurableHeaders } from '../../headers/subscribe-headers.ts';
import type { SessionContext } from '../session-context.ts';

/** What `x-queue-name` means, which depends on `subscribeByName` in the policy of the queue with that name. */
export interface NamedQueue {
  /**
   * The queue that the subscriber consumes in place of the topics; null: that queue collects no topics, so the
   * subscription only borrows its name.
   */
  readonly queue: string | null;
  /**
   * The permissions to check. With `subscribeByName`, every client that uses the name gets the queue's messages, and so
   * needs the permission to read the queue.
   */
  readonly checks: Plan;
}

/** Null: the frame names no queue. */
export function findNamedQueue(
  { queueName, subscriptionName }: DurableHeaders,
  destinations: readonly string[],
  context: Pick<SessionContext, 'broker' | 'check'>,
): NamedQueue | null | FrameError {
  if (queueName === null || subscriptionName !== null || !destinations.every(isNamedTopic)) return null;
  const queue = queueNamed(queueName);
  const collected = context.broker.policyOf(queue).subscribedTopics?.map((topic) => DestinationPattern.parse(topic));
  // The queue's policy lacks `subscribeByName`. An operator may add it while the subscription lasts, so even borrowing
  // the name needs a permission.
  if (collected === undefined) return { queue: null, checks: [{ action: 'borrowName', destination: queue }] };
  const checks: Plan = [{ action: 'read', destination: queue }];
  if (collected.length === 0) return { queue: null, checks };
  const missing = destinations.find((topic) => !collected.some((pattern) => pattern?.covers(topic) === true));
  if (missing === undefined) return { queue, checks };
  // Only the queue's readers may learn what it collects.
  return (
    context.check('SUBSCRIBE', checks) ??
    new FrameError({
      code: 'invalid-destination',
      message: `SUBSCRIBE: x-queue-name names ${quoteForError(queue)}, which does not collect ${quoteForError(missing)}`,
      hint: 'Use another name, or ask an administrator to add the topic to `topics` in the policy of the queue.',
    })
  );
}
