import { isNamedQueue, isTemporaryQueue, isTopic, isTopicBacklog, isVirtualTopicQueue } from '@lockstep/kernel';
import type { DeadLetterHome } from '../../links/forwarded-message.ts';
import { isOneTopic } from '../../model/destinations/composite.ts';
import { readRemoteQueue, remoteQueueName } from '../../model/destinations/remote-queue.ts';
import type { DeadLetter, Message } from '../../model/effects.ts';
import type { DescribedDeadLetter } from '../../model/status.ts';
import { readFirstTopic } from '../../model/read-message.ts';
import type { ReplicatedState } from '../replicated-state.ts';

/**
 * For a dead letter that leaves over a link: returns the broker, queue and topic from which it came, so that it can be
 * retried there. `origin`: its original destination. Null: the name of that queue suffices.
 */
export function findHome(state: ReplicatedState, origin: string, message: Message): DeadLetterHome | null {
  const isOwn = isTopicBacklog(origin) || state.declarations.keeps(origin);
  const home = readRemoteQueue(origin) ?? (isOwn ? { broker: state.links.self.broker, queue: origin } : null);
  return home === null ? null : { ...home, topic: readFirstTopic(message) };
}

/** Returns the original destination under which this broker stores a received dead letter; null: `home` is invalid. */
export function originOf({ links }: ReplicatedState, home: DeadLetterHome): string | null {
  const name = remoteQueueName(home);
  const isValidTopic = home.topic === null || isOneTopic(home.topic);
  if (!isValidTopic || readRemoteQueue(name)?.queue !== home.queue) return null;
  return home.broker === links.self.broker ? home.queue : name;
}

/** The queue was a temporary one or a durable subscription that no longer exists, or the name is no queue's. */
export function isQueueGone({ temporaryQueues, declarations }: ReplicatedState, queue: string): boolean {
  if (!isNamedQueue(queue) && !isTemporaryQueue(queue) && !isTopicBacklog(queue)) return true;
  return temporaryQueues.isGone(queue) || (isTopicBacklog(queue) && declarations.get(queue) === undefined);
}

/**
 * Like `isQueueGone`, for the retry of a dead letter. The queue of a virtual topic also counts as gone if it is not
 * bound at this broker, because no link would take the retried message to the broker at which the queue is bound.
 */
export function isOriginGone(state: ReplicatedState, queue: string): boolean {
  return isQueueGone(state, queue) || (isVirtualTopicQueue(queue) && state.declarations.get(queue) === undefined);
}

/** Describes a dead letter to an operator. */
export function describeDeadLetter(state: ReplicatedState, deadLetter: DeadLetter): DescribedDeadLetter {
  const { reason, originalDestination: origin } = deadLetter;
  const remote = readRemoteQueue(origin);
  if (remote !== null) return { reason, originalDestination: remote.queue, obstacle: 'remote', broker: remote.broker };
  if (!isOriginGone(state, origin)) return deadLetter;
  return { ...deadLetter, obstacle: isTopic(origin) ? 'unknown' : 'gone' };
}
