/** Memory for an entry of a map and for the object of its key. */
const entryBytes = 64;
/** Memory for a cache's place in `filled`. */
const cacheBytes = 128;

/*
 * The caches of a process share its heap, and their number grows with virtual hosts and links. They therefore have one
 * limit. `filled` lists the caches that have entries. Its references are weak, because it must not keep a discarded
 * cache alive, whose values can refer to all the state of an ended mastership.
 */
let bytesMax = 12 * 1024 * 1024;
let usedBytes = 0;
let filled: WeakRef<{ isFilled: boolean; readonly byKey: Map<unknown, unknown> }>[] = [];

/** Sets the approximate memory for all `BoundedCache`s of this process together. */
export function limitCaches(bytes: number): void {
  bytesMax = bytes;
}

function emptyAll(): void {
  for (const reference of filled) {
    const entries = reference.deref();
    if (entries === undefined) continue;
    entries.byKey.clear();
    entries.isFilled = false;
  }
  [filled, usedBytes] = [[], 0];
}

/**
 * A cache by keys that clients choose. The size of an entry includes the length of its key. When all caches together
 * reach their limit, all are emptied. No behaviour may depend on whether an entry is still there.
 */
export class BoundedCache<Value, Key extends string | number = string> {
  readonly #byKey = new Map<Key, Value>();
  readonly #entries = { isFilled: false, byKey: this.#byKey };
  #bytes = 0;

  get(key: Key): Value | undefined {
    return this.#byKey.get(key);
  }

  /** `valueBytes`: the approximate memory that only this entry keeps in use. */
  set(key: Key, value: Value, valueBytes: number): void {
    const bytes = entryBytes + (typeof key === 'string' ? 2 * key.length : 0) + valueBytes;
    if (usedBytes + bytes > bytesMax) emptyAll();
    if (!this.#entries.isFilled) {
      this.#entries.isFilled = true;
      this.#bytes = 0;
      filled.push(new WeakRef(this.#entries));
      usedBytes += cacheBytes;
    }
    this.#bytes += bytes;
    usedBytes += bytes;
    this.#byKey.set(key, value);
  }

  /** The memory of the deleted entry still counts until the cache is emptied. */
  delete(key: Key): void {
    this.#byKey.delete(key);
  }

  clear(): void {
    if (this.#byKey.size > 0) this.#byKey.clear();
    if (this.#entries.isFilled) usedBytes -= this.#bytes;
    this.#bytes = 0;
  }
}
