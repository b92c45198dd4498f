import type { ByteReader } from '@lockstep/kernel';

import type { ByteWriter } from '../../model/commands/byte-writer.ts';
import { hashWords } from './id-hasher.ts';

/** The ids in each chunk but the last. */
const chunkLength = 2048;

// An id is its hash and two further words.
/** The lowest 32 bits of its time. They suffice, because an id stays for only a minute. */
const timeField = hashWords;
/** The distance to the next older id in the same bucket; 0: there is none. */
const olderField = hashWords + 1;
const fieldCount = hashWords + 2;

/** A snapshot has the hash and the time of each id. */
const storedWords = hashWords + 1;
/** The most ids that one call of `writeHashedIds` writes. */
export const hashedIdsPerSection = 400;
const stored = new DataView(new ArrayBuffer(4 * storedWords * hashedIdsPerSection));
const readHash = new Int32Array(hashWords);

// A bucket is two words. The first is the number of its newest id, less `IdIndex.first`, plus 1; 0: it has none.
/**
 * A Bloom filter of the bucket's ids. Nearly all searches are for new ids, and each id of a chain would cost them a miss
 * of the processor's cache.
 */
const filterField = 1;
const bucketWords = 2;

const bucketsMin = 8 * 1024;
/** A bucket has at most this many ids on average. */
const loadMax = 3;
/** A bucket holds a number of 32 bits. */
const idsPerIndexMax = 2 ** 31 - 1;

/** The hash table for the ids from number `first` on, up to the first id of the next index. */
interface IdIndex {
  readonly first: number;
  readonly buckets: Int32Array;
}

/** The ids in a snapshot. Their hashes and times do not change any more. */
export interface CapturedHashedIds {
  readonly chunks: readonly Int32Array[];
  /** Index of the oldest id in the first chunk, and the number of ids. */
  readonly head: number;
  readonly length: number;
}

/**
 * The hashes of duplicate ids, in the order of their use. As in `IdHistory`, the ids are numbered and those of a bucket
 * form a chain, so nothing changes when the oldest id is forgotten.
 *
 * There can be millions of ids, and moving them to a larger hash table would stop the node for too long. So only new
 * ids enter the new table. The previous table is searched too, until its ids are forgotten.
 */
export class HashedIds {
  /** The first one has the oldest id. */
  readonly #chunks: Int32Array[] = [];
  /** The number of the first id in the first chunk. */
  #base = 0;
  #oldest = 0;
  #next = 0;
  /** The last one gets the new ids. */
  readonly #indexes: IdIndex[] = [{ first: 0, buckets: new Int32Array(bucketWords * bucketsMin) }];

  get length(): number {
    return this.#next - this.#oldest;
  }

  /** How many ids this object has ever got. It differs between replicas. */
  get added(): number {
    return this.#next;
  }

  /** Returns the time of the id's latest use; NaN: it is unknown. `nearMs`: a time within 24 days of the result. */
  timestampOf(hash: Int32Array, nearMs: number): number {
    const bits = filterBitsOf(hash[1]!);
    for (let i = this.#indexes.length - 1; i >= 0; i--) {
      const { first, buckets } = this.#indexes[i]!;
      const bucket = bucketOf(hash, buckets);
      if ((buckets[bucket + filterField]! & bits) !== bits) continue;
      let liveBits = 0;
      for (let number = first + buckets[bucket]! - 1; number >= this.#oldest;) {
        const offset = (number - this.#base) | 0;
        const chunk = this.#chunks[(offset / chunkLength) | 0]!;
        const at = (offset % chunkLength) * fieldCount;
        if (hasHash(chunk, at, hash)) return nearMs + ((chunk[at + timeField]! - nearMs) | 0);
        liveBits |= filterBitsOf(chunk[at + 1]!);
        const distance = chunk[at + olderField]!;
        number = distance === 0 ? -1 : number - distance;
      }
      // The filter loses the bits of forgotten ids.
      buckets[bucket + filterField] = liveBits;
    }
    return NaN;
  }

  add(hash: Int32Array, timestampMs: number): void {
    const { first, buckets } = this.#openIndex();
    const offset = (this.#next - this.#base) | 0;
    if (offset === this.#chunks.length * chunkLength) this.#chunks.push(new Int32Array(chunkLength * fieldCount));
    const chunk = this.#chunks[this.#chunks.length - 1]!;
    const at = (offset % chunkLength) * fieldCount;
    const bucket = bucketOf(hash, buckets);
    const own = ++this.#next - first;
    const older = buckets[bucket]!;
    for (let i = 0; i < hashWords; i++) chunk[at + i] = hash[i]!;
    chunk[at + timeField] = timestampMs;
    chunk[at + olderField] = older === 0 ? 0 : own - older;
    buckets[bucket] = own;
    buckets[bucket + filterField]! |= filterBitsOf(hash[1]!);
  }

  /** Forgets the oldest ids, up to the first one that was used within `keptMs` of `atMs`. */
  forgetOld(atMs: number, keptMs: number): void {
    while (this.length > 0) {
      const offset = this.#oldest - this.#base;
      if (Math.abs((atMs - this.#chunks[0]![offset * fieldCount + timeField]!) | 0) <= keptMs) break;
      this.#oldest++;
      if (offset < chunkLength - 1) continue;
      this.#chunks.shift();
      this.#base = this.#oldest;
    }
    while (this.#indexes.length > 1 && this.#indexes[1]!.first <= this.#oldest) this.#indexes.shift();
    // The rate has fallen, so a smaller table takes over.
    const { buckets } = this.#indexes.at(-1)!;
    if (buckets.length / bucketWords > 8 * Math.max(bucketsMin, this.length)) this.#beginIndex();
  }

  capture(): CapturedHashedIds {
    return { chunks: this.#chunks.slice(), head: this.#oldest - this.#base, length: this.length };
  }

  /** Adds the ids of one call of `writeHashedIds`, which are the rest of the input. */
  read(input: ByteReader): void {
    const words = new DataView(input.bytes.buffer, input.bytes.byteOffset);
    while (input.at < input.end) {
      const at = input.skip(4 * storedWords);
      for (let i = 0; i < hashWords; i++) readHash[i] = words.getInt32(at + 4 * i, true);
      this.add(readHash, words.getInt32(at + 4 * timeField, true));
    }
  }

  #openIndex(): IdIndex {
    const index = this.#indexes[this.#indexes.length - 1]!;
    const added = this.#next - index.first;
    const idsMax = (loadMax * index.buckets.length) / bucketWords;
    const hasRoom = Math.min(added, this.length) < idsMax && added < idsPerIndexMax;
    return hasRoom ? index : this.#beginIndex();
  }

  #beginIndex(): IdIndex {
    let count = bucketsMin;
    while (count < this.length) count *= 2;
    const index = { first: this.#next, buckets: new Int32Array(bucketWords * count) };
    this.#indexes.push(index);
    return index;
  }
}

/** Returns the index of the bucket's first word. */
function bucketOf(hash: Int32Array, buckets: Int32Array): number {
  return (hash[0]! << 1) & (buckets.length - 1);
}

/** `word`: the second word of a hash. A shift uses only the lowest five bits of its count. */
function filterBitsOf(word: number): number {
  return (1 << word) | (1 << (word >>> 5));
}

function hasHash(chunk: Int32Array, at: number, hash: Int32Array): boolean {
  return chunk[at] === hash[0] && chunk[at + 1] === hash[1] && chunk[at + 2] === hash[2] && chunk[at + 3] === hash[3];
}

/** Writes up to `hashedIdsPerSection` ids for a snapshot, beginning at that index. The oldest id has the index 0. */
export function writeHashedIds(out: ByteWriter, { chunks, head, length }: CapturedHashedIds, from: number): void {
  const end = head + Math.min(length, from + hashedIdsPerSection);
  let bytes = 0;
  for (let offset = head + from; offset < end; offset++) {
    const chunk = chunks[(offset / chunkLength) | 0]!;
    const at = (offset % chunkLength) * fieldCount;
    for (let i = 0; i < storedWords; i++, bytes += 4) stored.setInt32(bytes, chunk[at + i]!, true);
  }
  out.raw(new Uint8Array(stored.buffer, 0, bytes));
}
