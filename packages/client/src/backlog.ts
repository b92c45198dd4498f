/** A queue whose `shift` takes constant time at any length, unlike that of an array. */
export class Backlog<Item> {
  #items: (Item | undefined)[] = [];
  #next = 0;

  get first(): Item | undefined {
    return this.#next < this.#items.length ? this.#items[this.#next] : undefined;
  }

  get all(): Item[] {
    return this.#items.slice(this.#next) as Item[];
  }

  takeAll(): Item[] {
    const { all } = this;
    [this.#items, this.#next] = [[], 0];
    return all;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    const item = this.first;
    if (item === undefined) return undefined;
    this.#items[this.#next++] = undefined;
    if (this.#next >= 256 && this.#next * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#next);
      this.#next = 0;
    }
    return item;
  }
}
