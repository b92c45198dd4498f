/**
 * The least number of additions between two copies of the map. It is small enough that a busy map is copied between two
 * minor garbage collections.
 */
const additionsMin = 512;

/**
 * A map for entries that come and go, in the order of their insertion. A `Map` replaces its table every few deletions,
 * and once a table is in V8's old generation, so are all its successors. Each replaced table then keeps its deleted
 * values until a full collection. This class copies its entries into a new `Map` from time to time, so that minor
 * collections free the old tables and the deleted values.
 */
export class TransitMap<Key, Value> {
  #map = new Map<Key, Value>();
  #additionsLeft = additionsMin;

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  set(key: Key, value: Value): this {
    if (--this.#additionsLeft === 0) {
      this.#map = new Map(this.#map);
      this.#additionsLeft = additionsMin + 8 * this.#map.size;
    }
    this.#map.set(key, value);
    return this;
  }

  delete(key: Key): boolean {
    return this.#map.delete(key);
  }

  clear(): void {
    this.#map.clear();
  }

  /** After a `set`, an iterator may miss further changes. */
  keys(): IterableIterator<Key> {
    return this.#map.keys();
  }

  values(): IterableIterator<Value> {
    return this.#map.values();
  }
}
