import { priorityMax } from '../../model/attributes.ts';
import { Heap } from '../../model/heap.ts';

/** Positions of messages in their queue, in dispatch order: by priority, then by position. */
export class QueuePlaces {
  /** Indexed by priority; each heap is created with its first position. */
  readonly #heaps: (Heap | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Priority of the first position; -1: there is none. */
  get priority(): number {
    for (let priority = this.#heaps.length - 1; priority >= 0; priority--) {
      if ((this.#heaps[priority]?.size ?? 0) > 0) return priority;
    }
    return -1;
  }

  /** The first position; -1: there is none. */
  get position(): number {
    return this.#heaps[this.priority]?.firstKey ?? -1;
  }

  push(priority: number, position: number): void {
    (this.#heaps[priority] ??= new Heap()).push(position);
    this.#size++;
  }

  /** Removes the first position, if there is one. */
  pop(): void {
    const heap = this.#heaps[this.priority];
    if (heap === undefined) return;
    heap.pop();
    this.#size--;
  }

  /** Removes duplicates and the positions that `keep` rejects. */
  retain(keep: (position: number) => boolean): void {
    this.#size = 0;
    for (const heap of this.#heaps) {
      const seen = new Set<number>();
      heap?.retain((position) => {
        if (seen.has(position)) return false;
        seen.add(position);
        return keep(position);
      });
      this.#size += heap?.size ?? 0;
    }
  }

  /** Visits all positions in no particular order. */
  forEach(visit: (priority: number, position: number) => void): void {
    for (let priority = 0; priority <= priorityMax; priority++) {
      for (const position of this.#heaps[priority]?.keys ?? []) visit(priority, position);
    }
  }
}

/** Like `QueuePlaces`, with a number attached to each position. `GroupAssignments` attaches the key of its group. */
export class AnnotatedPlaces {
  readonly #places = new QueuePlaces();
  readonly #notes = new Map<number, number>();

  /** See `QueuePlaces`. */
  get position(): number {
    return this.#places.position;
  }

  /**
   * The number attached to the first position. Undefined: the position was a duplicate, and its number is already
   * removed.
   */
  get firstNote(): number | undefined {
    return this.#notes.get(this.#places.position);
  }

  push(priority: number, position: number, note: number): void {
    this.#places.push(priority, position);
    this.#notes.set(position, note);
  }

  /** Removes the first position. */
  pop(): void {
    this.#notes.delete(this.#places.position);
    this.#places.pop();
  }
}
