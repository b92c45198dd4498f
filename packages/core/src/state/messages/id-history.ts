import { encodeText } from '@lockstep/kernel';

import type { ByteWriter } from '../../model/commands/byte-writer.ts';
import type { IdHasher } from './id-hasher.ts';

/** The ids in each chunk but the last. */
const chunkLength = 256;

// The numbers of an id in its chunk.
const hashField = 0;
/** The number of the next older id in the same bucket. */
const olderField = 1;
const timestampField = 2;
/** The offset behind its bytes. */
const endField = 3;
const fieldCount = 4;

const bucketsMin = 64;
const firstChunkBytes = 1024;

/** Consecutive ids. They never change, so that snapshots can share the chunk. */
class IdChunk {
  readonly destinations: string[] = [];
  readonly numbers: Float64Array = new Float64Array(chunkLength * fieldCount);
  /** The ids in UTF-8, one after the other. */
  bytes: Uint8Array;

  constructor(expectedBytes: number) {
    this.bytes = new Uint8Array(expectedBytes);
  }

  startOf(index: number): number {
    return index === 0 ? 0 : this.numbers[(index - 1) * fieldCount + endField]!;
  }

  idOf(index: number): Uint8Array {
    return this.bytes.subarray(this.startOf(index), this.startOf(index + 1));
  }

  timestampOf(index: number): number {
    return this.numbers[index * fieldCount + timestampField]!;
  }

  push(key: IdKey, older: number, timestampMs: number): void {
    const { bytes: source, from, length } = key;
    const index = this.destinations.push(key.destination) - 1;
    const start = this.startOf(index);
    if (start + length > this.bytes.length) {
      const grown = new Uint8Array(Math.ceil((start + length) * 1.5));
      grown.set(this.bytes);
      this.bytes = grown;
    }
    const { bytes, numbers } = this;
    for (let i = 0; i < length; i++) bytes[start + i] = source[from + i]!;
    numbers[index * fieldCount + hashField] = key.hash;
    numbers[index * fieldCount + olderField] = older;
    numbers[index * fieldCount + timestampField] = timestampMs;
    numbers[index * fieldCount + endField] = start + length;
  }

  matches(index: number, { destination, bytes: other, from, length }: IdKey): boolean {
    const start = this.startOf(index);
    if (this.startOf(index + 1) - start !== length || this.destinations[index] !== destination) return false;
    for (let i = 0; i < length; i++) if (this.bytes[start + i] !== other[from + i]) return false;
    return true;
  }
}

/** An id with its destination. The id is a range of `bytes`, in UTF-8. */
export interface IdKey {
  destination: string;
  bytes: Uint8Array;
  from: number;
  length: number;
  /** Of destination and id. */
  hash: number;
}

/** The ids in a snapshot, which do not change any more. */
export interface CapturedDuplicateIds {
  readonly chunks: readonly IdChunk[];
  /** Index of the oldest id in the first chunk, and the number of ids. */
  readonly head: number;
  readonly length: number;
}

/**
 * Ids in the order of their use, with a hash table. Each message of Lockstep's client has an id, so there are very
 * many. They are therefore neither strings nor objects, which the garbage collector would have to move.
 *
 * The ids are numbered. A bucket has the number of its newest id, and each id that of the next older one. A search
 * stops when it reaches the number of a forgotten id, so no bucket has to change when an id is forgotten.
 */
export class IdHistory {
  /** The first one has the oldest id. */
  readonly #chunks: IdChunk[] = [];
  /** The number of the first id in the first chunk. 0 is the number of none. */
  #base = 1;
  #oldest = 1;
  #next = 1;
  #buckets = new Float64Array(bucketsMin);

  get length(): number {
    return this.#next - this.#oldest;
  }

  /** When the oldest id was used; the history must have one. */
  get oldestTimestampMs(): number {
    return this.timestampAt(0);
  }

  /** Returns when the id at `index` was used. The oldest id has the index 0. */
  timestampAt(index: number): number {
    const offset = this.#oldest - this.#base + index;
    return this.#chunks[Math.floor(offset / chunkLength)]!.timestampOf(offset % chunkLength);
  }

  /** Returns the time of the id's latest use; NaN: it is unknown. */
  timestampOf(key: IdKey): number {
    let number = this.#buckets[key.hash & (this.#buckets.length - 1)]!;
    while (number >= this.#oldest) {
      const offset = (number - this.#base) | 0;
      const chunk = this.#chunks[Math.floor(offset / chunkLength)]!;
      const index = offset % chunkLength;
      if (chunk.numbers[index * fieldCount + hashField] === key.hash && chunk.matches(index, key))
        return chunk.timestampOf(index);
      number = chunk.numbers[index * fieldCount + olderField]!;
    }
    return NaN;
  }

  add(key: IdKey, timestampMs: number): void {
    if (this.length * 2 >= this.#buckets.length) this.#rehash(this.#buckets.length * 2);
    const chunks = this.#chunks;
    if (this.#next - this.#base === chunks.length * chunkLength)
      chunks.push(new IdChunk(chunks.at(-1)?.startOf(chunkLength) ?? firstChunkBytes));
    const bucket = key.hash & (this.#buckets.length - 1);
    chunks[chunks.length - 1]!.push(key, this.#buckets[bucket]!, timestampMs);
    this.#buckets[bucket] = this.#next++;
  }

  /** Returns the hash of the oldest id: see `IdHasher.hash`. */
  hashOldest(hasher: IdHasher): Int32Array {
    const chunk = this.#chunks[0]!;
    const index = (this.#oldest - this.#base) | 0;
    const start = chunk.startOf(index);
    return hasher.hash(chunk.destinations[index]!, chunk.bytes, start, chunk.startOf(index + 1) - start);
  }

  /** Returns the length of the id that it has forgotten, in bytes. */
  forgetOldest(): number {
    const chunk = this.#chunks[0]!;
    const index = (this.#oldest++ - this.#base) | 0;
    if (index === chunkLength - 1) {
      this.#chunks.shift();
      this.#base = this.#oldest;
    }
    return chunk.startOf(index + 1) - chunk.startOf(index);
  }

  capture(): CapturedDuplicateIds {
    return { chunks: this.#chunks.slice(), head: this.#oldest - this.#base, length: this.length };
  }

  /** Frees the buckets that were needed for forgotten ids. */
  shrink(): void {
    let count = this.#buckets.length;
    while (count > bucketsMin && count > 8 * this.length) count /= 2;
    if (count < this.#buckets.length) this.#rehash(count);
  }

  #rehash(bucketCount: number): void {
    const buckets = (this.#buckets = new Float64Array(bucketCount));
    for (let offset = (this.#oldest - this.#base) | 0; offset < this.#next - this.#base; offset++) {
      const { numbers } = this.#chunks[Math.floor(offset / chunkLength)]!;
      const at = (offset % chunkLength) * fieldCount;
      const bucket = numbers[at + hashField]! & (buckets.length - 1);
      numbers[at + olderField] = buckets[bucket]!;
      buckets[bucket] = this.#base + offset;
    }
  }
}

/**
 * Writes the ids for a snapshot, oldest first. Each snapshot contains all ids, so the writer allocates nothing per id.
 */
export class IdWriter {
  readonly #ids: CapturedDuplicateIds;
  #next: number;
  #destination = '';
  #name: Uint8Array = new Uint8Array(0);

  constructor(ids: CapturedDuplicateIds) {
    this.#ids = ids;
    this.#next = ids.head;
  }

  get isDone(): boolean {
    return this.#next === this.#ids.head + this.#ids.length;
  }

  /** Writes destination, id and time of the next ids, until `out` has that length. */
  write(out: ByteWriter, length: number): void {
    for (; !this.isDone && out.length < length; this.#next++) {
      const chunk = this.#ids.chunks[Math.floor(this.#next / chunkLength)]!;
      const index = this.#next % chunkLength;
      const destination = chunk.destinations[index]!;
      if (destination !== this.#destination) [this.#destination, this.#name] = [destination, encodeText(destination)];
      out.prefixedPart(this.#name, 0, this.#name.length);
      out.prefixedPart(chunk.bytes, chunk.startOf(index), chunk.startOf(index + 1));
      out.number(chunk.timestampOf(index));
    }
  }
}

/** Lists the ids, oldest first. */
export function* eachId({
  chunks,
  head,
  length,
}: CapturedDuplicateIds): Generator<{ destination: string; id: Uint8Array; timestampMs: number }, void, undefined> {
  for (let i = head; i < head + length; i++) {
    const [chunk, index] = [chunks[Math.floor(i / chunkLength)]!, i % chunkLength];
    yield { destination: chunk.destinations[index]!, id: chunk.idOf(index), timestampMs: chunk.timestampOf(index) };
  }
}

/**
 * Clients choose the ids, and must not be able to choose some with the same hash. Like the seed of a `Map`, this number
 * affects no result, so the nodes need not agree on it.
 */
// oxlint-disable-next-line no-restricted-properties -- a simulation runs the same way with any seed
const hashSeed = (Math.random() * 2 ** 32) | 0;

/** One step of Jenkins' one-at-a-time hash. */
function mix(hash: number, code: number): number {
  const sum = Math.imul(hash + code, 1025);
  return sum ^ (sum >>> 6);
}

export function hashOfName(destination: string): number {
  let hash = hashSeed;
  for (let i = 0; i < destination.length; i++) hash = mix(hash, destination.charCodeAt(i));
  return hash;
}

/** `ofName`: the result of `hashOfName` for its destination. */
export function hashOfId(ofName: number, bytes: Uint8Array, from: number, length: number): number {
  let hash = ofName;
  for (let i = from; i < from + length; i++) hash = mix(hash, bytes[i]!);
  hash = Math.imul(hash, 9);
  return Math.imul(hash ^ (hash >>> 11), 32_769);
}
