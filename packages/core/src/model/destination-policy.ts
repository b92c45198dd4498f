import { hasHostMark, inHostOf, isTopicBacklog, sharedDeadLetterQueue } from '@lockstep/kernel';

import { splitComposite } from './destinations/composite.ts';
import { policyKeyNames, policyKeys } from './policy-keys.ts';
import type { PolicyKey, PolicyKeysWith, PolicyValue, PolicyValues } from './policy-keys.ts';

/** The keys that a policy lacks: they only decide which entry applies, or which value another field has. */
const omittedKeys = ['glob', 'deadLetter', 'subscribeByName'] as const;
type OmittedKey = (typeof omittedKeys)[number];

/** The keys that a policy has in another form than the configuration. */
type TranslatedKey = 'alarmAfter' | 'deadLetterQueue' | 'slowSubscriber' | 'whenFull';

/**
 * The policy of a destination. Decisions for all replicas use the master's policy, and the log stores their outcome.
 * Settings for a single client (slow subscribers) use the policy of its node.
 *
 * `policy-keys.ts` describes the keys. Times are in milliseconds, and sizes in bytes. A configured 0 that means "no
 * limit" or "never" is Infinity here.
 */
export interface DestinationPolicy extends Omit<PolicyValues, OmittedKey | TranslatedKey> {
  /** Null: the key is not set, so only faults raise alarms. */
  readonly alarmAfter: number | null;
  /** Destination of dead letters, `/queue/…`; null: they are dropped. */
  readonly deadLetterQueue: string | null;
  /** If the key is not set, it is `disconnect`, and applies to a subscriber for which the spool has no room. */
  readonly slowSubscriber: NonNullable<PolicyValues['slowSubscriber']>;
  /** The configured `reject-publish` is `reject` with `rejectsTopics`. */
  readonly whenFull: Exclude<PolicyValues['whenFull'], 'reject-publish'>;
  /**
   * Applies with `reject` while the queue is full. True: a SEND to one of its topics is refused, so no receiver gets
   * the message. False: only this queue misses the message.
   */
  readonly rejectsTopics: boolean;
  /** Subscribers of these topics or patterns consume the queue if they name it. Null: no `subscribeByName`. */
  readonly subscribedTopics: readonly string[] | null;
}

/** The values of an entry of `destinations`. A key that is absent has its default. */
export type ConfiguredValues = { readonly [Name in keyof PolicyValues]?: PolicyValues[Name] };

function resolveValue(key: PolicyKey, configured: PolicyValue): PolicyValue {
  const value = configured ?? key.default;
  const isUnlimited = value === 0 && 'zero' in key && (key.zero === 'no limit' || key.zero === 'never');
  return isUnlimited ? Infinity : value;
}

/**
 * Returns the policy that these values give to all destinations. `deadLetterQueue` and `subscribedTopics` depend on the
 * destination, so the caller replaces them.
 */
export function createPolicy(configured: ConfiguredValues): DestinationPolicy {
  const names = policyKeyNames.filter((name) => !omittedKeys.some((omitted) => omitted === name));
  const entries = names.map((name) => [name, resolveValue(policyKeys[name], configured[name])]);
  const values = Object.fromEntries(entries) as Omit<PolicyValues, OmittedKey>;
  const { whenFull } = values;
  const rejectsTopics = whenFull === 'reject-publish';
  return {
    ...values,
    alarmAfter: values.alarmAfter ?? null,
    slowSubscriber: values.slowSubscriber ?? 'disconnect',
    whenFull: rejectsTopics ? 'reject' : whenFull,
    rejectsTopics,
    subscribedTopics: null,
  };
}

/** The policy of destinations without any configuration. */
export const defaultPolicy: DestinationPolicy = createPolicy({});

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
  const limits: Pick<DestinationPolicy, PolicyKeysWith<{ scope: 'all' }> | 'rejectsTopics'> = {
    maxMessages,
    maxBytes,
    whenFull,
    rejectsTopics,
  };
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
