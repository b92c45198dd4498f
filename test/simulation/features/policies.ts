import { defaultPolicy, defaultPolicyOf } from '@lockstep/core';
import type { BrokerNodeOptions } from '@lockstep/node';

import type { FeatureName } from './names.ts';

/** The maximum number of messages in the queue of the feature `full queues`. */
const fullQueueMessagesMax = 4;
/** The number of retained messages of the topic for retroactive subscribers. */
export const retained = 5;

/**
 * The destination policies that the features need. Queues have limits only if the feature `full queues` is selected.
 */
export function featurePolicies(features: readonly FeatureName[]): NonNullable<BrokerNodeOptions['destinations']> {
  return {
    collectors: [],
    onReload: null,
    isForDeadLetters: () => false,
    limitsQueues: features.includes('full queues'),
    deletesIdleQueues: false,
    policyOf: (destination) => {
      if (destination === '/queue/narrow') return { ...defaultPolicy, messagesMax: fullQueueMessagesMax };
      return destination === '/topic/retained.news' ? { ...defaultPolicy, retained } : defaultPolicyOf(destination);
    },
  };
}
