/** What a heap needs to know about its items. */
export interface HeapItems<Item> {
  /** Orders two items with the same key. Absent: they leave in any order. */
  readonly isBefore?: (one: Item, other: Item) => boolean;
  /** Tells an item its index, which `update` and `remove` need. */
  readonly onPlaced?: (item: Item, index: number) => void;
}

/**
 * A binary heap of numbers, its *keys*, with the lowest one first. In a `Heap<Item>`, each key has an item. The keys have
 * an array of their own, in which V8 stores them without an object each.
 */
export class Heap<Item = void> {
  readonly #keys: number[] = [];
  /** In the order of `#keys`. Null until the first item comes, because many heaps have only keys. */
  #items: Item[] | null = null;
  readonly #ofItems: HeapItems<Item> | undefined;

  constructor(ofItems?: HeapItems<Item>) {
    this.#ofItems = ofItems;
  }

  get size(): number {
    return this.#keys.length;
  }

  /** The lowest key; Infinity: the heap is empty. */
  get firstKey(): number {
    return this.#keys.length === 0 ? Infinity : this.#keys[0]!;
  }

  /** The item of the lowest key; undefined: the heap is empty. */
  get first(): Item | undefined {
    return this.#keys.length === 0 ? undefined : this.#items?.[0];
  }

  /** All keys, in no particular order. */
  get keys(): readonly number[] {
    return this.#keys;
  }

  push(key: number, item: Item): void {
    const index = this.#keys.push(key) - 1;
    if (item !== undefined) (this.#items ??= []).push(item);
    this.#place(index, key, item);
  }

  /** Removes the lowest key, and returns its item. The heap must not be empty. */
  pop(): Item {
    const first = this.first as Item;
    this.remove(0);
    return first;
  }

  /** Changes the key at an index. The first item has the index 0. */
  update(index: number, key: number): void {
    this.#place(index, key, this.#items?.[index] as Item);
  }

  remove(index: number): void {
    const lastKey = this.#keys.pop()!;
    const lastItem = this.#items?.pop() as Item;
    if (index < this.#keys.length) this.#place(index, lastKey, lastItem);
  }

  /** Removes the entries that `keep` rejects. It sees them in no particular order. */
  retain(keep: (key: number, item: Item) => boolean): void {
    const keys = this.#keys.splice(0);
    const items = this.#items?.splice(0);
    for (const [index, key] of keys.entries()) {
      const item = items?.[index] as Item;
      if (keep(key, item)) this.push(key, item);
    }
  }

  clear(): void {
    this.#keys.length = 0;
    this.#items = null;
  }

  /** Overwrites the entry at `from` with this one, which then moves up or down until the heap is in order. */
  #place(from: number, key: number, item: Item): void {
    const keys = this.#keys;
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (!this.#isBefore(key, item, keys[parent]!, this.#items?.[parent] as Item)) break;
      this.#move(parent, index);
      index = parent;
    }
    const hasRisen = index !== from;
    while (!hasRisen && 2 * index + 1 < keys.length) {
      const child = this.#firstChildOf(index);
      if (!this.#isBefore(keys[child]!, this.#items?.[child] as Item, key, item)) break;
      this.#move(child, index);
      index = child;
    }
    this.#put(index, key, item);
  }

  /** The index of the child that leaves first. The entry must have a child. */
  #firstChildOf(index: number): number {
    const keys = this.#keys;
    const items = this.#items;
    const left = 2 * index + 1;
    const right = left + 1;
    if (right === keys.length) return left;
    return this.#isBefore(keys[right]!, items?.[right] as Item, keys[left]!, items?.[left] as Item) ? right : left;
  }

  #isBefore(key: number, item: Item, otherKey: number, other: Item): boolean {
    return key < otherKey || (key === otherKey && this.#ofItems?.isBefore?.(item, other) === true);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#keys[from]!, this.#items?.[from] as Item);
  }

  #put(index: number, key: number, item: Item): void {
    this.#keys[index] = key;
    if (this.#items === null) return;
    this.#items[index] = item;
    this.#ofItems?.onPlaced?.(item, index);
  }
}
