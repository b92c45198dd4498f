import { isTopic } from '@lockstep/kernel';
import type { MessageAmount } from '../../model/destinations/queue-amounts.ts';
import type { DestinationSendStatus } from '../../model/status.ts';
import type { EdgeContext } from '../edge-context.ts';

/** Senders are told once a queue has reached this part of a limit. */
const scarceFrom = 0.9;

/** True if the policy limits the queue's messages or bytes. */
export function isLimited({ options }: EdgeContext, queue: string): boolean {
  const { maxMessages, maxBytes } = options.policyOf(queue);
  return maxMessages !== Infinity || maxBytes !== Infinity;
}

/**
 * Describes a queue with a limit as this node knows it: from the state that it has applied, and its own clients' messages
 * in flight. Messages in flight on other nodes are not included, so the queue can exceed its limit. Null: the queue has
 * enough room, or no limit that makes senders wait.
 */
export function sendStatusOf(
  { options, state }: EdgeContext,
  destination: string,
  inFlight: MessageAmount | undefined,
): DestinationSendStatus | null {
  const { maxMessages, maxBytes, whenFull, countUnacknowledged } = options.policyOf(destination);
  if ((maxMessages === Infinity && maxBytes === Infinity) || isTopic(destination)) return null;
  if (whenFull === 'drop-oldest' || whenFull === 'dead-letter') return null;
  // This limit counts only the messages that no consumer holds, and only the master knows which those are.
  if (!countUnacknowledged) return null;
  const queue = state.queues.get(destination);
  const prepared = state.branches.amountFor(destination);
  const messages = (queue?.list.length ?? 0) + (inFlight?.messages ?? 0) + (prepared?.messages ?? 0);
  const bytes = (queue?.bytes ?? 0) + (inFlight?.bytes ?? 0) + (prepared?.bytes ?? 0);
  if (messages < maxMessages * scarceFrom && bytes < maxBytes * scarceFrom) return null;
  const full = messages >= maxMessages || bytes >= maxBytes;
  const text =
    messages >= maxMessages * scarceFrom
      ? `${messages} of ${maxMessages} messages (maxMessages)`
      : `${bytes} of ${maxBytes} bytes (maxBytes)`;
  return { isFull: full && whenFull === 'wait', reason: `the queue is ${full ? '' : 'nearly '}full: ${text}` };
}
