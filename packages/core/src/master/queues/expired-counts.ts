/** Queues with a count of their own: those in which messages expired most recently. */
const queuesMax = 1000;

/** Counts the messages that this node removed, as the master, because they had expired. */
export class ExpiredCounts {
  readonly #byQueue = new Map<string, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  add(queue: string, messages: number): void {
    if (messages === 0) return;
    this.#total += messages;
    const before = this.countFor(queue);
    // Moves the queue to the end: the map is ordered by the last expiry.
    this.#byQueue.delete(queue);
    this.#byQueue.set(queue, before + messages);
    if (this.#byQueue.size <= queuesMax) return;
    for (const oldest of this.#byQueue.keys()) {
      this.#byQueue.delete(oldest);
      return;
    }
  }

  countFor(queue: string): number {
    return this.#byQueue.get(queue) ?? 0;
  }
}
