import type { EdgeParts } from '../edge-parts.ts';
import { firstLiveTag } from '../topics/topic-subscription.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';
import type { LocalCopySubscription } from './local-copy-subscription.ts';
import type { MultiQueueSubscription, QueueSubscription } from './queue-subscription.ts';

/** Takes deliveries out of their window: the master's window for a queue's message, and this node's for a copy. */
export function keepDeliveries(
  parts: EdgeParts,
  subscription: QueueSubscription | MultiQueueSubscription | TopicSubscription | LocalCopySubscription,
  tags: readonly number[],
): void {
  switch (subscription.kind) {
    case 'queue':
      for (const position of tags) parts.consumers.keep(subscription, position);
      return;
    case 'multi-queue':
      for (const tag of tags) {
        const delivered = subscription.find(tag);
        if (delivered !== undefined) parts.consumers.keep(delivered.consumer, delivered.position);
        else if (subscription.topic !== null && tag > 0) keepDeliveries(parts, subscription.topic, [tag]);
      }
      return;
    case 'topic':
      for (const tag of tags) {
        if (subscription.replay !== null && tag < firstLiveTag) keepDeliveries(parts, subscription.replay, [tag]);
        else subscription.keep(tag);
      }
      if (subscription.hasWork) parts.topics.wake(subscription);
      return;
    case 'local-copy':
      for (const tag of tags) subscription.keep(tag);
      parts.localCopies.wake(subscription);
  }
}
