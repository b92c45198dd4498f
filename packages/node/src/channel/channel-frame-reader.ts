import { decodeTextStrictly, readVarint } from '@lockstep/kernel';

const noBytes = new Uint8Array(0);

/**
 * Reads the fields of one frame. It never throws: a read beyond the end or an invalid value marks the whole frame as
 * invalid (see `isComplete`) and returns a harmless value. Returned bytes are views of the frame.
 */
export class ChannelFrameReader {
  readonly #bytes: Uint8Array;
  readonly #cursor: { readonly bytes: Uint8Array; at: number; readonly end: number };
  #isValid = true;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#cursor = { bytes, at: 0, end: bytes.length };
  }

  /** Whether all fields were valid and no bytes are left. */
  get isComplete(): boolean {
    return this.#isValid && this.#cursor.at === this.#bytes.length;
  }

  byte(): number {
    const value = this.#bytes[this.#cursor.at];
    if (value === undefined) return this.invalidate(0);
    this.#cursor.at++;
    return value;
  }

  number(): number {
    const value = readVarint(this.#cursor);
    return value >= 0 && value <= Number.MAX_SAFE_INTEGER ? value : this.invalidate(0);
  }

  float(): number {
    const start = this.#skip(8);
    if (start === null) return 0;
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + start, 8).getFloat64(0);
  }

  prefixed(): Uint8Array {
    const length = this.number();
    const start = this.#skip(length);
    return start === null ? noBytes : new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, length);
  }

  text(): string {
    return decodeTextStrictly(this.prefixed()) ?? this.invalidate('');
  }

  /** Number of items that follow, each of at least one byte. */
  count(): number {
    const count = this.number();
    return count <= this.#bytes.length - this.#cursor.at ? count : this.invalidate(0);
  }

  numbers(): number[] {
    return this.list(() => this.number());
  }

  list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let remaining = this.count(); remaining > 0 && this.#isValid; remaining--) items.push(read());
    return items;
  }

  /** Like `list`, but reads `itemsPerStep` items in each step. */
  *listInSteps<Item>(itemsPerStep: number, read: () => Item): Generator<void, Item[]> {
    const items: Item[] = [];
    for (let remaining = this.count(); remaining > 0 && this.#isValid; remaining--) {
      items.push(read());
      if (items.length % itemsPerStep === 0) yield;
    }
    return items;
  }

  #skip(length: number): number | null {
    if (length > this.#bytes.length - this.#cursor.at) return this.invalidate(null);
    const start = this.#cursor.at;
    this.#cursor.at += length;
    return start;
  }

  /** Marks the frame as invalid, and returns the harmless value. */
  invalidate<Value>(value: Value): Value {
    this.#isValid = false;
    return value;
  }
}
