const blockLength = 256;

/**
 * A first-in, first-out queue. It takes and frees its memory in blocks. A single array would grow by half at once and
 * shrink late, and the backlogs of all subscribers of a topic would do that at the same moment.
 */
export class Fifo<T> {
  /**
   * The first block begins with one slot. Most queues of clients never need more, and V8 would grow an empty array to
   * 17 slots at the first push.
   */
  #first: (T | undefined)[] = [undefined];
  /** The further blocks. */
  #later: (T | undefined)[][] | null = null;
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  push(item: T): void {
    const place = this.#head + this.#size++;
    if (place < blockLength) this.#first[place] = item;
    else {
      // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` is many times slower.
      if (place % blockLength === 0) (this.#later ??= []).push(new Array<T | undefined>(blockLength));
      this.#blockOf(place)[place % blockLength] = item;
    }
  }

  peek(): T | undefined {
    return this.#size === 0 ? undefined : this.#first[this.#head];
  }

  /** Returns the item at that distance from the first; undefined: there is none. */
  at(index: number): T | undefined {
    const place = this.#head + index;
    return index < 0 || index >= this.#size ? undefined : this.#blockOf(place)[place % blockLength];
  }

  /** Removes and returns the last item. */
  pop(): T | undefined {
    if (this.#size <= 1) return this.shift();
    const place = this.#head + --this.#size;
    const block = place % blockLength === 0 ? this.#later!.pop()! : this.#blockOf(place);
    const item = block[place % blockLength];
    block[place % blockLength] = undefined;
    return item;
  }

  shift(): T | undefined {
    if (this.#size === 0) return undefined;
    const item = this.#first[this.#head];
    this.#first[this.#head++] = undefined;
    if (--this.#size === 0) {
      // A queue that holds one item at a time keeps its array for the next.
      if (this.#first.length > 1) this.#first.length = 0;
      this.#head = 0;
    } else if (this.#head === blockLength) {
      this.#first = this.#later!.shift()!;
      this.#head = 0;
    }
    return item;
  }

  #blockOf(place: number): (T | undefined)[] {
    return place < blockLength ? this.#first : this.#later![Math.floor(place / blockLength) - 1]!;
  }
}
