import {
  allVirtualTopics,
  bareName,
  inHostOf,
  topicNamed,
  virtualTopicPrefix,
  virtualTopicQueueName,
} from '@lockstep/kernel';
import { intersectPatterns } from '../../model/destinations/destination-pattern.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { parseSelector, Selector } from '../../model/selector/selector.ts';
import type { MultiQueueSubscription } from './queue-subscription.ts';

/**
 * Returns the selector with which a pattern draws messages from linked brokers; empty: none. To read the queue of a
 * virtual topic, a user also needs the permission for that topic, which the permission for the pattern does not
 * include. Other brokers cannot check this, because they do not know the subscriber. So the selector leaves out the
 * queues of virtual topics, apart from those that the subscriber certainly may read.
 */
export function selectorForLinks(
  { session, request }: MultiQueueSubscription,
  pattern: string,
  options: Pick<BrokerOptions, 'mayRead' | 'grantedPrefixes'>,
): string {
  const own = request.attributes?.selector ?? '';
  const mayRead = (topic: string): boolean => options.mayRead(session.id, inHostOf(pattern, topic));
  const queues = intersectPatterns(pattern, virtualTopicQueueName('*', inHostOf(pattern, allVirtualTopics)));
  if (queues === null || mayRead(topicNamed(bareName(queues).split('.').slice(2).join('.')))) return own;
  const readable = options
    .grantedPrefixes(session.id)
    .filter((prefix) => prefix.startsWith(topicNamed(virtualTopicPrefix)))
    .flatMap((prefix) => [prefix, `${prefix}.>`].filter(mayRead));
  // `%` also matches several levels. A queue whose consumer name, before `VirtualTopic`, has several levels is an
  // ordinary queue.
  const ordinary = [`NOT ${isQueueOf('%', allVirtualTopics)}`, isQueueOf('%.%', allVirtualTopics)];
  const permitted = [...ordinary, ...readable.map((topic) => isQueueOf('%', topic))].join(' OR ');
  const selector = own === '' ? permitted : `(${own}) AND (${permitted})`;
  // The combined selector may exceed the limits of the parser.
  return parseSelector(selector) instanceof Selector ? selector : own;
}

function isQueueOf(consumer: string, topics: string): string {
  const like = topics.replaceAll(/[!%_]/g, '!$&').replaceAll("'", "''").replace(/\.>$/, '.%');
  return `destination LIKE '${virtualTopicQueueName(consumer, like)}' ESCAPE '!'`;
}
