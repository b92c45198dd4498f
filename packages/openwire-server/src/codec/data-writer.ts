import { allocateKept } from '@lockstep/stomp-server/codec';

import { encodeJavaText } from './java-text.ts';

const spareBytes = 128;
/** A writer expects as many bytes as it has had the last time, up to this number. */
const expectedBytesMax = 64 * 1024;
/** The limit of a length in two bytes. */
export const shortTextBytesMax = 0xffff;
/** The greatest number below 2⁶³. */
const longMax = 2 ** 63 - 1024;
/** Longer bytes become a chunk of their own instead of being copied. */
const copiedBytesMax = 16 * 1024;
const noBytes = Buffer.alloc(0);

/** Writes the big-endian values of Java's `DataInput` into one buffer, apart from long bytes. It holds no memory after `take`. */
export class DataWriter {
  #bytes: Buffer = noBytes;
  #at = 0;
  #expectedBytes = 0;
  /** The long bytes, each with the offset in `#bytes` before which it belongs; null: there are none. */
  #inserted: { readonly offset: number; readonly bytes: Uint8Array }[] | null = null;
  #insertedBytes = 0;

  get length(): number {
    return this.#at + this.#insertedBytes;
  }

  boolean(value: boolean): void {
    this.byte(value ? 1 : 0);
  }

  byte(value: number): void {
    const at = this.#advance(1);
    this.#bytes[at] = value;
  }

  /** Signed or unsigned. */
  short(value: number): void {
    const at = this.#advance(2);
    this.#bytes[at] = value >> 8;
    this.#bytes[at + 1] = value;
  }

  int(value: number): void {
    this.#setInt(this.#advance(4), value);
  }

  /** Writes what `write` writes, behind its length in four bytes. */
  counted<Value>(write: (data: DataWriter, value: Value) => void, value: Value): void {
    const offset = this.#advance(4);
    const start = this.length;
    write(this, value);
    this.#setInt(offset, this.length - start);
  }

  #setInt(offset: number, value: number): void {
    const bytes = this.#bytes;
    bytes[offset] = value >> 24;
    bytes[offset + 1] = value >> 16;
    bytes[offset + 2] = value >> 8;
    bytes[offset + 3] = value;
  }

  long(value: number): void {
    const bounded = Math.max(-longMax, Math.min(longMax, value));
    const high = Math.floor(bounded / 2 ** 32);
    this.int(high);
    this.int(bounded - high * 2 ** 32);
  }

  exactLong(value: bigint): void {
    const rounded = Number(value);
    if (Number.isSafeInteger(rounded)) return this.long(rounded);
    const at = this.#advance(8);
    this.#bytes.writeBigInt64BE(value, at);
  }

  float(value: number): void {
    const at = this.#advance(4);
    this.#bytes.writeFloatBE(value, at);
  }

  double(value: number): void {
    const at = this.#advance(8);
    this.#bytes.writeDoubleBE(value, at);
  }

  /** The bytes must not change afterwards. */
  bytes(value: Uint8Array): void {
    if (value.length > copiedBytesMax) {
      (this.#inserted ??= []).push({ offset: this.#at, bytes: value });
      this.#insertedBytes += value.length;
      return;
    }
    const at = this.#advance(value.length);
    this.#bytes.set(value, at);
  }

  /** Writes text behind its length in two bytes. Text that is too long for that is cut off. */
  shortText(text: string): void {
    if (this.shortAscii(text)) return;
    const bytes = encodeJavaText(text, shortTextBytesMax);
    this.short(bytes.length);
    this.bytes(bytes);
  }

  /** Returns all that has been written since the last call. The writer never changes these bytes again. */
  takeChunks(): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let start = 0;
    for (const { offset, bytes } of this.#inserted ?? []) {
      if (offset > start) chunks.push(this.#bytes.subarray(start, offset));
      chunks.push(bytes);
      start = offset;
    }
    if (this.#at > start) chunks.push(this.#bytes.subarray(start, this.#at));
    this.#expectedBytes = Math.min(this.#at, expectedBytesMax);
    this.#bytes = noBytes;
    this.#at = 0;
    this.#inserted = null;
    this.#insertedBytes = 0;
    return chunks;
  }

  /** Like `takeChunks`, as one buffer. */
  take(): Buffer {
    return Buffer.concat(this.takeChunks());
  }

  /** Like `shortText`. Returns false, and writes nothing, if a character needs more than one byte, or the text is too long. */
  shortAscii(text: string): boolean {
    if (text.length > shortTextBytesMax) return false;
    const start = this.#advance(2 + text.length);
    const bytes = this.#bytes;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit === 0 || unit > 0x7f) {
        this.#at = start;
        return false;
      }
      bytes[start + 2 + i] = unit;
    }
    bytes[start] = text.length >> 8;
    bytes[start + 1] = text.length;
    return true;
  }

  /** Returns the offset of room for `count` bytes. It may replace `#bytes`. */
  #advance(count: number): number {
    const start = this.#at;
    this.#at += count;
    if (this.#at > this.#bytes.length) this.#grow(start);
    return start;
  }

  #grow(writtenBytes: number): void {
    // The fields behind a body must not double its buffer.
    const size = Math.max(2 * this.#bytes.length, this.#at + spareBytes, this.#expectedBytes);
    const larger = allocateKept(size) as Buffer;
    if (writtenBytes > 0) this.#bytes.copy(larger, 0, 0, writtenBytes);
    this.#bytes = larger;
  }
}
