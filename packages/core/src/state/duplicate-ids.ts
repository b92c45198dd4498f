import { compareNames, hostOf } from '@lockstep/kernel';

import type { CostAccount } from './cost-account.ts';
import { duplicateIdBytesOf } from './costs.ts';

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

/** The ids of one virtual host, oldest first. */
interface HostIds {
  /** Chunks are append-only, so that snapshots can share them. */
  readonly chunks: StoredDuplicateId[][];
  head: number;
  length: number;
}

/**
 * Duplicate ids of the last stored messages. Part of the replicated state. The limit applies to each virtual host, so
 * that none displaces the ids of another.
 */
export class DuplicateIds {
  #limits: DuplicateLimits = { idsMax: 0, ageMs: 0 };
  readonly #byKey = new Map<string, StoredDuplicateId>();
  readonly #byHost = new Map<string, HostIds>();
  readonly #costs: CostAccount;

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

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
    const ids = this.#add(known);
    while (ids.length > idsMax) this.#forgetOldest(ids);
    return true;
  }

  /** True if `admit` would return false. */
  isDuplicate(known: StoredDuplicateId): boolean {
    const before = this.#byKey.get(duplicateKey(known));
    // The clocks of nodes may differ in either direction.
    return before !== undefined && Math.abs(known.timestampMs - before.timestampMs) <= this.#limits.ageMs;
  }

  /** True if another SEND than this one has used the id. */
  isResent(known: StoredDuplicateId): boolean {
    return this.isDuplicate(known) && this.#byKey.get(duplicateKey(known))!.timestampMs !== known.timestampMs;
  }

  /** Lists the ids in no particular order. */
  all(): Iterable<StoredDuplicateId> {
    return this.#byKey.values();
  }

  /** Forgets all ids of a virtual host. */
  forgetHost(host: string): void {
    const ids = this.#byHost.get(host);
    if (ids === undefined) return;
    while (ids.length > 0) this.#forgetOldest(ids);
    this.#byHost.delete(host);
  }

  /** Appends an id from a snapshot, in the snapshot's order. */
  append(known: StoredDuplicateId): void {
    this.#add(known);
  }

  /** Returns the ids of each virtual host, in the order of the hosts' names. */
  capture(): readonly CapturedDuplicateIds[] {
    return [...this.#byHost]
      .sort(([one], [other]) => compareNames(one, other))
      .map(([, { chunks, head, length }]) => ({ chunks: chunks.slice(), head, length }));
  }

  #add(known: StoredDuplicateId): HostIds {
    const host = hostOf(known.destination);
    let ids = this.#byHost.get(host);
    if (ids === undefined) this.#byHost.set(host, (ids = { chunks: [], head: 0, length: 0 }));
    if ((ids.chunks.at(-1)?.length ?? chunkLength) === chunkLength) ids.chunks.push([]);
    ids.chunks.at(-1)!.push(known);
    ids.length++;
    this.#costs.duplicateIdBytes += duplicateIdBytesOf(known);
    this.#byKey.set(duplicateKey(known), known);
    return ids;
  }

  #forgetOldest(ids: HostIds): void {
    const known = ids.chunks[0]![ids.head++]!;
    ids.length--;
    this.#costs.duplicateIdBytes -= duplicateIdBytesOf(known);
    const key = duplicateKey(known);
    // The id may have been used again since.
    if (this.#byKey.get(key) === known) this.#byKey.delete(key);
    if (ids.head < chunkLength) return;
    ids.head = 0;
    ids.chunks.shift();
  }
}

/** Destination names contain no line feed, so the key is unique. */
export function duplicateKey({ destination, id }: Pick<StoredDuplicateId, 'destination' | 'id'>): string {
  return `${destination}\n${id}`;
}
