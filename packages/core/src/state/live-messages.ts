import type { MessageReference } from '../model/effects.ts';
import type { BoundCopy } from './replicated-link-state.ts';
import { deliveriesIn } from './message-chunk.ts';
import type { ReplicatedState } from './replicated-state.ts';

type UnqueuedMessage = Pick<BoundCopy, 'destination' | 'position' | 'size' | 'place'>;

/** A waiting or unsettled message. `readMessage` builds the full message from it and its record. */
export interface LiveMessage extends MessageReference {
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** Number of counted deliveries. */
  readonly count: number;
  /** The message must not be delivered before this time; 0: no restriction. */
  readonly notBeforeMs: number;
}

/**
 * Lists every live message by queue name. Messages in flight to other brokers or waiting for a copy of their record
 * come first, then the others in queue order.
 */
export function* liveMessages({ queues, links, copies: pending }: ReplicatedState): Iterable<LiveMessage> {
  const bound = new Map<string, UnqueuedMessage[]>();
  for (const copy of [...Array.from(links.boundCopies(), (one) => one.copy), ...pending.all()]) {
    if (!bound.has(copy.destination)) bound.set(copy.destination, []);
    bound.get(copy.destination)!.push(copy);
  }
  for (const destination of [...new Set([...queues.keys(), ...bound.keys()])].toSorted()) {
    const copies = bound.get(destination) ?? [];
    yield* copies.toSorted((left, right) => left.position - right.position).map(describeBoundCopy);
    const list = queues.get(destination)?.list;
    for (let from = 0; list?.findFrom(from) === true;) {
      const { position, size, count, deadLetter, notBeforeMs } = list;
      yield { position, destination, size, count, deadLetter, notBeforeMs };
      from = position + 1;
    }
  }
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
