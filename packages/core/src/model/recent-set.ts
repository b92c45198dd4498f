import { Fifo } from './fifo.ts';

/** A set that keeps only the items that were added last. */
export class RecentSet<T> {
  readonly #items = new Set<T>();
  readonly #order = new Fifo<T>();
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  has(item: T): boolean {
    return this.#items.has(item);
  }

  /** Returns whether the item is new. */
  add(item: T): boolean {
    if (this.#items.has(item)) return false;
    this.#items.add(item);
    this.#order.push(item);
    if (this.#order.size > this.#sizeMax) this.#items.delete(this.#order.shift()!);
    return true;
  }
}
