import { BoundedCache, decodeText, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

interface CachedName {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Memory for the objects of a `CachedName`. */
const entryBytes = 256;

/**
 * Converts destination names between text and bytes, with a cache, because the same few names come with every message.
 */
export class DestinationNames {
  readonly #byName = new BoundedCache<CachedName>();
  readonly #byHash = new BoundedCache<CachedName, number>();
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
    const known = { name, bytes };
    this.#byName.set(name, known, entryBytes + bytes.length);
    this.#byHash.set(hash(bytes, 0, bytes.length), known, 0);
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
