import type { Steps } from '@lockstep/kernel';
import { copyBytes } from '../../model/copy-bytes.ts';
import type { Message } from '../../model/effects.ts';
import type { TopicSubscription } from './topic-subscription.ts';

/** Memory of which a subscription needs less than this part is given up. */
const denseShare = 1 / 3;
const parts = ['headerBlock', 'body'] as const;

/**
 * Moves the messages that subscriptions hold out of memory that they hardly use. `copyBytes` puts the short messages of all
 * topics side by side, so beside a busy topic each held message keeps a whole slab alive. Afterwards
 * `TopicSubscription.heldBytes` is about true again.
 */
export function* compactMessages(subscriptions: Iterable<TopicSubscription>): Steps {
  /** Subscribers of one topic share their messages, which need to move only once. */
  const filled = new Set<ArrayBufferLike>();
  for (const subscription of subscriptions) {
    // One that only waits for the node's turn frees its messages anyway.
    const messages = subscription.hasWork ? [] : subscription.listHeld();
    const sparse = findSparse(messages);
    for (const memory of sparse) if (filled.has(memory)) sparse.delete(memory);
    if (sparse.size > 0) for (const message of messages) moveOut(message, sparse, filled);
    yield 1 + messages.length;
  }
}

function findSparse(messages: readonly Message[]): Set<ArrayBufferLike> {
  const usedBytes = new Map<ArrayBufferLike, number>();
  for (const message of messages) {
    for (const part of parts) {
      const { buffer, length } = message[part];
      usedBytes.set(buffer, (usedBytes.get(buffer) ?? 0) + length);
    }
  }
  const sparse = new Set<ArrayBufferLike>();
  for (const [memory, bytes] of usedBytes) if (bytes < denseShare * memory.byteLength) sparse.add(memory);
  return sparse;
}

/** The message itself changes, so that all its holders gain. They notice nothing, because the bytes are equal. */
function moveOut(
  message: Record<(typeof parts)[number], Uint8Array>,
  sparse: ReadonlySet<ArrayBufferLike>,
  filled: Set<ArrayBufferLike>,
): void {
  for (const part of parts) {
    if (!sparse.has(message[part].buffer)) continue;
    message[part] = copyBytes(message[part]);
    filled.add(message[part].buffer);
  }
}
