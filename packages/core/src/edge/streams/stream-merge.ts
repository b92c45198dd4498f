import { QueueMerge } from '../../state/queues/queue-merge.ts';
import type { Queue } from '../../state/queues/queue.ts';

/** Every reader may keep this many streams. */
const ownStreams = 16;
/** The room has at least this many places, of about 100 bytes each. */
const placesMin = 32_768;

/**
 * The memory that the readers of a node share for their places. A reader of a pattern needs one *place*, an entry with
 * its next position, for each stream with unread messages. The room suffices for one reader of all streams, and all
 * readers together take at most twice as much.
 */
export class MergeRoom {
  readonly #countStreams: () => number;
  readonly #merges = new Set<StreamMerge>();

  constructor(countStreams: () => number) {
    this.#countStreams = countStreams;
  }

  /** The number of streams that each reader may keep. It halves when the number of readers doubles. */
  get share(): number {
    const halvings = 31 - Math.clz32(this.#merges.size || 1);
    return Math.max(ownStreams, Math.max(placesMin, this.#countStreams()) >> halvings);
  }

  enter(merge: StreamMerge): void {
    const { size } = this.#merges.add(merge);
    if ((size & (size - 1)) === 0) for (const one of this.#merges) one.fit();
  }

  leave(merge: StreamMerge): void {
    this.#merges.delete(merge);
  }
}

/**
 * Orders the streams of a reader by their next messages, in bounded memory. If the reader has more streams than its
 * share of the `MergeRoom`, the merge keeps the streams with the oldest unread messages and leaves out the others. When
 * the reader reaches a position at which an omitted stream may have a message, it must add all its streams again.
 */
export class StreamMerge {
  readonly #room: MergeRoom;
  #merge = new QueueMerge();
  /** The omitted streams have no unread message below this position; Infinity: no stream is omitted. */
  #horizon = Infinity;
  #isInRoom = false;

  constructor(room: MergeRoom) {
    this.#room = room;
  }

  /** The streams with unread messages; null: some are omitted. */
  get queues(): Iterable<string> | null {
    return this.#horizon === Infinity ? this.#merge.queues : null;
  }

  /** See `QueueMerge.add`. */
  add(queue: string, position: number): void {
    if (position > this.#horizon) return;
    this.#merge.add(queue, position);
    if (this.#merge.size <= ownStreams) return;
    if (!this.#isInRoom) this.#room.enter(this);
    this.#isInRoom = true;
    this.fit();
  }

  /** See `QueueMerge.positionOf`. */
  positionOf(queue: string): number {
    return this.#merge.positionOf(queue);
  }

  /** See `QueueMerge.step`. `refill`: the caller must add all its streams before the next step. */
  step(queues: ReadonlyMap<string, Queue>, fromOf: () => number): Queue | 'again' | 'refill' | null {
    const queue = this.#merge.step(queues, fromOf);
    if (this.#isInRoom && this.#merge.size === 0) this.#leaveRoom();
    if (queue === 'again' || (queue?.list.position ?? Infinity) <= this.#horizon) return queue;
    this.#horizon = Infinity;
    return 'refill';
  }

  /** Leaves out streams until the rest fits its share. */
  fit(): void {
    const { share } = this.#room;
    if (this.#merge.size > share) this.#horizon = Math.min(this.#horizon, this.#merge.keepFirst(share >> 1));
  }

  /** Forgets all streams, and frees its share. */
  clear(): void {
    this.#merge = new QueueMerge();
    this.#horizon = Infinity;
    this.#leaveRoom();
  }

  #leaveRoom(): void {
    this.#isInRoom = false;
    this.#room.leave(this);
  }
}
