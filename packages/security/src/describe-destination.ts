import { splitComposite } from '@lockstep/core';
import {
  aliasTargetOf,
  allTopics,
  isDurableQueue,
  isNamedDestination,
  isTemporary,
  qualifiedTopicOf,
  queueOfNamedSubscription,
  topicOfRetained,
  virtualTopicOf,
} from '@lockstep/kernel';
import type { DestinationDirectory } from '@lockstep/node';

/** What the permissions need to know of a destination, so that no decision has to look at the form of its name. */
export interface DestinationDescription {
  /** `internal`: the broker's own, such as the queue of scheduled messages to any destination. */
  readonly kind: 'ordinary' | 'durable' | 'temporary' | 'internal';
  /** The destinations whose messages it holds at a client's request. A policy that fills a queue grants the messages. */
  readonly sources: readonly string[];
  /** The destinations with which it is seen, managed and created: itself, or the topics whose backlog it is. */
  readonly origins: readonly string[];
  /** The topic of a bound queue `A::Q`, whose subscribers a message for the queue reaches. */
  readonly address?: string;
  /** It is `A::A`, whose messages are for the consumers of `A`. */
  readonly isAlias?: boolean;
}

export function describeDestination(name: string, directory: DestinationDirectory): DestinationDescription {
  const itself = { kind: 'ordinary', sources: [], origins: [name], isAlias: aliasTargetOf(name) !== null } as const;
  if (isTemporary(name)) return { ...itself, kind: 'temporary' };
  if (isDurableQueue(name)) {
    // A consumer that subscribes before the subscription exists could receive messages of any topic.
    const bound = directory.topicOf(name) ?? allTopics;
    const [topics, queue] = [splitComposite(bound), queueOfNamedSubscription(name, bound)];
    const takesQueue = queue !== null && directory.isSubscribedByName?.(queue) === true;
    return { kind: 'durable', sources: takesQueue ? [...topics, queue] : topics, origins: topics };
  }
  const retained = topicOfRetained(name);
  if (retained !== null) return { ...itself, sources: [retained], origins: [retained] };
  if (!isNamedDestination(name)) return { ...itself, kind: 'internal' };
  const virtual = virtualTopicOf(name);
  if (virtual !== null && !directory.collectsVirtualTopic(name)) return { ...itself, sources: [virtual] };
  const address = qualifiedTopicOf(name);
  const isBound = address !== null && splitComposite(directory.topicOf(name) ?? '').includes(address);
  return isBound ? { ...itself, sources: [address], address } : itself;
}
