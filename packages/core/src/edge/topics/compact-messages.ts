import type { Steps } from '@lockstep/kernel';
import { copyBytes } from '../../model/copy-bytes.ts';
import type { Message } from '../../model/effects.ts';
import type { TopicSubscription } from './topic-subscription.ts';

/** A subscription's messages move out of a buffer if they use less than this part of the buffer. */
const denseShare = 1 / 3;
const parts = ['headerBlock', 'body'] as const;

/**
 * Copies the messages that subscriptions hold out of buffers that are mostly unused. `copyBytes` puts the short
 * messages of all topics side by side in slabs. If a quiet topic shares the slabs with a busy one, each held message of
 * the quiet topic keeps a whole slab alive. After the compaction, `TopicSubscription.heldBytes` is close to the real
 * memory again.
 */
export function* compactMessages(subscriptions: Iterable<TopicSubscription>): Steps {
  /**
   * The buffers that this run has copied into. Subscribers of a topic share their messages, which need to move only
   * once.
   */
  const filled = new Set<ArrayBufferLike>();
  for (const subscription of subscriptions) {
    // A subscription with work only waits for the node's next turn, and then delivers its messages anyway.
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

/**
 * Changes the message in place, so that every subscription that holds it lets go of the old buffer. The bytes stay
 * equal.
 */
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
