/**
 * A first-in, first-out queue whose `shift` takes amortized constant time. It allocates nothing for a single item, which
 * is all that the queues of most clients ever hold.
 */
export class Fifo<T> {
  #size = 0;
  #first: T | undefined = undefined;
  /** The other items begin at `#head`. */
  readonly #rest: (T | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#size;
  }

  push(item: T): void {
    if (this.#size++ === 0) this.#first = item;
    else this.#rest.push(item);
  }

  peek(): T | undefined {
    return this.#first;
  }

  /** Returns the item at that distance from the first; undefined: there is none. */
  at(index: number): T | undefined {
    return index === 0 ? this.#first : this.#rest[this.#head + index - 1];
  }

  /** Removes and returns the last item. */
  pop(): T | undefined {
    if (this.#size <= 1) return this.shift();
    const item = this.#rest.pop();
    if (--this.#size === 1) this.#rest.length = this.#head = 0;
    return item;
  }

  shift(): T | undefined {
    const item = this.#first;
    if (this.#size <= 1) {
      this.#size = 0;
      this.#first = undefined;
      return item;
    }
    const rest = this.#rest;
    this.#first = rest[this.#head];
    rest[this.#head++] = undefined;
    if (--this.#size === 1) rest.length = this.#head = 0;
    else if (this.#head >= 64 && this.#head * 2 > rest.length) {
      rest.splice(0, this.#head);
      this.#head = 0;
    }
    return item;
  }
}
