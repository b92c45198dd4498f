import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { BrokerEffect } from '../model/effects.ts';
import type { TopicSubscription } from './topic-subscription.ts';

export interface SlowSubscribersOptions {
  readonly policyOf: (destination: string) => DestinationPolicy;
  /** Maximum bytes waiting for one subscription beyond its window. */
  readonly topicBacklogBytesMax: number;
}

/** Applies the policy for slow topic subscribers, and reports them with the effect `slowSubscriber`. */
export class SlowSubscribers {
  readonly #options: SlowSubscribersOptions;

  constructor(options: SlowSubscribersOptions) {
    this.#options = options;
  }

  /** Returns the consumers to disconnect. */
  applyPolicies(behind: readonly TopicSubscription[], effects: BrokerEffect[]): readonly TopicSubscription[] {
    const { policyOf, topicBacklogBytesMax: bytesMax } = this.#options;
    return behind.filter((consumer) => {
      const { pendingMessagesMax: messagesMax } = consumer;
      if (consumer.isGone || (consumer.backlogBytes <= bytesMax && consumer.backlogMessages <= messagesMax))
        return false;
      const { session, subscription, destination, droppedMessages: before, backlogBytes: waitingBytes } = consumer;
      // A subscriber with a limit of its own has asked for the newest messages.
      const whenSlow = messagesMax === Infinity ? policyOf(destination).whenSlow : 'drop-oldest';
      if (whenSlow !== 'disconnect') consumer.drop(whenSlow === 'drop-oldest' ? 'oldest' : 'newest', bytesMax);
      const { droppedMessages } = consumer;
      // Reports the first drop, and then each doubling of the number of dropped messages.
      if (before === 0 || Math.log2(before) < Math.floor(Math.log2(droppedMessages))) {
        const details = { session, subscription, destination, whenSlow, waitingBytes, droppedMessages };
        effects.push({ type: 'slowSubscriber', ...details });
      }
      return whenSlow === 'disconnect';
    });
  }
}
