import { bareName, inHostOf, temporaryName, topicNamed } from '@lockstep/kernel';
import { joinComposite, splitComposite } from './composite.ts';

const exclusionMark = '!';

/**
 * Encodes a *topic route*: the text that a topic message's record has in place of its destination, and that says which
 * queues receive the message. It has nothing to do with the routes of links. The topic alone: all queues bound to it.
 * `TOPIC,!A,!B`: all except those. `TOPIC,!,A,B`: only those.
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

/** Adds `,!QUEUE` to a topic route of any form, for each queue that does not receive the message after all. */
export function encodeMissingRoute(route: string, queues: readonly string[]): string {
  return joinComposite([route, ...queues.map((queue) => exclusionMark + queue)]);
}

/** Whether `encodeMissingRoute` has added the queue. */
export function routeMisses(route: string, queue: string): boolean {
  return route.includes(queue) && splitComposite(route).includes(exclusionMark + queue);
}

/** Encodes an imported message that only these linked brokers and queues receive: `TOPIC,!,paris,rome`. */
export function encodeLinksRoute(topic: string, brokers: readonly string[], queues: readonly string[]): string {
  return joinComposite([topic, exclusionMark, ...brokers, ...queues]);
}

/** Returns the brokers in a route of `encodeLinksRoute`; none: it is another route. */
export function readRouteBrokers(route: string): readonly string[] {
  const [, mark, ...names] = splitComposite(route);
  return mark === exclusionMark ? names.filter((name) => !name.startsWith('/')) : [];
}

/**
 * The start of a note (`encodeNotedRoute`). A note looks like the name of a temporary queue that never has an owner, so
 * replicas of every version skip it.
 */
const topicNotePrefix = temporaryName('queue', 0, topicNamed(''));

/**
 * Encodes the destination of an imported message that enters its queue directly, and not through a binding. It adds a
 * note of the topic to which the message was first sent: `QUEUE,/remote-temp-queue/0.TOPIC!`.
 */
export function encodeNotedRoute(queue: string, topic: string): string {
  return joinComposite([queue, topicNotePrefix + bareName(topic) + exclusionMark]);
}

export function isTopicNote(name: string): boolean {
  return name.startsWith(topicNotePrefix);
}

/** Returns the topic in a route of `encodeNotedRoute`; null: it is another route. */
export function readNotedTopic(route: string): string | null {
  const note = route.slice(route.indexOf(',') + 1);
  return isTopicNote(note) ? inHostOf(route, topicNamed(note.slice(topicNotePrefix.length, -1))) : null;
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
    return all.filter((queue) => chosen.has(queue) && !chosen.has(exclusionMark + queue));
  }
  const excluded = new Set(named);
  return all.filter((queue) => !excluded.has(exclusionMark + queue));
}

/** Like `readRouteTopic`, but keeps a list of destinations whole. For texts that users read. */
export function withoutRoute(destination: string): string {
  const hasRoute = destination.includes(`,${exclusionMark}`) || readNotedTopic(destination) !== null;
  return hasRoute ? readRouteTopic(destination) : destination;
}
