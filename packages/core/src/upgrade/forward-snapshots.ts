// Up to feature level 6, a snapshot has no forward queues. It lists each of their messages once, among the links' items.
import type { TopicCopy } from '../links/forwarded-message.ts';
import { addForward, listForwards } from '../state/links/forward-queues.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';

/** Returns the messages that the snapshot of this state must list in that way. */
export function captureListedForwards(state: ReplicatedState): readonly TopicCopy[] {
  return state.links.hasForwardQueues ? [] : listForwards(state);
}

/** Puts a listed message into its queues. They take over the caller's reference to its record. */
export function restoreListedForward(state: ReplicatedState, copy: TopicCopy): void {
  addForward(state, copy, 'new');
  state.messages.releaseShared(copy.position, copy.size);
}
