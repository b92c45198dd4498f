import { joinComposite, splitComposite } from './composite.ts';
import { isTemporaryTopic } from './temporary.ts';

const exclusionMark = '!';

export function isTopic(destination: string): boolean {
  return destination.startsWith('/topic/') || isTemporaryTopic(destination);
}

/** `/queue/Consumer.NAME.VirtualTopic.X` receives the messages sent to `/topic/VirtualTopic.X`. */
const virtualTopicQueue = /^\/queue\/Consumer\.[^.,*>]+\.(VirtualTopic\.[^,]+)$/s;

/** True for the queue of a virtual topic. A name with wildcards is still one queue, bound to all matching topics. */
export function isVirtualTopicQueue(queue: string): boolean {
  return virtualTopicQueue.test(queue);
}

/** Returns the topic bound to this queue; null: the queue belongs to no virtual topic. */
export function virtualTopicOf(queue: string): string | null {
  const topic = virtualTopicQueue.exec(queue)?.[1];
  return topic === undefined ? null : `/topic/${topic}`;
}

const retainedPrefix = '/retained/';

/** True if the queue stores messages for a topic's subscribers, who never see its name. */
export function isTopicBacklog(queue: string): boolean {
  return queue.startsWith('/dsub/') || isRetainedQueue(queue);
}

/**
 * True if the durable subscription belongs to no client, so that all its subscribers share the messages. Its name
 * starts with `_.` (RabbitMQ's, by `id`), `~.` or `~~.` (RabbitMQ's named queues), which no client-id does.
 */
export function isSharedSubscription(queue: string): boolean {
  return /^\/dsub\/(?:_|~~?)\./.test(queue);
}

/** True for a shared subscription that ends with its last consumer. */
export function endsWithConsumers(queue: string): boolean {
  return queue.startsWith('/dsub/~~.');
}

/** Returns the topic whose last messages the queue retains; null: it retains none. */
export function topicOfRetained(queue: string): string | null {
  return isRetainedQueue(queue) ? `/topic/${queue.slice(retainedPrefix.length)}` : null;
}

/** Returns the queue that retains the last messages of the topic. */
export function retainedQueueName(topic: string): string {
  return retainedPrefix + topic.slice(topic.indexOf('/', 1) + 1);
}

export function isRetainedQueue(queue: string): boolean {
  return queue.startsWith(retainedPrefix);
}

/**
 * Encodes the queues that receive a topic message, in place of the destination in its record. The topic alone: all
 * queues bound to it. `TOPIC,!A,!B`: all except those. `TOPIC,!,A,B`: only those.
 */
export function encodeTopicRoute(topic: string, chosen: readonly string[], others: readonly string[]): string {
  if (others.length === 0) return topic;
  if (others.length <= chosen.length) return joinComposite([topic, ...others.map((queue) => exclusionMark + queue)]);
  return joinComposite([topic, exclusionMark, ...chosen]);
}

/** Like `encodeTopicRoute`, for a message that a single queue receives. */
export function encodeSingleQueueRoute(topic: string, queue: string): string {
  return joinComposite([topic, exclusionMark, queue]);
}

/** Like `encodeTopicRoute`, for a message that no queue receives. */
export function encodeEmptyRoute(topic: string): string {
  return joinComposite([topic, exclusionMark]);
}

/** Begins the name of a temporary queue that never has an owner, so that replicas of every version skip it. */
const topicNotePrefix = '/remote-temp-queue/0./topic/';

/**
 * Encodes a queue that receives an imported message without a binding, with a note of the topic to which the message
 * was first sent: `QUEUE,/remote-temp-queue/0.TOPIC!`.
 */
export function encodeNotedRoute(queue: string, topic: string): string {
  return joinComposite([queue, topicNotePrefix + topic.slice('/topic/'.length) + exclusionMark]);
}

export function isTopicNote(name: string): boolean {
  return name.startsWith(topicNotePrefix);
}

/** Returns the topic in a route of `encodeNotedRoute`; null: it is another route. */
export function readNotedTopic(route: string): string | null {
  const note = route.slice(route.indexOf(',') + 1);
  return isTopicNote(note) ? `/topic/${note.slice(topicNotePrefix.length, -1)}` : null;
}

/** Returns the topic of a route; for other messages the destination. */
export function readRouteTopic(route: string): string {
  const end = route.indexOf(',');
  return end === -1 ? route : route.slice(0, end);
}

/** Returns those of the topic's bound queues that receive the message. */
export function selectRoutedQueues(route: string, all: readonly string[]): readonly string[] {
  if (!route.includes(',')) return all;
  const named = splitComposite(route).slice(1);
  if (named[0] === exclusionMark) {
    const chosen = new Set(named);
    return all.filter((queue) => chosen.has(queue));
  }
  const excluded = new Set(named);
  return all.filter((queue) => !excluded.has(exclusionMark + queue));
}

/** Like `readRouteTopic`, but keeps a list of destinations whole. For texts that users read. */
export function withoutRoute(destination: string): string {
  const hasRoute = destination.includes(`,${exclusionMark}`) || readNotedTopic(destination) !== null;
  return hasRoute ? readRouteTopic(destination) : destination;
}
