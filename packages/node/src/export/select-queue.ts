import type { LiveMessage } from '@lockstep/core';
import { forwardQueueName } from '@lockstep/kernel';

/**
 * Returns the message as it waits in `queue`; null: it does not. A message of a forward queue is listed once, with its
 * topic as `destination`, for all linked brokers. Only the broker of that queue stays in `forLinks`.
 */
export function selectForQueue<Message extends Pick<LiveMessage, 'forLinks'>>(
  queue: string,
  destination: string,
  message: Message,
): Message | null {
  if (destination === queue) return message;
  const broker = message.forLinks?.find((one) => forwardQueueName(destination, one) === queue);
  return broker === undefined ? null : { ...message, forLinks: [broker] };
}
