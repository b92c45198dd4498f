import { defaultPolicy, defaultPolicyOf } from '@lockstep/core';
import type { BrokerNodeOptions } from '@lockstep/node';

import type { FeatureName } from './names.ts';

/** The maximum number of messages in the queue of the feature `full queues`. */
const fullQueueMessagesMax = 4;
/** The number of retained messages of the topic for retroactive subscribers. */
export const retained = 5;
/** The topics of the feature `streams`, and the only one of them that removes messages. */
export const roomTopics = '/topic/room.*';
export const shortRoom = '/topic/room.short';
/** The policies of these topics ask linked brokers for their messages. */
export const retainedTopics: readonly string[] = ['/topic/retained.news', roomTopics];

/**
 * The destination policies that the features need. Queues have limits only if the feature `full queues` is selected.
 */
export function featurePolicies(features: readonly FeatureName[]): NonNullable<BrokerNodeOptions['destinations']> {
  return {
    rules: [],
    retentionRules: [],
    collectors: [],
    onReload: null,
    isForDeadLetters: () => false,
    limitsQueues: features.includes('full queues'),
    deletesIdleQueues: false,
    hasStreams: false,
    retainedTopics,
    policyOf: (destination) => {
      if (destination === '/queue/narrow') return { ...defaultPolicy, maxMessages: fullQueueMessagesMax };
      if (destination === shortRoom) return { ...defaultPolicy, retain: 12 };
      if (destination.startsWith('/topic/room.')) return { ...defaultPolicy, retainFor: 86_400_000_000 };
      return destination === '/topic/retained.news'
        ? { ...defaultPolicy, retain: retained }
        : defaultPolicyOf(destination);
    },
  };
}
