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
import type { DestinationCatalog } from '@lockstep/node';

/** What the permissions need to know of a destination, so that no decision has to look at the form of its name. */
export interface DestinationDescription {
  /** `internal`: the broker's own, such as the queue of scheduled messages to any destination. */
  readonly kind: 'ordinary' | 'durable' | 'temporary' | 'internal';
  /**
   * The other destinations whose messages it holds at a client's request. If a policy fills the queue instead, the
   * source is not listed: the policy grants those messages to the queue's readers.
   */
  readonly sources: readonly string[];
  /**
   * The destinations whose permissions decide who may see, manage and create it: the destination itself, or the topics
   * whose backlog it holds.
   */
  readonly origins: readonly string[];
  /**
   * For a queue `A::Q` that is bound to the topic `A`: that topic. A message that is sent to the queue reaches
   * subscribers of `A`, so it also needs the permission for `A`.
   */
  readonly address?: string;
  /** It is `A::A`, whose messages are for the consumers of `A`. */
  readonly isAlias?: boolean;
}

export function describeDestination(name: string, catalog: DestinationCatalog): DestinationDescription {
  const itself = { kind: 'ordinary', sources: [], origins: [name], isAlias: aliasTargetOf(name) !== null } as const;
  if (isTemporary(name)) return { ...itself, kind: 'temporary' };
  if (isDurableQueue(name)) {
    // A client can subscribe to `/dsub/NAME` before that durable subscription exists. The subscription may later be
    // bound to any topic, so all topics count as its sources until then.
    const bound = catalog.topicOf(name) ?? allTopics;
    const [topics, queue] = [splitComposite(bound), queueOfNamedSubscription(name, bound)];
    const takesQueue = queue !== null && catalog.isSubscribedByName?.(queue) === true;
    return { kind: 'durable', sources: takesQueue ? [...topics, queue] : topics, origins: topics };
  }
  const retained = topicOfRetained(name);
  if (retained !== null) return { ...itself, sources: [retained], origins: [retained] };
  if (!isNamedDestination(name)) return { ...itself, kind: 'internal' };
  const virtual = virtualTopicOf(name);
  if (virtual !== null && !catalog.collectsVirtualTopic(name)) return { ...itself, sources: [virtual] };
  const address = qualifiedTopicOf(name);
  const isBound = address !== null && splitComposite(catalog.topicOf(name) ?? '').includes(address);
  return isBound ? { ...itself, sources: [address], address } : itself;
}
