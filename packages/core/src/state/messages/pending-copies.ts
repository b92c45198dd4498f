import { assert } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { MessageAmount } from '../../model/destinations/queue-amounts.ts';
import { returnedFlag, sharedFlag } from './message-chunk.ts';
import type { MessageStore } from './message-store.ts';
import type { QueuePlace } from '../links/replicated-link-state.ts';

/** A message that waits for a record of its own, with which it enters its queue. Immutable. */
export interface PendingCopy {
  readonly destination: string;
  /** The shared record. */
  readonly position: LogPosition;
  readonly size: number;
  readonly place: QueuePlace;
}

/**
 * A queue holds each record once, because the record's position identifies the message. Queues that have received the
 * same SEND share its record. If the message becomes a dead letter in two of these queues, or is moved from one to
 * another, it finds its position taken in the new queue. The message then waits here until the master has copied the
 * record to a new position in the log (`RecordCopier`). A message for a stream also waits here if the readers may have
 * passed its position. Part of the replicated state.
 */
export class PendingCopies {
  /** False: members may run a version without copies, which drops the second message. */
  isEnabled = false;
  readonly #messages: MessageStore;
  /** By position, oldest first. */
  readonly #byPosition = new Map<number, PendingCopy[]>();
  readonly #byQueue = new Map<string, number>();
  readonly #bytesByQueue = new Map<string, number>();
  #size = 0;

  constructor(messages: MessageStore) {
    this.#messages = messages;
  }

  get size(): number {
    return this.#size;
  }

  /** Number of messages that wait for that queue. */
  countFor(queue: string): number {
    return this.#byQueue.get(queue) ?? 0;
  }

  amountFor(queue: string): MessageAmount {
    return { messages: this.countFor(queue), bytes: this.#bytesByQueue.get(queue) ?? 0 };
  }

  get countsByQueue(): ReadonlyMap<string, number> {
    return this.#byQueue;
  }

  *all(): Generator<PendingCopy, void> {
    for (const copies of this.#byPosition.values()) yield* copies;
  }

  /**
   * Adds a message that comes from another queue or from a link, with its reference to the record. If the queue has
   * that record already, the message waits for a copy. The queue's account has the message already.
   */
  enqueue(message: PendingCopy): void {
    const { destination, position, size, place } = message;
    const queue = this.#messages.queue(destination);
    if (queue.isStream && this.#messages.streams.isEnabled) {
      if ((place.counts & sharedFlag) === 0) this.#messages.retainShared(position, size);
      this.add({ ...message, place: { ...place, counts: place.counts | sharedFlag } });
    } else if (!queue.list.find(position)) {
      this.#messages.add(queue, place.priority, position, size, place.counts, place.traits);
      this.#messages.lateArrivals.add(queue, position);
    } else if (this.isEnabled) this.add(message);
    else this.#messages.releaseShared(position, size);
  }

  /** The caller must have retained the shared record for this copy. */
  add(copy: PendingCopy): void {
    const copies = this.#byPosition.get(copy.position);
    if (copies === undefined) this.#byPosition.set(copy.position, [copy]);
    else copies.push(copy);
    this.#count(copy, 1);
  }

  /** Removes the oldest message that waits with that record, for `queue` if given, and releases its reference. */
  remove(position: number, queue?: string): PendingCopy | null {
    const copies = this.#byPosition.get(position) ?? [];
    const index = copies.findIndex(({ destination }) => queue === undefined || destination === queue);
    if (index === -1) return null;
    const copy = copies.splice(index, 1)[0]!;
    if (copies.length === 0) {
      this.#byPosition.delete(position);
      this.#messages.streams.ordered.delete(position);
    }
    this.#count(copy, -1);
    this.#messages.releaseShared(copy.position, copy.size);
    return copy;
  }

  /** Marks all messages as redelivered. */
  setReturned(): void {
    for (const copies of this.#byPosition.values())
      for (const [i, copy] of copies.entries())
        copies[i] = { ...copy, place: { ...copy.place, counts: copy.place.counts | returnedFlag } };
  }

  #count({ destination: queue, size }: PendingCopy, change: 1 | -1): void {
    this.#messages.costs.addUnqueued(queue, change, size);
    const count = this.countFor(queue) + change;
    assert(count >= 0, 'more copies leave a queue than have waited for it');
    if (count === 0) this.#byQueue.delete(queue);
    else this.#byQueue.set(queue, count);
    if (count === 0) this.#bytesByQueue.delete(queue);
    else this.#bytesByQueue.set(queue, (this.#bytesByQueue.get(queue) ?? 0) + change * size);
    this.#size += change;
  }
}
