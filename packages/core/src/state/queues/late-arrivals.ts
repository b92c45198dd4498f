import type { Queue } from './queue.ts';

const arrivalsMax = 65_536;
/** The number of entries in `#forgottenThrough`. Queues whose hashes are equal modulo this number share an entry. */
const bucketCount = 4096;

/**
 * Remembers the latest messages that have entered a queue with an older position: dead letters, and moved or imported
 * messages. An operation such as a purge must leave the messages that arrive after it has begun, and cannot tell these
 * by their positions. Every node remembers them, because any node may have to continue the operation. Not part of the
 * replicated state.
 */
export class LateArrivals {
  /** True while the end of an import is applied. */
  isImporting = false;
  /** The position of the snapshot from which the state was read. */
  knownAfter = 0;
  /** Tells the master of each such message. */
  onAdded: ((queue: string, position: number) => void) | null = null;
  readonly #applied: () => number;
  // A ring, in three columns.
  readonly #arrivedAt: number[] = [];
  readonly #queueHashes: number[] = [];
  readonly #positions: number[] = [];
  #count = 0;
  readonly #forgottenThrough = new Map<number, number>();

  /** `applied` returns the position of the command that is being applied. */
  constructor(applied: () => number) {
    this.#applied = applied;
  }

  add({ hash, name }: Queue, position: number): void {
    const i = this.#count++ % arrivalsMax;
    if (this.#count > arrivalsMax) this.#forgottenThrough.set(this.#queueHashes[i]! % bucketCount, this.#arrivedAt[i]!);
    this.#arrivedAt[i] = this.#applied();
    this.#queueHashes[i] = hash;
    this.#positions[i] = position;
    this.onAdded?.(name, position);
  }

  /** The positions of the messages that have entered the queue after that position of the log. See `knowsAll`. */
  after({ hash }: Queue, through: number): ReadonlySet<number> {
    const positions = new Set<number>();
    for (let age = 1; age <= this.#positions.length; age++) {
      const i = (this.#count - age) % arrivalsMax;
      if (this.#arrivedAt[i]! <= through) break;
      if (this.#queueHashes[i] === hash) positions.add(this.#positions[i]!);
    }
    return positions;
  }

  /** False: `after` may lack some messages. */
  knowsAll({ hash }: Queue, through: number): boolean {
    return Math.max(this.knownAfter, this.#forgottenThrough.get(hash % bucketCount) ?? 0) <= through;
  }
}
