/**
 * Size of the records that the newest snapshot refers to and the current state does not: only another snapshot allows
 * compaction to remove them. Records above the newest snapshot are not counted, because the growth of the log triggers
 * the next snapshot for them.
 */
export class ReclaimableBytes {
  readonly #bytesOf: (position: number) => number;
  /** Index of the state that was captured last. */
  #capturedIndex: number;
  /** Bytes released since the start, and the part of them that the newest snapshot no longer refers to. */
  #released = 0;
  #reclaimed = 0;

  /** `bytesOf`: a record's size on disk. `snapshotIndex`: index of the newest snapshot. */
  constructor(bytesOf: (position: number) => number, snapshotIndex: number) {
    this.#bytesOf = bytesOf;
    this.#capturedIndex = snapshotIndex;
  }

  get bytes(): number {
    return this.#released - this.#reclaimed;
  }

  /** Called when the state no longer refers to this record. */
  addReleased(position: number): void {
    if (position <= this.#capturedIndex) this.#released += this.#bytesOf(position);
  }

  /**
   * Called when a snapshot of the current state begins, or another state replaces it. Call the returned function when
   * that snapshot is the newest.
   */
  capture(index: number): () => void {
    const released = this.#released;
    this.#capturedIndex = index;
    return () => {
      this.#reclaimed = released;
    };
  }
}
