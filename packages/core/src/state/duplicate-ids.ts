/** The size of `ReplicatedState.committedTopicIds`: more than clients have without a RECEIPT when their node fails. */
export const committedTopicIdsMax = 20_000;

/**
 * Replaces the position of a duplicate's original if the master does not find it in `committedTopicIds`. No transaction
 * can have this position. Needs feature level 4.
 */
export const unknownOriginal = 1;

/** The duplicate id of a stored message. */
export interface StoredDuplicateId {
  readonly destination: string;
  readonly id: string;
  /** When the sender's node accepted the message, by that node's wall clock. */
  readonly timestampMs: number;
}

/** Limits for the detection of duplicates. They are stored in the log, so that all replicas use the same ones. */
export interface DuplicateLimits {
  /** Maximum number of remembered ids over all destinations; 0: none are remembered. */
  readonly idsMax: number;
  /** An older id counts as unused. */
  readonly ageMs: number;
}

/** The ids in a snapshot, which do not change any more. */
export interface CapturedDuplicateIds {
  readonly chunks: readonly (readonly StoredDuplicateId[])[];
  /** Index of the oldest id in the first chunk, and the number of ids. */
  readonly head: number;
  readonly length: number;
}

/** Length of each chunk but the last. */
export const chunkLength = 512;

/** Duplicate ids of the last stored messages, oldest first. Part of the replicated state. */
export class DuplicateIds {
  #limits: DuplicateLimits = { idsMax: 0, ageMs: 0 };
  readonly #byKey = new Map<string, StoredDuplicateId>();
  /** Chunks are append-only, so that snapshots can share them. */
  #chunks: StoredDuplicateId[][] = [[]];
  #head = 0;
  #length = 0;

  get limits(): DuplicateLimits {
    return this.#limits;
  }

  /** Sets the limits. Excess ids are removed when the next one is added. */
  limit(limits: DuplicateLimits): void {
    this.#limits = limits;
  }

  /** Remembers the id of a new message; false: the message is a duplicate. */
  admit(known: StoredDuplicateId): boolean {
    const { idsMax } = this.#limits;
    if (idsMax === 0) return true;
    if (this.isDuplicate(known)) return false;
    this.append(known);
    while (this.#length > idsMax) this.#forgetOldest();
    return true;
  }

  /** True if `admit` would return false. */
  isDuplicate(known: StoredDuplicateId): boolean {
    const before = this.#byKey.get(duplicateKey(known));
    // The clocks of nodes may differ in either direction.
    return before !== undefined && Math.abs(known.timestampMs - before.timestampMs) <= this.#limits.ageMs;
  }

  /** Appends an id from a snapshot, in the snapshot's order. */
  append(known: StoredDuplicateId): void {
    let last = this.#chunks[this.#chunks.length - 1]!;
    if (last.length === chunkLength) {
      last = [];
      this.#chunks.push(last);
    }
    last.push(known);
    this.#length++;
    this.#byKey.set(duplicateKey(known), known);
  }

  capture(): CapturedDuplicateIds {
    return { chunks: this.#chunks.slice(), head: this.#head, length: this.#length };
  }

  #forgetOldest(): void {
    const first = this.#chunks[0]!;
    const known = first[this.#head++]!;
    this.#length--;
    const key = duplicateKey(known);
    // The id may have been used again since.
    if (this.#byKey.get(key) === known) this.#byKey.delete(key);
    if (this.#head < chunkLength) return;
    this.#head = 0;
    this.#chunks.shift();
    if (this.#chunks.length === 0) this.#chunks.push([]);
  }
}

/** Destination names contain no line feed, so the key is unique. */
export function duplicateKey({ destination, id }: Pick<StoredDuplicateId, 'destination' | 'id'>): string {
  return `${destination}\n${id}`;
}
