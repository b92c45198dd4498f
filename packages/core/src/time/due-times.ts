import { Heap } from '../model/heap.ts';

interface Entry<Key> {
  readonly key: Key;
  heapIndex: number;
}

const notingIndexes = {
  onPlaced(entry: Entry<unknown>, index: number): void {
    entry.heapIndex = index;
  },
};

/** Keys with the time at which each is due. It holds a key once, so its size does not depend on how often times change. */
export class DueTimes<Key> {
  readonly #byTime = new Heap<Entry<Key>>(notingIndexes);
  readonly #byKey = new Map<Key, Entry<Key>>();

  /** Infinity: there is no key. */
  get earliestMs(): number {
    return this.#byTime.firstKey;
  }

  /** Replaces the key's time. Infinity removes the key. */
  set(key: Key, dueMs: number): void {
    const known = this.#byKey.get(key);
    if (dueMs === Infinity) return known && this.#remove(known);
    if (known !== undefined) return this.#byTime.update(known.heapIndex, dueMs);
    const entry = { key, heapIndex: 0 };
    this.#byKey.set(key, entry);
    this.#byTime.push(dueMs, entry);
  }

  /** Removes and returns the earliest key; undefined: none is due at that time. */
  takeDue(nowMs: number): Key | undefined {
    const { first } = this.#byTime;
    if (first === undefined || this.earliestMs > nowMs) return undefined;
    this.#remove(first);
    return first.key;
  }

  clear(): void {
    this.#byTime.clear();
    this.#byKey.clear();
  }

  #remove(entry: Entry<Key>): void {
    this.#byKey.delete(entry.key);
    this.#byTime.remove(entry.heapIndex);
  }
}
