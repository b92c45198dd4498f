import { compactBytes } from '../../model/copy-bytes.ts';

/** Approximate memory of a cached record besides its bytes, even if it can't be read. */
const overheadBytes = 256;

/**
 * Caches records read from the disk until they are used. When the limit is exceeded, the oldest are dropped and must be
 * read again.
 */
export class RecordCache {
  readonly #bytesMax: number;
  /** Oldest first; null: the record can't be read. */
  readonly #records = new Map<number, Uint8Array | null>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Approximate memory in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  has(position: number): boolean {
    return this.#records.has(position);
  }

  /** Null: the record can't be read. Undefined: it is not cached. */
  get(position: number): Uint8Array | null | undefined {
    return this.#records.get(position);
  }

  /** Records that were read together stay together, even above the limit, because the reader needs all of them. */
  add(records: readonly (readonly [position: number, record: Uint8Array | null])[]): void {
    for (const [position, record] of records) {
      this.delete(position);
      this.#records.set(position, record === null ? null : compactBytes(record));
      this.#bytes += memoryOf(record);
    }
    for (const position of this.#records.keys()) {
      if (this.#bytes <= this.#bytesMax || this.#records.size <= records.length) return;
      this.delete(position);
    }
  }

  delete(position: number): void {
    const record = this.#records.get(position);
    if (record === undefined) return;
    this.#records.delete(position);
    this.#bytes -= memoryOf(record);
  }
}

function memoryOf(record: Uint8Array | null): number {
  return overheadBytes + (record?.length ?? 0);
}
