import type { Queue } from './queue.ts';

/** Orders queues by the position of their next message. It has each queue once. */
export class QueueMerge {
  /** A binary heap, lowest position first. */
  readonly #heap: { readonly queue: string; position: number }[] = [];
  readonly #members = new Map<string, { readonly position: number }>();

  /** Has no effect if the queue is there. `position` must not be above that of its next message. */
  add(queue: string, position: number): void {
    if (this.#members.has(queue)) return;
    const heap = this.#heap;
    const added = { queue, position };
    this.#members.set(queue, added);
    let at = heap.length;
    for (let parent = (at - 1) >> 1; at > 0 && heap[parent]!.position > position; parent = (at - 1) >> 1) {
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = added;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Keeps that many queues, those with the lowest positions. Returns the lowest position of the others. It has more. */
  keepFirst(count: number): number {
    const all = this.#heap.splice(0);
    const limit = Float64Array.from(all, ({ position }) => position).sort()[count]!;
    this.#members.clear();
    for (const { queue, position } of all) if (position < limit) this.add(queue, position);
    for (const { queue, position } of all) if (position === limit && this.size < count) this.add(queue, position);
    return limit;
  }

  get queues(): Iterable<string> {
    return this.#members.keys();
  }

  /** The queue had no message below this position when it was last searched; 0: it is not known. */
  positionOf(queue: string): number {
    return this.#members.get(queue)?.position ?? 0;
  }

  /**
   * One step of the search for the first message at or after `fromOf` its queue. Returns the queue whose list has found it; `again`:
   * it takes another step; null: there is none.
   */
  step(queues: ReadonlyMap<string, Queue>, fromOf: (queue: string) => number): Queue | 'again' | null {
    const heap = this.#heap;
    const first = heap[0];
    if (first === undefined) return null;
    const queue = queues.get(first.queue);
    if (queue?.list.findFrom(fromOf(first.queue)) !== true) {
      this.#members.delete(first.queue);
      const last = heap.pop()!;
      if (heap.length === 0) return null;
      heap[0] = last;
    } else first.position = queue.list.position;
    this.#sink();
    return heap[0] === first ? queue! : 'again';
  }

  #sink(): void {
    const heap = this.#heap;
    const sinking = heap[0]!;
    let at = 0;
    for (let child = 1; child < heap.length; child = at * 2 + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.position < heap[child]!.position) child++;
      if (heap[child]!.position >= sinking.position) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = sinking;
  }
}
