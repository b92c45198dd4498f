// Names to which the broker gives a meaning. Most of them are ActiveMQ's.
import { encodeText } from '../text.ts';
import { bareName, durableQueueName, isOfKind, kindOf, queueNamed, topicNamed } from './destination-name.ts';
import type { DestinationKind } from './destination-name.ts';
import { inHost, inHostOf, plainName } from './virtual-hosts.ts';

/** Patterns for all destinations of a kind. */
export const allQueues = '/queue/>';
export const allTopics = '/topic/>';

/** The demand that each broker announces to others for its own clients' temporary destinations, queues included. */
export const temporaryDestinationDemand = '/remote-temp-topic/>';

/** The queue that contains schedules until they are due. No client can use its name. */
export const scheduleQueue = '/scheduled/jobs';

/** Messages to this topic may delete schedules: see `BrokerOptions.schedulesEndedBy`. */
export const scheduleCommandTopic = '/topic/ActiveMQ.Scheduler.Management';

/** True for the queue of schedules of any virtual host. */
export function isScheduleQueue(name: string): boolean {
  return isOfKind('scheduled', name) && plainName(name) === scheduleQueue;
}

/** True for the `scheduleCommandTopic` of any virtual host. */
export function isScheduleCommandTopic(name: string): boolean {
  return name.endsWith('.Scheduler.Management') && plainName(name) === scheduleCommandTopic;
}

/** Returns the queue of a durable subscription to these topics, which is in their virtual host. */
export function durableQueueOf(topics: string, durableName: string): string {
  return inHostOf(topics, durableQueueName(durableName));
}

/**
 * Returns a name that stands for a whole virtual host. The command that deletes a queue, given this name, removes all
 * that the log knows of the host.
 */
export function wholeHostName(host: string): string {
  return inHost(host, allQueues);
}

export function isWholeHostName(name: string): boolean {
  return name !== allQueues && plainName(name) === allQueues;
}

// Dead letters.

export const sharedDeadLetterQueue = '/queue/ActiveMQ.DLQ';

/** Begins the bare name of a dead letter queue that belongs to one destination. */
export const individualDeadLetterPrefix = 'DLQ.';
const individualDeadLetterQueues = queueNamed(individualDeadLetterPrefix);

export function individualDeadLetterQueue(destination: string): string {
  return inHostOf(destination, individualDeadLetterQueues + bareName(destination));
}

/** True for the shared dead letter queue and for individual ones, but not for others that a policy names. */
export function isDefaultDeadLetterQueue(queue: string): boolean {
  const plain = plainName(queue);
  return plain === sharedDeadLetterQueue || plain.startsWith(individualDeadLetterQueues);
}

// Virtual topics: `/queue/Consumer.NAME.VirtualTopic.X` receives the messages sent to `/topic/VirtualTopic.X`.

/** Begins the bare name of a virtual topic. */
export const virtualTopicPrefix = 'VirtualTopic.';
export const allVirtualTopics = '/topic/VirtualTopic.>';

const virtualTopicQueue = /^\/queue(?:@[\w-]+)?\/Consumer\.[^.,*>]+\.(VirtualTopic\.[^,]+)$/s;

/** Returns the queue in which a consumer receives the messages of a virtual topic. Both may have wildcards. */
export function virtualTopicQueueName(consumer: string, topic: string): string {
  return inHostOf(topic, queueNamed(consumerPrefix(consumer) + bareName(topic)));
}

/** Begins the bare names of the queues in which that consumer receives virtual topics. */
export function consumerPrefix(consumer: string): string {
  return `Consumer.${consumer}.`;
}

/** True if the first level is the one that the queues of virtual topics have, whatever follows. */
export function isConsumerQueue(queue: string): boolean {
  return plainName(queue).startsWith('/queue/Consumer.');
}

/** True for the queue of a virtual topic. A name with wildcards is still one queue, bound to all matching topics. */
export function isVirtualTopicQueue(queue: string): boolean {
  return virtualTopicQueue.test(queue);
}

/** Returns the topic bound to this queue; null: the queue belongs to no virtual topic. */
export function virtualTopicOf(queue: string): string | null {
  const topic = virtualTopicQueue.exec(queue)?.[1];
  return topic === undefined ? null : inHostOf(queue, topicNamed(topic));
}

// Advisories.

const systemTopics = '/topic/ActiveMQ.';
const advisoryTopics = '/topic/ActiveMQ.Advisory.';

/** ActiveMQ's names for the kinds of destinations, as a level of an advisory topic. */
const advisoryLevels: Partial<Record<DestinationKind, string>> = {
  queue: 'Queue',
  topic: 'Topic',
  'temp-queue': 'TempQueue',
  'temp-topic': 'TempTopic',
  'remote-temp-queue': 'TempQueue',
  'remote-temp-topic': 'TempTopic',
  dsub: 'Topic',
};

/**
 * Returns the plain topic of the advisories of one kind, such as `Expired`; with a destination, the topic of the
 * advisories about that destination.
 */
export function advisoryTopicName(kind: string, destination: string | null = null): string {
  if (destination === null) return advisoryTopics + kind;
  const destinationKind = kindOf(destination);
  const level = destinationKind === null ? undefined : advisoryLevels[destinationKind];
  const subject = level === undefined ? plainName(destination).slice(1) : `${level}.${bareName(destination)}`;
  return `${advisoryTopics}${kind}.${subject}`;
}

export function isAdvisoryTopic(name: string): boolean {
  return plainName(name).startsWith(advisoryTopics);
}

/**
 * True if a subscription to that destination may receive advisories. A pattern with a wildcard in the first level never
 * does.
 */
export function matchesAdvisories(destination: string): boolean {
  return plainName(destination).startsWith(systemTopics);
}

/** The pattern of the advisories about the consumers of all destinations. */
export const allConsumerAdvisories = '/topic/ActiveMQ.Advisory.Consumer.>';
const subscriberAdvisories = '/topic/ActiveMQ.Advisory.Consumer.Topic.';

/** Returns the topic about whose subscribers the advisory topic reports; null: it reports something else. */
export function topicOfConsumerAdvisory(advisory: string): string | null {
  return advisory.startsWith(subscriberAdvisories) ? topicNamed(advisory.slice(subscriberAdvisories.length)) : null;
}

/** Begin the names of topics with a meaning of their own: RabbitMQ's built-in exchanges, advisories, virtual topics. */
export const reservedTopicPrefixes: readonly string[] = ['/topic/amq.', systemTopics, topicNamed(virtualTopicPrefix)];

/** The limit for a bare name, in bytes. A prefix that the broker has added, such as `DLQ.`, does not count. */
export const readableNameBytesMax = 1024;

const derivedPart = /^(?:ActiveMQ\.Advisory\.\w{1,20}\.\w{1,10}\.)?(?:DLQ\.)?/;

/**
 * True if the name is short enough for subscribers and operators. They must reach every queue that can get messages:
 * from a virtual topic, the settings, a link or an import, and as the dead letter queue of any of these.
 */
export function isReadableLength(name: string): boolean {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  if (name.length * 3 <= readableNameBytesMax) return true;
  return encodeText(bareName(name).replace(derivedPart, '')).length <= readableNameBytesMax;
}
