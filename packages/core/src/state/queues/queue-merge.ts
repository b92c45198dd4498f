import { Heap } from '../../model/heap.ts';
import type { Queue } from './queue.ts';

interface MergedQueue {
  readonly name: string;
  /** The queue had no message below this position when it was last searched. */
  position: number;
}

/** Orders queues by the position of their next message, so that a reader gets their messages in the order of the log. */
export class QueueMerge {
  readonly #byPosition = new Heap<MergedQueue>();
  readonly #byName = new Map<string, MergedQueue>();

  /** Has no effect if the queue is already merged. `position` must not be above that of the queue's next message. */
  add(queue: string, position: number): void {
    if (this.#byName.has(queue)) return;
    const added = { name: queue, position };
    this.#byName.set(queue, added);
    this.#byPosition.push(position, added);
  }

  get size(): number {
    return this.#byName.size;
  }

  /**
   * Keeps the `count` queues with the lowest positions, and returns the lowest position of the removed ones. There must
   * be more than `count` queues.
   */
  keepFirst(count: number): number {
    const kept = Array.from({ length: count }, () => this.#byPosition.pop());
    const limit = this.#byPosition.firstKey;
    this.#byPosition.clear();
    this.#byName.clear();
    for (const { name, position } of kept) this.add(name, position);
    return limit;
  }

  get queues(): Iterable<string> {
    return this.#byName.keys();
  }

  /** The queue had no message below this position when it was last searched; 0: the queue is not merged. */
  positionOf(queue: string): number {
    return this.#byName.get(queue)?.position ?? 0;
  }

  /**
   * Takes one step in the search for the first message of all queues. `fromOf` gives the position at which each queue
   * is searched. Returns the queue that has the message, with its `list` at that message; `again`: the search needs
   * another step; null: there is no message.
   */
  step(queues: ReadonlyMap<string, Queue>, fromOf: (queue: string) => number): Queue | 'again' | null {
    const heap = this.#byPosition;
    const { first } = heap;
    if (first === undefined) return null;
    const queue = queues.get(first.name);
    if (queue?.list.findFrom(fromOf(first.name)) !== true) {
      this.#byName.delete(first.name);
      heap.pop();
      return heap.size === 0 ? null : 'again';
    }
    first.position = queue.list.position;
    heap.update(0, first.position);
    return heap.first === first ? queue : 'again';
  }
}
