/*
 * The *forward queues* (ADR 0044). A stored topic message or a reply for another broker waits in that broker's forward
 * queue until a link takes it. The replicated state calls these functions while it applies the log.
 *
 * For example, the message at position 40 is for Lyon and Nice. `addForward` puts it into /forward/lyon and
 * /forward/nice, which share its record in the log. One link leads to both brokers, so `takeForward` removes it from
 * both queues, and returns one `TopicCopy` for the link. When the receiver has stored that copy, `countCopyLeft`
 * follows. After a refusal, `addForward` puts it back.
 *
 * Invariant: a queue's *account*, which counts the messages that enter and leave, still has a message while a link
 * holds it. Each queue and each copy holds one reference to the record. `retainShared` takes such a reference, and the
 * log keeps the record while one exists.
 *
 * A queue's `list` has a cursor. `find` and `findFrom` move it, and `found`, `position`, `size` and `dropFound` refer
 * to the message at it. Each message of a forward queue has `traits` with `forward`.
 */
import { forwardQueueName, isForwardQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { ForwardingTarget, TopicCopy } from '../../links/forwarded-message.ts';
import { defaultPriority } from '../../model/attributes.ts';
import type { LeaveReason } from '../../model/queue-account.ts';
import { sharedFlag } from '../messages/message-chunk.ts';
import { countPresent } from '../queues/present-messages.ts';
import type { Queue } from '../queues/queue.ts';
import type { ReplicatedState } from '../replicated-state.ts';

/**
 * Puts a message into the forward queue of each broker to which it is addressed. `how` is one of:
 *
 * - `new`: the message enters the queues, and their accounts count it.
 * - `returned`: it comes back from a link, so the accounts have counted it already.
 * - `oversized`: like `returned`, but the next broker has refused it for its size.
 *
 * Each queue takes its own reference to the record, so a caller that has one must still release it. `copy.to` lists the
 * brokers, each with the message's number for it, by which that broker recognizes a repetition.
 */
export function addForward(state: ReplicatedState, copy: TopicCopy, how: 'new' | 'returned' | 'oversized'): void {
  const { links, messages, accounts } = state;
  const { topic, arrivedMs, position, size } = copy;
  // `way` has the topic, the origin of the numbers, and the brokers passed. Messages with equal ones share the object.
  const way = messages.forwardWays.share(copy);
  // Messages expire only after `beginForwardQueues`; 0: never.
  const expiresAtMs = links.hasForwardQueues ? copy.expiresAtMs : 0;
  for (const [broker, number] of copy.to) {
    const queue = messages.queue(forwardQueueName(topic, broker));
    if (queue.list.find(position)) {
      // A neighbour has named the broker twice, or a repair has lost the entry that took the message.
      if (how !== 'new') accounts.leave(queue.name, 'dropped');
      continue;
    }
    if (how === 'new') accounts.enter(queue.name);
    const forward = { way, arrivedMs, number };
    const traits = { deadLetter: null, expiresAtMs, notBeforeMs: 0, group: 0, forward };
    messages.retainShared(position, size);
    messages.add(queue, defaultPriority, position, size, sharedFlag, traits);
    // If the message is older than the entry that is being applied, readers of the queue may have passed its place.
    // `lateArrivals` lets an operation such as a purge leave a message that has returned after it began.
    // `changes.returnedForwards` tells the links, and exists only on the master.
    if (how !== 'new' && position < state.applied) messages.lateArrivals.add(queue, position);
    if (position < state.applied)
      links.changes?.returnedForwards.push({ queue: queue.name, position, isOversized: how === 'oversized' });
  }
}

/** Returns the broker's forward queue that has the message at that position. The queue's list then stands at it. */
export function findForward({ messages }: ReplicatedState, broker: string, position: number): Queue | undefined {
  return messages.directory.forwardQueues.get(broker)?.find(({ list }) => list.find(position));
}

/**
 * Describes the message at that position as one copy. The copy is addressed to each of `brokers` whose forward queue
 * has the message; null: no such queue has it.
 */
export function describeForward(
  state: ReplicatedState,
  position: number,
  brokers: readonly string[],
): TopicCopy | null {
  let copy: TopicCopy | null = null;
  const to: ForwardingTarget[] = [];
  for (const broker of brokers) {
    const list = findForward(state, broker, position)?.list;
    if (list === undefined) continue;
    const { forward, expiresAtMs } = list.found.traits!;
    const { way, arrivedMs, number } = forward!;
    const { topic, origin, path } = way;
    copy ??= { topic, origin, path, arrivedMs, position: list.position, size: list.size, expiresAtMs, to };
    to.push([broker, number]);
  }
  return copy;
}

/**
 * Like `describeForward`, but also removes the message from these queues. Their accounts still count it. The caller
 * gets one reference to the message's record, and must release it.
 */
export function takeForward(state: ReplicatedState, position: number, brokers: readonly string[]): TopicCopy | null {
  const copy = describeForward(state, position, brokers);
  if (copy === null) return null;
  state.messages.retainShared(position, copy.size);
  for (const [broker] of copy.to) {
    const queue = findForward(state, broker, position);
    if (queue !== undefined) state.messages.dropFound(queue, null);
  }
  return copy;
}

/** Tells the accounts of the forward queues that a copy from `takeForward` has left for good. */
export function countCopyLeft({ accounts }: ReplicatedState, { topic, to }: TopicCopy, reason: LeaveReason): void {
  for (const [broker] of to) accounts.leave(forwardQueueName(topic, broker), reason);
}

/** Lists the messages of all forward queues, each once, in the order of the log. */
export function listForwards(state: ReplicatedState): readonly TopicCopy[] {
  const waiting = new Map<LogPosition, string[]>();
  for (const [broker, queues] of state.messages.directory.forwardQueues)
    for (const { list } of queues)
      for (let from = 0; list.findFrom(from); from = list.position + 1)
        waiting.getOrInsert(list.position, []).push(broker);
  return [...waiting]
    .sort(([one], [other]) => one - other)
    .map(([position, brokers]) => describeForward(state, position, brokers.sort())!);
}

/**
 * Applies the entry from which forward queues have accounts and expiry, which data of older versions lacks. The
 * accounts begin with the present messages. Has no effect the second time.
 */
export function beginForwardQueues(state: ReplicatedState): void {
  if (state.links.hasForwardQueues) return;
  state.links.forwardQueuesSince = state.applied;
  const present = countPresent(state);
  for (const queue of [...present.keys()].filter(isForwardQueue).sort())
    state.accounts.enter(queue, present.get(queue));
}
