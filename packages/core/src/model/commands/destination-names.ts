import { decodeText, encodeText } from '@lockstep/kernel';
import type { ByteReader } from './byte-reader.ts';

interface CachedName {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** The route of a topic message can name any number of queues, so the cache counts bytes. */
const cacheBytesMax = 8 * 1024 * 1024;
/** Memory for the objects of an entry. Its text takes up to two bytes for each character. */
const entryBytes = 320;

/**
 * Converts destination names between text and bytes, with a cache, because the same few names come with every message.
 */
export class DestinationNames {
  readonly #byName = new Map<string, CachedName>();
  readonly #byHash = new Map<number, CachedName>();
  #cacheBytes = 0;
  /** The last result of `read`. Consecutive commands mostly have the same name. */
  #last: CachedName = { name: '', bytes: new Uint8Array(0) };

  bytesOf(name: string): Uint8Array {
    const known = this.#byName.get(name);
    return known === undefined ? this.#addToCache(name, encodeText(name)).bytes : known.bytes;
  }

  /** Reads a name of that length, which by default precedes it. */
  read(input: ByteReader, length: number = input.number()): string {
    const from = input.skip(length);
    if (!isAt(this.#last.bytes, input.bytes, from, length)) this.#last = this.#find(input.bytes, from, length);
    return this.#last.name;
  }

  #find(bytes: Uint8Array, from: number, length: number): CachedName {
    const known = this.#byHash.get(hash(bytes, from, length));
    if (known !== undefined && isAt(known.bytes, bytes, from, length)) return known;
    // A Buffer's `slice` is a view and would keep the whole part of the log that contains the name.
    const copy = new Uint8Array(bytes.subarray(from, from + length));
    return this.#addToCache(decodeText(copy), copy);
  }

  #addToCache(name: string, bytes: Uint8Array): CachedName {
    const size = entryBytes + 2 * name.length + bytes.length;
    this.#cacheBytes += size;
    if (this.#cacheBytes > cacheBytesMax) {
      this.#cacheBytes = size;
      this.#byName.clear();
      this.#byHash.clear();
    }
    const known = { name, bytes };
    this.#byName.set(name, known);
    this.#byHash.set(hash(bytes, 0, bytes.length), known);
    return known;
  }
}

/** FNV-1a. */
function hash(bytes: Uint8Array, from: number, length: number): number {
  let value = 0x811c9dc5;
  for (let i = from; i < from + length; i++) value = Math.imul(value ^ bytes[i]!, 0x01000193);
  return value;
}

/** Compares from the end, where similar names differ. */
function isAt(known: Uint8Array, bytes: Uint8Array, from: number, length: number): boolean {
  if (known.length !== length) return false;
  for (let i = length - 1; i >= 0; i--) if (known[i] !== bytes[from + i]) return false;
  return true;
}
