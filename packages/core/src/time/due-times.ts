interface Entry<Key> {
  readonly key: Key;
  dueMs: number;
  /** Its index in the heap. */
  at: number;
}

/** Keys with the time at which each is due. It holds a key once, so its size does not depend on how often times change. */
export class DueTimes<Key> {
  /** A binary heap, earliest time first. */
  readonly #heap: Entry<Key>[] = [];
  readonly #byKey = new Map<Key, Entry<Key>>();

  /** Infinity: it has no key. */
  get earliestMs(): number {
    return this.#heap[0]?.dueMs ?? Infinity;
  }

  /** Replaces the key's time. Infinity removes the key. */
  set(key: Key, dueMs: number): void {
    const known = this.#byKey.get(key);
    if (dueMs === Infinity) return known && this.#remove(known);
    const entry = known ?? { key, dueMs, at: this.#heap.length };
    if (known === undefined) this.#byKey.set(key, (this.#heap[entry.at] = entry));
    entry.dueMs = dueMs;
    this.#place(entry, entry.at);
  }

  /** Removes and returns the earliest key; undefined: none is due at that time. */
  takeDue(nowMs: number): Key | undefined {
    const first = this.#heap[0];
    if (first === undefined || first.dueMs > nowMs) return undefined;
    this.#remove(first);
    return first.key;
  }

  clear(): void {
    this.#heap.length = 0;
    this.#byKey.clear();
  }

  #remove(entry: Entry<Key>): void {
    this.#byKey.delete(entry.key);
    const last = this.#heap.pop()!;
    if (last !== entry) this.#place(last, entry.at);
  }

  /** Moves the entry up or down from that index. */
  #place(entry: Entry<Key>, from: number): void {
    const heap = this.#heap;
    let at = from;
    const swapWith = (other: number): void => {
      (heap[at] = heap[other]!).at = at;
      at = other;
    };
    while (at > 0 && heap[(at - 1) >>> 1]!.dueMs > entry.dueMs) swapWith((at - 1) >>> 1);
    for (let child = at * 2 + 1; child < heap.length; child = at * 2 + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.dueMs < heap[child]!.dueMs) child++;
      if (heap[child]!.dueMs >= entry.dueMs) break;
      swapWith(child);
    }
    (heap[at] = entry).at = at;
  }
}
