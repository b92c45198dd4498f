/** A queue whose consumers can wait for the next item. */
export class AsyncQueue<T> {
  readonly #items: T[] = [];
  readonly #waiting: ((item: T) => void)[] = [];

  push(item: T): void {
    const waiter = this.#waiting.shift();
    if (waiter === undefined) this.#items.push(item);
    else waiter(item);
  }

  async next(): Promise<T> {
    const [first] = this.#items.splice(0, 1);
    return first ?? new Promise((resolve) => this.#waiting.push(resolve));
  }
}
