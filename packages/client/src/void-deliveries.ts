/**
 * After an acknowledgement timeout, Lockstep takes deliveries back and fills the prefetch window again. A program that
 * stands still would collect these *void* deliveries without end. The broker takes the oldest deliveries of a queue
 * first, so a delivery is void if more than a window of later ones from its queue have not been read either.
 */
import { isTopicAddress } from './topic-gaps.ts';
import type { IncomingMessage } from './incoming-message.ts';

/** No window of Lockstep has more bytes, apart from its last message, or more messages than fit into these bytes. */
const windowBytesMax = 16 * 1024 * 1024;
export const windowMessagesMax: number = 1024 * 1024;
/** A subscription to a name without a prefix has two windows. */
const windows = 2;

/** `unread` is in the order of arrival. `prefetch`: the subscription's window has at most this many messages. */
export function findVoidDeliveries(unread: readonly IncomingMessage[], prefetch: number): ReadonlySet<IncomingMessage> {
  const found = new Set<IncomingMessage>();
  const laterOf = new Map<string, { count: number; bytes: number }>();
  for (const message of [...unread].reverse()) {
    // The messages of a durable subscription's topics wait in one queue.
    const queue = isTopicAddress(message.destination) ? '' : message.destination;
    const later = laterOf.get(queue) ?? { count: 0, bytes: 0 };
    laterOf.set(queue, later);
    if (later.count >= windows * prefetch || later.bytes >= windows * windowBytesMax) found.add(message);
    if (++later.count > windows) later.bytes += message.body.length;
  }
  return found;
}
