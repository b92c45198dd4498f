/** Memory for an entry of a map and for the object of its key. */
const entryBytes = 64;

/** A cache by texts that clients choose. It counts their lengths, and is emptied when it is full. */
export class BoundedCache<Value> {
  readonly #bytesMax: number;
  readonly #byKey = new Map<string, Value>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(key: string): Value | undefined {
    return this.#byKey.get(key);
  }

  /** `valueBytes`: the approximate memory that only this entry keeps in use. */
  set(key: string, value: Value, valueBytes: number): void {
    const bytes = entryBytes + 2 * key.length + valueBytes;
    if (this.#bytes + bytes > this.#bytesMax) this.clear();
    this.#bytes += bytes;
    this.#byKey.set(key, value);
  }

  /** The entry goes on counting until the cache is emptied. */
  delete(key: string): void {
    this.#byKey.delete(key);
  }

  clear(): void {
    this.#byKey.clear();
    this.#bytes = 0;
  }
}
