import { isRetainedQueue } from '@lockstep/kernel';

import type { Declaration } from '../../model/declarations.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import type { PendingCopy } from '../messages/pending-copies.ts';
import type { Queue } from '../queues/queue.ts';
import type { ReplicatedState } from '../replicated-state.ts';

/** Has no effect the second time. */
export function beginStreams({ messages, copies, applied }: ReplicatedState): void {
  const { streams } = messages;
  if (streams.isEnabled) return;
  streams.isEnabled = copies.isEnabled = true;
  streams.end = applied;
  // Topics have retained messages before streams were enabled, and nothing shows which of those they have removed. So
  // everything before a topic's oldest message counts as removed.
  for (const { name, list } of [...streams.nonEmpty].toSorted((one, other) => (one.name < other.name ? -1 : 1)))
    if (list.findFrom(0)) streams.noteRemoved(name, list.position - 1);
}

/** Writes the record of a stream if the declaration makes one. `since`: the position of its command. */
export function recordStream(
  { messages: { streams } }: ReplicatedState,
  declaration: Declaration,
  since: number,
): void {
  const { kind, queue } = declaration;
  if (kind !== 'stream' && !(kind === 'binding' && isRetainedQueue(queue))) return;
  streams.records.begin(queue, since, declaration.kind === 'stream' ? declaration : null);
  streams.onActivity?.(queue, false);
}

/** Makes the queue a stream, with the messages that it has. */
export function addStream(state: ReplicatedState, name: string, timeMs: number): void {
  const { streams } = state.messages;
  beginStreams(state);
  // The queue has been a stream before, and consumers may have taken messages while it was an ordinary queue. The end
  // of the streams moves here, so that a new reader starts behind those messages.
  if (streams.hasOrigin && streams.records.hasEnded(name)) streams.advance(state.applied, null);
  streams.watcher?.onChanged(name);
  const queue = state.queues.get(name);
  if (queue === undefined || queue.isStream) return;
  const delayed = takeDelayed(state, queue, timeMs);
  queue.isStream = true;
  for (const copy of delayed) state.copies.enqueue(copy);
  if (queue.list.length === 0) return;
  streams.count(queue, queue.list.length);
  streams.adopted.set(name, { through: (streams.end = state.applied), timeMs });
}

/** Removes the messages that are not due. They stay in the queue's account, and keep their records. */
function takeDelayed({ messages }: ReplicatedState, queue: Queue, timeMs: number): readonly PendingCopy[] {
  const { name: destination, list } = queue;
  const positions: number[] = [];
  for (const priority of list.priorities) {
    const ofPriority = list.list(priority)!;
    for (let from = 0; ofPriority.length > 0 && from !== Infinity;)
      from = ofPriority.findDelayed(timeMs, from, positions);
  }
  return positions
    .toSorted((one, other) => one - other)
    .flatMap((wanted) => {
      if (!list.find(wanted)) return [];
      const { position, size, priority } = list;
      const place = { priority, counts: queue.foundCounts, traits: list.found.traits };
      messages.removeFound(queue, null);
      return [{ destination, position, size, place }];
    });
}

/** Makes the stream an ordinary queue, which keeps its messages. */
export function removeStream(state: ReplicatedState, name: string): void {
  const { streams } = state.messages;
  const queue = state.queues.get(name);
  // From now on, consumers may take the remaining messages. If the queue becomes a stream again, its readers must
  // expect a gap up to this position.
  streams.advance(state.applied, null);
  streams.noteRemoved(name, state.applied);
  streams.forget(name);
  streams.watcher?.onChanged(name);
  if (queue === undefined) return;
  queue.isStream = false;
  if (queue.list.length > 0) {
    streams.count(queue, -queue.list.length);
    // Subscriptions to patterns skip streams. They must now find this queue, as if it had just got its first message.
    state.messages.newlyNonEmpty?.add(name);
    // The limits of a queue apply from now on.
    state.messages.grownQueues?.add(queue);
  }
  queue.listener?.onResumed();
}

/** The topic no longer retains messages, so readers miss the next ones. */
export function endRetention({ messages: { streams }, applied }: ReplicatedState, queue: string): void {
  streams.advance(applied, null);
  streams.noteRemoved(queue, applied);
  streams.forget(queue);
  streams.watcher?.onChanged(queue);
}

/**
 * Adds a hole to a stream that stops collecting a topic, because its readers miss the next messages.
 *
 * A stream that begins to collect (`isAdded`) may have collected the topic before, and then has missed all messages of
 * the pause. So it gets a hole here too, behind the last missed message. The exception is a stream that has no hole of
 * its own and has removed no message (`isComplete`), because it cannot have had such a pause.
 */
export function noteCollectorChange(
  { messages: { streams }, applied }: ReplicatedState,
  queue: string,
  isAdded: boolean,
): void {
  if (!streams.hasOrigin || !streams.isDeclared(queue) || (isAdded && streams.records.isComplete(queue))) return;
  streams.advance(applied, null);
  streams.noteHole(queue, applied);
}

/** Removes the messages up to that position. */
export function trimStream(
  { queues, messages }: ReplicatedState,
  name: string,
  through: number,
  reason: LeaveReason,
): void {
  const queue = queues.get(name);
  if (queue?.isStream !== true) return;
  let last = 0;
  while (queue.list.findFrom(last + 1) && queue.list.position <= through) {
    last = queue.list.position;
    messages.dropFound(queue, reason);
  }
  if (last > 0) messages.streams.noteRemoved(name, last);
}
