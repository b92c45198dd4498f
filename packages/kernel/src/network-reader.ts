import { ByteReader } from './byte-reader.ts';
import { decodeTextStrictly } from './text.ts';

/**
 * Reads the fields of one frame from another node. It never throws: a read beyond the end or an invalid value marks the
 * whole frame as invalid, and returns a harmless value. The caller checks `isComplete` once, after the last field.
 */
export class NetworkReader extends ByteReader {
  #isValid = true;

  /** Whether all fields so far were valid. */
  get isValid(): boolean {
    return this.#isValid;
  }

  /** Whether all fields were valid and no bytes are left. */
  get isComplete(): boolean {
    return this.#isValid && this.at === this.end;
  }

  /** Marks the frame as invalid, and returns the harmless value. */
  invalidate<Value>(harmless: Value): Value {
    this.#isValid = false;
    return harmless;
  }

  protected override fail(): void {
    this.#isValid = false;
  }

  override number(): number {
    const value = super.number();
    return value <= Number.MAX_SAFE_INTEGER ? value : this.invalidate(0);
  }

  /** A float64, big-endian. */
  float(): number {
    const from = this.skip(8);
    return from === this.at ? 0 : new DataView(this.bytes.buffer, this.bytes.byteOffset + from, 8).getFloat64(0);
  }

  /** Returns a view of the next bytes; it is empty if the frame has fewer. */
  take(length: number): Uint8Array {
    const from = this.skip(length);
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + from, this.at - from);
  }

  override prefixed(): Uint8Array {
    return this.take(this.number());
  }

  override text(): string {
    return decodeTextStrictly(this.prefixed()) ?? this.invalidate('');
  }

  /** Number of items that follow, each of at least one byte. */
  count(): number {
    const count = this.number();
    return count <= this.end - this.at ? count : this.invalidate(0);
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
}
