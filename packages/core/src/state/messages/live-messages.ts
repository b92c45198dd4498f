import type { MessageReference } from '../../model/effects.ts';
import { QueueMerge } from '../queues/queue-merge.ts';
import type { Queue } from '../queues/queue.ts';
import type { BoundCopy } from '../links/replicated-link-state.ts';
import { deliveriesIn, returnedFlag } from './message-chunk.ts';
import type { ReplicatedState } from '../replicated-state.ts';

type UnqueuedMessage = Pick<BoundCopy, 'destination' | 'position' | 'size' | 'place'>;

/** A waiting or unsettled message. `readMessage` builds the full message from it and its record. */
export interface LiveMessage extends MessageReference {
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** Number of counted deliveries. */
  readonly count: number;
  /** A consumer or a linked broker may have had the message, although no delivery was counted. */
  readonly isRedelivered?: true;
  /** The message must not be delivered before this time; 0: no restriction. */
  readonly notBeforeMs: number;
  /** Its expiry in this queue, which can be earlier than the one in its record; absent or 0: none. */
  readonly expiresAtMs?: number;
  /** If `destination` is a topic: the linked brokers that have not confirmed the message. */
  readonly forLinks?: readonly string[];
}

/**
 * Lists every live message by queue name. Messages in flight to other brokers or waiting in `PendingCopies` come first,
 * then the others in queue order. The messages of streams come last, in the order of the log. Those of forward queues
 * are left out: see `LinkRecovery.topicMessages`.
 */
export function* liveMessages(state: ReplicatedState): Iterable<LiveMessage> {
  const { queues, links, copies: pending } = state;
  const bound = new Map<string, UnqueuedMessage[]>();
  const inFlight = new Set<UnqueuedMessage>(Array.from(links.boundQueueMessages(), (one) => one.copy));
  for (const copy of [...inFlight, ...pending.all()]) {
    if (state.messages.streams.isStream(copy.destination)) continue;
    if (!bound.has(copy.destination)) bound.set(copy.destination, []);
    bound.get(copy.destination)!.push(copy);
  }
  for (const destination of [...new Set([...queues.keys(), ...bound.keys()])].toSorted()) {
    const copies = bound.get(destination) ?? [];
    for (const copy of copies.toSorted((left, right) => left.position - right.position))
      yield markIf(inFlight.has(copy) || (copy.place!.counts & returnedFlag) !== 0, describeBoundCopy(copy));
    const queue = queues.get(destination);
    if (queue === undefined || queue.isStream || queue.isForward) continue;
    const heldBelow = findHeldBelow(state, queue);
    for (let from = 0; queue.list.findFrom(from);) {
      from = queue.list.position + 1;
      yield markIf(queue.foundWasDelivered || queue.list.position < heldBelow, describeFound(queue));
    }
  }
  yield* streamMessages(state);
}

/** Consumers may hold the messages below this position. A restart of their node would mark the same ones. */
function findHeldBelow({ proposalSequences, messages }: ReplicatedState, queue: Queue): number {
  const hasConsumers = [...proposalSequences.byNode.values()].some(({ registrations }) =>
    registrations.has(queue.name),
  );
  return hasConsumers ? messages.dispatchRange.endOf(queue) : 0;
}

function markIf(mayBeDelivered: boolean, message: LiveMessage): LiveMessage {
  return mayBeDelivered && message.count === 0 ? { ...message, isRedelivered: true } : message;
}

function* streamMessages({ queues, links, copies, messages: { streams } }: ReplicatedState): Iterable<LiveMessage> {
  const merge = new QueueMerge();
  const next = new Map<string, number>();
  for (const name of Array.from(streams.nonEmpty, (queue) => queue.name).toSorted()) merge.add(name, 0);
  // Several streams can share a record, so each continues behind its own last message.
  const fromOf = (name: string): number => next.get(name) ?? 0;
  for (let queue = merge.step(queues, fromOf); queue !== null; queue = merge.step(queues, fromOf)) {
    if (queue === 'again') continue;
    next.set(queue.name, queue.list.position + 1);
    yield describeFound(queue);
  }
  for (const copy of [...Array.from(links.boundQueueMessages(), (one) => one.copy), ...copies.all()])
    if (streams.isStream(copy.destination)) yield describeBoundCopy(copy);
}

function describeFound({ name: destination, list }: Queue): LiveMessage {
  const { position, size, count, deadLetter, notBeforeMs, expiresAtMs, key } = list.found;
  const message = { position, destination, size, count, deadLetter, notBeforeMs, expiresAtMs };
  return key === undefined ? message : { ...message, key };
}

/** Describes a queue message that is bound to a link. */
export function describeBoundCopy({ position, destination, size, place }: UnqueuedMessage): LiveMessage {
  const { counts, traits } = place!;
  const count = deliveriesIn(counts);
  return {
    position,
    destination,
    size,
    count,
    deadLetter: traits?.deadLetter ?? null,
    notBeforeMs: traits?.notBeforeMs ?? 0,
  };
}
