import type { DestinationPolicy, DurableClaim, Replica } from '@lockstep/core';
import { splitComposite } from '@lockstep/core';
import { isNamedQueue, isSharedSubscription } from '@lockstep/kernel';

/** The state of destinations that access decisions depend on. */
export interface DestinationCatalog {
  /** Returns whether the queue exists. */
  readonly exists: (queue: string) => boolean;
  /**
   * Returns the topics that the queue is bound to, as one destination; null if there are none, or the queue does not
   * exist.
   */
  readonly topicOf: (queue: string) => string | null;
  /** Returns the owner of a durable subscription: its login, empty for clients without one, or null if unknown. */
  readonly ownerOf: (queue: string) => string | null;
  /**
   * Returns the claims to a private durable subscription, the owner's first. Empty or absent: there is none, or its name
   * or its topic's policy shares it.
   */
  readonly privateClaimsOf?: (queue: string) => readonly DurableClaim[];
  /** Returns the connection that owns an exclusive queue (see `Access.denies`); null if all may use it. */
  readonly exclusiveTo: (queue: string) => string | null;
  /** Returns whether the queue's policy has `collectVirtualTopic`. */
  readonly collectsVirtualTopic: (queue: string) => boolean;
  /** Returns whether the queue's policy has `subscribeByName`. Absent: none has. */
  readonly isSubscribedByName?: (queue: string) => boolean;
  /** Returns whether the queue is a stream. Absent: none is. */
  readonly isStream?: (queue: string) => boolean;
}

/** Used before the node has started: all queues exist, and none is bound to a topic. */
export const noCatalog: DestinationCatalog = {
  exists: () => true,
  topicOf: () => null,
  ownerOf: () => null,
  exclusiveTo: () => null,
  collectsVirtualTopic: () => false,
};

/** Provides access control with this node's replicated knowledge of destinations. */
export function createDestinationCatalog(
  replica: Pick<
    Replica,
    'hasQueue' | 'isStream' | 'topicOf' | 'durableOwnerOf' | 'durableClaimsOf' | 'exclusiveOwnerOf'
  >,
  policyOf: (queue: string) => DestinationPolicy,
): DestinationCatalog {
  const topicOf = (queue: string): string | null => replica.topicOf(queue);
  return {
    exists: (queue) =>
      replica.hasQueue(queue) || topicOf(queue) !== null || (isNamedQueue(queue) && replica.isStream(queue)),
    isStream: (queue) => replica.isStream(queue),
    topicOf,
    ownerOf: (queue) => replica.durableOwnerOf(queue),
    privateClaimsOf(queue) {
      const topic = topicOf(queue);
      const isShared =
        topic === null || isSharedSubscription(queue) || policyOf(splitComposite(topic)[0]!).sharedSubscriptions;
      return isShared ? [] : replica.durableClaimsOf(queue);
    },
    exclusiveTo: (queue) => replica.exclusiveOwnerOf(queue),
    collectsVirtualTopic: (queue) => policyOf(queue).collectVirtualTopic,
    isSubscribedByName: (queue) => policyOf(queue).subscribedTopics !== null,
  };
}
