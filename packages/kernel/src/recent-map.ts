/**
 * A map that keeps only the keys that were added last. Setting a key again does not make it newer. Without a type of
 * values it serves as a set, with `add` and `has`.
 */
export class RecentMap<Key, Value = true> extends Map<Key, Value> {
  /** These methods of `Map` would add a key without calling `set`. */
  declare readonly getOrInsert: never;
  declare readonly getOrInsertComputed: never;
  readonly #sizeMax: number;
  /** Stands before the oldest key. A new iterator would pass over the places of all keys that were dropped before. */
  #oldest: Iterator<Key, undefined> | null = null;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  override set(key: Key, value: Value): this {
    super.set(key, value);
    if (this.size <= this.#sizeMax) return this;
    this.#oldest ??= this.keys();
    super.delete(this.#oldest.next().value!);
    return this;
  }

  /** Like `set`, but also makes a known key the newest. */
  setNewest(key: Key, value: Value): void {
    this.delete(key);
    this.set(key, value);
  }

  /** Returns whether the key is new. */
  add(this: RecentMap<Key>, key: Key): boolean {
    if (this.has(key)) return false;
    this.set(key, true);
    return true;
  }

  override delete(key: Key): boolean {
    const wasPresent = super.delete(key);
    // An iterator that does not advance keeps all earlier hash tables of the map alive.
    if (wasPresent) this.#oldest = null;
    return wasPresent;
  }
}
