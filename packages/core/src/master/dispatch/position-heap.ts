/** A heap of queue positions in the queue's order. */
export class PositionHeap {
  readonly #items: number[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** The heap must not be empty. */
  get first(): number {
    return this.#items[0]!;
  }

  /** All positions, in no particular order. */
  get all(): readonly number[] {
    return this.#items;
  }

  clear(): void {
    this.#items.length = 0;
  }

  /** Removes duplicates and the positions that `keep` rejects. */
  retain(keep: (position: number) => boolean): void {
    const kept = [...new Set(this.#items)].filter(keep).sort((a, b) => a - b);
    this.#items.length = 0;
    for (const position of kept) this.#items.push(position);
  }

  push(position: number): void {
    const items = this.#items;
    let index = items.length;
    items.push(position);
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (position >= items[parent]!) break;
      items[index] = items[parent]!;
      index = parent;
    }
    items[index] = position;
  }

  /** Removes the first position. The heap must not be empty. */
  pop(): void {
    const items = this.#items;
    const last = items.pop()!;
    const { length } = items;
    if (length === 0) return;
    let index = 0;
    for (;;) {
      let child = index * 2 + 1;
      if (child >= length) break;
      if (child + 1 < length && items[child + 1]! < items[child]!) child++;
      if (items[child]! >= last) break;
      items[index] = items[child]!;
      index = child;
    }
    items[index] = last;
  }
}
