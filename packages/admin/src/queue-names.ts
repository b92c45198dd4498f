import { hasWildcard, isComposite } from '@lockstep/core';

import { bareNameBytesMax, isVirtualTopicQueue } from '@lockstep/kernel';
import { parseDestination } from '@lockstep/node';

const prefix = '/queue/';

/**
 * ActiveMQ creates a queue with such a name when a link subscribes to the pattern. Its messages can come here, and an
 * operator must be able to remove them.
 */
const patternQueue = /^\/queue\/Consumer\.\*\.VirtualTopic\./;

/**
 * Returns the canonical name of a queue, or null if the text does not name exactly one. Queues of virtual topics may
 * contain wildcards.
 */
export function parseQueueName(text: string): string | null {
  const found = parseDestination(text);
  if (found?.kind !== 'queue') return null;
  const namesOneQueue = !hasWildcard(found.name) || isVirtualTopicQueue(found.name) || patternQueue.test(found.name);
  return namesOneQueue ? found.name : null;
}

/**
 * Like `parseQueueName`, for a queue to which an operator can bring messages: `/queue/NAME`, which clients can
 * subscribe to.
 */
export function parseTargetQueue(text: string): string | null {
  const queue = parseQueueName(text);
  if (queue?.startsWith(prefix) !== true || isComposite(queue) || hasWildcard(queue)) return null;
  return Buffer.byteLength(queue) <= prefix.length + bareNameBytesMax ? queue : null;
}

/** Returns the canonical name of a topic, with or without `/topic/`, or null. */
export function parseTopicName(text: string): string | null {
  const found = parseDestination(text.startsWith('/') ? text : `/topic/${text}`);
  return found?.kind === 'topic' && !hasWildcard(found.name) ? found.name : null;
}
