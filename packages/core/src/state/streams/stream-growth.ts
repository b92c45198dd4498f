import { isNamedTopic, isTopic, retainedQueueName } from '@lockstep/kernel';

import { retainsMessages } from '../../model/destination-policy.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { isTopicNote, readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { boundQueues } from '../messages/enqueue-message.ts';
import type { Queue } from '../queues/queue.ts';
import type { ReplicatedState } from '../replicated-state.ts';

type Policies = Pick<BrokerOptions, 'policyOf'>;

/**
 * Returns the queues that receive a message. `destination`: one or more queues, or a topic, perhaps with a choice of
 * its queues (`encodeTopicRoute`).
 */
export function receiversOf(state: ReplicatedState, options: Policies, destination: string): readonly string[] {
  if (!isTopic(destination)) return splitComposite(destination).filter((name) => !isTopicNote(name));
  const [topic, queues] = [readRouteTopic(destination), boundQueues(state, destination)];
  if (!isNamedTopic(topic) || !retainsMessages(options.policyOf(topic))) return queues;
  // A topic's first message is proposed together with the declaration of its stream. The state then lacks the binding,
  // but the stream will get the message.
  const stream = retainedQueueName(topic);
  return state.declarations.get(stream) === undefined ? [...queues, stream] : queues;
}

/**
 * Tells whether a stream grows with a message of that size. A stream at its own limit does not, because it removes its
 * oldest message for the new one. Other limits must not refuse that message, or the stream would stay full for ever.
 */
export function streamGrowthOf(state: ReplicatedState, options: Policies, name: string, size: number): Growth {
  const queue = state.queues.get(name);
  if (queue?.isStream !== true) return fullGrowth;
  const { retain, retainBytes } = options.policyOf(name);
  return growthOf(queue, retain || Infinity, retainBytes || Infinity, size);
}

interface Growth {
  readonly keepsSize: boolean;
  readonly keepsCount: boolean;
}

export const fullGrowth: Growth = { keepsSize: false, keepsCount: false };

/** Like `streamGrowthOf`, for any queue that removes its oldest messages at these limits. */
export function growthOf(queue: Queue, messagesMax: number, bytesMax: number, size: number): Growth {
  if (!queue.list.findFrom(0)) return fullGrowth;
  const oldest = queue.list.size;
  const isAtCount = queue.list.length >= messagesMax;
  const isAtSize = queue.bytes + size > bytesMax;
  return {
    keepsSize: isAtSize || (isAtCount && size <= oldest),
    keepsCount: isAtCount || (isAtSize && size >= oldest),
  };
}

/** True if only streams receive the message, and each of them removes old messages to make room for it. */
export function replacesOldest(state: ReplicatedState, options: Policies, destination: string, size: number): boolean {
  const queues = receiversOf(state, options, destination);
  return queues.length > 0 && queues.every((queue) => streamGrowthOf(state, options, queue, size).keepsSize);
}
