import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { QueueMessages } from './queue-messages.ts';

/** Whether the policy denies a dead letter to the message that the list has just found, because it is not persistent. */
export function dropsNonPersistent(list: QueueMessages, { deadLetterNonPersistent }: DestinationPolicy): boolean {
  return list.found.isNonPersistent && !deadLetterNonPersistent;
}

/** Whether the message that the list has just found is destroyed at its limit, instead of becoming a dead letter. */
export function lacksDeadLetter(list: QueueMessages, policy: DestinationPolicy): boolean {
  return policy.deadLetterQueue === null || dropsNonPersistent(list, policy);
}

/**
 * Whether the message that the list has just found leaves its queue if the delivery with this count fails. The master
 * decides by this rule, and a node announces it to workers.
 *
 * A dead letter never moves again automatically, and neither does a message in the dead-letter queue itself. Lost
 * connections can make a dead letter, but they do not count towards the destruction of a message.
 */
export function isLastDelivery(
  queue: string,
  list: QueueMessages,
  deliveryCount: number,
  policy: DestinationPolicy,
  maxDeliveries: number,
): boolean {
  if (deliveryCount < maxDeliveries || list.deadLetter !== null || queue === policy.deadLetterQueue) return false;
  return !lacksDeadLetter(list, policy) || deliveryCount - list.found.lostConnections >= maxDeliveries;
}
