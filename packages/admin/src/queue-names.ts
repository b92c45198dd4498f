import { hasWildcard, isComposite } from '@lockstep/core';

import {
  bareName,
  bareNameBytesMax,
  hasHostMark,
  isDefaultDeadLetterQueue,
  isNamedQueue,
  isVirtualTopicQueue,
  topicNamed,
  virtualTopicPrefix,
  virtualTopicQueueName,
  withDefaultKind,
} from '@lockstep/kernel';
import { parseDestination } from '@lockstep/node';
import { isSubscribableName } from '@lockstep/stomp-server';

/**
 * Begins a name such as `/queue/Consumer.*.VirtualTopic.orders`. When a link subscribes to such a pattern at ActiveMQ,
 * ActiveMQ creates a queue with the pattern as its name. The link can bring that queue's messages here, and an operator
 * must be able to remove them.
 */
const patternQueues = virtualTopicQueueName('*', topicNamed(virtualTopicPrefix));

/**
 * Returns the canonical name of a queue, or null if the text does not name exactly one. The names that the broker
 * derives from patterns contain wildcards: those of the queues of virtual topics, and of their dead letter queues.
 */
export function parseQueueName(text: string): string | null {
  const found = parseDestination(text);
  if (found?.kind !== 'queue' || hasHostMark(found.name)) return null;
  const { name } = found;
  const isDerived = isVirtualTopicQueue(name) || isDefaultDeadLetterQueue(name) || name.startsWith(patternQueues);
  return isDerived || !hasWildcard(name) ? name : null;
}

/**
 * Like `parseQueueName`, for a queue to which an operator can bring messages: `/queue/NAME`, which clients can
 * subscribe to.
 */
export function parseTargetQueue(text: string): string | null {
  const queue = parseQueueName(text);
  if (queue === null || !isNamedQueue(queue) || isComposite(queue) || hasWildcard(queue)) return null;
  return isSubscribableName(queue) && Buffer.byteLength(bareName(queue)) <= bareNameBytesMax ? queue : null;
}

/** Returns the canonical name of a topic, with or without `/topic/`, or null. */
export function parseTopicName(text: string): string | null {
  const found = parseDestination(withDefaultKind('topic', text));
  return found?.kind === 'topic' && !hasWildcard(found.name) && !hasHostMark(found.name) ? found.name : null;
}
