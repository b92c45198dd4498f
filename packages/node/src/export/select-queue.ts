import type { LiveMessage } from '@lockstep/core';
import { forwardQueueName } from '@lockstep/kernel';

/**
 * Returns the message if it waits in `queue`, otherwise null.
 *
 * A topic message for linked brokers is listed once, with its topic as `destination`, and all those brokers in
 * `forLinks`. For `/forward/lyon`, a message with `forLinks` lyon and nice is returned with only lyon.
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
