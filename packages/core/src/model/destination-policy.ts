import { hasHostMark, inHostOf, isTopicBacklog, sharedDeadLetterQueue } from '@lockstep/kernel';

import { splitComposite } from './destinations/composite.ts';

/**
 * The configured policy of a destination. Decisions for all replicas use the master's policy, and the log stores their
 * outcome. Settings for a single client (slow subscribers) use the policy of its node.
 */
export interface DestinationPolicy {
  /** Counted deliveries after which a message becomes a dead letter; Infinity: no limit. */
  readonly maxDeliveries: number;
  /** Whether a lost connection counts a delivery of the message that its client has held longest. */
  readonly countLostConnections: boolean;
  /** The longest `ack-timeout` of new consumers that acknowledge messages, in milliseconds; Infinity: no limit. */
  readonly ackTimeout: number;
  /** A message of a group is delivered only when the one before it has left the queue (`strictGroupOrder`). */
  readonly strictGroupOrder: boolean;
  /** Deliveries to all consumers together within `ratePeriodMs` (`rateLimit`); Infinity: no limit. */
  readonly rateLimit: number;
  readonly rateLimitPeriod: number;
  /** Messages that all consumers together hold at a time; Infinity: no limit. */
  readonly maxUnacknowledged: number;
  /**
   * How long messages may wait before an alarm names the reason, in milliseconds; Infinity: for ever. Null: only faults
   * raise alarms.
   */
  readonly alarmAfter: number | null;
  /** Destination of dead letters, `/queue/…`; null: they are dropped. */
  readonly deadLetterQueue: string | null;
  /**
   * Delay in milliseconds before a returned message is delivered again. Each further delay is `redeliveryBackoff` times
   * longer, up to `redeliveryDelayMaxMs`.
   */
  readonly redeliveryDelay: number;
  readonly redeliveryBackoff: number;
  readonly redeliveryDelayMax: number;
  /**
   * Maximum time to live of all messages, and the default of those without their own, in milliseconds; Infinity: no
   * limit.
   */
  readonly timeToLive: number;
  /** Which expired messages become dead letters: all, none, or (`asked`) those sent with `persistent:true`. */
  readonly expired: 'asked' | 'dead-letter' | 'discard';
  /**
   * Limits of the queue, and what happens to a message beyond them: its sender waits, it is refused, or the oldest
   * messages are removed.
   */
  readonly maxMessages: number;
  readonly maxBytes: number;
  readonly whenFull: 'wait' | 'reject' | 'drop-oldest' | 'dead-letter';
  /** False: the limits apply only to the messages that no consumer holds. Never with `wait`. */
  readonly countUnacknowledged: boolean;
  /**
   * Applies with `reject` while the queue is full. True: a SEND to one of its topics is refused, so no receiver gets
   * the message. False: only this queue misses the message.
   */
  readonly rejectsTopics: boolean;
  /**
   * Milliseconds after which an unused durable subscription, or queue of a virtual topic, is deleted with its messages;
   * Infinity: never.
   */
  readonly deleteIdle: number;
  /** `deleteIdleMs` also applies to a queue that is bound to no topic. */
  readonly deleteIdleQueues: boolean;
  /** The queue of a virtual topic is bound by its first message, if no consumer has come before. */
  readonly collectVirtualTopic: boolean;
  /** Subscribers of these topics or patterns consume the queue if they name it. Null: no `subscribeByName`. */
  readonly subscribedTopics: readonly string[] | null;
  /** Queues: the queue is a stream. */
  readonly stream: boolean;
  /** Limits of a stream: its messages, their age and their size; 0: none. A topic with any of them retains messages. */
  readonly retain: number;
  readonly retainFor: number;
  readonly retainBytes: number;
  /** Topics: what happens to a subscriber whose backlog is too large. */
  readonly slowSubscriber: 'disconnect' | 'drop-oldest' | 'drop-newest';
  /** Topics: several subscribers may use a durable subscription at the same time and share its messages. */
  readonly sharedSubscriptions: boolean;
}

/** The policy of destinations without any configuration. */
export const defaultPolicy: DestinationPolicy = {
  maxDeliveries: 6,
  countLostConnections: true,
  ackTimeout: Infinity,
  strictGroupOrder: false,
  rateLimit: Infinity,
  rateLimitPeriod: 1000,
  maxUnacknowledged: Infinity,
  alarmAfter: null,
  deadLetterQueue: sharedDeadLetterQueue,
  redeliveryDelay: 0,
  redeliveryBackoff: 1,
  redeliveryDelayMax: 3_600_000,
  timeToLive: Infinity,
  expired: 'asked',
  maxMessages: Infinity,
  maxBytes: Infinity,
  whenFull: 'wait',
  countUnacknowledged: true,
  rejectsTopics: false,
  deleteIdle: Infinity,
  deleteIdleQueues: false,
  collectVirtualTopic: false,
  subscribedTopics: null,
  stream: false,
  retain: 0,
  retainFor: 0,
  retainBytes: 0,
  slowSubscriber: 'disconnect',
  sharedSubscriptions: false,
};

/** `defaultPolicy` with the dead letter queue of the destination's virtual host. */
export function defaultPolicyOf(destination: string): DestinationPolicy {
  if (!hasHostMark(destination)) return defaultPolicy;
  return { ...defaultPolicy, deadLetterQueue: inHostOf(destination, sharedDeadLetterQueue) };
}

/** A forward queue takes only the limits from its policy. It has no dead letters, and the links have their own alarms. */
export function forwardPolicyOf({
  maxMessages,
  maxBytes,
  whenFull,
  rejectsTopics,
}: DestinationPolicy = defaultPolicy): DestinationPolicy {
  const limits = { maxMessages, maxBytes, whenFull, rejectsTopics };
  return { ...defaultPolicy, ...limits, deadLetterQueue: null, expired: 'discard', alarmAfter: Infinity };
}

/** Returns the destination whose policy applies to a queue: for a durable subscription, its `topic`. */
export function policyDestinationOf(queue: string, topic: string | null): string {
  return isTopicBacklog(queue) ? splitComposite(topic ?? queue)[0]! : queue;
}

/** True if a topic with this policy retains messages. */
export function retainsMessages({ retain, retainFor, retainBytes }: DestinationPolicy): boolean {
  return retain > 0 || retainFor > 0 || retainBytes > 0;
}
