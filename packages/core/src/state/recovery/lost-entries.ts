const noQueues: ReadonlySet<string> = new Set();
/** Bounds the memory: a node that has replayed a repaired log keeps its `LostEntries` while it serves. */
export const lostEntriesMax = 1_000_000;

/**
 * The lost entries of a damaged log, and what later entries show about them. Not part of the replicated state: each
 * replay of the log finds them again.
 */
export class LostEntries {
  readonly #positions = new Set<number>();
  readonly #removedFrom = new Map<number, Set<string>>();
  #firstPosition = 1;
  #lastPosition = 0;

  /** The position of the last lost entry; 0 if none is lost. */
  get lastPosition(): number {
    return Math.max(this.#lastPosition, this.#firstPosition - 1);
  }

  /** The positions of the lost entries, and those from `addUnkept`. */
  get positions(): ReadonlySet<number> {
    return this.#positions;
  }

  add(position: number): void {
    this.#positions.add(position);
    this.#lastPosition = Math.max(this.#lastPosition, position);
  }

  /**
   * Notes a message that no queue has kept, such as a topic message without subscriptions. If earlier entries are lost,
   * one of them may have made a subscription that would have got the message. The message then counts as lost.
   */
  addUnkept(position: number): void {
    const hasLostEntries = this.#positions.size > 0 || this.isBeginningLost;
    if (hasLostEntries && this.#positions.size < lostEntriesMax) this.#positions.add(position);
  }

  /** Notes that all entries before this position are lost. */
  addBeginning(firstPosition: number): void {
    this.#firstPosition = firstPosition;
  }

  get isBeginningLost(): boolean {
    return this.#firstPosition > 1;
  }

  has(position: number): boolean {
    return position < this.#firstPosition || this.#positions.has(position);
  }

  /** Notes that a command removes the entry's message from a queue. Has no effect if the entry is not lost. */
  remove(position: number, queue: string): void {
    if (!this.has(position)) return;
    this.#removedFrom.getOrInsertComputed(position, () => new Set()).add(queue);
  }

  /** Returns whether the queue would have the entry's message if the entry were not lost, as far as the log shows. */
  isMissingFrom(position: number, queue: string): boolean {
    return this.has(position) && !this.removedFrom(position).has(queue);
  }

  /** Queues that had the entry's message until a later command removed it. */
  removedFrom(position: number): ReadonlySet<string> {
    return this.#removedFrom.get(position) ?? noQueues;
  }
}
