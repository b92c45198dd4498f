import { QueueMerge } from '../../state/queues/queue-merge.ts';
import type { Queue } from '../../state/queues/queue.ts';

/** A merge may always track this many streams. Up to this number, it does not count against the `MergeBudget`. */
const shareMin = 16;
/** The least capacity of a `MergeBudget`, in tracked streams. Each takes about 100 bytes. */
const capacityMin = 32_768;

/**
 * Finds the next message for one reader of several streams, such as a subscriber of `/topic/room.*`, so that the reader
 * gets the messages of all these streams in the order of their log positions.
 *
 * The merge *tracks* the streams with unread messages in a heap, by the position of their next message. If all readers
 * tracked all their streams, a node would need memory for readers times streams. So a merge that exceeds its share of
 * the `MergeBudget` *omits* the streams whose messages come last, and remembers only one position for all of them.
 *
 * Invariant: each stream with an unread message below `#omittedFrom` is tracked. The first message of the tracked
 * streams is therefore the first of all streams, unless it lies above `#omittedFrom`. The caller keeps the invariant
 * by calling `add` for each stream with unread messages: at the start, when the stream grows, and after `refill`.
 *
 *   state      omitted streams               ends when
 *   complete   none                          the merge exceeds its share, and becomes partial
 *   partial    unread from `#omittedFrom`    `step` finds no message up to that position, and returns `refill`
 *   refilling  those not yet added again     the caller has added all its streams; the merge is complete or partial
 *
 * Only the caller knows that it is refilling. The invariant does not hold meanwhile, so the caller must use neither
 * `step` nor `unreadStreams`.
 *
 * An example, as if a share could be 4. Stream A has messages at 10 and 35, B at 20, C at 30, D at 40 and E at 50.
 *
 * 1. The fifth `add` exceeds the share. The merge keeps A and B, omits the others, and sets `#omittedFrom` to 30.
 * 2. `step` finds 10 in A, and then 20 in B.
 * 3. The first tracked message is 35 in A. It would overtake the 30 in C, so `step` returns `refill`.
 * 4. The caller adds A, C, D and E, which fit the share. `step` finds 30, 35, 40 and 50.
 */
export class StreamMerge {
  readonly #budget: MergeBudget;
  #tracked = new QueueMerge();
  /** No omitted stream has an unread message below this position; Infinity: no stream is omitted. */
  #omittedFrom = Infinity;
  /** True from the time that the merge tracks more than `shareMin` streams, until it tracks none. */
  #hasJoinedBudget = false;

  constructor(budget: MergeBudget) {
    this.#budget = budget;
  }

  /** The names of all streams that may have unread messages. Null: the merge is partial, and does not know them. */
  get unreadStreams(): Iterable<string> | null {
    return this.#omittedFrom === Infinity ? this.#tracked.queues : null;
  }

  /** Reports that a stream has unread messages, and none of them below `position`. A tracked stream stays as it is. */
  add(stream: string, position: number): void {
    // The reader cannot get this far without a refill, which adds the stream again.
    if (position > this.#omittedFrom) return;
    this.#tracked.add(stream, position);
    if (this.#tracked.size <= shareMin) return;
    if (!this.#hasJoinedBudget) this.#budget.join(this);
    this.#hasJoinedBudget = true;
    this.trimToShare();
  }

  /** The stream had no unread message below this position when it was last searched; 0: it is not tracked. */
  positionOf(stream: string): number {
    return this.#tracked.positionOf(stream);
  }

  /**
   * Searches one stream, so that the caller can spread a long search over several turns. `queues`: all queues of the
   * state, by name. `firstUnread` returns the reader's position, which the caller advances after it has taken a
   * message.
   *
   * The result is one of:
   * - the stream that has the reader's next message, with its `list` at that message;
   * - `again`: the search needs another step;
   * - `refill`: an omitted stream may have the next message, so the caller must first add all its streams again;
   * - null: the reader has no unread message.
   */
  step(queues: ReadonlyMap<string, Queue>, firstUnread: () => number): Queue | 'again' | 'refill' | null {
    const found = this.#tracked.step(queues, firstUnread);
    if (this.#hasJoinedBudget && this.#tracked.size === 0) this.#leaveBudget();
    if (found === 'again') return found;
    const nextPosition = found === null ? Infinity : found.list.position;
    // A message at `#omittedFrom` itself overtakes nothing. If it caused a refill, streams that share a position could
    // cause one refill after another.
    if (nextPosition <= this.#omittedFrom) return found;
    this.#omittedFrom = Infinity;
    return 'refill';
  }

  /** Omits streams if the merge exceeds its share. It keeps only half a share, so that not every `add` has to trim. */
  trimToShare(): void {
    const { share } = this.#budget;
    if (this.#tracked.size <= share) return;
    const firstOmitted = this.#tracked.keepFirst(share >> 1);
    this.#omittedFrom = Math.min(this.#omittedFrom, firstOmitted);
  }

  /** Forgets all streams, and frees its share. */
  clear(): void {
    this.#tracked = new QueueMerge();
    this.#omittedFrom = Infinity;
    this.#leaveBudget();
  }

  #leaveBudget(): void {
    this.#hasJoinedBudget = false;
    this.#budget.leave(this);
  }
}

/**
 * Limits the number of streams that the merges of one node track together. Its *capacity* is at least the number of
 * the node's streams, so a single reader never omits one.
 *
 * The share of each merge is the capacity, divided by the number of merges rounded down to a power of two:
 *
 *   merges  1    2 to 3  4 to 7  8 to 15
 *   share   all  1/2     1/4     1/8
 *
 * All shares together are thus less than twice the capacity, or `shareMin` for each merge if that is more. With equal
 * parts, every further merge would make all others trim. With the rounding, they trim only at a power of two.
 */
export class MergeBudget {
  readonly #countStreams: () => number;
  readonly #merges = new Set<StreamMerge>();

  /** `countStreams` returns the number of the node's streams that have messages. */
  constructor(countStreams: () => number) {
    this.#countStreams = countStreams;
  }

  /** The number of streams that each merge may track. */
  get share(): number {
    const capacity = Math.max(capacityMin, this.#countStreams());
    // The logarithm to base 2, rounded down.
    const halvings = 31 - Math.clz32(this.#merges.size || 1);
    return Math.max(shareMin, capacity >> halvings);
  }

  /** Counts the merge. If that halves the share, all merges are trimmed to it. */
  join(merge: StreamMerge): void {
    const { size } = this.#merges.add(merge);
    const isPowerOfTwo = (size & (size - 1)) === 0;
    if (isPowerOfTwo) for (const member of this.#merges) member.trimToShare();
  }

  leave(merge: StreamMerge): void {
    this.#merges.delete(merge);
  }
}
